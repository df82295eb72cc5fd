package holidays

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery"
)

// The libraries for iCalendar know no line numbers, and reject a file for one malformed line. What they
// would replace is only readICalendar.

var (
	fold        = regexp.MustCompile(`\r?\n[ \t]`)
	contentLine = regexp.MustCompile(`^([\w-]+)(?:;(?:"[^"]*"|[^":])*)?:(.*)$`) // the parameters say nothing that the value does not
	unescaper   = strings.NewReplacer(`\\`, `\`, `\,`, ",", `\;`, ";", `\n`, "\n", `\N`, "\n")
)

// joinCharacters moves each fold that splits a UTF-8 character behind it. Some programs fold by bytes.
func joinCharacters(data []byte) []byte {
	data = bytes.Clone(data)
	for _, at := range fold.FindAllIndex(data, -1) {
		for from, to := at[0], at[1]; to < len(data) && !utf8.RuneStart(data[to]) && from > 0 && data[from-1] >= utf8.RuneSelf; from, to = from+1, to+1 {
			copy(data[from:], append([]byte{data[to]}, data[from:to]...))
		}
	}
	return data
}

// event is a VEVENT.
type event struct {
	line   int
	values map[string]string // by property; those of EXDATE and RDATE are joined by commas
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
		name, value, inner := strings.ToUpper(match[1]), strings.TrimSpace(match[2]), ""
		if len(open) > 0 {
			inner = open[len(open)-1]
		}
		switch {
		case name == "BEGIN":
			if open = append(open, strings.ToUpper(value)); strings.EqualFold(value, "VEVENT") {
				events = append(events, event{line, map[string]string{}})
			}
		case name == "END" && (inner == "" || !strings.EqualFold(value, inner)):
			return r.errorf(line, "END:%s does not match the last BEGIN", oneLine(value))
		case name == "END":
			open = open[:len(open)-1]
		case inner == "VCALENDAR":
			head[name] = value
		case inner == "VEVENT" && (name == "EXDATE" || name == "RDATE"):
			events[len(events)-1].values[name] += value + ","
		case inner == "VEVENT":
			events[len(events)-1].values[name] = unescaper.Replace(value)
		}
	}
	if len(open) > 0 {
		return r.errorf(len(lines), "the file is cut off: expected END:%s", oneLine(open[len(open)-1]))
	}
	r.title = cmp.Or(r.title, oneLine(unescaper.Replace(head["X-WR-CALNAME"])))
	zone, _ := orrery.LoadZone(head["X-WR-TIMEZONE"]) // without it, times in UTC are read as they are
	replaced := map[string]string{}
	for _, e := range events {
		if id := e.values["RECURRENCE-ID"]; id != "" {
			replaced[e.values["UID"]] += id + ","
		}
	}
	for _, e := range events {
		if e.values["RECURRENCE-ID"] == "" {
			e.values["EXDATE"] += replaced[e.values["UID"]]
		}
		if err := r.addEvent(e, cmp.Or(zone, time.UTC)); err != nil {
			r.note(e.line, e.values["SUMMARY"], "is left out: %v", err)
		}
	}
	return nil
}

// observance matches how Google describes days such as Mother's Day, in any language: with a hint how to hide them.
var observance = regexp.MustCompile(`^Observance$|^.*\n.*Google.* > `)

func (r *reader) addEvent(e event, zone *time.Location) error {
	label := e.values["SUMMARY"]
	switch {
	case strings.EqualFold(e.values["STATUS"], "CANCELLED"):
		return nil
	case observance.MatchString(e.values["DESCRIPTION"]):
		return errors.New("it is an observance, not a day off")
	case strings.HasPrefix(e.values["DESCRIPTION"], "Public holiday in "):
		r.note(e.line, label, "is kept, but may not apply to you: %s", oneLine(e.values["DESCRIPTION"]))
	}
	first, last, err := e.span(zone)
	except, errExcept := e.dates("EXDATE", zone)
	more, errMore := e.dates("RDATE", zone)
	if err := cmp.Or(err, errExcept, errMore); err != nil {
		return err
	}
	starts := []orrery.Date{first}
	if e.values["RRULE"] != "" {
		rule, err := parseRule(e.values["RRULE"], first, zone)
		if err != nil {
			return err
		}
		endless := rule.count == 0 && rule.until == 0
		switch {
		case !endless || rule.interval > 1 || len(except)+len(more) > 0:
		case first == last:
			r.add(rule.dates, label)
			return nil
		case rule.dates == yearly(first) && last-first < 365:
			r.add(rule.dates+".."+yearly(last), label)
			return nil
		}
		if endless {
			rule.until = slices.Max(append(except, first)) + listedYears*365
			r.note(e.line, label, "is listed until %s: a calendar cannot express its rule", rule.until)
		}
		starts = rule.expand(first)
	}
	for _, start := range append(starts, more...) {
		dates := start.String()
		if last > first {
			dates += ".." + (start + last - first).String()
		}
		if !valid(dates) {
			err = fmt.Errorf("%s is outside the years 1970 to 2199", dates)
		} else if !slices.Contains(except, start) {
			r.add(dates, label)
		}
	}
	return err
}

// listedYears is how far a rule without an end is written out.
const listedYears = 30

func yearly(d orrery.Date) string { return d.String()[len("2027-"):] }

// span returns the first and last day of an all-day event.
func (e event) span(zone *time.Location) (first, last orrery.Date, err error) {
	first, from, err := parseTime("DTSTART", e.values["DTSTART"], zone)
	end, until := first, from
	if text := e.values["DTEND"]; text != "" && err == nil {
		end, until, err = parseTime("DTEND", text, zone)
	} else if text := e.values["DURATION"]; text != "" && err == nil {
		var length time.Duration
		length, err = orrery.ParseDuration(strings.TrimPrefix(text, "+"))
		end, until = first+orrery.Date(length/(24*time.Hour)), length%(24*time.Hour)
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
func (e event) dates(name string, zone *time.Location) (all []orrery.Date, err error) {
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
func parseTime(name, text string, zone *time.Location) (orrery.Date, time.Duration, error) {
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
	clock, _ := orrery.ParseTimeOfDay(t.Format(time.TimeOnly))
	return orrery.NewDate(t.Date()), clock, nil
}

// rule is a yearly RRULE that names one day of one month.
type rule struct {
	dates           string // as an entry of a calendar
	interval, count int
	until           orrery.Date
}

var (
	weekdays   = map[string]string{"MO": "MON", "TU": "TUE", "WE": "WED", "TH": "THU", "FR": "FRI", "SA": "SAT", "SU": "SUN"}
	nthWeekday = regexp.MustCompile(`^\+?(-1|[1-5])(MO|TU|WE|TH|FR|SA|SU)$`)
)

func parseRule(text string, first orrery.Date, zone *time.Location) (r rule, err error) {
	_, month, day := first.Civil()
	numbers := map[string]int{"BYMONTH": int(month), "BYMONTHDAY": day, "INTERVAL": 1, "COUNT": 0}
	parts, known := map[string]string{}, true
	for part := range strings.FieldsFuncSeq(strings.ToUpper(text), func(r rune) bool { return r == ';' }) {
		key, value, _ := strings.Cut(part, "=")
		parts[key] = value
		if _, isNumber := numbers[key]; isNumber {
			numbers[key], _ = strconv.Atoi(value)
			known = known && numbers[key] > 0
		} else {
			known = known && slices.Contains([]string{"FREQ", "UNTIL", "BYDAY", "BYSETPOS", "WKST"}, key)
		}
	}
	r = rule{dates: fmt.Sprintf("%02d-%02d", numbers["BYMONTH"], numbers["BYMONTHDAY"]), interval: numbers["INTERVAL"], count: numbers["COUNT"]}
	if parts["FREQ"] == "MONTHLY" && r.interval%12 == 0 { // as Outlook writes it
		r.interval /= 12
	} else {
		known = known && parts["FREQ"] == "YEARLY" && (parts["BYMONTH"] != "" || parts["BYDAY"] == "")
	}
	if nth := nthWeekday.FindStringSubmatch(parts["BYSETPOS"] + parts["BYDAY"]); nth != nil && parts["BYMONTHDAY"] == "" {
		r.dates = r.dates[:len("12-")] + weekdays[nth[2]] + strings.Replace("#"+nth[1], "#-1", "L", 1)
	} else if parts["BYSETPOS"]+parts["BYDAY"] != "" {
		known = false
	}
	if !known || !valid(r.dates) {
		return r, fmt.Errorf("RRULE %q: expected a yearly rule for one day of one month", oneLine(text))
	}
	if parts["UNTIL"] != "" {
		r.until, _, err = parseTime("UNTIL", parts["UNTIL"], zone)
	}
	return r, err
}

// expand lists the dates of the rule from its first one on. It stops at 2100: some programs write the year
// 9999 for no end.
func (r rule) expand(first orrery.Date) []orrery.Date {
	all := []orrery.Date{first}
	days := orrery.NewCalendars(orrery.Calendar{Dates: []string{r.dates}})
	firstYear, _, _ := first.Civil()
	end := orrery.NewDate(2099, time.December, 31)
	for date := first + 1; date <= min(cmp.Or(r.until, end), end) && len(all) != r.count; date++ {
		if _, has := days.On("", date); has {
			if year, _, _ := date.Civil(); (year-firstYear)%r.interval == 0 {
				all = append(all, date)
			}
		}
	}
	return all
}
