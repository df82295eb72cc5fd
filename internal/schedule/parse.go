package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// maxScheduleText is the maximum length of a schedule in bytes: enough for a list of several
// dozen.
const maxScheduleText = 1024

// minEvery is the shortest period of @every, equal to the resolution of other schedules.
// Anything more frequent is a service, not a job.
const minEvery = time.Second

// descriptors are the names of common schedules, with their fields.
var descriptors = map[string]string{
	"@yearly":   "0 0 0 1 1 *",
	"@annually": "0 0 0 1 1 *",
	"@monthly":  "0 0 0 1 * *",
	"@weekly":   "0 0 0 * * 0",
	"@daily":    "0 0 0 * * *",
	"@midnight": "0 0 0 * * *",
	"@hourly":   "0 0 * * * *",
	"@minutely": "0 * * * * *",
}

// knownDescriptors lists everything that may follow an @, for errors.
const knownDescriptors = "@yearly, @annually, @monthly, @weekly, @daily, @midnight, @hourly, @minutely, @every <duration>, @at <RFC 3339 time>, @after <RFC 3339 time> <PT2H, @reboot or @manually"

// Parse reads a schedule. Text is one of
//
//	minute hour day-of-month month day-of-week
//	second minute hour day-of-month month day-of-week
//	second minute hour day-of-month month day-of-week year
//	@yearly @annually @monthly @weekly @daily @midnight @hourly @minutely
//	@every 90s                           at the Anchor and each period after it; at least one second
//	@every 3d  @every 2w                 the same in calendar days, at the Anchor's local time of day
//	@every 2w from 2026-01-09T17:00      with an explicit anchor, in RFC 3339 or local time
//	@at 2027-01-31T08:00:00Z             once; it may be past
//	@after 2027-01-31T08:00:00Z <PT2H    once, or up to that much later: see Grace
//	@reboot                              when a member's machine boots
//	@manually, or nothing                only when started manually
//
// or a list of these, separated by newlines or semicolons. A list is due whenever one of its
// schedules is, once per instant; it cannot contain @after or @manually. The text has at most 1024
// bytes and may start with CRON_TZ=<zone> or TZ=<zone>. A field is a comma-separated list of
//
//	7  *  1-5  */10  5/10  1-30/5    one value, every, a range, each n-th; months and weekdays also by name, as Mon or March
//	~  10~20  ~/15                   a value hashed from the job's name: in the field (days 1-28), in a range, as a step's offset
//	?  L  L-3  15W  LW               day-of-month: any, the last, 3 before it, the weekday nearest to the 15th, the last weekday
//	LW-1  W#3                        day-of-month: the working day before the last, the third; see [Days]
//	?  5L  MON#2                     day-of-week: any, the last Friday, the second Monday
//
// Sunday is 0 and 7. Years run from 1970 to 2199.
//
// If day-of-month and day-of-week are both restricted, a day must match either of them; if one
// is open, both. Dialects differ in what makes a field open: with five fields it begins with a
// *, as in Vixie cron and cronie; with six or seven it contains a * or ? without a step, as in
// Dkron and robfig/cron. So `0 0 */2 * 3` is due on odd days that are a Wednesday, and
// `0 0 0 */2 * 3` on odd days and on Wednesdays. Warnings reports where this matters.
//
// A schedule that cannot be parsed, or whose fields and zone never match, is an error with code
// Invalid. Its one line names the field, the value and what would be accepted, or the
// translation of a known dialect. A schedule whose due times are all past, or outside StartsAt
// and ExpiresAt, is valid.
func Parse(spec Spec) (*Schedule, error) {
	if len(spec.Text) > maxScheduleText {
		return nil, check.Valuef("schedule", "of %d bytes: expected at most %d", len(spec.Text), maxScheduleText)
	}
	if spec.StartsAt != 0 && spec.ExpiresAt != 0 && spec.ExpiresAt <= spec.StartsAt {
		return nil, check.Valuef("schedule", "%q: expires at %s, which is not after its start at %s", spec.Text,
			instant(spec.ExpiresAt), instant(spec.StartsAt))
	}
	days, err := parseDays(spec)
	if err != nil {
		return nil, err
	}
	p := &parser{spec: spec, days: days}
	s, err := p.schedule()
	switch {
	case err != nil && (p.semantic || p.zone == nil):
		return nil, err
	case err != nil:
		p.days = nil // a suggestion is about the text alone
		return nil, withSuggestion(*p, err)
	case days != nil && !s.byDays():
		return nil, check.Fieldf("days", "cannot be combined with the schedule %s: expected fields, a descriptor such as @daily, or @every in days or weeks, such as 1d", check.Quote(spec.Text))
	}
	return s, nil
}

