// Package holidays reads lists of holidays into a calendar: iCalendar (RFC 5545) as Google, Outlook and
// public lists export it, and JSON and CSV as governments and spreadsheets write them. What is not a whole
// day off is left out, with a note.
package holidays

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/encoding/japanese"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// File is the content of a file, in any encoding that [text.Decode] accepts. Japan's official list may be in Shift JIS.
type File struct {
	Name string
	Data []byte
}

// Options select the holidays of a file.
type Options struct {
	Today  schedule.Date // decides which rules have begun, and how far those without an end are listed
	Region string        // such as DE-BY or scotland; "": only the holidays of the whole country

	// Only and Except are parts of titles or categories, in any case. A title that Only names is kept even if it looks
	// like a working day.
	Only, Except []string

	NoFlags bool // notes and errors name these options as the API does, not as flags
}

// option returns what the user calls an option.
func (o Options) option(name string) string {
	if o.NoFlags {
		return "the option " + name
	}
	return "--" + name
}

// Read returns the dates of all files as one calendar, sorted, each once. Its Name is a suggestion, and may be "".
// Each note begins with a file and line, and says what was left out there or needs a look; notes come with an
// error too. The error has code Invalid.
func Read(files []File, o Options) (c schedule.Calendar, notes []string, err error) {
	r := reader{Options: o, labels: map[string]string{}, noted: map[string]*repeated{}}
	for _, f := range files {
		r.file = f.Name
		if err := r.read(f.Data); err != nil {
			return c, r.notes, text.In(f.Name, err)
		}
	}
	c = schedule.Calendar{Name: "holidays", Description: r.title}
	for dates, label := range r.labels {
		c.Dates = append(c.Dates, strings.TrimSpace(dates+" "+label))
	}
	slices.Sort(c.Dates)
	switch {
	case c.Dates == nil:
		err = check.Invalidf("no holidays found: expected all-day events, or entries with a date")
	case o.Region != "" && !r.hasRegions:
		err = check.Invalidf("region %s: the files have no regions; export the calendar of that region instead",
			o.Region)
	default:
		err = c.Validate()
	}
	c.Name = ""
	if r.country != "" {
		c.Name = strings.ToLower(cmp.Or(r.Region, r.country)) + "-holidays"
	}
	return c, r.notes, err
}

// Year counts the days of a calendar in a year.
type Year struct{ Year, Days int }

// Years counts the days of a calendar in this year and the next two, so that a person can check it.
func Years(c schedule.Calendar, today schedule.Date) (all []Year) {
	set := schedule.NewCalendars(c)
	first, _, _ := today.Civil()
	for year := first; year < first+3; year++ {
		days := 0
		for date := schedule.NewDate(year, time.January, 1); date <= schedule.NewDate(year, time.December, 31); date++ {
			if _, has := set.On(c.Name, date); has {
				days++
			}
		}
		all = append(all, Year{year, days})
	}
	return all
}

// Summary is [Years] as a line of text.
func Summary(c schedule.Calendar, today schedule.Date) string {
	var years []string
	for _, y := range Years(c, today) {
		years = append(years, fmt.Sprintf("%d in %d", y.Days, y.Year))
	}
	return "days in calendar " + c.Name + ": " + strings.Join(years, ", ")
}

// reader collects the dates of several files.
type reader struct {
	Options
	file           string
	title, country string
	hasRegions     bool
	labels         map[string]string // by the dates of an entry
	notes          []string
	noted          map[string]*repeated // by file and text
	work           int                  // on rules; see maxWork
}

func (r *reader) read(data []byte) error {
	if fromJapan, err := japanese.ShiftJIS.NewDecoder().Bytes(data); err == nil &&
		bytes.HasPrefix(fromJapan, []byte("国民の祝日")) {
		data = fromJapan
	}
	data, err := text.Decode(joinCharacters(data))
	if err != nil {
		return err
	}
	read := r.readCSV
	switch trimmed := bytes.TrimSpace(data); {
	case bytes.HasPrefix(trimmed, []byte("[")), bytes.HasPrefix(trimmed, []byte("{")):
		read = readJSON
	case bytes.Contains(bytes.ToUpper(data), []byte("BEGIN:VCALENDAR")):
		return r.readICalendar(string(data))
	}
	rows, err := read(data)
	if err != nil {
		return err
	}
	return r.addRows(rows)
}

func errorAt(line int, format string, args ...any) error {
	return &text.Error{Position: text.Position{Line: line}, Text: fmt.Sprintf(format, args...)}
}

// repeated is a note that may apply to several entries, such as those of each year.
type repeated struct{ index, line, more int }

func (r *reader) note(line int, label, format string, args ...any) {
	text := fmt.Sprintf("%q ", oneLine(label)) + fmt.Sprintf(format, args...)
	n := r.noted[r.file+text]
	if n == nil {
		r.noted[r.file+text] = &repeated{index: len(r.notes), line: line}
		r.notes = append(r.notes, fmt.Sprintf("%s:%d: %s", r.file, line, text))
		return
	}
	n.more++
	r.notes[n.index] = fmt.Sprintf("%s:%d: %s (and %d more of this title)", r.file, n.line, text, n.more)
}

// worked matches the titles that lists give to days on which people work: make-up days, shortened days and observances.
var worked = regexp.MustCompile(`(?i)not a (public |bank |national )?holiday|\(observance\)|\bhalf[- ]day\b|\bshortened\b|` +
	`(^|[(:] ?|(make-?up|compensatory|compensated|special|substitute) )work(ing)? ?day|[(（]班[)）]|[补補上]班|сокращ|(^|[ (])рабочий день`)

// keeps reports whether an entry is a day off that the options ask for, and notes why not. objection is what its file
// says against it, or "".
func (r *reader) keeps(line int, title, category, objection string) bool {
	names := func(part string) bool {
		return strings.Contains(strings.ToLower(title+"\n"+category), strings.ToLower(part))
	}
	switch {
	case slices.ContainsFunc(r.Except, names):
		objection = r.option("except") + " names it"
	case slices.ContainsFunc(r.Only, names):
		objection = ""
	case r.Only != nil:
		objection = r.option("only") + " does not name it"
	case objection == "" && worked.MatchString(title):
		objection = "its title says that it is not a day off"
	}
	if objection != "" {
		r.note(line, title, "is left out: %s", objection)
	}
	return objection == ""
}

// add adds an entry. The first label for its dates stays.
func (r *reader) add(dates, label string) {
	label = oneLine(label)
	if !valid(dates + " " + label) { // it reads as more dates
		label = "(" + label + ")"
	}
	r.labels[dates] = cmp.Or(r.labels[dates], label)
}

// span returns the entry for some days.
func span(first, last schedule.Date) string {
	if last == first {
		return first.String()
	}
	return first.String() + ".." + last.String()
}

func valid(entry string) bool {
	return schedule.Calendar{Name: "holidays", Dates: []string{entry}}.Validate() == nil
}

// maxLabel is longer than the name of any holiday, in bytes.
const maxLabel = 120

func oneLine(label string) string {
	words := strings.FieldsFunc(label, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || text.IsBidiControl(r)
	})
	return text.Shorten(strings.Join(words, " "), maxLabel)
}
