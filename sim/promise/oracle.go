package promise

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
)

// An oracle computes the due times of a job as a person would with a calendar and a wall
// clock: it goes through the dates, lists the times of day in the schedule, and looks up
// in the zone data when the clock showed them. It is slow and shares no code with the
// scheduler; from package orrery it uses only the job's definition and the zone data.
type oracle struct {
	list        []*oracle // for a list of schedules; then every only says whether one of them has a period
	zone        *time.Location
	fields      *fields       // nil: another kind of schedule, or never due by itself
	every       time.Duration // 0: none; with fields, these give the due times after the anchor
	anchor      int64
	once        int64 // 0: none
	from, until int64 // limits of the job; 0: none
	dst         orrery.DST

	dates [4]datedDues // a cache, by the last bits of the day's number
	day   int64        // of today
	today []int64
}

// datedDues has the due times of a date, in unix nanoseconds, in any order.
type datedDues struct {
	number int64
	known  bool
	dues   []int64
}

const (
	daySeconds = 24 * 60 * 60
	dayNanos   = daySeconds * int64(time.Second)

	// The supported years are 1800 to 2199.
	firstDay = -62_091
	lastDay  = 84_005
)

// next returns the first due time after a given time, both in unix nanoseconds, or 0.
func (o *oracle) next(after int64) int64 {
	if o.from != 0 {
		after = max(after, o.from-1)
	}
	due := o.unbounded(after)
	if due == 0 || o.until != 0 && due >= o.until {
		return 0
	}
	return due
}

func (o *oracle) unbounded(after int64) int64 {
	switch {
	case o.list != nil:
		return o.earliest(after)
	case o.once != 0:
		if o.once > after {
			return o.once
		}
	case o.every != 0 && after < o.anchor:
		return o.anchor
	case o.fields != nil:
		for day := max(firstDay, floor(after, dayNanos)); day <= lastDay; day++ {
			dues := o.on(day)
			if i, _ := slices.BinarySearch(dues, after+1); i < len(dues) {
				return dues[i]
			}
		}
	case o.every != 0:
		return o.anchor + ((after-o.anchor)/int64(o.every)+1)*int64(o.every)
	}
	return 0
}

// earliest returns the first due time among a list of schedules.
func (o *oracle) earliest(after int64) int64 {
	first := int64(0)
	for _, one := range o.list {
		if due := one.unbounded(after); due != 0 && (first == 0 || due < first) {
			first = due
		}
	}
	return first
}

// on returns the due times of a UTC day, in order. They come from the local dates up to a
// day before and after it, since no clock is more than 16 hours off.
func (o *oracle) on(day int64) []int64 {
	if o.day == day && o.today != nil {
		return o.today
	}
	o.day, o.today = day, o.today[:0]
	for number := day - 1; number <= day+1; number++ {
		for _, due := range o.of(number) {
			if floor(due, dayNanos) == day {
				o.today = append(o.today, due)
			}
		}
	}
	slices.Sort(o.today)
	o.today = slices.Compact(o.today) // several within a gap become one
	return o.today
}

// of returns the due times of a local date.
func (o *oracle) of(number int64) []int64 {
	known := &o.dates[number&3]
	if !known.known || known.number != number {
		*known = datedDues{number: number, known: true, dues: known.dues[:0]}
		if o.fields.onDate(dateOf(number)) {
			known.dues = o.ofDate(known.dues, number)
		}
	}
	return known.dues
}

// ofDate goes through all seconds of a local date.
func (o *oracle) ofDate(dues []int64, number int64) []int64 {
	offsets := o.offsets(number)
	for h, on := range o.fields.hour {
		if !on {
			continue
		}
		for m, on := range o.fields.minute {
			if !on {
				continue
			}
			for s, on := range o.fields.second {
				if on {
					dues = o.at(dues, number*daySeconds+int64(h*3600+m*60+s), offsets)
				}
			}
		}
	}
	return dues
}

