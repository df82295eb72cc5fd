package schedule

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// dateEntry is one entry of [Calendar.Dates]: a range of dates, or weekdays.
type dateEntry struct {
	from, to Date // with yearly, in leapYear; to is before from if the range includes New Year
	yearly   bool
	weekly   *dates // nil for a range
	label    string
}

// leapYear stands for every year, as it has every day.
const leapYear = 2000

const dateForms = "a date such as 2027-05-06, a yearly one such as 12-25, a range of either such as 12-24..12-31, or weekdays such as SAT,SUN, MON#2 or 11-THU#4"

// parseDateEntry parses an entry of the given field.
func parseDateEntry(field, text string) (e dateEntry, err error) {
	value, label, _ := cutBlank(strings.TrimSpace(text))
	e.label, e.weekly = label, parseWeekdays(value)
	rest := strings.TrimLeft(strings.TrimPrefix(label, "to "), ",-– ")
	switch {
	case strings.ContainsFunc(text, unicode.IsControl):
		return e, check.Entryf(
			field, text, "contains a line break or another control character; write one entry for each date",
		)
	case strings.HasPrefix(label, "..") || isDate(rest) ||
		(parseWeekdays(rest) != nil && parseWeekdays(strings.TrimRight(value, ",-")) != nil):
		return e, check.Entryf(
			field, text, "%s would be a label; write ranges and lists without spaces, as in 12-24..12-31 or SAT,SUN",
			check.Quote(label),
		)
	case e.weekly != nil:
		return e, nil
	}
	first, last, isRange := strings.Cut(value, "..")
	if !isRange {
		last = first
	}
	var yearly bool
	e.from, e.yearly = parseDay(first)
	e.to, yearly = parseDay(last)
	switch {
	case e.from == 0 || e.to == 0 || yearly != e.yearly:
		return e, check.Entryf(field, text, "expected %s", dateForms)
	case e.to < e.from && !yearly:
		return e, check.Entryf(field, text, "the range is reversed: write %s..%s", last, first)
	}
	return e, nil
}

// continuation matches a label that continues its entry: a word that joins, if any, and the next one.
var continuation = regexp.MustCompile(
	`(?i)^(?:([-–—~]|(?:to|until|till|through|thru|bis)\s)|([,&+/]|(?:and|or|und)\s))?\s*([^\s,]+)\s*(.*)$`,
)

// misreadDates returns an error if the label of a valid entry begins with what was probably meant as more dates. Such
// an entry still has its first dates, since earlier releases have stored some.
func misreadDates(field, text string) error {
	value, label, _ := cutBlank(strings.TrimSpace(text))
	parts := continuation.FindStringSubmatch(label)
	if parts == nil {
		return nil
	}
	isRange := parts[1] != ""
	isList := parts[2] != ""
	next := parts[3]
	meant := ""
	switch weekly := parseWeekdays(value) != nil; {
	case weekly && strings.HasPrefix(next, "#") && parseWeekdays(value+next) != nil:
		meant = value + next
	case weekly && isRange && parseWeekdays(next) != nil:
		meant = value + "-" + next
	case weekly && isList && parseWeekdays(next) != nil:
		meant = value + "," + next
	case isDate(next) && (isList || weekly || strings.Contains(value, "..")):
		return check.Entryf(field, text, "%s would be a label; write one entry for each date", check.Quote(label))
	case isDate(next):
		meant = value + ".." + next
	default:
		return nil
	}
	return check.Entryf(field, text, "%s would be a label; write %s",
		check.Quote(label), check.Quote(strings.TrimSpace(meant+" "+parts[4])))
}

// misread returns misreadDates for each entry as a warning.
func misread(field string, entries []string) (all []string) {
	for _, entry := range entries {
		if err := misreadDates(field, entry); err != nil {
			all = append(all, err.Error())
		}
	}
	return all
}

// parseDay parses 2027-05-06 or 12-25. It returns 0 for anything else.
func parseDay(text string) (date Date, yearly bool) {
	if yearly = len(text) == len("12-25"); yearly {
		text = strconv.Itoa(leapYear) + "-" + text
	}
	if len(text) == len(time.DateOnly) { // spares most errors
		date, _ = ParseDate(text)
	}
	return date, yearly
}

func isDate(text string) bool {
	date, _ := parseDay(text)
	return date != 0
}

// parseWeekdays parses a day-of-week field, optionally after a month, or returns nil. It accepts only names,
// since 1-5 looks like a date.
func parseWeekdays(text string) *dates {
	months := uint64(everyMonth)
	if month, rest, _ := strings.Cut(text, "-"); check.IsNumber(month) && isDate(month+"-01") {
		months, text = 1<<check.Number(month), rest
	}
	for item := range strings.SplitSeq(text, ",") {
		if len(item) < 3 || weekdayField.word(item[:3]) < 0 || strings.ContainsAny(item, "~/") {
			return nil
		}
	}
	var p parser
	set, _, err := p.set(weekdayField, text)
	if err != nil {
		return nil
	}
	return &dates{month: months, weekday: set, nthOf: p.dates.nthOf, lastOf: p.dates.lastOf}
}

