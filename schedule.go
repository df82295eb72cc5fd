package orrery

import (
	"iter"
	"math"
	"strings"
	"time"
)

// DST says what happens to a fixed time when the clocks in its zone change. The zero value is
// what Vixie cron and Cronos do.
//
// Schedules are written in local time, but due times are instants. When clocks change, these do
// not match one to one, so this rule applies:
//
//   - A schedule whose second, minute or hour field holds a *, a ?, a range a-b or a step /n is an interval.
//     It is due whenever the clock shows one of its times: not in a gap, and in both passes of a repeated
//     hour. DST does not apply. `*/5 * * * *`, `0 * * * *`, `0 */2 * * *` and `0 0-6 * * *` are intervals.
//   - Any other is fixed: single values, lists of them, values drawn by ~, and the second 0 that five fields
//     imply. `30 1 * * *`, `0 1,13 * * *` and `~ ~ * * *` are fixed.
//
// The day fields do not matter here. A local time is in a gap if no instant shows it, and
// repeated if several do. Gaps may last half an hour or a day. A time that is moved out of a
// gap still counts as on its original day.
type DST struct {
	Gap    GapRule
	Repeat RepeatRule
}

// GapRule says what happens to a fixed local time that the clock skips.
type GapRule uint8

const (
	GapShift GapRule = iota // due at the first instant after the gap; several merge into one
	GapSkip                 // not due
)

// RepeatRule says what happens to a fixed local time that the clock shows more than once.
type RepeatRule uint8

const (
	RepeatFirst RepeatRule = iota // due the first time
	RepeatLast                    // due the last time
	RepeatBoth                    // due each time
)

// String returns the word that ParseGapRule accepts.
func (r GapRule) String() string {
	if r == GapSkip {
		return "skip"
	}
	return "shift"
}

// String returns the word that ParseRepeatRule accepts.
func (r RepeatRule) String() string {
	switch r {
	case RepeatLast:
		return "last"
	case RepeatBoth:
		return "both"
	}
	return "first"
}

// ParseGapRule parses shift or skip; "" is the default, shift.
func ParseGapRule(word string) (GapRule, error) {
	switch word {
	case "", "shift":
		return GapShift, nil
	case "skip":
		return GapSkip, nil
	}
	return 0, Invalidf("dst gap %q: expected shift or skip", word)
}

// ParseRepeatRule parses first, last or both; "" is the default, first.
func ParseRepeatRule(word string) (RepeatRule, error) {
	switch word {
	case "", "first":
		return RepeatFirst, nil
	case "last":
		return RepeatLast, nil
	case "both":
		return RepeatBoth, nil
	}
	return 0, Invalidf("dst repeat %q: expected first, last or both", word)
}

// ScheduleSpec is everything that determines a schedule: equal specs have equal due times on
// every member, at any time. It is comparable, so it serves as a cache key.
type ScheduleSpec struct {
	Text                string // as written by the user
	Zone                string // IANA name; "" = UTC, or the CRON_TZ= or TZ= prefix of Text, which Zone must not contradict
	DST                 DST
	Name                string // the job's name, which determines the values of ~
	Anchor              int64  // unix nanoseconds; the first due time of @every
	StartsAt, ExpiresAt int64  // unix nanoseconds, 0 = none; each due time is ≥ StartsAt and < ExpiresAt
	Stored              bool   // for stored jobs: ? means * in any field
	Compat              Compat // with CompatDkron, ? means * too, and ~ has Dkron's values

	Only, Except string // the entries of Days, one per line
	Instead      Instead
	ForDate      ForDate
	Calendars    *Calendars // must hold those that Only and Except name

	reach int64 // see Schedule.Reaching; 0: none
}