// at returns the due times for one reading of the clock, given in seconds as if the clock
// showed UTC.
func (o *oracle) at(dues []int64, reading int64, offsets []int64) []int64 {
	if len(offsets) == 1 {
		return append(dues, nanos(reading-offsets[0]))
	}
	var shown []int64
	for _, offset := range offsets {
		if o.reads(reading-offset) == reading {
			shown = append(shown, nanos(reading-offset))
		}
	}
	slices.Sort(shown)
	switch {
	case o.fields.interval:
		return append(dues, shown...)
	case len(shown) == 0 && o.dst.Gap == orrery.GapSkip:
		return dues
	case len(shown) == 0:
		return append(dues, nanos(o.afterGap(reading, offsets)))
	case o.dst.Repeat == orrery.RepeatFirst:
		return append(dues, shown[0])
	case o.dst.Repeat == orrery.RepeatLast:
		return append(dues, shown[len(shown)-1])
	}
	return append(dues, shown...)
}

// reads returns what the zone's clock shows at a unix second.
func (o *oracle) reads(unix int64) int64 {
	_, offset := time.Unix(unix, 0).In(o.zone).Zone()
	return unix + int64(offset)
}

// afterGap returns the first second at which the clock has passed a reading that it
// skipped.
func (o *oracle) afterGap(reading int64, offsets []int64) int64 {
	unix := reading - slices.Max(offsets)
	for o.reads(unix) < reading {
		unix++
	}
	return unix
}

// offsets returns the offsets of the zone around a local date. No clock is changed twice
// within a quarter of an hour.
func (o *oracle) offsets(number int64) []int64 {
	const around, often = 26 * 3600, 15 * 60
	var found []int64
	for unix := number*daySeconds - around; unix <= (number+1)*daySeconds+around; unix += often {
		if offset := o.reads(unix) - unix; !slices.Contains(found, offset) {
			found = append(found, offset)
		}
	}
	return found
}

func nanos(unix int64) int64 { return unix * int64(time.Second) }

// floor returns a/b, rounded down.
func floor(a, b int64) int64 {
	if a < 0 && a%b != 0 {
		return a/b - 1
	}
	return a / b
}

// date is a day of the calendar.
type date struct {
	year, month, day int
	weekday          int // Sunday is 0
	length           int // of the month
}

// dateOf returns the date of a day counted from 1970-01-01.
func dateOf(number int64) date {
	t := time.Unix(number*daySeconds, 0).UTC()
	year, month, day := t.Date()
	return date{year, int(month), day, int(t.Weekday()), time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC).Day()}
}

// inMonth returns another day of the same month.
func (d date) inMonth(day int) date {
	d.weekday = ((d.weekday+day-d.day)%7 + 7) % 7
	d.day = day
	return d
}

func (d date) workday() bool { return d.weekday != 0 && d.weekday != 6 }

// fields is a schedule of five to seven fields: the times of day and the dates that it matches.
type fields struct {
	second, minute, hour, month, year []bool // by value
	day, weekday                      []func(date) bool
	either                            bool // day or weekday is enough
	interval                          bool // it follows elapsed time when clocks change
}

func (f *fields) onDate(d date) bool {
	if !f.month[d.month] || f.year != nil && (d.year < 1970 || d.year > 2199 || !f.year[d.year]) {
		return false
	}
	is := func(matches func(date) bool) bool { return matches(d) }
	day, weekday := slices.ContainsFunc(f.day, is), slices.ContainsFunc(f.weekday, is)
	if f.either {
		return day || weekday
	}
	return day && weekday
}

// namedSchedules are the named schedules.
var namedSchedules = map[string]string{
	"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
	"@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *", "@minutely": "* * * * *",
}

// newOracle parses the schedule of a job created at the given time.
func newOracle(def orrery.Job, cfg orrery.ClusterConfig, created time.Time) (*oracle, error) {
	text, zone := ownZone(def.Schedule)
	location, err := orrery.LoadZone(cmp.Or(zone, def.Timezone, cfg.Zone))
	if err != nil {
		return nil, err
	}
	o := &oracle{zone: location, dst: def.DST, from: unixNanos(def.StartsAt), until: unixNanos(def.ExpiresAt)}
	o.anchor = cmp.Or(o.from, unixNanos(created.Truncate(time.Second)))
	lines := regexp.MustCompile("[;\n]+").Split(text, -1)
	if len(lines) == 1 || !strings.ContainsAny(text, ";@") && len(strings.Fields(text)) < 8 {
		return o, o.read(text, hashSourceOf(def, cfg))
	}
	for _, line := range lines {
		line, _ = ownZone(line)
		one := &oracle{zone: location, dst: def.DST, anchor: o.anchor}
		if err := one.read(line, hashSourceOf(def, cfg)); err != nil {
			return nil, err
		}
		o.list = append(o.list, one)
		o.every = max(o.every, one.every)
	}
	return o, nil
}

