// Package oracle computes due times as a person would with a calendar and a wall clock: it goes through the dates,
// lists the times of day in the schedule, and looks up in the zone data when the clock showed them. It is slow, and
// shares no code with the scheduler. The reference scheduler and the checkers both read schedules with it.
//
// All times are unix nanoseconds, and 0 is none. Dates count days from 1970-01-01.
package oracle

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Spec is all that due times depend on.
type Spec struct {
	Text  string
	Name  string // of the job, from which ~ draws
	Dkron bool   // ~ draws as Dkron's does
	Zone  string // unless Text names one
	DST   DST
	Days  Days

	From, Until int64 // no due time is before From, or at or after Until
	Created     int64 // without From, an interval counts from this second
	Reach       int64 // and continues backwards up to this time
}

// DST says what becomes of a fixed time of day when clocks change. By the zero value, it is due at the end of a gap,
// and the first time that the clock shows it.
type DST struct{ SkipGap, RepeatLast, RepeatBoth bool }

// Schedule yields the due times of a [Spec]. It is not safe for concurrent use.
type Schedule struct {
	list        []*Schedule // for a list of schedules
	zone        *time.Location
	fields      *fields       // nil: another kind of schedule, or never due by itself
	every       time.Duration // 0: none; with fields, these give the due times after the anchor
	anchor      int64
	reach       int64 // the anchor moves back by whole periods, up to this time; 0: not at all
	once        int64 // 0: none
	from, until int64 // limits of the job; 0: none
	dst         DST
	days        Days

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

// Zone returns the time zone in which the schedule is read.
func (o *Schedule) Zone() *time.Location { return o.zone }

// Next returns the first due time after a time, or 0.
func (o *Schedule) Next(after int64) int64 {
	if o.from != 0 {
		after = max(after, o.from-1)
	}
	due := o.unbounded(after)
	if due == 0 || (o.until != 0 && due >= o.until) {
		return 0
	}
	return due
}

func (o *Schedule) unbounded(after int64) int64 {
	switch {
	case o.list != nil:
		return o.earliest(after)
	case o.once != 0:
		if o.once > after {
			return o.once
		}
	case o.every != 0 && after < o.anchor && o.days.Only == nil && o.days.Except == nil:
		return o.anchor
	case o.fields != nil:
		for day := max(firstDay, floor(after, dayNanos)); day <= lastDay &&
			(o.until == 0 || day*dayNanos < o.until); day++ {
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
func (o *Schedule) earliest(after int64) int64 {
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
func (o *Schedule) on(day int64) []int64 {
	if o.day == day && o.today != nil {
		return o.today
	}
	o.day = day
	o.today = o.today[:0]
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
func (o *Schedule) of(number int64) []int64 {
	known := &o.dates[number&3]
	if !known.known || known.number != number {
		*known = datedDues{number: number, known: true, dues: known.dues[:0]}
		if o.days.runs(number, o.fields.onDate) {
			known.dues = o.ofDate(known.dues, number)
		}
	}
	return known.dues
}

// ofDate goes through all seconds of a local date.
func (o *Schedule) ofDate(dues []int64, number int64) []int64 {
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
func (o *Schedule) at(dues []int64, reading int64, offsets []int64) []int64 {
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
	case len(shown) == 0 && o.dst.SkipGap:
		return dues
	case len(shown) == 0:
		return append(dues, nanos(o.afterGap(reading, offsets)))
	case o.dst.RepeatBoth:
		return append(dues, shown...)
	case o.dst.RepeatLast:
		return append(dues, shown[len(shown)-1])
	}
	return append(dues, shown[0])
}

// reads returns what the zone's clock shows at a unix second.
func (o *Schedule) reads(unix int64) int64 {
	_, offset := time.Unix(unix, 0).In(o.zone).Zone()
	return unix + int64(offset)
}

// afterGap returns the first second at which the clock has passed a reading that it
// skipped.
func (o *Schedule) afterGap(reading int64, offsets []int64) int64 {
	unix := reading - slices.Max(offsets)
	for o.reads(unix) < reading {
		unix++
	}
	return unix
}

// offsets returns the offsets of the zone around a local date. No clock is changed twice
// within a quarter of an hour.
func (o *Schedule) offsets(number int64) []int64 {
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
	number           int64
	year, month, day int
	weekday          int // Sunday is 0
	length           int // of the month
}

// dateOf returns the date of a day counted from 1970-01-01.
func dateOf(number int64) date {
	t := time.Unix(number*daySeconds, 0).UTC()
	year, month, day := t.Date()
	return date{
		number, year, int(month), day, int(t.Weekday()), time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC).Day(),
	}
}

// fields is a schedule of five to seven fields: the times of day and the dates that it matches.
type fields struct {
	second, minute, hour, month, year []bool // by value
	day, weekday                      []func(date) bool
	working                           []func(workingMonth) bool // the items of day with W
	days                              Days
	either                            bool // day or weekday is enough
	interval                          bool // it follows elapsed time when clocks change
}

func (f *fields) hasMonth(d date) bool {
	return f.month[d.month] && (f.year == nil || (d.year >= 1970 && d.year <= 2199 && f.year[d.year]))
}

func (f *fields) isWorking(c workingMonth) bool {
	return f.hasMonth(c.date) &&
		slices.ContainsFunc(f.working, func(matches func(workingMonth) bool) bool { return matches(c) })
}

func (f *fields) onDate(d date) bool {
	working := f.working != nil && slices.ContainsFunc(f.days.counts(d), f.isWorking)
	if !f.hasMonth(d) && !working {
		return false
	}
	is := func(matches func(date) bool) bool { return matches(d) }
	day, weekday := working || slices.ContainsFunc(f.day, is), slices.ContainsFunc(f.weekday, is)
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

// Read parses a schedule. It fails if the text is invalid, or with the error of loadZone.
func Read(spec Spec, loadZone func(name string) (*time.Location, error)) (*Schedule, error) {
	text, zone := ownZone(spec.Text)
	location, err := loadZone(cmp.Or(zone, spec.Zone))
	if err != nil {
		return nil, err
	}
	o := &Schedule{zone: location, dst: spec.DST, days: spec.Days, from: spec.From, until: spec.Until}
	o.anchor = cmp.Or(o.from, nanos(floor(spec.Created, nanos(1))))
	if o.from == 0 {
		o.reach = spec.Reach
	}
	job := hashSource{spec.Name, spec.Dkron}
	lines := regexp.MustCompile("[;\n]+").Split(text, -1)
	if len(lines) == 1 || (!strings.ContainsAny(text, ";@") && len(strings.Fields(text)) < 8) {
		return o, o.read(text, job)
	}
	for _, line := range lines {
		line, _ = ownZone(line)
		one := &Schedule{zone: location, dst: o.dst, days: o.days, anchor: o.anchor, reach: o.reach, until: o.until}
		if err := one.read(line, job); err != nil {
			return nil, err
		}
		o.list = append(o.list, one)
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
func (o *Schedule) read(text string, job hashSource) (err error) {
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
		o.once = at.UnixNano()
	default:
		o.fields, err = readFields(strings.Fields(cmp.Or(namedSchedules[text], text)), job, o.days)
	}
	return err
}

// lengths are the units of a period, by their first letter.
var lengths = map[string]time.Duration{
	"s": time.Second,
	"m": time.Minute,
	"h": time.Hour,
	"d": 24 * time.Hour,
	"w": 7 * 24 * time.Hour,
}

// readEvery parses a period. One in days keeps the time of day when clocks change.
func (o *Schedule) readEvery(text string) error {
	text, from, _ := strings.Cut(text, " from ")
	for _, layout := range []string{time.RFC3339, time.DateOnly, "2006-01-02T15:04", "2006-01-02T15:04:05"} {
		if at, err := time.ParseInLocation(layout, strings.Replace(from, " ", "T", 1), o.zone); err == nil {
			o.anchor = at.UnixNano()
			o.reach = 0
		}
	}
	var err error
	byDays := false
	o.every, err = time.ParseDuration(text)
	if err != nil {
		for _, part := range regexp.MustCompile(`([0-9.]+) *([a-z])`).FindAllStringSubmatch(strings.ToLower(text), -1) {
			many, _ := strconv.ParseFloat(part[1], 64)
			o.every += time.Duration(many * float64(lengths[part[2]]))
			byDays = byDays || lengths[part[2]] > time.Hour
		}
	}
	if o.every == 0 {
		return fmt.Errorf("%q is not a period", text)
	}
	if o.reach != 0 && o.reach < o.anchor {
		o.anchor -= (o.anchor - o.reach) / int64(o.every) * int64(o.every)
	}
	if byDays {
		o.fields = o.eachDays(int64(o.every) / dayNanos)
	}
	return nil
}

// eachDays returns a schedule with the anchor's time of day, every period days from its date on.
func (o *Schedule) eachDays(period int64) *fields {
	reading := o.reads(floor(o.anchor, int64(time.Second)))
	first, second := floor(reading, daySeconds), reading-floor(reading, daySeconds)*daySeconds
	f := &fields{
		second: make([]bool, 60),
		minute: make([]bool, 60),
		hour:   make([]bool, 24),
		month:  slices.Repeat([]bool{true}, 13),
	}
	f.hour[second/3600] = true
	f.minute[second/60%60] = true
	f.second[second%60] = true
	f.day = []func(date) bool{func(d date) bool {
		return d.number >= first && (d.number-first)%period == 0
	}}
	f.weekday = []func(date) bool{func(date) bool { return true }}
	return f
}
