package schedule

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Describe returns the schedule in plain English, based on its parsed form: "at 02:30 on
// weekdays, Europe/Berlin", "every 15 minutes from 08:00 to 17:45 on Monday, UTC", "every 90
// seconds". It names the zone if that matters, and is never empty.
//
// Two schedules with equal descriptions and zones have equal due times, except for what the text
// omits: the job's start and end, the anchor of @every, and the effect of DST.
func (s *Schedule) Describe() string {
	text, zone := DescribeParts(s)
	if zone != "" {
		text += ", " + zone
	}
	return text
}

// DescribeParts returns the parts of [Schedule.Describe]. zone is "" if the description needs none.
func DescribeParts(s *Schedule) (text, zone string) {
	local := false
	if s.times != nil {
		text, local = s.times.describe()
	}
	switch {
	case s.onBoot && text != "":
		text = bootText + "; " + text
	case s.onBoot:
		text = bootText
	case s.grace > 0:
		text += ", or up to " + FormatDuration(s.grace) + " later"
	case text == "":
		text = "never by itself"
	}
	text += s.spec.describeDays()
	if local {
		zone = s.zone.location.String()
	}
	return text, zone
}

// describeDays returns what Days and ForDate add to a description.
func (s Spec) describeDays() (text string) {
	if s.ForDate != ForSame {
		text += ", for the " + s.ForDate.String() + " day"
	}
	if s.Only != "" {
		text += ", only on " + check.AndList(strings.Split(s.Only, "\n"))
	}
	if s.Except != "" {
		text += ", except on " + check.AndList(strings.Split(s.Except, "\n"))
	}
	if s.Instead != InsteadSkip {
		text += ", or else on the " + s.Instead.String() + " allowed day"
	}
	return text
}

const bootText = "when the member's machine starts"

func (o once) describe() (string, bool) { return "once, on " + formatInstant(int64(o)), false }

func (all scheduleList) describe() (text string, local bool) {
	var each []string
	for _, one := range all {
		text, ofZone := one.describe()
		each = append(each, text)
		local = local || ofZone
	}
	return strings.Join(each, "; "), local
}

// describe notes the anchor if the period could be mistaken for cron fields, which count from
// the full hour or minute.
func (e every) describe() (string, bool) {
	period := time.Duration(e.period)
	text := formatEvery(period)
	switch {
	case e.from:
		text += ", counted from " + formatInstant(e.anchor)
	case period%time.Second == 0 && time.Minute%period == 0, period%time.Minute == 0 && time.Hour%period == 0:
		text += ", counted from its start"
	}
	return text, false
}

func (e everyDays) describe() (string, bool) {
	return e.rest.describeSteps(e.rest.dates.first - e.rest.dates.step), true
}

// describeSteps describes @every in days, from its first day.
func (c *cron) describeSteps(first int64) string {
	period := check.Plural(int(c.dates.step), "day")
	if c.dates.step%7 == 0 {
		period = check.Plural(int(c.dates.step/7), "week")
	}
	second, _ := c.clock.from(0)
	return fmt.Sprintf("every %s from %s at %s",
		strings.TrimPrefix(period, "1 "),
		(unixDate + Date(first)).midnight().Format("Monday 2006-01-02"), formatTime(second))
}

func formatInstant(unix int64) string {
	at := moment{unix: unix}.time()
	return at.Format("2006-01-02 at ") + strings.TrimSuffix(at.Format("15:04:05.999999999"), ":00") + " UTC"
}

func formatEvery(period time.Duration) string {
	return "every " + strings.TrimPrefix(FormatDuration(period), "1 ")
}

// FormatDuration formats a duration in the largest unit that gives a whole number: "1 hour", "90
// minutes", "1.5 seconds".
func FormatDuration(d time.Duration) string {
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{time.Hour, "hour"}, {time.Minute, "minute"}, {time.Second, "second"}} {
		if d%unit.length == 0 {
			return check.Plural(int(d/unit.length), unit.name)
		}
	}
	fraction := strings.TrimRight(fmt.Sprintf("%09d", d%time.Second), "0")
	return fmt.Sprintf("%d.%s seconds", d/time.Second, fraction)
}

func (c *cron) describe() (text string, local bool) {
	if c.dates.step > 0 {
		return c.describeSteps(c.dates.first), true
	}
	text, anywhere := c.clock.describe(c.interval)
	if dates := c.dates.describe(); dates != "" {
		return text + " " + dates, true
	}
	return text, !anywhere || c.dates.days != nil
}

