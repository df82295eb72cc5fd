package orrery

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
)

// embeddedZones is the IANA time zone database, which is in the public domain, as `make
// zoneinfo` packs its newest release. It is embedded for hosts that have none.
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
		panic(fmt.Sprintf("orrery: the embedded zone database is damaged: %v", err))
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
			return Invalidf("the zone %s cannot be read: %v", file.Name, err)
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

// The calendar covers 1800 to 2199 (UTC). Dates and weekdays repeat every 400 years, so what
// does not occur in it never occurs; and it fits unix nanoseconds in 64 bits, which the state
// stores.
const (
	calendarFrom  = -5364662400 // 1800-01-01T00:00:00Z
	calendarUntil = 7258118400  // 2200-01-01T00:00:00Z
)

const secondsPerDay = 24 * 60 * 60

// zone is a time zone as a sequence of spans. The first begins with the calendar, the last ends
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
		return nil, Invalidf("unknown time zone %q: expected an IANA name such as %s", name, strings.Join(nearestZones(name), ", "))
	}
	data, err := readZipped(file)
	if err != nil {
		panic(fmt.Sprintf("orrery: the zone %s cannot be read: %v", name, err))
	}
	location, err := time.LoadLocationFromTZData(name, data)
	if err != nil {
		panic(fmt.Sprintf("orrery: the zone %s is damaged: %v", name, err))
	}
	return location, nil
}

// file returns the file of a zone, or nil.
func (db *zoneDatabase) file(name string) *zip.File {
	i, ok := slices.BinarySearchFunc(db.files, name, func(f *zip.File, name string) int { return strings.Compare(f.Name, name) })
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
		return nil, Invalidf("the archive of zones cannot be read: %v", err)
	}
	db := new(zoneDatabase)
	for _, file := range all.File {
		switch {
		case file.Name == zoneRelease:
			text, err := readZipped(file)
			if err != nil {
				return nil, Invalidf("the release of the zones cannot be read: %v", err)
			}
			db.release = strings.TrimSpace(string(text))
		case !strings.HasSuffix(file.Name, "/"):
			db.files = append(db.files, file)
		}
	}
	if db.release == "" || len(db.files) == 0 {
		return nil, Invalidf("the archive has no zones, or does not name their release in %s", zoneRelease)
	}
	db.sort()
	return db, nil
}

// spansOf lists a location's spans within the calendar. A transition that only changes the
// abbreviation does not begin a new span.
func spansOf(location *time.Location) []span {
	var spans []span
	for at := int64(calendarFrom); at < calendarUntil; {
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
			// Where a rule continues the table, package time ends the last stretch of a year
			// after 365 days, which makes no progress on 31 December of a leap year.
			at += secondsPerDay
		}
	}
	return spans
}

// spanAt returns the index of the span that contains a unix second of the calendar.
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
		return calendarUntil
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
	if zones := zonesMeant(name); zones != nil {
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
		c := candidate{file.Name, EditDistance(path.Base(wrong), path.Base(known)), EditDistance(wrong, known)}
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

// EditDistance returns the Levenshtein distance: the number of bytes to insert, delete or
// replace to turn a into b. Errors use it for suggestions.
func EditDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replace := diagonal
			if a[i] != b[j] {
				replace++
			}
			diagonal = row[j+1]
			row[j+1] = min(replace, row[j+1]+1, row[j]+1)
		}
	}
	return row[len(b)]
}

// zonesMeant returns the IANA names for an informal name of a time zone, most likely first: for
// GMT+8, PST, Asia/Beijing or W. Europe Standard Time. It returns nil for unknown names.
func zonesMeant(name string) []string {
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
	if name == "" || name[0] != '+' && name[0] != '-' {
		return ""
	}
	sign, digits := name[:1], strings.Replace(name[1:], ":", "", 1)
	if len(digits) <= 2 {
		digits += "00"
	}
	if len(digits) == 3 {
		digits = "0" + digits
	}
	if len(digits) != 4 || !isNumber(digits) {
		return ""
	}
	if digits == "0000" {
		sign = "+"
	}
	return sign + digits[:2] + ":" + digits[2:]
}