// parser parses one spec into a Schedule.
type parser struct {
	spec     Spec
	text     string   // the current schedule: all of spec's text, or one in its list
	zone     *zone    // nil until known
	days     *dayRule // nil: every day is allowed
	dates    dates    // what sets of numbers cannot express: L, W, #, years
	interval bool     // second, minute or hour has a *, a range or a step

	listsDraws bool // see DrawsOf
	draws      Draws

	semantic bool // the error is not about syntax
	neverDue bool // the error is that no time matches
}

func (p *parser) errorf(format string, args ...any) error {
	return check.At(check.Valuef("schedule", "%q: "+format, append([]any{p.text}, args...)...), "schedule", p.text)
}

func (p *parser) schedule() (*Schedule, error) {
	p.text = p.spec.Text
	text, err := p.inZone(strings.TrimSpace(p.spec.Text))
	if err != nil {
		return nil, err
	}
	s := &Schedule{spec: p.spec, zone: p.zone}
	texts := scheduleTexts(text)
	if len(texts) == 1 {
		s.times, err = p.timetable(texts[0], s)
		return s, err
	}
	var all scheduleList
	for _, text := range texts {
		p.text = text
		if text, err = p.inZone(text); err != nil {
			return nil, err
		}
		times, err := p.timetable(text, s)
		switch {
		case err != nil:
			return nil, err
		case s.grace > 0 || (times == nil && text != "@reboot"):
			p.semantic = true
			return nil, p.errorf("cannot be combined with other schedules")
		case times != nil:
			all = append(all, times)
		}
	}
	if all != nil {
		s.times = all
	}
	return s, nil
}

// scheduleTexts splits a list into schedules. A single schedule may span several lines: if
// there are too few fields for a list, it is one.
func scheduleTexts(text string) []string {
	if !strings.ContainsAny(text, "\n;") ||
		(!strings.ContainsAny(text, "@;") && len(strings.Fields(text)) <= maxFields) {
		return []string{text}
	}
	var texts []string
	for one := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == ';' }) {
		if one = strings.TrimSpace(one); one != "" {
			texts = append(texts, one)
		}
	}
	if texts == nil {
		return []string{text} // only separators
	}
	return texts
}

// inZone removes the zone prefix and determines the zone. A list has one zone.
func (p *parser) inZone(text string) (rest string, err error) {
	prefix, name, rest := cutZone(text)
	switch {
	case prefix != "" && name == "":
		return "", p.errorf("no zone after %s: expected an IANA name such as Europe/Berlin", prefix)
	case prefix != "" && rest == "":
		return "", p.errorf("no schedule after %s%s: expected fields or a descriptor", prefix, name)
	case p.zone != nil && name != "" && name != p.zone.location.String():
		p.semantic = true
		return "", p.errorf("the prefix names %s but the list uses %s; all schedules in a list share one zone",
			name, p.zone.location)
	case p.zone != nil:
		return rest, nil
	case name != "" && p.spec.Zone != "" && name != p.spec.Zone:
		return "", p.errorf("the prefix names %s but the job's timezone is %s; set only one of them", name, p.spec.Zone)
	}
	p.zone, err = loadZone(cmp.Or(name, p.spec.Zone))
	if err != nil {
		return "", p.errorf("%v", err)
	}
	return rest, nil
}

// NamedZone returns the zone that the text of a schedule begins with, as in CRON_TZ=Europe/Berlin. found is true
// even if the name after the = is missing.
func NamedZone(text string) (name string, found bool) {
	prefix, name, _ := cutZone(strings.TrimSpace(text))
	return name, prefix != ""
}

// cutZone removes a leading CRON_TZ=<zone> or TZ=<zone>; prefix and name are empty if there is
// none.
func cutZone(text string) (prefix, name, rest string) {
	for _, prefix := range []string{"CRON_TZ=", "TZ="} {
		if after, ok := strings.CutPrefix(text, prefix); ok {
			name, rest, _ = cutBlank(after)
			return prefix, name, rest
		}
	}
	return "", "", text
}