// Schedule computes a job's due times. It is immutable, and its results depend only on its
// spec, not on the current time. Use ParseSchedule to create one.
//
// Its horizon covers 1800 to 2199. Nothing is due outside of it.
type Schedule struct {
	spec   ScheduleSpec
	zone   *zone
	times  timetable // nil: never due by the clock
	onBoot bool
	grace  time.Duration
}

// timetable computes the due times of one kind of schedule, in unix nanoseconds. Arguments are
// within the horizon; results may be beyond it.
type timetable interface {
	next(after int64) (due moment, ok bool) // the earliest strictly after
	prev(at int64) (due moment, ok bool)    // the latest not after
	minutes(first, end int64, to *minutes)  // adds all in [first, end), in order
	describe() (text string, local bool)    // the due times in English; whether they depend on the zone
}

// moment is a due time as computed by a timetable.
type moment struct {
	unix    int64 // nanoseconds
	touched Touched
}

// Touched says how a clock change affected a due time.
type Touched string

const (
	Untouched Touched = ""
	Shifted   Touched = "shifted"  // moved to the end of a gap
	Repeated  Touched = "repeated" // in an hour that the clock shows twice
)

// Occurrence is a due time, with the effect of a clock change if any.
type Occurrence struct {
	Due     time.Time
	Touched Touched
}

// Reaching returns s with an @every that reaches back from its Anchor to t, in the same phase. It is for jobs that
// were created by a clock that was ahead. It returns s itself if t is zero or not before the Anchor, and for nil.
func (s *Schedule) Reaching(t time.Time) *Schedule {
	if s == nil || t.IsZero() || s.spec.StartsAt != 0 || horizonNanos(t) >= s.spec.Anchor || !strings.Contains(s.spec.Text, "@every") {
		return s
	}
	spec := s.spec
	spec.reach = horizonNanos(t)
	longer, err := ParseSchedule(spec)
	if err != nil {
		return s // it has no day left in the new phase
	}
	return longer
}

// Zone returns the time zone of the schedule. @every and @at do not depend on it.
func (s *Schedule) Zone() *time.Location { return s.zone.location }

// Manual reports whether the schedule is @manually or empty: never due by itself.
func (s *Schedule) Manual() bool { return s.times == nil && !s.onBoot }

// OnBoot reports whether the schedule is @reboot: due on each member when its machine has
// started. Next, Prev and Preview ignore it.
func (s *Schedule) OnBoot() bool { return s.onBoot }

// Grace returns how late an @after schedule may still run, whether the job was written late or
// nothing could run it. After that it never runs. Other schedules return 0.
func (s *Schedule) Grace() time.Duration { return s.grace }

// Misfire adjusts a job's policy to the schedule: one with a Grace fires up to that late, and
// is skipped after that.
func (s *Schedule) Misfire(p MisfirePolicy) MisfirePolicy {
	if s.grace > 0 {
		return MisfirePolicy{Policy: MisfireSkip, After: s.grace + 1}.within(p.Deadline) // a due time exactly that old still fires
	}
	return p
}

// Next returns the first due time strictly after a time, in UTC, or the zero time if there is
// none.
func (s *Schedule) Next(after time.Time) time.Time {
	due, ok := s.next(after)
	if !ok {
		return time.Time{}
	}
	return due.time()
}

// Prev returns the last due time not after a time, in UTC, or the zero time if there is none.
func (s *Schedule) Prev(at time.Time) time.Time {
	if s.times == nil || at.Unix() < horizonFrom {
		return time.Time{}
	}
	unix := min(horizonNanos(at), horizonUntil*nanosPerSecond-1)
	if s.spec.ExpiresAt != 0 && s.spec.ExpiresAt <= unix {
		unix = s.spec.ExpiresAt - 1
	}
	due, ok := s.times.prev(unix)
	if !ok || !s.allows(due) {
		return time.Time{}
	}
	return due.time()
}