// zoneNames maps informal names of time zones to IANA names: offsets from UTC, in standard
// time; abbreviations, except those that are IANA names themselves, such as CET; cities without
// a zone of their own; and Windows names, from the table windowsZones in Unicode's CLDR.
const zoneNames = `
-12:00 = Etc/GMT+12
-11:00 = Pacific/Pago_Pago
-10:00 = Pacific/Honolulu
-09:30 = Pacific/Marquesas
-09:00 = America/Anchorage
-08:00 = America/Los_Angeles
-07:00 = America/Denver America/Phoenix
-06:00 = America/Chicago America/Mexico_City
-05:00 = America/New_York America/Bogota
-04:00 = America/Halifax America/Puerto_Rico
-03:30 = America/St_Johns
-03:00 = America/Sao_Paulo America/Argentina/Buenos_Aires
-02:00 = America/Noronha
-01:00 = Atlantic/Azores Atlantic/Cape_Verde
+00:00 = UTC Europe/London
+01:00 = Europe/Berlin Africa/Lagos
+02:00 = Europe/Helsinki Africa/Johannesburg
+03:00 = Europe/Istanbul Africa/Nairobi
+03:30 = Asia/Tehran
+04:00 = Asia/Dubai
+04:30 = Asia/Kabul
+05:00 = Asia/Karachi
+05:30 = Asia/Kolkata
+05:45 = Asia/Kathmandu
+06:00 = Asia/Dhaka
+06:30 = Asia/Yangon
+07:00 = Asia/Bangkok Asia/Jakarta
+08:00 = Asia/Singapore Asia/Shanghai
+08:45 = Australia/Eucla
+09:00 = Asia/Tokyo
+09:30 = Australia/Adelaide Australia/Darwin
+10:00 = Australia/Sydney Australia/Brisbane
+10:30 = Australia/Lord_Howe
+11:00 = Pacific/Guadalcanal
+12:00 = Pacific/Auckland Pacific/Fiji
+12:45 = Pacific/Chatham
+13:00 = Pacific/Apia
+14:00 = Pacific/Kiritimati

ACDT = Australia/Adelaide
ACST = Australia/Adelaide Australia/Darwin
ADT = America/Halifax
AEDT = Australia/Sydney
AEST = Australia/Sydney Australia/Brisbane
AET = Australia/Sydney
AKDT = America/Anchorage
AKST = America/Anchorage
ART = America/Argentina/Buenos_Aires
AST = America/Halifax America/Puerto_Rico Asia/Riyadh
AWST = Australia/Perth
BRT = America/Sao_Paulo
BST = Europe/London
CAT = Africa/Maputo
CDT = America/Chicago
CEST = Europe/Berlin
MEST = Europe/Berlin
CHST = Pacific/Guam
CLT = America/Santiago
COT = America/Bogota
CST = America/Chicago Asia/Shanghai
CT = America/Chicago
EAT = Africa/Nairobi
EDT = America/New_York
EEST = Europe/Helsinki
ET = America/New_York
GST = Asia/Dubai
HDT = America/Adak
HKT = Asia/Hong_Kong
ICT = Asia/Bangkok
IDT = Asia/Jerusalem
IST = Asia/Kolkata Asia/Jerusalem Europe/Dublin
JST = Asia/Tokyo
KST = Asia/Seoul
MDT = America/Denver
MESZ = Europe/Berlin
MEZ = Europe/Berlin
MSK = Europe/Moscow
MT = America/Denver
MYT = Asia/Kuala_Lumpur
NDT = America/St_Johns
NPT = Asia/Kathmandu
NST = America/St_Johns
NZDT = Pacific/Auckland
NZST = Pacific/Auckland
PDT = America/Los_Angeles
PHT = Asia/Manila
PKT = Asia/Karachi
PST = America/Los_Angeles Asia/Manila
PT = America/Los_Angeles
SAST = Africa/Johannesburg
SGT = Asia/Singapore
SST = Pacific/Pago_Pago
TRT = Europe/Istanbul
WAT = Africa/Lagos
WEST = Europe/Lisbon
WIB = Asia/Jakarta
WIT = Asia/Jayapura
WITA = Asia/Makassar
Z = UTC

Abu_Dhabi = Asia/Dubai
Abuja = Africa/Lagos
Ahmedabad = Asia/Kolkata
Ankara = Europe/Istanbul
Atlanta = America/New_York
Austin = America/Chicago
Bangalore = Asia/Kolkata
Barcelona = Europe/Madrid
Basel = Europe/Zurich
Beijing = Asia/Shanghai
Bengaluru = Asia/Kolkata
Bern = Europe/Zurich
Bombay = Asia/Kolkata
Boston = America/New_York
Brasilia = America/Sao_Paulo
Cape_Town = Africa/Johannesburg
Charlotte = America/New_York
Chennai = Asia/Kolkata
Cologne = Europe/Berlin
Dallas = America/Chicago
Delhi = Asia/Kolkata
Edinburgh = Europe/London
Frankfurt = Europe/Berlin
Geneva = Europe/Zurich
Guangzhou = Asia/Shanghai
Haifa = Asia/Jerusalem
Hamburg = Europe/Berlin
Hanoi = Asia/Ho_Chi_Minh
Houston = America/Chicago
Hyderabad = Asia/Kolkata
Islamabad = Asia/Karachi
Jeddah = Asia/Riyadh
Krakow = Europe/Warsaw
Las_Vegas = America/Los_Angeles
Lyon = Europe/Paris
Madras = Asia/Kolkata
Manchester = Europe/London
Marseille = Europe/Paris
Miami = America/New_York
Milan = Europe/Rome
Minneapolis = America/Chicago
Mumbai = Asia/Kolkata
Munich = Europe/Berlin
New_Delhi = Asia/Kolkata
New_Orleans = America/Chicago
Osaka = Asia/Tokyo
Ottawa = America/Toronto
Peking = Asia/Shanghai
Philadelphia = America/New_York
Portland = America/Los_Angeles
Pretoria = Africa/Johannesburg
Pune = Asia/Kolkata
Rio_de_Janeiro = America/Sao_Paulo
Rotterdam = Europe/Amsterdam
Saint_Petersburg = Europe/Moscow
Salt_Lake_City = America/Denver
San_Diego = America/Los_Angeles
San_Francisco = America/Los_Angeles
Seattle = America/Los_Angeles
Shenzhen = Asia/Shanghai
Silicon_Valley = America/Los_Angeles
The_Hague = Europe/Amsterdam
Turin = Europe/Rome
Washington = America/New_York
Washington_DC = America/New_York
Wellington = Pacific/Auckland

AUS Central Standard Time = Australia/Darwin
AUS Eastern Standard Time = Australia/Sydney
Afghanistan Standard Time = Asia/Kabul
Alaskan Standard Time = America/Anchorage
Aleutian Standard Time = America/Adak
Altai Standard Time = Asia/Barnaul
Arab Standard Time = Asia/Riyadh
Arabian Standard Time = Asia/Dubai
Arabic Standard Time = Asia/Baghdad
Argentina Standard Time = America/Argentina/Buenos_Aires
Astrakhan Standard Time = Europe/Astrakhan
Atlantic Standard Time = America/Halifax
Aus Central W. Standard Time = Australia/Eucla
Azerbaijan Standard Time = Asia/Baku
Azores Standard Time = Atlantic/Azores
Bahia Standard Time = America/Bahia
Bangladesh Standard Time = Asia/Dhaka
Belarus Standard Time = Europe/Minsk
Bougainville Standard Time = Pacific/Bougainville
Canada Central Standard Time = America/Regina
Cape Verde Standard Time = Atlantic/Cape_Verde
Caucasus Standard Time = Asia/Yerevan
Cen. Australia Standard Time = Australia/Adelaide
Central America Standard Time = America/Guatemala
Central Asia Standard Time = Asia/Bishkek
Central Brazilian Standard Time = America/Cuiaba
Central Europe Standard Time = Europe/Budapest
Central European Standard Time = Europe/Warsaw
Central Pacific Standard Time = Pacific/Guadalcanal
Central Standard Time = America/Chicago
Central Standard Time (Mexico) = America/Mexico_City
Chatham Islands Standard Time = Pacific/Chatham
China Standard Time = Asia/Shanghai
Cuba Standard Time = America/Havana
Dateline Standard Time = Etc/GMT+12
E. Africa Standard Time = Africa/Nairobi
E. Australia Standard Time = Australia/Brisbane
E. Europe Standard Time = Europe/Chisinau
E. South America Standard Time = America/Sao_Paulo
Easter Island Standard Time = Pacific/Easter
Eastern Standard Time = America/New_York
Eastern Standard Time (Mexico) = America/Cancun
Egypt Standard Time = Africa/Cairo
Ekaterinburg Standard Time = Asia/Yekaterinburg
FLE Standard Time = Europe/Kyiv
Fiji Standard Time = Pacific/Fiji
GMT Standard Time = Europe/London
GTB Standard Time = Europe/Bucharest
Georgian Standard Time = Asia/Tbilisi
Greenland Standard Time = America/Nuuk
Greenwich Standard Time = Atlantic/Reykjavik
Haiti Standard Time = America/Port-au-Prince
Hawaiian Standard Time = Pacific/Honolulu
India Standard Time = Asia/Kolkata
Iran Standard Time = Asia/Tehran
Israel Standard Time = Asia/Jerusalem
Jordan Standard Time = Asia/Amman
Kaliningrad Standard Time = Europe/Kaliningrad
Korea Standard Time = Asia/Seoul
Libya Standard Time = Africa/Tripoli
Line Islands Standard Time = Pacific/Kiritimati
Lord Howe Standard Time = Australia/Lord_Howe
Magadan Standard Time = Asia/Magadan
Magallanes Standard Time = America/Punta_Arenas
Marquesas Standard Time = Pacific/Marquesas
Mauritius Standard Time = Indian/Mauritius
Middle East Standard Time = Asia/Beirut
Montevideo Standard Time = America/Montevideo
Morocco Standard Time = Africa/Casablanca
Mountain Standard Time = America/Denver
Mountain Standard Time (Mexico) = America/Mazatlan
Myanmar Standard Time = Asia/Yangon
N. Central Asia Standard Time = Asia/Novosibirsk
Namibia Standard Time = Africa/Windhoek
Nepal Standard Time = Asia/Kathmandu
New Zealand Standard Time = Pacific/Auckland
Newfoundland Standard Time = America/St_Johns
Norfolk Standard Time = Pacific/Norfolk
North Asia East Standard Time = Asia/Irkutsk
North Asia Standard Time = Asia/Krasnoyarsk
North Korea Standard Time = Asia/Pyongyang
Omsk Standard Time = Asia/Omsk
Pacific SA Standard Time = America/Santiago
Pacific Standard Time = America/Los_Angeles
Pacific Standard Time (Mexico) = America/Tijuana
Pakistan Standard Time = Asia/Karachi
Paraguay Standard Time = America/Asuncion
Qyzylorda Standard Time = Asia/Qyzylorda
Romance Standard Time = Europe/Paris
Russia Time Zone 10 = Asia/Srednekolymsk
Russia Time Zone 11 = Asia/Kamchatka
Russia Time Zone 3 = Europe/Samara
Russian Standard Time = Europe/Moscow
SA Eastern Standard Time = America/Cayenne
SA Pacific Standard Time = America/Bogota
SA Western Standard Time = America/La_Paz
SE Asia Standard Time = Asia/Bangkok
Saint Pierre Standard Time = America/Miquelon
Sakhalin Standard Time = Asia/Sakhalin
Samoa Standard Time = Pacific/Apia
Sao Tome Standard Time = Africa/Sao_Tome
Saratov Standard Time = Europe/Saratov
Singapore Standard Time = Asia/Singapore
South Africa Standard Time = Africa/Johannesburg
South Sudan Standard Time = Africa/Juba
Sri Lanka Standard Time = Asia/Colombo
Sudan Standard Time = Africa/Khartoum
Syria Standard Time = Asia/Damascus
Taipei Standard Time = Asia/Taipei
Tasmania Standard Time = Australia/Hobart
Tocantins Standard Time = America/Araguaina
Tokyo Standard Time = Asia/Tokyo
Tomsk Standard Time = Asia/Tomsk
Tonga Standard Time = Pacific/Tongatapu
Transbaikal Standard Time = Asia/Chita
Turkey Standard Time = Europe/Istanbul
Turks And Caicos Standard Time = America/Grand_Turk
US Eastern Standard Time = America/Indiana/Indianapolis
US Mountain Standard Time = America/Phoenix
Ulaanbaatar Standard Time = Asia/Ulaanbaatar
Venezuela Standard Time = America/Caracas
Vladivostok Standard Time = Asia/Vladivostok
Volgograd Standard Time = Europe/Volgograd
W. Australia Standard Time = Australia/Perth
W. Central Africa Standard Time = Africa/Lagos
W. Europe Standard Time = Europe/Berlin
W. Mongolia Standard Time = Asia/Hovd
West Asia Standard Time = Asia/Tashkent
West Bank Standard Time = Asia/Hebron
West Pacific Standard Time = Pacific/Port_Moresby
Yakutsk Standard Time = Asia/Yakutsk
Yukon Standard Time = America/Whitehorse
`