// namesCalendar reports whether an entry of [Days] is the name of a calendar. Entries of only digits, dots
// and dashes count as dates, so that a mistyped one gets the right error.
func namesCalendar(entry string) bool {
	return !strings.ContainsAny(entry, " \t\n,#") &&
		strings.Trim(entry, "0123456789.-") != "" && parseWeekdays(entry) == nil
}

func (e dateEntry) has(date Date) bool {
	m, day := monthOf(date.day())
	if e.weekly != nil {
		return has(e.weekly.month, m.number) && has(e.weekly.byWeekday(m), day)
	}
	if e.yearly {
		date = NewDate(leapYear, time.Month(m.number), day)
	}
	if e.to < e.from {
		return date <= e.to || e.from <= date
	}
	return e.from <= date && date <= e.to
}

// dateSet is a parsed calendar. It holds the days of each month as bits.
type dateSet struct {
	Calendar
	listed    [][12]uint32 // by year from firstYear, and month
	firstYear int
	yearly    [12]uint32
	weekly    []dates // one for each set of months
	labelled  []dateEntry
}

func newDateSet(c Calendar) *dateSet {
	c.Dates = slices.Clone(c.Dates)
	s := &dateSet{Calendar: c}
	for _, text := range c.Dates {
		if e, err := parseDateEntry("dates", text); err == nil {
			s.add(e)
		}
	}
	return s
}

func (s *dateSet) add(e dateEntry) {
	if e.label != "" {
		s.labelled = append(s.labelled, e)
	}
	switch {
	case e.weekly != nil:
		i := slices.IndexFunc(s.weekly, func(w dates) bool { return w.month == e.weekly.month })
		if i < 0 {
			i = len(s.weekly)
			s.weekly = append(s.weekly, *e.weekly)
		}
		s.weekly[i].weekday |= e.weekly.weekday
		s.weekly[i].nthOf |= e.weekly.nthOf
		s.weekly[i].lastOf |= e.weekly.lastOf
	case e.to < e.from:
		s.add(dateEntry{from: e.from, to: NewDate(leapYear, time.December, 31), yearly: true})
		s.add(dateEntry{from: NewDate(leapYear, time.January, 1), to: e.to, yearly: true})
	default:
		for m, day := monthOf(e.from.day()); m.first <= e.to.day(); m, day = m.beside(1), 1 {
			months := &s.yearly
			if !e.yearly {
				months = s.year(m.year)
			}
			last := min(int64(m.length), e.to.day()-m.first+1)
			months[m.number-1] |= uint32(uint64(2)<<last - 1<<day)
		}
	}
}

// year returns the listed days of a year, after making room for them.
func (s *dateSet) year(year int) *[12]uint32 {
	first := min(cmp.Or(s.firstYear, year), year)
	if first < s.firstYear {
		s.listed = append(make([][12]uint32, s.firstYear-first), s.listed...)
	}
	for s.firstYear = first; year >= first+len(s.listed); {
		s.listed = append(s.listed, [12]uint32{})
	}
	return &s.listed[year-first]
}

// lists reports whether the set has a date that is written with that year.
func (s *dateSet) lists(year int) bool {
	i := year - s.firstYear
	return 0 <= i && i < len(s.listed) && s.listed[i] != [12]uint32{}
}

// endsAtNewYear reports whether the listed dates of a year are only the end of the list of the year before.
func (s *dateSet) endsAtNewYear(year int) bool {
	early := func(year int) bool {
		months := s.listed[year-s.firstYear]
		return months == [12]uint32{months[0] & (2<<newYearDays - 1)}
	}
	return s.lists(year) && s.lists(year-1) && early(year) && !early(year-1)
}

// newYearDays is how far the holidays of one year may reach into the next.
const newYearDays = 15

// in returns the set's days in a month. Bits beyond its end may be set.
func (s *dateSet) in(m month) uint64 {
	days := uint64(s.yearly[m.number-1])
	if i := m.year - s.firstYear; 0 <= i && i < len(s.listed) {
		days |= uint64(s.listed[i][m.number-1])
	}
	for i := range s.weekly {
		if w := &s.weekly[i]; has(w.month, m.number) {
			days |= w.byWeekday(m)
		}
	}
	return days
}

// on reports whether the set has a date, and returns the first label that an entry gives it. A nil set is empty.
func (s *dateSet) on(date Date) (label string, found bool) {
	if m, day := monthOf(date.day()); s == nil || !has(s.in(m), day) {
		return "", false
	}
	for _, e := range s.labelled {
		if e.has(date) {
			return e.label, true
		}
	}
	return "", true
}
