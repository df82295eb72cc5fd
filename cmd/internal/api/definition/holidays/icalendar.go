package holidays

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/teambition/rrule-go"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// The libraries for iCalendar know no line numbers, and reject a file for one malformed line. What they
// would replace is only readICalendar.

var (
	fold = regexp.MustCompile(`\r?\n[ \t]`)

	// The parameters say nothing that the value does not.
	contentLine = regexp.MustCompile(`^([\w-]+)(?:;(?:"[^"]*"|[^":])*)?:(.*)$`)

	unescaper = strings.NewReplacer(`\\`, `\`, `\,`, ",", `\;`, ";", `\n`, "\n", `\N`, "\n")
)

// joinCharacters moves each fold that splits a UTF-8 character behind it. Some programs fold by bytes.
func joinCharacters(data []byte) []byte {
	data = bytes.Clone(data)
	for _, at := range fold.FindAllIndex(data, -1) {
		for from, to := at[0], at[1]; to < len(data) && !utf8.RuneStart(data[to]) &&
			from > 0 && data[from-1] >= utf8.RuneSelf; from, to = from+1, to+1 {
			copy(data[from:], append([]byte{data[to]}, data[from:to]...))
		}
	}
	return data
}

// event is a VEVENT.
type event struct {
	line   int
	values map[string]string // by property; those of EXDATE, RDATE and CATEGORIES are joined by commas
}

func (r *reader) readICalendar(text string) error {
	var events []event
	var open []string // the components around the line
	head := map[string]string{}
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); {
		line, parts := i+1, []string{lines[i]}
		for i++; i < len(lines) && lines[i] != "" && (lines[i][0] == ' ' || lines[i][0] == '\t'); i++ {
			parts = append(parts, lines[i][1:])
		}
		match := contentLine.FindStringSubmatch(strings.TrimSpace(strings.Join(parts, "")))
		if match == nil {
			continue // such as the rest of a description that was not folded
		}
		name := strings.ToUpper(match[1])
		value := strings.TrimSpace(match[2])
		inner := ""
		if len(open) > 0 {
			inner = open[len(open)-1]
		}
		switch {
		case name == "BEGIN":
			open = append(open, strings.ToUpper(value))
			if strings.EqualFold(value, "VEVENT") {
				events = append(events, event{line, map[string]string{}})
			}
		case name == "END" && (inner == "" || !strings.EqualFold(value, inner)):
			return errorAt(line, "END:%s does not match the last BEGIN", oneLine(value))
		case name == "END":
			open = open[:len(open)-1]
		case inner == "VCALENDAR":
			head[name] = value
		case inner == "VEVENT" && (name == "EXDATE" || name == "RDATE"):
			events[len(events)-1].values[name] += value + ","
		case inner == "VEVENT" && name == "CATEGORIES":
			values := events[len(events)-1].values
			values[name] = oneLine(strings.TrimPrefix(values[name]+","+unescaper.Replace(value), ","))
		case inner == "VEVENT":
			events[len(events)-1].values[name] = unescaper.Replace(value)
		}
	}
	if len(open) > 0 {
		return errorAt(len(lines), "the file is cut off: expected END:%s", oneLine(open[len(open)-1]))
	}
	r.title = cmp.Or(r.title, oneLine(unescaper.Replace(head["X-WR-CALNAME"])))
	zone, _ := schedule.LoadZone(head["X-WR-TIMEZONE"]) // without it, times in UTC are read as they are
	replaced, usual := map[string]string{}, usageOf(events)
	for _, e := range events {
		if id := e.values["RECURRENCE-ID"]; id != "" {
			replaced[e.values["UID"]] += id + ","
		}
	}
	for _, e := range events {
		if e.values["RECURRENCE-ID"] == "" {
			e.values["EXDATE"] += replaced[e.values["UID"]]
		}
		if err := r.addEvent(e, usual, cmp.Or(zone, time.UTC)); err != nil {
			r.note(e.line, e.values["SUMMARY"], "is left out: %v", err)
		}
		if r.work > maxWork {
			return errorAt(
				e.line,
				"the rules up to here repeat too often, or never: export fewer events, or leave some out with %s",
				r.option("except"),
			)
		}
	}
	return nil
}

func (r *reader) addEvent(e event, usual usage, zone *time.Location) error {
	label := e.values["SUMMARY"]
	if strings.EqualFold(e.values["STATUS"], "CANCELLED") ||
		!r.keeps(e.line, label, e.values["CATEGORIES"], e.objection(usual)) {
		return nil
	}
	if doubt := e.doubt(usual, r.Options); doubt != "" {
		r.note(e.line, label, "is kept, but may not apply to you: %s", oneLine(doubt))
	}
	first, last, err := e.span(zone)
	except, errExcept := e.dates("EXDATE", zone)
	more, errMore := e.dates("RDATE", zone)
	if err := cmp.Or(err, errExcept, errMore); err != nil {
		return err
	}
	starts := []schedule.Date{first}
	if e.values["RRULE"] != "" {
		rule, err := parseRule(e.values["RRULE"], first, zone)
		if err != nil {
			return err
		}
		if entry := r.repeating(rule, last); entry != "" && len(except)+len(more) == 0 {
			r.add(entry, label)
			return nil
		}
		starts = r.list(rule, e, slices.Max(append(except, first, r.Today)))
	}
	slices.Sort(except)
	for _, start := range append(starts, more...) {
		if dates := span(start, start+last-first); !valid(dates) {
			err = fmt.Errorf("%s is outside the years 1970 to 2199", dates)
		} else if _, excepted := slices.BinarySearch(except, start); !excepted {
			r.add(dates, label)
		}
	}
	return err
}

// repeating returns the one entry that has the days of a rule from today on, or "". last ends its first event.
func (r *reader) repeating(rule rule, last schedule.Date) string {
	entry := rule.entry()
	if last > rule.first {
		if entry != yearly(rule.first) || last-rule.first >= 365 {
			return ""
		}
		entry += ".." + yearly(last)
	}
	if !rule.isEndless() || !valid(entry) {
		return ""
	}
	days := schedule.NewCalendars(schedule.Calendar{Dates: []string{entry}})
	for date := r.Today; date < rule.first; date++ {
		r.work++
		if _, early := days.On("", date); early {
			return ""
		}
	}
	return entry
}

// How far a rule without an end is written out: a yearly one, and a more frequent one.
const (
	listedYears   = 30
	frequentYears = 3
)

// list returns the days of a rule. One without an end is written out for some years after a date. Of a frequent one,
// the past is left out but for a year.
func (r *reader) list(rule rule, e event, after schedule.Date) []schedule.Date {
	from, years := schedule.Date(0), schedule.Date(listedYears)
	if rule.Freq != rrule.YEARLY && rule.Interval < 12 {
		from, years = r.Today-366, frequentYears
	}
	to := schedule.NewDate(lastYear, time.December, 31)
	if rule.isEndless() || (rule.Until.Year() > lastYear && years == frequentYears) {
		to = min(to, after+years*365)
		r.note(e.line, e.values["SUMMARY"], "is listed until %s: a calendar cannot express its rule", to)
	}
	starts, searched := rule.starts(from, to)
	r.work += searched*(1+len(rule.Bysetpos)) + len(starts)*workPerDate
	return starts
}

// The work on all rules is bounded, in days searched: maxWork takes about a second, and is enough for 700 yearly rules
// over 30 years.
const (
	maxWork     = 10_000_000
	workPerDate = 100
)

func yearly(d schedule.Date) string { return d.String()[len("2027-"):] }

// span returns the first and last day of an all-day event.
func (e event) span(zone *time.Location) (first, last schedule.Date, err error) {
	first, from, err := parseTime("DTSTART", e.values["DTSTART"], zone)
	end, until := first, from
	if text := e.values["DTEND"]; text != "" && err == nil {
		end, until, err = parseTime("DTEND", text, zone)
	} else if text := e.values["DURATION"]; text != "" && err == nil {
		var length time.Duration
		length, err = schedule.ParseDuration(strings.TrimPrefix(text, "+"))
		end, until = first+schedule.Date(length/(24*time.Hour)), length%(24*time.Hour)
	}
	if until >= 24*time.Hour-time.Minute { // 23:59 is meant as the end of the day
		end, until = end+1, 0
	}
	switch {
	case err != nil:
		return 0, 0, err
	case from != 0 || until != 0:
		return 0, 0, errors.New("it does not last from midnight to midnight")
	case end < first:
		return 0, 0, errors.New("it ends before it begins")
	}
	return first, max(first, end-1), nil // the end is exclusive, but some lists repeat the start
}

// dates returns the dates in a property that lists some.
func (e event) dates(name string, zone *time.Location) (all []schedule.Date, err error) {
	for text := range strings.FieldsFuncSeq(e.values[name], func(r rune) bool { return r == ',' }) {
		date, _, err := parseTime(name, text, zone)
		if err != nil {
			return nil, err
		}
		all = append(all, date)
	}
	return all, nil
}

// parseTime returns the date and time of day as written, in any zone. Only a time in
// UTC that is not at either end of its day is converted, to the zone of the file.
func parseTime(name, text string, zone *time.Location) (schedule.Date, time.Duration, error) {
	plain, utc := strings.CutSuffix(strings.NewReplacer("-", "", ":", "").Replace(strings.ToUpper(text)), "Z")
	if !strings.Contains(plain, "T") {
		plain += "T000000"
	}
	t, err := time.Parse("20060102T150405", plain)
	if utc && !strings.HasSuffix(plain, "T000000") && !strings.Contains(plain, "T2359") {
		t = t.In(zone)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("%s %q: expected a date such as 20271225", name, oneLine(text))
	}
	clock, _ := schedule.ParseTimeOfDay(t.Format(time.TimeOnly))
	return schedule.NewDate(t.Date()), clock, nil
}
