package schedule

import (
	"archive/zip"
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// embeddedZones is the IANA time zone database (public domain), for hosts that have none.
// `make zoneinfo` updates it.
//
//go:embed zoneinfo.zip
var embeddedZones string

// zoneRelease is the file in a zone archive that names its release, such as 2026f.
const zoneRelease = "+VERSION"

// zoneDatabase is one release of the time zone data.
type zoneDatabase struct {
	release string
	files   []*zip.File // one per zone, by name

	// built caches the zones that were built, which takes a third of a millisecond each. It has
	// at most one entry per file.
	built sync.Map // name → *zone
}

// zonesInUse is the database for all schedules.
var zonesInUse = sync.OnceValue(func() *zoneDatabase {
	db, err := openZones(embeddedZones)
	if err != nil {
		panic(fmt.Sprintf("schedule: the embedded zone database is damaged: %v", err))
	}
	return db
})

// UseZones replaces the embedded time zone data with another release. The archive is a zip of
// compiled zones by name, with the release in the file +VERSION; zones that it lacks stay as
// embedded. On an error nothing changes.
//
// Call it at program start, before any zone or schedule is used and any goroutine starts.
func UseZones(archive string) error {
	db, err := openZones(archive)
	if err != nil {
		return err
	}
	for _, file := range db.files {
		data, err := readZipped(file)
		if err == nil {
			_, err = time.LoadLocationFromTZData(file.Name, data)
		}
		if err != nil {
			return check.Invalidf("read zone %s: %v", file.Name, err)
		}
	}
	for _, file := range zonesInUse().files {
		if db.file(file.Name) == nil {
			db.files = append(db.files, file)
		}
	}
	db.sort()
	zonesInUse = func() *zoneDatabase { return db }
	return nil
}

// ZoneRelease returns the release of the time zone data in use, such as 2026f. Later releases
// compare greater.
func ZoneRelease() string { return zonesInUse().release }

// The horizon covers 1800 to 2199 (UTC). Dates and weekdays repeat every 400 years, so what
// does not occur in it never occurs; and it fits unix nanoseconds in 64 bits, which the state
// stores.
const (
	horizonFrom  = -5364662400 // 1800-01-01T00:00:00Z
	horizonUntil = 7258118400  // 2200-01-01T00:00:00Z
)

const secondsPerDay = 24 * 60 * 60

// zone is a time zone as a sequence of spans. The first begins with the horizon, the last ends
// with it.
type zone struct {
	location *time.Location
	spans    []span
}

// span is a stretch of time without clock changes: the clock shows unix + offset, from the unix
// second from until the next span begins.
type span struct {
	from   int64
	offset int64
}

// LoadZone returns the zone with that IANA name from the database in use; "" is UTC. It never
// uses the host's local zone. The same name always returns the same pointer. The error for an
// unknown name suggests similar ones.
func LoadZone(name string) (*time.Location, error) {
	z, err := loadZone(name)
	if err != nil {
		return nil, err
	}
	return z.location, nil
}

func loadZone(name string) (*zone, error) {
	name, db := cmp.Or(name, "UTC"), zonesInUse()
	if z, ok := db.built.Load(name); ok {
		return z.(*zone), nil
	}
	location, err := db.read(name)
	if err != nil {
		return nil, err
	}
	z, _ := db.built.LoadOrStore(name, &zone{location: location, spans: spansOf(location)})
	return z.(*zone), nil
}

func (db *zoneDatabase) read(name string) (*time.Location, error) {
	if name == "UTC" {
		return time.UTC, nil
	}
	file := db.file(name)
	if file == nil {
		return nil, check.Invalidf("unknown time zone %q: expected an IANA name such as %s",
			name, strings.Join(nearestZones(name), ", "))
	}
	data, err := readZipped(file)
	if err != nil {
		panic(fmt.Sprintf("schedule: read zone %s: %v", name, err))
	}
	location, err := time.LoadLocationFromTZData(name, data)
	if err != nil {
		panic(fmt.Sprintf("schedule: the zone %s is damaged: %v", name, err))
	}
	return location, nil
}

// file returns the file of a zone, or nil.
func (db *zoneDatabase) file(name string) *zip.File {
	i, ok := slices.BinarySearchFunc(db.files, name, func(f *zip.File, name string) int {
		return strings.Compare(f.Name, name)
	})
	if !ok {
		return nil
	}
	return db.files[i]
}

func (db *zoneDatabase) sort() {
	slices.SortFunc(db.files, func(a, b *zip.File) int { return strings.Compare(a.Name, b.Name) })
}

func readZipped(file *zip.File) ([]byte, error) {
	r, err := file.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// openZones reads an archive's directory, but none of its zones.
func openZones(archive string) (*zoneDatabase, error) {
	all, err := zip.NewReader(strings.NewReader(archive), int64(len(archive)))
	if err != nil {
		return nil, check.Invalidf("read zone archive: %v", err)
	}
	db := new(zoneDatabase)
	for _, file := range all.File {
		switch {
		case file.Name == zoneRelease:
			text, err := readZipped(file)
			if err != nil {
				return nil, check.Invalidf("read the zone archive's release: %v", err)
			}
			db.release = strings.TrimSpace(string(text))
		case !strings.HasSuffix(file.Name, "/"):
			db.files = append(db.files, file)
		}
	}
	if db.release == "" || len(db.files) == 0 {
		return nil, check.Invalidf("the archive has no zones, or no %s file with their release", zoneRelease)
	}
	db.sort()
	return db, nil
}

// spansOf lists a location's spans within the horizon. A transition that only changes the
// abbreviation does not begin a new span.
func spansOf(location *time.Location) []span {
	var spans []span
	for at := int64(horizonFrom); at < horizonUntil; {
		t := time.Unix(at, 0).In(location)
		_, offset := t.Zone()
		if n := len(spans); n == 0 || spans[n-1].offset != int64(offset) {
			spans = append(spans, span{from: at, offset: int64(offset)})
		}
		_, end := t.ZoneBounds()
		switch {
		case end.IsZero():
			return spans
		case end.Unix() > at:
			at = end.Unix()
		default:
			// For years beyond the transition table, package time ends a year's last span
			// after 365 days, which makes no progress on 31 December of a leap year.
			at += secondsPerDay
		}
	}
	return spans
}

// spanAt returns the index of the span that contains a unix second of the horizon.
func (z *zone) spanAt(unix int64) int {
	low, high := 0, len(z.spans)
	for high-low > 1 {
		middle := (low + high) / 2
		if z.spans[middle].from <= unix {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// until returns the unix second at which a span ends.
func (z *zone) until(i int) int64 {
	if i+1 == len(z.spans) {
		return horizonUntil
	}
	return z.spans[i+1].from
}

// maxZoneSuggestions is how many names an error suggests: two or three zones may share a city's
// name.
const maxZoneSuggestions = 3

// maxZoneGuess is the longest name for which similar ones are searched; no IANA name is half as
// long.
const maxZoneGuess = 64

// nearestZones returns the known names most similar to a wrong one. It also compares the city
// alone ("berlin" suggests Europe/Berlin), and returns two well-known names if nothing is
// similar. Informal names of a zone take precedence.
func nearestZones(name string) []string {
	if len(name) > maxZoneGuess {
		return wellKnownZones
	}
	if zones := zonesByAlias(name); zones != nil {
		return zones
	}
	type candidate struct {
		name       string
		city, full int // edits
	}
	wrong := strings.ToLower(name)
	nearest := max(1, len(path.Base(wrong))/4)
	var candidates []candidate
	for _, file := range zonesInUse().files {
		known := strings.ToLower(file.Name)
		c := candidate{
			file.Name, check.EditDistance(path.Base(wrong), path.Base(known)), check.EditDistance(wrong, known),
		}
		if min(c.city, c.full) < nearest {
			nearest, candidates = min(c.city, c.full), nil
		}
		if min(c.city, c.full) == nearest {
			candidates = append(candidates, c)
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.full, b.full) })
	var names []string
	for _, c := range candidates[:min(len(candidates), maxZoneSuggestions)] {
		names = append(names, c.name)
	}
	if names == nil {
		return wellKnownZones
	}
	return names
}

var wellKnownZones = []string{"Europe/Berlin", "UTC"}

// zonesByAlias returns the IANA names for an informal name of a time zone, most likely first: for
// GMT+8, PST, Asia/Beijing or W. Europe Standard Time. It returns nil for unknown names.
func zonesByAlias(name string) []string {
	offset, key := offsetKey(name), zoneKey(path.Base(name))
	for line := range strings.Lines(zoneNames) {
		known, zones, _ := strings.Cut(strings.TrimSpace(line), " = ")
		if known != "" && (known == offset || zoneKey(known) == key) {
			return strings.Fields(zones)
		}
	}
	return nil
}

func zoneKey(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", " ")) }

// offsetKey converts an offset from UTC, such as GMT+8, UTC-03:30 or +0530, to the form in the
// table, +08:00; "" if it is not one.
func offsetKey(name string) string {
	name = strings.ToUpper(name)
	name = strings.TrimSpace(strings.TrimPrefix(strings.TrimPrefix(name, "UTC"), "GMT"))
	if name == "" || (name[0] != '+' && name[0] != '-') {
		return ""
	}
	sign, digits := name[:1], strings.Replace(name[1:], ":", "", 1)
	if len(digits) <= 2 {
		digits += "00"
	}
	if len(digits) == 3 {
		digits = "0" + digits
	}
	if len(digits) != 4 || !check.IsNumber(digits) {
		return ""
	}
	if digits == "0000" {
		sign = "+"
	}
	return sign + digits[:2] + ":" + digits[2:]
}

// zoneNames maps informal names of time zones to IANA names: UTC offsets in standard time;
// abbreviations, except those that are IANA names themselves, such as CET; cities that no zone
// is named after; and Windows names, from the windowsZones table in Unicode's CLDR.
//
//go:embed zonenames.txt
var zoneNames string
