package schedule

import (
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Warnings lists, one per line, why the schedule may not be due when its author expects:
// differences between dialects, steps that do not divide their field, and the like. See
// [Schedule.Describe] for when it is due.
func (s *Schedule) Warnings() []string { return s.WarningsAt(time.Time{}) }

// WarningsAt is like Warnings. Where it suggests another schedule, it shows when that would be
// due next after now; zero omits that.
func (s *Schedule) WarningsAt(now time.Time) []string {
	p := &parser{spec: s.spec, zone: s.zone}
	w := &warner{spec: s.spec, now: now}
	_, _, text := cutZone(strings.TrimSpace(s.spec.Text))
	for _, text := range scheduleTexts(text) {
		_, _, text = cutZone(text)
		w.text = text
		times, err := p.timetable(text, new(Schedule))
		if err != nil {
			continue // s would not exist
		}
		switch times := times.(type) {
		case *cron:
			if text[0] != '@' {
				w.fields(strings.Fields(text), times)
			}
		case every:
			w.period(times, s.zone)
			w.capitalM()
		case everyDays:
			if s.spec.StartsAt == 0 && !strings.Contains(text, " from ") {
				w.warn("counts from the creation of the job; to choose the start, set starts_at, or write %q",
					text+" from 2027-01-31T17:00")
			}
		}
	}
	if s.times != nil {
		if _, local := s.times.describe(); local {
			w.zone(s.zone.location.String())
		}
	}
	return w.all
}

// warner collects warnings about one schedule.
type warner struct {
	spec Spec
	now  time.Time
	text string
	all  []string
}

func (w *warner) warn(format string, args ...any) {
	w.all = append(w.all, fmt.Sprintf("schedule %q: ", w.text)+fmt.Sprintf(format, args...))
}

// zone warns of zones whose names are misleading.
func (w *warner) zone(name string) {
	hours, fixed := strings.CutPrefix(name, "Etc/GMT")
	switch {
	case name == "EST":
		w.all = append(w.all, "timezone EST has no DST; for New York time, use America/New_York")
	case name == "MST":
		w.all = append(w.all, "timezone MST has no DST; for Denver time, use America/Denver")
	case fixed && len(hours) > 1 && hours != "+0" && hours != "-0":
		side := map[byte]string{'+': "behind", '-': "ahead of"}[hours[0]]
		w.all = append(w.all, fmt.Sprintf("timezone %s is %s hours %s UTC: its sign is reversed",
			name, hours[1:], side))
	}
}

// period warns of days counted in hours in a zone whose clock changes.
func (w *warner) period(e every, z *zone) {
	const day = secondsPerDay * nanosPerSecond
	if last := z.spans[len(z.spans)-1].from; e.period%day == 0 && last > horizonUntil-366*secondsPerDay {
		w.warn("counts elapsed hours, so its time of day shifts with DST in %s; to keep the time of day, write \"@every %dd\"", z.location, e.period/day)
	}
}

// capitalM warns of @every 3M, which means months elsewhere.
func (w *warner) capitalM() {
	text, _, _ := strings.Cut(strings.TrimPrefix(w.text, "@every"), " from ")
	if l, _ := readLength(strings.TrimSpace(text)); l.capitalM {
		w.warn("M means minutes; if you mean that, write %q; for months, use cron fields such as 0 0 1 */3 *",
			strings.Replace(w.text, "M", "m", 1))
	}
}

// with returns the schedule with some fields replaced. The keys are positions among six fields:
// 0 is the second.
func (w *warner) with(values map[int]string) string {
	texts := strings.Fields(w.text)
	for i, value := range values {
		texts[i-max(0, 6-len(texts))] = value
	}
	return strings.Join(texts, " ")
}

func (w *warner) fields(texts []string, c *cron) {
	if other := minuteFirst(texts); other != "" && hourlyByMistake(texts) {
		w.otherOrder("six fields start with the second; if yours starts with the minute", other)
	}
	crontab := len(texts) == 5
	if crontab && texts[4] == "?" && texts[2] == "*" && texts[3] == "*" && strings.HasPrefix(texts[1], "0/") {
		// As only Quartz writes it.
		w.otherOrder("five fields start with the minute; if yours starts with the second", quartzMinutes(texts))
		return
	}
	if crontab {
		texts = append([]string{"0"}, texts...)
	}
	w.days(texts[3], texts[5], &c.dates, crontab)
	w.everyUnit(c)
	for i, f := range [5]cronField{secondField, minuteField, hourField, dayField, monthField} {
		if f.name == dayField.name && c.dates.describeWeekdays() != "" {
			continue
		}
		for item := range strings.SplitSeq(texts[i], ",") {
			w.step(f, item)
		}
	}
	for item := range strings.SplitSeq(texts[5], ",") {
		base, step, ok := strings.Cut(item, "/")
		if ok && base != "*" && step != "1" && !strings.ContainsAny(base, "-~") {
			w.warn("day-of-week %s steps through the days of one week; for every other week, write %q",
				item, "@every 2w from 2027-01-31T17:00")
		}
	}
	if days := weekdaysFromOne(texts[5]); texts[3] == "?" && days != texts[5] {
		w.warn("day-of-week %s counts from 0 for Sunday; if you mean Quartz's 1 for Sunday, write %q",
			texts[5], strings.Join(slices.Concat(texts[:5], []string{days}, texts[6:]), " "))
	}
}

// minuteFirst reads six fields as a crontab line with one extra field: the year if it is a * or
// has four digits, and otherwise the second. It returns that schedule in our syntax, or "" for
// another number of fields.
func minuteFirst(texts []string) string {
	switch {
	case len(texts) != 6:
		return ""
	case texts[5] == "*":
		return strings.Join(texts[:5], " ")
	case len(texts[5]) == 4 && check.IsNumber(texts[5]):
		return "0 " + strings.Join(texts, " ")
	}
	return strings.Join(append([]string{texts[5]}, texts[:5]...), " ")
}

// quartzMinutes returns what five fields such as 0 0/15 * * ? mean if they begin with the second.
// A step that does not divide the hour becomes a period.
func quartzMinutes(texts []string) string {
	if step := check.Number(texts[1][len("0/"):]); step > 0 && 60%step != 0 {
		return fmt.Sprintf("@every %dm", step)
	}
	return texts[0] + " " + texts[1] + " * * * ?"
}

// hourlyByMistake reports whether six fields look as if the first were not meant as the second:
// they run every hour at minutes that could be hours, or their last field has a step, which is
// far more common for seconds than for weekdays.
func hourlyByMistake(texts []string) bool {
	if strings.HasPrefix(texts[5], "*/") {
		return true
	}
	hours := !slices.ContainsFunc(strings.FieldsFunc(texts[1], func(r rune) bool { return r == ',' || r == '-' }),
		func(text string) bool { return !check.IsNumber(text) || check.Number(text) > hourField.max })
	firstFits := check.IsNumber(texts[0]) || strings.ContainsAny(texts[0], "/,")
	lastFits := texts[5] == "*" || check.IsNumber(texts[5])
	return texts[2] == "*" && firstFits && hours && lastFits && strings.Join(texts, " ") != descriptors["@hourly"]
}

// otherOrder warns that the fields may be shifted by one, and says when the schedule that its
// author may have meant would be due.
func (w *warner) otherOrder(why, text string) {
	spec := w.spec
	spec.Text = text
	other, err := Parse(spec)
	if err != nil {
		return
	}
	next := ""
	for _, due := range other.Preview(w.now, 2) {
		if !w.now.IsZero() {
			next += ", " + due.Due.In(other.Zone()).Format("2006-01-02 15:04:05")
		}
	}
	if next != "" {
		next = "; next" + next[1:]
	}
	w.warn("%s, write %q (%s%s)", why, text, other.Describe(), next)
}

// days warns of days that some months lack, and of two day fields, which dialects combine
// differently.
func (w *warner) days(day, weekday string, d *dates, crontab bool) {
	if d.describeWeekdays() == "" && d.describeDays() != "" && d.skipsSomeMonths() {
		w.warn("months without day-of-month %s are skipped; L is the last day of every month", day)
	}
	if d.describeDays() == "" || d.describeWeekdays() == "" {
		return
	}
	last := d.fromLast == 1 && d.day == 0 // L
	switch week := bits.TrailingZeros64(d.day) / 7; {
	case !d.either:
		w.warn("due only on days that match both day-of-month %s and day-of-week %s, as in a crontab; with six fields, as in Dkron, either is enough", day, weekday)
	case !crontab && (day[0] == '*' || weekday[0] == '*'):
		w.warn("due on days that match either day-of-month %s or day-of-week %s, as in Dkron; with five fields, as in a crontab, they must match both", day, weekday)
	case bits.OnesCount64(d.weekday) != 1:
	case last:
		name := weekdayField.words[bits.TrailingZeros64(d.weekday)][:3]
		w.warn("due on the last day of the month and on each %s; for the last %s of the month, write %q",
			name, name, w.with(map[int]string{3: "*", 5: name + "L"}))
	case d.day != 0 && d.day == 0x7f<<(7*week+1):
		name := weekdayField.words[bits.TrailingZeros64(d.weekday)][:3]
		w.warn("due on day-of-month %s and on each %s; for the one %s among those days, write %q",
			day, name, name, w.with(map[int]string{3: "*", 5: name + "#" + strconv.Itoa(week+1)}))
	}
}

// skipsSomeMonths reports whether some of the months have none of the days while others do.
func (d *dates) skipsSomeMonths() bool {
	with, without := false, false
	for _, month := range members(d.month) {
		m := newMonth(2027, month)
		due := d.in(m, m.workdays()) != 0
		with, without = with || due, without || !due
	}
	return with && without
}

// everyUnit warns of a * that was probably meant to be 0.
func (w *warner) everyUnit(c *cron) {
	t := c.clock
	switch {
	case t.second == allMinutes && (t.minute != allMinutes || t.hour != allHours):
		w.warn("due every second of the matching minutes; for once a minute, set the second to 0")
	case t.minute != allMinutes || t.second == allMinutes:
	case isSparse(t.hour):
		w.warn("due every minute of the matching hours; for once an hour, write %q", w.with(map[int]string{1: "0"}))
	case t.hour == allHours && c.dates.describe() != "" &&
		(isSparse(c.dates.day) || isSparse(c.dates.weekday) || isSparse(c.dates.month)):
		w.warn("due every minute of the matching days; for once a day, write %q",
			w.with(map[int]string{1: "0", 2: "0"}))
	}
}

// isSparse reports whether a set has no two adjacent values.
func isSparse(set uint64) bool { return set&(set<<1) == 0 }

// step warns of steps that do not divide their range.
func (w *warner) step(f cronField, item string) {
	base, text, _ := strings.Cut(item, "/")
	n, _ := strconv.Atoi(text)
	if (base != "*" && base != "0") || n < 2 || (f.name != dayField.name && (f.open-f.min+1)%n == 0) {
		return
	}
	switch cycle, unit := f.cycle(); {
	case f.name == hourField.name && n > hourField.max && n <= minuteField.max:
		w.warn("hour %s matches only hour 0; for every %d minutes, write \"@every %dm\"; for every %d hours, write \"@every %dh\"", item, n, n, n, n)
	case unit == "":
		w.warn("%s %s restarts each %s, so the intervals are uneven", f.name, item, cycle)
	default:
		w.warn("%s %s restarts each %s; for equal intervals, write \"@every %d%s\"", f.name, item, cycle, n, unit)
	}
}

// cycle returns the cycle of a field, and the unit of @every for one value, or "".
func (f cronField) cycle() (cycle, unit string) {
	switch f.name {
	case secondField.name:
		return "minute", "s"
	case minuteField.name:
		return "hour", "m"
	case hourField.name:
		return "day", "h"
	case dayField.name:
		return "month", "d"
	}
	return "year", ""
}
