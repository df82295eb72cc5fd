// Package holidays reads lists of holidays into a calendar: iCalendar (RFC 5545) as Google, Outlook and
// public lists export it, and the JSON of Nager.Date. What is not a whole day off is left out, with a note.
package holidays

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// File is the content of a file, in any encoding that [text.Decode] accepts.
type File struct {
	Name string
	Data []byte
}

// Read returns the dates of all files as one calendar, sorted, each once. Its Name is a suggestion, and may
// be "". region, such as DE-BY, adds the regional holidays of JSON files. Each note begins with a file and
// line, and says what was left out there or needs a look. The error has code Invalid.
func Read(files []File, region string) (c orrery.Calendar, notes []string, err error) {
	r := reader{region: strings.ToUpper(region), labels: map[string]string{}}
	for _, f := range files {
		r.file = f.Name
		if err := r.read(f.Data); err != nil {
			return c, r.notes, text.In(f.Name, err)
		}
	}
	c = orrery.Calendar{Name: "holidays", Description: r.title}
	for dates, label := range r.labels {
		c.Dates = append(c.Dates, strings.TrimSpace(dates+" "+label))
	}
	slices.Sort(c.Dates)
	switch {
	case c.Dates == nil:
		err = orrery.Invalidf("no holidays found: expected all-day events")
	case region != "" && r.country == "":
		err = orrery.Invalidf("region %s: only the JSON of Nager.Date has regions; export the calendar of that region instead", region)
	default:
		err = c.Validate()
	}
	if c.Name = ""; r.country != "" {
		c.Name = strings.ToLower(cmp.Or(r.region, r.country)) + "-holidays"
	}
	return c, r.notes, err
}

// reader collects the dates of several files.
type reader struct {
	file, region   string
	title, country string
	labels         map[string]string // by the dates of an entry
	notes          []string
}

func (r *reader) read(data []byte) error {
	data, err := text.Decode(joinCharacters(data))
	switch {
	case err != nil:
		return err
	case bytes.HasPrefix(bytes.TrimSpace(data), []byte("[")):
		return r.readNager(data)
	case bytes.Contains(bytes.ToUpper(data), []byte("BEGIN:VCALENDAR")):
		return r.readICalendar(string(data))
	}
	return r.errorf(1, "expected iCalendar, which begins with BEGIN:VCALENDAR, or a JSON list as from Nager.Date")
}

func (r *reader) errorf(line int, format string, args ...any) error {
	return orrery.Invalidf("%s:%d: %s", r.file, line, fmt.Sprintf(format, args...))
}

func (r *reader) note(line int, label, format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf("%s:%d: %q ", r.file, line, oneLine(label))+fmt.Sprintf(format, args...))
}

// add adds an entry. The first label for its dates stays.
func (r *reader) add(dates, label string) {
	label = oneLine(label)
	if !valid(dates + " " + label) { // it reads as more dates
		label = "(" + label + ")"
	}
	r.labels[dates] = cmp.Or(r.labels[dates], label)
}

func valid(entry string) bool {
	return orrery.Calendar{Name: "holidays", Dates: []string{entry}}.Validate() == nil
}

// maxLabel is longer than the name of any holiday, in bytes.
const maxLabel = 120

func oneLine(label string) string {
	words := strings.FieldsFunc(label, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) || text.IsBidiControl(r) })
	return text.Shorten(strings.Join(words, " "), maxLabel)
}

// nagerHoliday is an element of the answer to /api/v3/PublicHolidays.
type nagerHoliday struct {
	Date, Name, LocalName, CountryCode string
	Counties                           []string // none: the whole country
	Types                              []string
}

func (r *reader) readNager(data []byte) error {
	list := json.NewDecoder(bytes.NewReader(data))
	line, offset, regions := 1, 0, []string(nil)
	for _, _ = list.Token(); list.More(); { // the token is the [ that read has seen
		start := len(data) - len(bytes.TrimLeft(data[list.InputOffset():], ", \t\n"))
		line, offset = line+bytes.Count(data[offset:start], []byte("\n")), start
		var h nagerHoliday
		if err := list.Decode(&h); err != nil {
			return r.errorf(line, `expected a holiday such as {"date": "2027-12-25", "name": "Christmas Day"}: %v`, err)
		}
		if _, err := orrery.ParseDate(h.Date); err != nil {
			return r.errorf(line, "date %v", err)
		}
		r.country, regions = cmp.Or(h.CountryCode, r.country), append(regions, h.Counties...)
		if r.region != "" && !strings.Contains(r.region, "-") {
			r.region = r.country + "-" + r.region
		}
		switch name := cmp.Or(h.Name, h.LocalName); {
		case len(h.Types) > 0 && !slices.Contains(h.Types, "Public") && !slices.Contains(h.Types, "Bank"):
			r.note(line, name, "is left out: its type is %s, not Public or Bank", oneLine(strings.Join(h.Types, ", ")))
		case len(h.Counties) == 0 || slices.Contains(h.Counties, r.region):
			r.add(h.Date, name)
		case r.region == "":
			r.note(line, name, "is left out: it needs --region with one of %s", oneLine(strings.Join(h.Counties, ", ")))
		}
	}
	if _, err := list.Token(); err != nil || list.More() {
		return r.errorf(line, "expected one complete JSON list; give each year as a separate file")
	}
	if slices.Sort(regions); r.region != "" && !slices.Contains(regions, r.region) {
		return r.errorf(1, "no holiday names the region %s: leave it out, or use one of %q", r.region, slices.Compact(regions))
	}
	return nil
}