// ownZone splits a schedule from the time zone in front of it, if there is one.
func ownZone(text string) (rest, zone string) {
	words := strings.Fields(text)
	if len(words) == 0 || !strings.Contains(words[0], "TZ=") {
		return text, ""
	}
	_, zone, _ = strings.Cut(words[0], "=")
	return strings.TrimPrefix(strings.TrimSpace(text), words[0]), zone
}

// read parses a single schedule.
func (o *oracle) read(text string, job hashSource) (err error) {
	text = strings.Join(strings.Fields(text), " ")
	word, said, _ := strings.Cut(text, " ")
	switch {
	case text == "" || text == "@manually" || text == "@reboot":
	case word == "@every":
		err = o.readEvery(said)
	case word == "@at", word == "@after":
		var at time.Time
		said, _, _ = strings.Cut(said, " ")
		at, err = time.Parse(time.RFC3339, said)
		o.once = unixNanos(at)
	default:
		o.fields, err = readFields(strings.Fields(cmp.Or(namedSchedules[text], text)), job)
	}
	return err
}

// lengths are the units of a period, by their first letter.
var lengths = map[string]time.Duration{"s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour, "w": 7 * 24 * time.Hour}

// readEvery parses a period. One in days keeps the time of day when clocks change.
func (o *oracle) readEvery(text string) error {
	text, from, _ := strings.Cut(text, " from ")
	for _, layout := range []string{time.RFC3339, time.DateOnly, "2006-01-02T15:04", "2006-01-02T15:04:05"} {
		if at, err := time.ParseInLocation(layout, strings.Replace(from, " ", "T", 1), o.zone); err == nil {
			o.anchor = at.UnixNano()
		}
	}
	var err error
	if o.every, err = time.ParseDuration(text); err == nil {
		return nil
	}
	byDays := false
	for _, part := range regexp.MustCompile(`([0-9.]+) *([a-z])`).FindAllStringSubmatch(strings.ToLower(text), -1) {
		many, _ := strconv.ParseFloat(part[1], 64)
		o.every += time.Duration(many * float64(lengths[part[2]]))
		byDays = byDays || lengths[part[2]] > time.Hour
	}
	if o.every == 0 {
		return fmt.Errorf("%q is not a period", text)
	}
	if byDays {
		o.fields = o.eachDays(int64(o.every) / dayNanos)
	}
	return nil
}

// eachDays returns a schedule with the anchor's time of day, every period days after its date.
func (o *oracle) eachDays(period int64) *fields {
	reading := o.reads(floor(o.anchor, int64(time.Second)))
	first, second := floor(reading, daySeconds), reading-floor(reading, daySeconds)*daySeconds
	f := &fields{second: make([]bool, 60), minute: make([]bool, 60), hour: make([]bool, 24), month: slices.Repeat([]bool{true}, 13)}
	f.hour[second/3600], f.minute[second/60%60], f.second[second%60] = true, true, true
	f.day = []func(date) bool{func(d date) bool {
		after := time.Date(d.year, time.Month(d.month), d.day, 0, 0, 0, 0, time.UTC).Unix()/daySeconds - first
		return after > 0 && after%period == 0
	}}
	f.weekday = []func(date) bool{func(date) bool { return true }}
	return f
}

func unixNanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

// readFields parses five fields, six with seconds first, or seven with years last.
func readFields(texts []string, job hashSource) (*fields, error) {
	crontab := len(texts) == 5
	if crontab {
		texts = append([]string{"0"}, texts...)
	}
	if len(texts) != 6 && len(texts) != 7 {
		return nil, fmt.Errorf("%d fields, want 5, 6 or 7", len(texts))
	}
	f := &fields{}
	r := fieldReader{job: job, fields: f}
	f.second = r.values(texts[0], field60("second"))
	f.minute = r.values(texts[1], field60("minute"))
	f.hour = r.values(texts[2], fieldKind{name: "hour", high: 23, last: 23, drawn: 23})
	f.interval = r.elapsing
	f.month = r.values(texts[4], fieldKind{name: "month", low: 1, high: 12, last: 12, drawn: 12, words: "JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER"})
	r.stars = 0
	day := fieldKind{name: "day-of-month", low: 1, high: 31, last: 31, drawn: 28}
	f.day = r.dates(texts[3], day, dayOf, r.specialDay)
	weekday := fieldKind{name: "day-of-week", high: 7, last: 6, drawn: 6, words: weekdays}
	f.weekday = r.dates(texts[5], weekday, weekdayOf, r.specialWeekday)
	f.either = r.stars == 0
	if crontab && (texts[3][0] == '*' || texts[5][0] == '*') {
		f.either = false // like cron, which only looks at the first character
	}
	if len(texts) == 7 {
		r.stars = 0
		if f.year = r.values(texts[6], fieldKind{name: "year", low: 1970, high: 2199, last: 2199}); r.stars > 0 {
			f.year = nil
		}
	}
	return f, r.err
}

const weekdays = "SUNDAY MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY"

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
	fields   *fields
	elapsing bool // a field has *, a range or a step
	stars    int  // number of fields with an unrestricted *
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
	for _, item := range strings.Split(text, ",") {
		r.member(item, at, set)
	}
	return set
}