// Preview returns up to count due times strictly after a time, with the effects of clock
// changes.
func (s *Schedule) Preview(after time.Time, count int) []Occurrence {
	var found []Occurrence
	for due := range s.following(after) {
		if len(found) >= count {
			break
		}
		found = append(found, Occurrence{Due: due.time(), Touched: due.touched})
	}
	return found
}

func (s *Schedule) following(after time.Time) iter.Seq[moment] {
	return func(yield func(moment) bool) {
		for due, ok := s.next(after); ok && yield(due); due, ok = s.next(due.time()) {
		}
	}
}

func (s *Schedule) next(after time.Time) (moment, bool) {
	if s.times == nil || after.Unix() >= horizonUntil {
		return moment{}, false
	}
	unix := horizonNanos(after)
	if s.spec.StartsAt != 0 && s.spec.StartsAt > unix {
		unix = s.spec.StartsAt - 1
	}
	due, ok := s.times.next(unix)
	return due, ok && s.allows(due)
}

// allows reports whether a due time is within the horizon and between StartsAt and ExpiresAt.
func (s *Schedule) allows(due moment) bool {
	return horizonFrom*nanosPerSecond <= due.unix && due.unix < horizonUntil*nanosPerSecond &&
		(s.spec.StartsAt == 0 || due.unix >= s.spec.StartsAt) &&
		(s.spec.ExpiresAt == 0 || due.unix < s.spec.ExpiresAt)
}

// horizonNanos returns unix nanoseconds for a time before the horizon's end; times before its
// start are clamped to the nanosecond before it.
func horizonNanos(t time.Time) int64 {
	if t.Unix() < horizonFrom {
		return horizonFrom*nanosPerSecond - 1
	}
	if t.Unix() >= horizonUntil {
		return horizonUntil * nanosPerSecond
	}
	return t.UnixNano()
}

func (m moment) time() time.Time {
	second := floorDiv(m.unix, nanosPerSecond)
	return time.Unix(second, m.unix-second*nanosPerSecond).UTC()
}

const nanosPerSecond = 1_000_000_000

// once implements @at: one instant, in unix nanoseconds.
type once int64

func (o once) next(after int64) (moment, bool) { return moment{unix: int64(o)}, int64(o) > after }
func (o once) prev(at int64) (moment, bool)    { return moment{unix: int64(o)}, int64(o) <= at }

// cron is a schedule of five, six or seven fields in a time zone. Within a span of the
// zone, local time is unix time plus an offset, and due times are date arithmetic. Clock
// changes only affect window, which decides which local times belong to each span.
type cron struct {
	clock clock
	dates dates
	zone  *zone

	interval bool
	dst      DST // for fixed times
}

// window is the range of local times that a span covers, in local seconds (what its clock
// shows, counted from 1970-01-01 00:00). For a fixed schedule, the default windows cover local
// time without gaps or overlaps: a gap belongs to the span after it, a repeated hour to the
// first span that has it.
type window struct {
	span       // that it belongs to
	start, end int64
	opens      int64 // the local time at the span's first instant; start is below it if it covers a gap
	before     int64 // what the clock would show at the first instant without the change
	changedTo  int64 // what the clock changes to at the end; the closing time if it does not
}

// window computes the window of a span. It assumes that every span lasts longer than the clock
// changes at its ends, so a gap or repeated hour involves at most two spans;
// TestSpansOutlastTheirTransitions checks that for the database.
func (c *cron) window(i int) window {
	s, until := c.zone.spans[i], c.zone.until(i)
	opens, closes := s.from+s.offset, until+s.offset
	w := window{span: s, start: opens, end: closes, opens: opens, before: opens, changedTo: closes}
	if i > 0 {
		w.before = s.from + c.zone.spans[i-1].offset
	}
	if i+1 < len(c.zone.spans) {
		w.changedTo = until + c.zone.spans[i+1].offset
	}
	if c.interval {
		return w
	}
	gap, repeat := w.before < opens, w.before > opens
	if gap && c.dst.Gap == GapShift || repeat && c.dst.Repeat == RepeatFirst {
		w.start = w.before
	}
	if c.dst.Repeat == RepeatLast {
		w.end = min(closes, w.changedTo)
	}
	return w
}