// timetable parses one schedule without its zone. It returns nil if no clock determines when it
// is due. Properties other than due times are set in s.
func (p *parser) timetable(text string, s *Schedule) (timetable, error) {
	word, argument, _ := cutBlank(text)
	fields, described := descriptors[text]
	switch {
	case text == "" || text == "@manually":
		return nil, nil
	case text == "@reboot":
		s.onBoot = true
		return nil, nil
	case described:
		return p.cron(strings.Fields(fields))
	case word == "@every":
		return p.every(argument)
	case word == "@at":
		return p.at(argument)
	case word == "@after":
		return p.after(argument, s)
	case strings.HasPrefix(text, "#"):
		return nil, p.errorf("comments are not allowed; put them in the job's description")
	case strings.HasPrefix(text, "@"):
		known := strings.FieldsFunc(knownDescriptors, func(r rune) bool { return r == ',' || r == ' ' })
		known = slices.DeleteFunc(known, func(word string) bool { return word[0] != '@' })
		if near := check.Nearest(word, known); near != "" && near != word {
			return nil, p.errorf("unknown descriptor %q: did you mean %s?", text, near)
		}
		return nil, p.errorf("unknown descriptor %q: expected %s", text, knownDescriptors)
	}
	return p.cron(strings.Fields(text))
}

func (p *parser) at(text string) (timetable, error) {
	due, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return nil, p.errorf("@at %q is not an RFC 3339 time such as 2027-01-31T08:00:00Z or 2027-01-31T08:00:00+01:00",
			text)
	}
	return once(due.UnixNano()), p.inHorizon("@at", due)
}

// after parses Dkron's @after: a time, and how much later it may still run.
func (p *parser) after(text string, s *Schedule) (timetable, error) {
	at, grace, _ := cutBlank(text)
	due, err := time.Parse(time.RFC3339, at)
	late, ok := readLength(strings.TrimPrefix(grace, "<"))
	if err != nil || !ok || grace[0] != '<' || late.elapsed <= 0 {
		return nil, p.errorf(
			"@after %q: expected an RFC 3339 time and a grace period, such as 2027-01-31T08:00:00Z <PT2H",
			text,
		)
	}
	s.grace = late.elapsed
	return once(due.UnixNano()), p.inHorizon("@after", due)
}

func (p *parser) inHorizon(word string, at time.Time) error {
	if at.Unix() < horizonFrom || at.Unix() >= horizonUntil {
		return p.errorf("%s year %d is out of range 1800-2199", word, at.UTC().Year())
	}
	return nil
}

const maxFields = 7

// cron parses five, six or seven fields.
func (p *parser) cron(texts []string) (timetable, error) {
	p.dates = dates{days: p.days}
	p.interval = false
	crontab := len(texts) == 5
	switch len(texts) {
	case 5:
		texts = append([]string{"0"}, texts...)
	case 6, maxFields:
	default:
		return nil,
			p.errorf("%s: expected 5 (minute hour day-of-month month day-of-week), 6 (second first), 7 (year last), "+
				"or a descriptor such as @daily or @every 90s", check.Plural(len(texts), "field"))
	}
	var sets [6]uint64
	open := false // a day field has a * or ? without a step
	for i, f := range [6]cronField{secondField, minuteField, hourField, dayField, monthField, weekdayField} {
		set, star, err := p.set(f, texts[i])
		if err != nil {
			return nil, err
		}
		sets[i] = set
		open = open || (star && !f.ofDay && f.name != monthField.name)
	}
	if len(texts) == maxFields {
		if err := p.years(texts[6]); err != nil {
			return nil, err
		}
	}
	c := &cron{
		clock:    clock{second: sets[0], minute: sets[1], hour: sets[2]},
		dates:    p.dates,
		zone:     p.zone,
		interval: p.interval,
		dst:      p.spec.DST,
	}
	c.dates.day = sets[3]
	c.dates.month = sets[4]
	c.dates.weekday = sets[5]
	c.dates.either = !open && !(crontab && (texts[3][0] == '*' || texts[5][0] == '*'))
	return c, p.everDue(c)
}

// IsNeverDue reports whether [Parse] rejects a spec because no time matches its fields, as in 0 0 30 2 *. It
// ignores the spec's days.
func IsNeverDue(spec Spec) bool {
	if len(spec.Text) > maxScheduleText {
		return false
	}
	p := &parser{spec: spec}
	_, err := p.schedule()
	return err != nil && p.neverDue
}

