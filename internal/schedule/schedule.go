package schedule

import (
	"iter"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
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
	return 0, check.At(check.Invalidf("dst gap %q: expected shift or skip", word), "dst.gap")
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
	return 0, check.At(check.Invalidf("dst repeat %q: expected first, last or both", word), "dst.repeat")
}

// Spec is everything that determines a schedule: equal specs have equal due times on
// every member, at any time. It is comparable, so it serves as a cache key.
type Spec struct {
	Text string // as written by the user

	// IANA name; "" = UTC, or the CRON_TZ= or TZ= prefix of Text, which Zone must not contradict.
	Zone string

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

	WorkingDays WorkingDays // what W counts, if ForDate and Days are set

	reach int64 // see Schedule.Reaching; 0: none
}

// Schedule computes a job's due times. It is immutable, and its results depend only on its
// spec, not on the current time. Use Parse to create one.
//
// Its horizon covers 1800 to 2199. Nothing is due outside of it.
type Schedule struct {
	spec   Spec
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

// Shared returns a spec without the name and the anchor where its due times do not depend on them, so that the jobs
// with the same due times have the same spec. anchored reports that they depend on the anchor.
func Shared(s Spec) (shared Spec, anchored bool) {
	if !strings.Contains(s.Text, "~") {
		s.Name = ""
	}
	if anchored = strings.Contains(s.Text, "@every"); !anchored {
		s.Anchor = 0
	}
	return s, anchored
}

// Reaching returns s with an @every that reaches back from its Anchor to t, in the same phase. It is for jobs that
// were created by a clock that was ahead. It returns s itself if t is zero or not before the Anchor, and for nil.
func (s *Schedule) Reaching(t time.Time) *Schedule {
	if s == nil || t.IsZero() || s.spec.StartsAt != 0 ||
		horizonNanos(t) >= s.spec.Anchor || !strings.Contains(s.spec.Text, "@every") {
		return s
	}
	spec := s.spec
	spec.reach = horizonNanos(t)
	longer, err := Parse(spec)
	if err != nil {
		return s // it has no day left in the new phase
	}
	return longer
}

// Zone returns the time zone of the schedule. @every and @at do not depend on it.
func (s *Schedule) Zone() *time.Location { return s.zone.location }

// Manual reports whether the schedule is @manually or empty: never due by itself.
func (s *Schedule) Manual() bool { return s.times == nil && !s.onBoot }

// HasDueTimes reports whether s is ever due by the clock, which @manually and @reboot alone are not.
func HasDueTimes(s *Schedule) bool { return s.times != nil }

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
		// A due time exactly that old still fires.
		return WithDeadline(MisfirePolicy{Policy: MisfireSkip, After: s.grace + 1}, p.Deadline)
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

// IsDueTime reports whether a time is one of the due times of s. A nil schedule has none.
func IsDueTime(s *Schedule, at time.Time) bool { return s != nil && s.Prev(at).Equal(at) }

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
	inHorizon := horizonFrom*nanosPerSecond <= due.unix && due.unix < horizonUntil*nanosPerSecond
	started := s.spec.StartsAt == 0 || due.unix >= s.spec.StartsAt
	expired := s.spec.ExpiresAt != 0 && due.unix >= s.spec.ExpiresAt
	return inHorizon && started && !expired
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

// EndingAt returns s without its due times from end on. A zero end is never.
func EndingAt(s *Schedule, end time.Time) *Schedule {
	if end.IsZero() || (s.spec.ExpiresAt != 0 && s.spec.ExpiresAt <= SpecNanos(end)) {
		return s
	}
	shorter := *s
	shorter.spec.ExpiresAt = SpecNanos(end)
	return &shorter
}

// maxClaimAhead is how far the clock of a machine that runs a job elsewhere may be ahead.
const maxClaimAhead = time.Minute

// ClaimsEarly reports whether a run elsewhere that starts at a time is that of a later due time of s,
// because its machine's clock is ahead: due is at most a minute away, and nearer than the previous one.
func (s *Schedule) ClaimsEarly(due, at time.Time) bool {
	ahead := due.Sub(at)
	return ahead > 0 && ahead <= maxClaimAhead && ahead < at.Sub(s.Prev(at))
}

// Claimed reports whether a decided due time is still ahead only because a ping has claimed it. pinged is the time of
// the job's latest ping, or 0. All are in Unix nanoseconds.
func Claimed(decided, pinged, now int64) bool {
	return decided > now && decided-min(pinged, now) <= int64(maxClaimAhead)
}

// SpecNanos encodes a time for a Spec: 0 for none, and times outside the horizon as
// its nearest end, where nothing is due either.
func SpecNanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return horizonNanos(t)
}
