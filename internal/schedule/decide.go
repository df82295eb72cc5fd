package schedule

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Misfire says what happens to due times that passed while the scheduler could not fire.
type Misfire uint8

const (
	MisfireOnce Misfire = iota // the latest is fired as a catch-up, the others are skipped
	MisfireSkip                // all are skipped
	MisfireAll                 // each is fired, within MisfireWindow and MisfireMax
)

// MaxFires is the maximum number of due times that one Decision fires, and that one log entry
// holds. It bounds the time that a decision takes.
const MaxFires = 512

// MisfirePolicy says what happens to due times that passed while the scheduler could not fire.
type MisfirePolicy struct {
	Policy Misfire
	After  time.Duration // due times younger than this are not missed: they fire late
	Window time.Duration // a missed due time older than this is not caught up
	Max    int           // maximum number of catch-ups, with MisfireAll

	Deadline time.Duration // older due times never fire, whatever the policy; 0: none
}

// WithDeadline returns p with a limit on how late due times fire; 0 is none. A due time that is exactly that
// old still fires.
func WithDeadline(p MisfirePolicy, deadline time.Duration) MisfirePolicy {
	if deadline > 0 {
		p.After = min(p.After, deadline+1)
		p.Window = min(p.Window, deadline)
		p.Deadline = deadline
	}
	return p
}

// reason returns why a due time is not fired.
func (p MisfirePolicy) reason(due, now time.Time) execution.Reason {
	if p.Deadline > 0 && now.Sub(due) > p.Deadline {
		return execution.ReasonStartDeadline
	}
	return execution.ReasonMisfire
}

// Waiting returns how many missed due times are caught up at most; the latest ones count.
func (p MisfirePolicy) Waiting() int {
	switch p.Policy {
	case MisfireOnce:
		return 1
	case MisfireAll:
		return p.Max
	}
	return 0
}

// Span is a run of due times that were not fired, for one reason. From and To are the first and
// the last due time. Due times in between are not counted. The zero Span is empty.
type Span struct {
	From, To time.Time
	Reason   execution.Reason
	Pause    string // in which they were due, if any
}

// FireTime is a due time to fire.
type FireTime struct {
	Due     time.Time
	CatchUp bool // it was missed
	Date    Date // that the run is for
}

// Decision says what happens to a job's due times from Due on. Skipped come first, then Fires,
// ascending; together they cover each due time from Due to before Next once.
type Decision struct {
	Due     time.Time // valid only while this is the job's next due time
	Skipped Span
	Fires   []FireTime
	Next    time.Time // first undecided due time; zero: none is left
}

// Decide decides the due times of s from head, the first undecided one, up to now.
//
// Due times less than p.After before now fire late. Older ones are missed: depending on the
// policy, the latest, none, or the latest p.Max of them fire as catch-ups, if they are within
// p.Window of now. The others are skipped as misfires.
//
// A schedule with its own limit on lateness overrides this: see [Schedule.Misfire].
//
// A Decision ends after MaxFires fires, and its Next may then be before now: call Decide again
// from there, with the current time.
//
// If now is before head, because the caller is early or its clock is behind, the result is the
// zero Decision with Next = head. The same holds for a zero head, which means that the schedule
// is never due again.
//
// The cost grows with the number of fires and p.Max, not with the length of the gap.
func Decide(s *Schedule, p MisfirePolicy, head, now time.Time) Decision {
	d := Decision{Next: head}
	if head.IsZero() || now.Before(head) {
		return d
	}
	p = s.Misfire(p)
	d.Due = head
	if last := latest(s, head, now.Add(-p.After)); !last.IsZero() {
		d.miss(s, p, last, now)
	}
	for d.open(now) {
		d.fire(s, false)
	}
	return d
}

// Settle skips all due times of s from head to now, for the given reason. An edit uses it while
// the scheduler is paused, to close what was due under the old schedule. If now is before head,
// it returns what Decide does.
func Settle(s *Schedule, head, now time.Time, reason execution.Reason) Decision {
	d := Decision{Next: head}
	if head.IsZero() || now.Before(head) {
		return d
	}
	d.Due = head
	d.skip(s, latest(s, head, now), reason)
	return d
}