// everDue rejects fields without any due time.
func (p *parser) everDue(c *cron) error {
	first, last := int64(horizonFrom/secondsPerDay), int64(horizonUntil/secondsPerDay-1)
	if p.days != nil && p.spec.Stored {
		return nil // an edit of a calendar may have taken its last day
	}
	if _, ok := c.dates.from(first, last); !ok {
		p.semantic = true
		p.neverDue = true
		if p.days != nil {
			return p.errorf("never due: days allows none of its dates")
		}
		return p.errorf("never due: no date matches this day, month, weekday and year")
	}
	if _, ok := c.next(horizonFrom*nanosPerSecond - 1); !ok {
		p.semantic = true
		p.neverDue = true
		return p.errorf("never due: clock changes in %s skip all of its times", c.zone.location)
	}
	return nil
}

// instant formats unix nanoseconds for an error.
func instant(unix int64) string { return time.Unix(0, unix).UTC().Format(time.RFC3339) }

// cutBlank splits a text at its first run of spaces.
func cutBlank(text string) (before, after string, found bool) {
	i := strings.IndexFunc(text, unicode.IsSpace)
	if i < 0 {
		return text, "", false
	}
	return text[:i], strings.TrimSpace(text[i:]), true
}

// Range of years in a schedule: within the horizon, and wide enough for any real use.
const (
	firstYear = 1970
	lastYear  = 2199
)

// cronField describes a field of a schedule.
type cronField struct {
	name     string
	min, max int
	open     int      // end of * and n/step; below max only if 7 is an alias of 0
	drawn    int      // the largest value that a bare ~ draws: days that every month has
	words    []string // names of the values from min on; three letters are enough
	ofDay    bool     // a time of day: a *, a range or a step makes the schedule an interval
}

var (
	secondField = cronField{name: "second", max: 59, open: 59, drawn: 59, ofDay: true}
	minuteField = cronField{name: "minute", max: 59, open: 59, drawn: 59, ofDay: true}
	hourField   = cronField{name: "hour", max: 23, open: 23, drawn: 23, ofDay: true}
	dayField    = cronField{name: "day-of-month", min: 1, max: 31, open: 31, drawn: 28}
	monthField  = cronField{
		name:  "month",
		min:   1,
		max:   12,
		open:  12,
		drawn: 12,
		words: []string{
			"JANUARY", "FEBRUARY", "MARCH", "APRIL", "MAY", "JUNE", "JULY", "AUGUST",
			"SEPTEMBER", "OCTOBER", "NOVEMBER", "DECEMBER",
		},
	}
	weekdayField = cronField{
		name:  "day-of-week",
		max:   7,
		open:  6,
		drawn: 6,
		words: []string{"SUNDAY", "MONDAY", "TUESDAY", "WEDNESDAY", "THURSDAY", "FRIDAY", "SATURDAY"},
	}
	yearField = cronField{name: "year", min: firstYear, max: lastYear, open: lastYear, drawn: lastYear}
)

// fieldValues is one item in a field's list: every step-th value from low to high.
type fieldValues struct {
	low, high, step int
	star            bool // written as * or ?
}

// set parses a field from second to day-of-week. Bit n of the set stands for the value n;
// values that depend on the month go into p.dates. star reports whether the list contains a *
// or ? without a step.
//
// TestAgreesWithRobfig compares the result with robfig/cron, which defines the dialect of six
// fields.
func (p *parser) set(f cronField, text string) (set uint64, star bool, err error) {
	for item := range strings.SplitSeq(text, ",") {
		special, err := p.special(f, item)
		if err != nil {
			return 0, false, err
		}
		if special {
			continue
		}
		v, err := p.values(f, item)
		if err != nil {
			return 0, false, err
		}
		star = star || (v.star && v.step == 1)
		for n := v.low; n <= v.high; n += v.step {
			set |= 1 << (n % (f.open + 1)) // Sunday is 0 and 7
		}
	}
	return set, star, nil
}

// years parses the year field.
func (p *parser) years(text string) error {
	set := new(yearSet)
	for item := range strings.SplitSeq(text, ",") {
		if strings.Contains(item, "~") {
			return p.errorf("year %q: ~ is not allowed here; expected %s", item, yearField.expected())
		}
		v, err := p.values(yearField, item)
		if err != nil {
			return err
		}
		if v.star && v.step == 1 {
			return nil
		}
		for year := v.low; year <= v.high; year += v.step {
			set.add(year)
		}
	}
	p.dates.years = set
	return nil
}

