package oracle

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// readFields parses five fields, six with seconds first, or seven with years last.
func readFields(texts []string, job hashSource, days Days) (*fields, error) {
	crontab := len(texts) == 5
	if crontab {
		texts = append([]string{"0"}, texts...)
	}
	if len(texts) != 6 && len(texts) != 7 {
		return nil, fmt.Errorf("%d fields, want 5, 6 or 7", len(texts))
	}
	f := &fields{}
	r := fieldReader{job: job}
	f.second = r.values(texts[0], field60("second"))
	f.minute = r.values(texts[1], field60("minute"))
	f.hour = r.values(texts[2], fieldKind{name: "hour", high: 23, last: 23, drawn: 23})
	f.interval = r.elapsing
	f.month = r.values(texts[4], fieldKind{
		name:  "month",
		low:   1,
		high:  12,
		last:  12,
		drawn: 12,
		words: "JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER",
	})
	r.stars = 0
	day := fieldKind{name: "day-of-month", low: 1, high: 31, last: 31, drawn: 28}
	f.day = r.dates(texts[3], day, dayOf, r.specialDay)
	f.working = r.working
	f.days = days
	f.weekday = r.dates(texts[5], weekdayField, weekdayOf, r.specialWeekday)
	f.either = r.stars == 0
	if crontab && (texts[3][0] == '*' || texts[5][0] == '*') {
		f.either = false // like cron, which only looks at the first character
	}
	if len(texts) == 7 {
		r.stars = 0
		f.year = r.values(texts[6], fieldKind{name: "year", low: 1970, high: 2199, last: 2199})
		if r.stars > 0 {
			f.year = nil
		}
	}
	return f, r.err
}

var weekdayField = fieldKind{
	name:  "day-of-week",
	high:  7,
	last:  6,
	drawn: 6,
	words: "SUNDAY MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY",
}

// fieldKind describes one field of a schedule.
type fieldKind struct {
	name      string
	low, high int
	last      int    // end of *; 6 for weekdays, where 7 is Sunday again
	drawn     int    // end of ~
	words     string // names of the values, starting with low
}

func field60(name string) fieldKind { return fieldKind{name: name, high: 59, last: 59, drawn: 59} }

// fieldReader parses the fields of one schedule. It keeps the first error.
type fieldReader struct {
	job      hashSource
	working  []func(workingMonth) bool // the items with W
	elapsing bool                      // a field has *, a range or a step
	stars    int                       // number of fields with an unrestricted *
	err      error
}

func (r *fieldReader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf(format, args...)
	}
}

// values parses a list whose members are the same in every month.
func (r *fieldReader) values(text string, at fieldKind) []bool {
	set := make([]bool, at.high+1)
	for item := range strings.SplitSeq(text, ",") {
		r.member(item, at, set)
	}
	return set
}

// dates parses a list that may have members such as L, which depend on the month.
func (r *fieldReader) dates(
	text string, at fieldKind, of func(date) int, special func(string) func(date) bool,
) []func(date) bool {
	var found []func(date) bool
	for item := range strings.SplitSeq(text, ",") {
		if matches := special(strings.ToUpper(item)); matches != nil {
			found = append(found, matches)
			continue
		}
		set := make([]bool, at.high+1)
		r.member(item, at, set)
		found = append(found, func(d date) bool { return set[of(d)] })
	}
	return found
}

func dayOf(d date) int     { return d.day }
func weekdayOf(d date) int { return d.weekday }

// member adds the values of one list member to set.
func (r *fieldReader) member(item string, at fieldKind, set []bool) {
	base, stepText, stepped := strings.Cut(item, "/")
	step := 1
	if stepped {
		n, err := strconv.Atoi(stepText)
		if err != nil || n < 1 {
			r.fail("%s %q: invalid step", at.name, item)
			n = 1
		}
		step = n
	}
	low, high := at.low, at.last
	switch from, to, ranged := strings.Cut(base, "-"); {
	case base == "*" || base == "?":
		r.elapsing = true
		if step == 1 {
			r.stars++
		}
	case strings.Contains(base, "~"):
		low, high = r.drawn(base, at, step, stepped)
	case ranged:
		r.elapsing = true
		low, high = r.value(from, at), r.value(to, at)
		if at.last < at.high && high == 0 && low > 0 {
			high = at.high // FRI-SUN
		}
	default:
		low = r.value(base, at)
		high = low
		if stepped {
			high = max(low, at.last)
		}
	}
	r.elapsing = r.elapsing || stepped
	for n := low; n <= high; n += step {
		set[n%(at.last+1)] = true // Sunday is both 0 and 7
	}
}