// miss decides the due times from the head to last, the latest missed one.
func (d *Decision) miss(s *Schedule, p MisfirePolicy, last, now time.Time) {
	caughtUp := p.firstCaughtUp(s, d.Due, last, now)
	if caughtUp.IsZero() {
		d.skip(s, last, p.reason(last, now))
		return
	}
	if before := latest(s, d.Due, caughtUp.Add(-1)); !before.IsZero() {
		d.skip(s, before, p.reason(before, now))
	}
	for d.open(last) {
		d.fire(s, true)
	}
}

// firstCaughtUp returns the first due time from head to last that is caught up; all later ones
// are too. Zero means none.
func (p MisfirePolicy) firstCaughtUp(s *Schedule, head, last, now time.Time) time.Time {
	left := p.Waiting()
	var first time.Time
	for due := last; left > 0 && !due.IsZero() && now.Sub(due) <= p.Window; left-- {
		first, due = due, latest(s, head, due.Add(-1))
	}
	return first
}

// open reports whether d continues to its Next, up to and including until.
func (d *Decision) open(until time.Time) bool {
	return len(d.Fires) < MaxFires && !d.Next.IsZero() && !d.Next.After(until)
}

func (d *Decision) fire(s *Schedule, catchUp bool) {
	d.Fires = append(d.Fires, FireTime{Due: d.Next, CatchUp: catchUp, Date: s.DateOf(d.Next)})
	d.Next = s.Next(d.Next)
}

func (d *Decision) skip(s *Schedule, last time.Time, reason execution.Reason) {
	d.Skipped = Span{From: d.Due, To: last, Reason: reason}
	d.Next = s.Next(last)
}

// latest returns the latest due time from head to at, or zero. The head always counts as one,
// even if s disagrees: it is in the state, and the server that computed it may have had another
// time zone database.
func latest(s *Schedule, head, at time.Time) time.Time {
	if at.Before(head) {
		return time.Time{}
	}
	if due := s.Prev(at); due.After(head) {
		return due
	}
	return head
}

// Follow recomputes a job's next due time after its zone or the zone data changed: a job that was
// next due at 09:00 under the old rules is next due at 09:00 under those of s. next is the old
// due time, last the latest decided one (zero: none), and written the job's last write.
//
// No decided due time is repeated, and none that was still ahead under the old rules is dropped,
// even if it has passed by now. Two runs an hour apart may merge on that day. If the job was
// written after last, or its due times are not just shifted by a few hours, the result is the
// same as for an edit: the first due time after last and written. If nothing changed, it is
// next. Zero means none.
//
// moved means that next is itself a result of Follow. last then stems from even older rules, and
// says nothing about the current shift.
func (s *Schedule) Follow(next, last, written time.Time, moved bool) time.Time {
	if !written.Before(next) {
		written = next.Add(-1) // the only due time, which had just passed when the job was written
	}
	if !last.After(written) {
		return s.Next(written)
	}
	shifts := s.zone.shiftsBefore(next)
	if moved {
		shifts = shifts[:1] // no shift
	}
	for _, shift := range shifts {
		at := next.Add(shift)
		if at.After(last) && s.Next(at.Add(-1)).Equal(at) && s.Prev(at.Add(-1)).Sub(last).Abs() <= maxShift {
			return at
		}
	}
	return s.Next(last)
}

// maxShift is the largest clock change, except in zones that moved across the date line.
const maxShift = 3 * time.Hour

// shiftsBefore returns the shifts by which older zone data may be wrong at an instant: zero, then
// the difference to each offset of the previous two years. Older data assume that the zone keeps
// its rules.
func (z *zone) shiftsBefore(at time.Time) []time.Duration {
	unix := at.Unix()
	shifts := []time.Duration{0}
	last := z.spanAt(unix)
	for i := last; i >= 0 && z.until(i) > unix-2*366*secondsPerDay; i-- {
		shift := time.Duration(z.spans[i].offset-z.spans[last].offset) * time.Second
		if !slices.Contains(shifts, shift) {
			shifts = append(shifts, shift)
		}
	}
	return shifts
}