// values parses one item of a list.
func (p *parser) values(f cronField, item string) (v fieldValues, err error) {
	base, stepText, stepped := strings.Cut(item, "/")
	v.step = 1
	if stepped {
		v.step, err = p.step(f, stepText, item)
		if err != nil {
			return fieldValues{}, err
		}
	}
	low, high, isRange := strings.Cut(base, "-")
	switch {
	case item == "":
		return fieldValues{}, p.errorf("%s: empty list item; expected %s", f.name, f.expected())
	case base == "?" && f.name != dayField.name && f.name != weekdayField.name &&
		!p.spec.Stored && p.spec.Compat != CompatDkron:
		return fieldValues{}, p.errorf("%s %q: ? is only allowed in the day fields; expected * (six fields are second minute hour day-of-month month day-of-week)", f.name, item)
	case base == "*" || base == "?":
		v.low = f.min
		v.high = f.open
		v.star = true
	case strings.Contains(base, "~"):
		v, err = p.drawn(f, item, v.step, stepped)
	case isRange:
		v.low, v.high, err = p.bounds(f, low, high, item)
	default:
		v.low, err = p.value(f, base, item)
		if stepped {
			v.high = max(v.low, f.open)
		} else {
			v.high = v.low
		}
	}
	if f.ofDay && (v.star || isRange || stepped) {
		p.interval = true
	}
	return v, err
}

// drawn parses low~high; both bounds are optional. Without a step it yields one value; with
// one, every step-th value from a start within the first step.
func (p *parser) drawn(f cronField, item string, step int, stepped bool) (v fieldValues, err error) {
	base, _, _ := strings.Cut(item, "/")
	lowText, highText, _ := strings.Cut(base, "~")
	v = fieldValues{low: f.min, high: f.drawn, step: step}
	if stepped {
		v.high = f.open
	}
	if lowText != "" {
		v.low, err = p.value(f, lowText, item)
		if err != nil {
			return fieldValues{}, err
		}
		v.high = max(v.low, f.open)
	}
	if highText != "" {
		v.high, err = p.value(f, highText, item)
		if err != nil {
			return fieldValues{}, err
		}
	}
	if v.high < v.low {
		return fieldValues{}, p.errorf("%s %s is reversed: expected the smaller value before the ~", f.name, base)
	}
	if !stepped {
		v.low += p.draw(f, v.high-v.low+1)
		v.high = v.low
		return v, nil
	}
	if p.spec.Compat == CompatDkron { // which draws as if there were no step
		v.low += p.draw(f, f.drawn-f.min+1)
		return v, nil
	}
	v.low += p.draw(f, min(step, v.high-v.low+1))
	return v, nil
}

// draw returns the number below n that the job's name draws for a field.
func (p *parser) draw(f cronField, n int) int {
	d := draw{field: f.name, among: n, compat: p.spec.Compat}
	if p.listsDraws {
		p.draws = append(p.draws, d)
		return 0 // the least value is valid if any is, so the parser gets to all draws
	}
	return d.of(p.spec.Name)
}

// bounds parses the two ends of a range.
func (p *parser) bounds(f cronField, lowText, highText, item string) (low, high int, err error) {
	if low, err = p.value(f, lowText, item); err != nil {
		return 0, 0, err
	}
	if high, err = p.value(f, highText, item); err != nil {
		return 0, 0, err
	}
	if f.open < f.max && f.word(highText) == 0 && low > 0 {
		high = f.max // FRI-SUN
	}
	if high < low {
		return 0, 0, p.errorf("%s range %s-%s is reversed: write %d-%d,%d-%d",
			f.name, lowText, highText, low, f.open, f.min, high)
	}
	return low, high, nil
}

// value parses a number or name in a list item.
func (p *parser) value(f cronField, text, item string) (int, error) {
	if n := f.word(text); n >= 0 {
		return n, nil
	}
	n, err := strconv.Atoi(text)
	switch {
	case !check.IsNumber(text):
		return 0, p.errorf("%s %q: expected %s", f.name, item, f.expected())
	case n == f.max+1 && f.ofDay:
		return 0, p.errorf("%s %s is out of range %d-%d; use 0 instead", f.name, text, f.min, f.max)
	case err != nil || n < f.min || n > f.max:
		return 0, p.errorf("%s %s is out of range %d-%d", f.name, text, f.min, f.max)
	}
	return n, nil
}