// drawn parses low~high, a value chosen by a hash of the job's name. With a step, the hash chooses
// the first of the values.
func (r *fieldReader) drawn(base string, at fieldKind, step int, stepped bool) (low, high int) {
	from, to, _ := strings.Cut(base, "~")
	low, high = at.low, at.drawn
	if stepped {
		high = at.last
	}
	if from != "" {
		low = r.value(from, at)
		high = max(low, at.last)
	}
	if to != "" {
		high = r.value(to, at)
	}
	among := high - low + 1
	if stepped {
		among = min(step, among)
	}
	if among < 1 {
		r.fail("%s %q runs backwards", at.name, base)
		return at.low, at.low
	}
	if stepped && r.job.dkron { // which draws as if there were no step
		among = at.drawn - at.low + 1
	}
	low += r.job.draw(at.name, among)
	if !stepped {
		high = low
	}
	return low, high
}

// fnv1a is the 64-bit FNV-1a hash.
func fnv1a(text string) uint64 {
	h := uint64(14695981039346656037)
	for _, b := range []byte(text) {
		h = (h ^ uint64(b)) * 1099511628211
	}
	return h
}

func (r *fieldReader) value(text string, at fieldKind) int {
	named := func(word string) bool { return len(text) > 2 && strings.HasPrefix(word, strings.ToUpper(text)) }
	if i := slices.IndexFunc(strings.Fields(at.words), named); i >= 0 {
		return at.low + i
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < at.low || n > at.high {
		r.fail("%s %q is not a valid value", at.name, text)
		return at.low
	}
	return n
}

// specialDay parses L, L-3, LW, LW-1, W#3 and 15W. It returns nil for anything else.
func (r *fieldReader) specialDay(item string) func(date) bool {
	switch {
	case item == "L":
		return func(d date) bool { return d.day == d.length }
	case strings.HasPrefix(item, "LW"):
		before := r.value(cmp.Or(strings.TrimPrefix(item[2:], "-"), "0"), fieldKind{
			name: "working days before the last",
			high: 30,
		})
		return r.workday(func(c workingMonth, i int) bool { return i == len(c.workdays)-1-before })
	case strings.HasPrefix(item, "W#"):
		nth := r.value(item[2:], fieldKind{name: "count of working days", low: 1, high: 31})
		return r.workday(func(_ workingMonth, i int) bool { return i == nth-1 })
	case strings.HasPrefix(item, "L-"):
		before := r.value(item[2:], fieldKind{name: "days before the last", high: 30})
		return func(d date) bool { return d.day == d.length-before }
	case strings.HasSuffix(item, "W"):
		day := r.value(strings.TrimSuffix(item, "W"), fieldKind{name: "day-of-month", low: 1, high: 31})
		return r.workday(func(c workingMonth, _ int) bool {
			return day <= c.length &&
				c.day == slices.MinFunc(c.workdays, func(a, b int) int { return max(a-day, day-a) - max(b-day, day-b) })
		})
	}
	return nil
}

// workday adds an item that matches a working day by its position among all of its month. That may be another month
// than the local day's, so the item is kept apart, and what workday returns matches no day.
func (r *fieldReader) workday(is func(c workingMonth, i int) bool) func(date) bool {
	r.working = append(r.working, func(c workingMonth) bool {
		i := slices.Index(c.workdays, c.day)
		return i >= 0 && is(c, i)
	})
	return func(date) bool { return false }
}

// specialWeekday parses 5L and MON#2. It returns nil for anything else.
func (r *fieldReader) specialWeekday(item string) func(date) bool {
	if name, count, numbered := strings.Cut(item, "#"); numbered {
		weekday := r.value(name, weekdayField) % 7
		nth := r.value(count, fieldKind{name: "count of weeks", low: 1, high: 5})
		return func(d date) bool { return d.weekday == weekday && (d.day+6)/7 == nth }
	}
	if name, last := strings.CutSuffix(item, "L"); last {
		weekday := r.value(name, weekdayField) % 7
		return func(d date) bool { return d.weekday == weekday && d.day+7 > d.length }
	}
	return nil
}

// hashSource determine the values of ~ in the schedule of a job.
type hashSource struct {
	name  string
	dkron bool // it draws from the sum of the name's characters, the same for each field
}

// draw returns a number below n for a field.
func (l hashSource) draw(field string, n int) int {
	if !l.dkron {
		return int(fnv1a(l.name+"\x00"+field) % uint64(n))
	}
	sum := 0
	for _, c := range l.name {
		sum += int(c)
	}
	return sum % n
}