// moment converts a local time in the window to its due time.
func (w window) moment(local int64) moment {
	m := moment{unix: (max(local, w.opens) - w.offset) * nanosPerSecond}
	switch {
	case local < w.opens:
		m.touched = Shifted
	case local < w.before || local >= w.changedTo:
		m.touched = Repeated
	}
	return m
}

func (c *cron) next(after int64) (moment, bool) {
	unix := floorDiv(after, nanosPerSecond) + 1
	for i := c.zone.spanAt(unix); i < len(c.zone.spans); i++ {
		w := c.window(i)
		if unix > w.from {
			w.start = max(w.start, unix+w.offset)
		}
		if local, ok := c.first(w.start, w.end); ok {
			return w.moment(local), true
		}
	}
	return moment{}, false
}

func (c *cron) prev(at int64) (moment, bool) {
	unix := floorDiv(at, nanosPerSecond)
	for i := c.zone.spanAt(unix); i >= 0; i-- {
		w := c.window(i)
		if local, ok := c.last(w.start, min(w.end, unix+w.offset+1)); ok {
			return w.moment(local), true
		}
	}
	return moment{}, false
}

// first returns the first local second of the schedule in [from, until).
func (c *cron) first(from, until int64) (int64, bool) {
	if from >= until {
		return 0, false
	}
	today := floorDiv(from, secondsPerDay)
	second := from - today*secondsPerDay
	end := floorDiv(until-1, secondsPerDay)
	for {
		day, ok := c.dates.from(today, end)
		if !ok {
			return 0, false
		}
		if day > today {
			second = 0
		}
		if second, ok = c.clock.from(second); ok {
			local := day*secondsPerDay + second
			return local, local < until
		}
		today, second = day+1, 0
	}
}

// last returns the last local second of the schedule in [from, until).
func (c *cron) last(from, until int64) (int64, bool) {
	if from >= until {
		return 0, false
	}
	today := floorDiv(until-1, secondsPerDay)
	second := until - 1 - today*secondsPerDay
	end := floorDiv(from, secondsPerDay)
	for {
		day, ok := c.dates.back(today, end)
		if !ok {
			return 0, false
		}
		if day < today {
			second = secondsPerDay - 1
		}
		if second, ok = c.clock.back(second); ok {
			local := day*secondsPerDay + second
			return local, local >= from
		}
		today, second = day-1, secondsPerDay-1
	}
}

// every implements @every: anchor + k·period for k ≥ 0, in unix nanoseconds. Restarts, leader
// changes and unrelated edits never shift its phase.
type every struct {
	anchor int64
	period int64 // > 0
	from   bool  // the text gives the anchor
}

func (e every) next(after int64) (moment, bool) {
	if after < e.anchor {
		return moment{unix: e.anchor}, true
	}
	step := e.period - e.sinceLast(after)
	return moment{unix: after + step}, after <= math.MaxInt64-step
}

func (e every) prev(at int64) (moment, bool) {
	if at < e.anchor {
		return moment{}, false
	}
	return moment{unix: at - e.sinceLast(at)}, true
}

// sinceLast returns the time since the last period began. The time must not be before the
// anchor. The result is unsigned, as two instants in the horizon can be further apart than an
// int64 holds.
func (e every) sinceLast(at int64) int64 {
	return int64((uint64(at) - uint64(e.anchor)) % uint64(e.period))
}

// everyDays implements @every for days and weeks: it keeps the local time of day of the anchor.
// When clocks change it behaves like a fixed time; see DST.
type everyDays struct {
	anchor int64 // unix nanoseconds
	rest   cron  // everything except the anchor, which may be the second of two equal local times
}