const (
	maxTimesListed = 6 // times of day listed individually
	minTimesEven   = 4 // times of day written as "every … from … to …"

	allMinutes = 1<<60 - 1
	allHours   = 1<<24 - 1
)

// describe describes the times of day, and reports whether they are the same in every zone.
func (c clock) describe(interval bool) (text string, anywhere bool) {
	count := bits.OnesCount64(c.second) * bits.OnesCount64(c.minute) * bits.OnesCount64(c.hour)
	var stretches []progression
	if interval {
		stretches = c.stretches()
	}
	switch {
	case stretches != nil && c.hour == allHours && stretches[0].first == 0:
		return formatEvery(time.Duration(stretches[0].step) * time.Second), true
	case stretches != nil && c.hour != allHours && count >= minTimesEven:
		var each []string
		for _, p := range stretches {
			each = append(each, "from "+formatTime(p.first)+" to "+formatTime(p.last))
		}
		return formatEvery(time.Duration(stretches[0].step)*time.Second) + " " + check.AndList(each), false
	case count > maxTimesListed:
		return c.describeFields(), false
	}
	var times []string
	for at, ok := c.from(0); ok; at, ok = c.from(at + 1) {
		times = append(times, formatTime(at))
	}
	return "at " + check.AndList(times), false
}

// describeFields lists the values of each field: "at minutes 5 and 10 of every hour".
func (c clock) describeFields() string {
	var text []string
	add := func(name string, set, all uint64) {
		switch {
		case set == all:
			text = append(text, "every "+name)
		case set&(set-1) == 0:
			text = append(text, name+" "+series(members(set), strconv.Itoa))
		default:
			text = append(text, name+"s "+series(members(set), strconv.Itoa))
		}
	}
	if c.second != 1 {
		add("second", c.second, allMinutes)
	}
	add("minute", c.minute, allMinutes)
	if c.minute != allMinutes || c.hour != allHours {
		add("hour", c.hour, allHours)
	}
	return "at " + strings.Join(text, " of ")
}

// formatTime formats a second of the day as a clock time.
func formatTime(second int64) string {
	text := fmt.Sprintf("%02d:%02d", second/3600, second/60%60)
	if second%60 != 0 {
		text += fmt.Sprintf(":%02d", second%60)
	}
	return text
}

// progression is every step-th value from first to last; step is 0 for a single value.
type progression struct{ first, last, step int64 }

// progressionOf converts a set to a progression, if it is one.
func progressionOf(set uint64) (progression, bool) {
	p := progression{first: int64(bits.TrailingZeros64(set)), last: int64(bits.Len64(set) - 1)}
	if rest := set & (set - 1); rest != 0 {
		p.step = int64(bits.TrailingZeros64(rest)) - p.first
	}
	var even uint64
	for n := p.first; n <= p.last; n += max(p.step, 1) {
		even |= 1 << n
	}
	return p, even == set
}

// maxStretches is the maximum number of separate parts of a day.
const maxStretches = 3

// stretches returns the times of day as one progression of seconds, or one for each run of
// consecutive hours; nil if they are not evenly spaced, or there are too many.
func (c clock) stretches() []progression {
	if even, ok := c.even(); ok {
		return []progression{even}
	}
	var all []progression
	for hours := c.hour; hours != 0; {
		run := hours &^ (hours + hours&-hours) // the lowest run of ones
		hours &^= run
		even, ok := clock{c.second, c.minute, run}.even()
		if !ok || even.step == 0 || (all != nil && even.step != all[0].step) || len(all) == maxStretches {
			return nil
		}
		all = append(all, even)
	}
	return all
}

// even returns the times of day in seconds, if they are evenly spaced.
func (c clock) even() (progression, bool) {
	hours, ok := progressionOf(c.hour)
	minutes, evenMinutes := progressionOf(c.minute)
	seconds, evenSeconds := progressionOf(c.second)
	if ok = ok && evenMinutes && evenSeconds; ok {
		minutes, ok = hours.of60(minutes)
	}
	if !ok {
		return progression{}, false
	}
	return minutes.of60(seconds)
}

// of60 combines a progression of hours with one of minutes, or minutes with seconds.
func (p progression) of60(inner progression) (progression, bool) {
	whole := progression{p.first*60 + inner.first, p.last*60 + inner.last, p.step * 60}
	if inner.step == 0 {
		return whole, true
	}
	whole.step = inner.step
	return whole, p.step == 0 || (p.step == 1 && inner.last+inner.step == 60+inner.first)
}

const (
	everyDay     = 1<<32 - 2 // of a month
	everyMonth   = 1<<13 - 2
	everyWeekday = 1<<7 - 1
	workdays     = 1<<6 - 2
	weekend      = everyWeekday &^ workdays
)