// word returns the value of a month or weekday name, or -1.
func (f cronField) word(text string) int {
	for i, word := range f.words {
		if len(text) >= 3 && len(text) <= len(word) && strings.EqualFold(text, word[:len(text)]) {
			return f.min + i
		}
	}
	return -1
}

// step parses the text after a slash. A step longer than the field is clamped to its length.
func (p *parser) step(f cronField, text, item string) (int, error) {
	n, err := strconv.Atoi(text)
	switch {
	case !check.IsNumber(text):
		return 0, p.errorf("%s %q: expected a number as the step after the slash, as in */5", f.name, item)
	case err == nil && n == 0:
		return 0, p.errorf("%s %q: expected a step of at least 1", f.name, item)
	case err != nil:
		return f.max, nil
	}
	return min(n, f.max+1), nil
}

// special parses a list item whose day depends on the month, into p.dates.
func (p *parser) special(f cronField, item string) (ok bool, err error) {
	item = strings.ToUpper(item)
	switch f.name {
	case dayField.name:
		return p.specialDay(item)
	case weekdayField.name:
		return p.specialWeekday(item)
	}
	return false, nil
}

// specialDay reads L, L-3, LW, LW-1, W#3 and 15W.
func (p *parser) specialDay(item string) (ok bool, err error) {
	before, fromLast := strings.CutPrefix(item, "L-")
	near, nearest := strings.CutSuffix(item, "W")
	n := 0
	switch {
	case item == "L":
		p.dates.fromLast |= 1
	case item == "LW":
		p.dates.lastWork |= 1
	case strings.HasPrefix(item, "LW-"):
		if n = check.Number(item[3:]); !check.IsNumber(item[3:]) || n > 30 {
			return false, p.errorf("day-of-month %q: expected LW-0 to LW-30, that many working days before the last",
				item)
		}
		p.dates.lastWork |= 1 << n
	case strings.HasPrefix(item, "W#"):
		if n, err = p.value(dayField, item[2:], item); err != nil {
			return false, p.errorf("day-of-month %q: expected W#1 to W#31, such as W#3 for the third working day", item)
		}
		p.dates.nthWork |= 1 << (n - 1)
	case fromLast:
		n, err = strconv.Atoi(before)
		if !check.IsNumber(before) || err != nil || n > 30 {
			return false, p.errorf("day-of-month %q: expected L-0 to L-30, that many days before the last", item)
		}
		p.dates.fromLast |= 1 << n
	case nearest:
		if n, err = p.value(dayField, near, item); err != nil {
			return false, p.errorf("day-of-month %q: expected LW or 1W to 31W, the weekday nearest to that day", item)
		}
		p.dates.nearest |= 1 << n
	default:
		return false, nil
	}
	return true, nil
}

// specialWeekday reads 5L and MON#2.
func (p *parser) specialWeekday(item string) (ok bool, err error) {
	day, nth, isNth := strings.Cut(item, "#")
	last, isLast := strings.CutSuffix(item, "L")
	switch {
	case isNth:
		weekday, err := p.value(weekdayField, day, item)
		n, _ := strconv.Atoi(nth)
		if err != nil || !check.IsNumber(nth) || n < 1 || n > 5 {
			return false, p.errorf("day-of-week %q: expected a day, # and 1-5, such as MON#2 for the second Monday",
				item)
		}
		p.dates.nthOf |= 1 << (7*(n-1) + weekday%7)
	case isLast:
		weekday, err := p.value(weekdayField, last, item)
		if err != nil {
			return false, p.errorf(
				"day-of-week %q: expected a day before the L, such as 5L or FRIL for the last Friday",
				item,
			)
		}
		p.dates.lastOf |= 1 << (weekday % 7)
	default:
		return false, nil
	}
	return true, nil
}

// expected describes the values that a field accepts, for errors.
func (f cronField) expected() string {
	values := fmt.Sprintf("a value %d-%d", f.min, f.max)
	if f.words != nil {
		values += fmt.Sprintf(" or %s-%s", f.words[0][:3], f.words[len(f.words)-1][:3])
	}
	return values + ", a range, * or a list of these"
}