func newEveryDays(anchor, days int64, z *zone, dst DST) everyDays {
	unix := floorDiv(anchor, nanosPerSecond)
	local := unix + z.spans[z.spanAt(unix)].offset
	day := floorDiv(local, secondsPerDay)
	second := local - day*secondsPerDay
	return everyDays{anchor: anchor, rest: cron{
		clock: clock{second: 1 << (second % 60), minute: 1 << (second / 60 % 60), hour: 1 << (second / 3600)},
		dates: dates{step: days, first: day + days},
		zone:  z,
		dst:   dst,
	}}
}

func (e everyDays) next(after int64) (moment, bool) {
	if after < e.anchor {
		return moment{unix: e.anchor}, true
	}
	return e.rest.next(after)
}

func (e everyDays) prev(at int64) (moment, bool) {
	if at < e.anchor {
		return moment{}, false
	}
	if second, ok := e.rest.next(e.anchor); !ok || at < second.unix {
		return moment{unix: e.anchor}, true
	}
	return e.rest.prev(at)
}

// every parses @every: a duration, and optionally a start that replaces the job's anchor.
func (p *scheduleParser) every(text string) (timetable, error) {
	lengthText, fromText, from := strings.Cut(text, " from ")
	period, ok := readLength(strings.TrimSpace(lengthText))
	const day = int64(secondsPerDay * nanosPerSecond)
	switch {
	case !ok:
		return nil, p.errorf("@every %q is not a duration: expected a value such as 90s, 1h30m or 3d, or 2w from 2027-01-31T17:00", lengthText)
	case period.elapsed < minEvery:
		return nil, p.errorf("@every %s is too short: expected at least %s", lengthText, minEvery)
	case period.months:
		return nil, p.errorf("@every %s: months vary in length; use cron fields, such as 0 0 1 */3 * for the 1st of every third month", lengthText)
	case period.days && int64(period.elapsed)%day != 0:
		return nil, p.errorf("@every %s mixes days with hours: expected whole days, or @every %s", lengthText, formatDuration(period.elapsed))
	}
	anchor := p.spec.Anchor
	if step := uint64(period.elapsed); p.spec.reach != 0 {
		anchor -= int64((uint64(anchor) - uint64(p.spec.reach)) / step * step)
	}
	if from {
		at, err := p.from(strings.TrimSpace(fromText))
		if err != nil {
			return nil, err
		}
		anchor = at.UnixNano()
	}
	if period.days {
		e := newEveryDays(anchor, int64(period.elapsed)/day, p.zone, p.spec.DST)
		if p.days == nil {
			return e, nil
		}
		e.rest.dates.first -= e.rest.dates.step // the anchor's day is judged like any other
		e.rest.dates.days = p.days
		if p.spec.countsFromCreation() {
			return &e.rest, nil // its days are not known yet
		}
		return &e.rest, p.everDue(&e.rest)
	}
	return every{anchor: anchor, period: int64(period.elapsed), from: from}, nil
}

// from parses an instant, or a local time in the zone.
func (p *scheduleParser) from(text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04", "2006-01-02T15:04:05", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), p.zone.location); err == nil {
			return at, p.inHorizon("from", at)
		}
	}
	return time.Time{}, p.errorf("from %q: expected a time such as 2027-01-31T08:00 (local time in %s) or 2027-01-31T08:00:00Z", text, p.zone.location)
}

// scheduleList is a list of schedules, due whenever one of them is.
type scheduleList []timetable

func (all scheduleList) next(after int64) (first moment, found bool) {
	for _, one := range all {
		due, ok := one.next(after)
		if ok && (!found || due.unix < first.unix) {
			first, found = due, true
		}
	}
	return first, found
}

func (all scheduleList) prev(at int64) (last moment, found bool) {
	for _, one := range all {
		due, ok := one.prev(at)
		if ok && (!found || due.unix > last.unix) {
			last, found = due, true
		}
	}
	return last, found
}