// dates parses a list that may have members such as L, which depend on the month.
func (r *fieldReader) dates(text string, at fieldKind, of func(date) int, special func(string) func(date) bool) []func(date) bool {
	var found []func(date) bool
	for _, item := range strings.Split(text, ",") {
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
		if high = low; stepped {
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

// specialDay parses L, L-3, LW and 15W. It returns nil for anything else.
func (r *fieldReader) specialDay(item string) func(date) bool {
	switch {
	case item == "L":
		return func(d date) bool { return d.day == d.length }
	case item == "LW":
		return func(d date) bool { return d.day == nearestWorkday(d, d.length) }
	case strings.HasPrefix(item, "L-"):
		before := r.value(item[2:], fieldKind{name: "days before the last", high: 30})
		return func(d date) bool { return d.day == d.length-before }
	case strings.HasSuffix(item, "W"):
		day := r.value(strings.TrimSuffix(item, "W"), fieldKind{name: "day-of-month", low: 1, high: 31})
		return func(d date) bool { return day <= d.length && d.day == nearestWorkday(d, day) }
	}
	return nil
}

// nearestWorkday returns the workday nearest to a day, within the same month.
func nearestWorkday(d date, day int) int {
	for _, other := range []int{day, day - 1, day + 1, day - 2, day + 2} {
		if other >= 1 && other <= d.length && d.inMonth(other).workday() {
			return other
		}
	}
	return 0
}

// specialWeekday parses 5L and MON#2. It returns nil for anything else.
func (r *fieldReader) specialWeekday(item string) func(date) bool {
	at := fieldKind{name: "day-of-week", high: 7, words: weekdays}
	if name, count, numbered := strings.Cut(item, "#"); numbered {
		weekday, nth := r.value(name, at)%7, r.value(count, fieldKind{name: "count of weeks", low: 1, high: 5})
		return func(d date) bool { return d.weekday == weekday && (d.day+6)/7 == nth }
	}
	if name, last := strings.CutSuffix(item, "L"); last {
		weekday := r.value(name, at) % 7
		return func(d date) bool { return d.weekday == weekday && d.day+7 > d.length }
	}
	return nil
}

// hashSource determine the values of ~ in the schedule of a job.
type hashSource struct {
	name  string
	dkron bool // it draws from the sum of the name's characters, the same for each field
}

func hashSourceOf(def orrery.Job, cfg orrery.ClusterConfig) hashSource {
	return hashSource{def.Name, followsDkron(def, cfg)}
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