// describe describes the dates: "on the 1st of the month", "on weekdays in March"; "" for every
// day.
func (d *dates) describe() string {
	of, in := " of the month", ""
	if d.month != everyMonth {
		months := series(members(d.month), func(n int) string { return time.Month(n).String() })
		of, in = " of "+months, " in "+months
	}
	text := in
	switch day, weekday := d.describeDays(), d.describeWeekdays(); {
	case d.either && (day == "" || weekday == ""):
	case d.either && in == "":
		text = " on " + day + of + " and on " + weekday
	case d.either:
		text = " on " + day + " and on " + weekday + in
	case day != "" && weekday != "":
		text = " on " + weekday + " if it is " + day + of
	case day != "":
		text = " on " + day + of
	case d.lastOf|d.nthOf != 0:
		text = " on " + weekday + of
	case weekday != "":
		text = " on " + weekday + in
	}
	if d.years != nil {
		text += " in " + series(d.years.members(), strconv.Itoa)
	}
	return strings.TrimPrefix(text, " ")
}

// describeDays describes the days of the month; "" for every day.
func (d *dates) describeDays() string {
	if d.day == everyDay {
		return ""
	}
	var text []string
	if d.day != 0 {
		text = append(text, "the "+series(members(d.day), ordinal))
	}
	work := "weekday"
	if d.days != nil {
		work = "working day"
	}
	for _, n := range members(d.nthWork) {
		text = append(text, "the "+ordinal(n+1)+" "+work)
	}
	for _, n := range members(d.nearest) {
		text = append(text, "the "+work+" nearest to the "+ordinal(n))
	}
	for _, n := range members(d.fromLast) {
		switch n {
		case 0:
			text = append(text, "the last day")
		case 1:
			text = append(text, "the day before the last")
		default:
			text = append(text, fmt.Sprintf("the day %d days before the last", n))
		}
	}
	for _, n := range members(d.lastWork) {
		text = append(text, "the "+strings.TrimPrefix(ordinal(n+1)+" to last ", "1st to ")+work)
	}
	return check.AndList(text)
}

// describeWeekdays describes the days of the week; "" for every day.
func (d *dates) describeWeekdays() string {
	name := func(n int) string { return time.Weekday(n).String() }
	var text []string
	switch d.weekday {
	case everyWeekday:
		return ""
	case workdays:
		text = append(text, "weekdays")
	case weekend:
		text = append(text, "weekends")
	case 0:
	default:
		text = append(text, series(members(d.weekday), name))
	}
	for _, n := range members(d.nthOf) {
		text = append(text, fmt.Sprintf("the %s %s",
			[...]string{"first", "second", "third", "fourth", "fifth"}[n/7], name(n%7)))
	}
	for _, n := range members(d.lastOf) {
		text = append(text, "the last "+name(n))
	}
	return check.AndList(text)
}

// members lists a set in ascending order.
func members(set uint64) []int {
	all := make([]int, 0, bits.OnesCount64(set))
	for ; set != 0; set &= set - 1 {
		all = append(all, bits.TrailingZeros64(set))
	}
	return all
}

func (y *yearSet) members() []int {
	var all []int
	for i, part := range y {
		for _, n := range members(part) {
			all = append(all, firstYear+64*i+n)
		}
	}
	return all
}

// series formats ascending values: "1, 3 and 4 to 9". Four or more evenly spaced values become
// "1, 3 … 31".
func series(values []int, name func(int) string) string {
	if n := len(values); n > 3 {
		step := values[1] - values[0]
		even := step > 1
		for i := range values {
			even = even && values[i] == values[0]+i*step
		}
		if even {
			return fmt.Sprintf("%s, %s … %s", name(values[0]), name(values[1]), name(values[n-1]))
		}
	}
	var text []string
	for i := 0; i < len(values); {
		end := i
		for end+1 < len(values) && values[end+1] == values[end]+1 {
			end++
		}
		if end < i+2 {
			end = i
			text = append(text, name(values[i]))
		} else {
			text = append(text, name(values[i])+" to "+name(values[end]))
		}
		i = end + 1
	}
	return check.AndList(text)
}

// ordinal formats the number of a day of the month.
func ordinal(n int) string {
	suffix := "th"
	switch {
	case n/10 == 1:
	case n%10 == 1:
		suffix = "st"
	case n%10 == 2:
		suffix = "nd"
	case n%10 == 3:
		suffix = "rd"
	}
	return strconv.Itoa(n) + suffix
}
