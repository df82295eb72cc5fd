package pause

import (
	"cmp"
	"math"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Pauses is a list of pauses. Where several qualify for a result, the first one is named.
type Pauses []*Plan

// maxWindows bounds how many windows in a row one call follows, since repetitions may touch forever.
const maxWindows = 64

// OfJob returns the pauses that cover a job.
func (ps Pauses) OfJob(name, scope string) Pauses {
	return ps.filter(func(p *Plan) bool { return p.CoversJob(name, scope) })
}

// OfMember returns the pauses that cover a member with these tags.
func (ps Pauses) OfMember(tags map[string]string) Pauses {
	return ps.filter(func(p *Plan) bool { return p.CoversMember(tags) })
}

func (ps Pauses) filter(keep func(*Plan) bool) (kept Pauses) {
	for _, p := range ps {
		if keep(p) {
			kept = append(kept, p)
		}
	}
	return kept
}

// At reports whether a pause is in force at t. Windows that overlap or touch count as one, named after the
// pause that ends last. A long row of them is cut short: ask again at its Until.
func (ps Pauses) At(t time.Time) (all Window, paused bool) {
	all.From = t
	all.Until = t
	for range maxWindows {
		end := all.Until
		for _, p := range ps {
			w, ok := p.Window(end)
			if !ok || !w.Contains(end) {
				continue
			}
			if w.From.Before(all.From) {
				all.From = w.From
			}
			paused = true
			if !all.Until.IsZero() && endsAfter(w.Until, all.Until) {
				all.Pause = w.Pause
				all.Until = w.Until
			}
		}
		if all.Until.IsZero() || all.Until.Equal(end) {
			break
		}
	}
	if !paused {
		return Window{}, false
	}
	return all, true
}

// Unpaused removes the due times that are in a pause from ascending minutes, in place.
func (ps Pauses) Unpaused(due []schedule.DueMinute) []schedule.DueMinute {
	for _, p := range ps {
		var w Window
		found, first := false, true
		due = schedule.DeleteDue(due, func(at time.Time) bool {
			if first || (found && !endsAfter(w.Until, at)) {
				w, found = p.Window(at)
				first = false
			}
			return found && w.Contains(at)
		})
	}
	return due
}

// Decide is like the function [schedule.Decide], for a job that ps cover. They should include those that have ended.
//
// While a pause is in force, it decides nothing and returns the window that holds the job. Only due times
// from before the pause that are not yet missed still fire.
//
// Afterwards every due time in a pause is a missed one, however young. The pause's Missed replaces the policy
// for them, and they are skipped with ReasonPaused. A Decision ends where the policy changes, so its Next may be
// before now: call Decide again from there. Of all missed due times with MisfireOnce, only the latest fires, and
// of all with MisfireAll the latest Max.
func (ps Pauses) Decide(
	s *schedule.Schedule, p schedule.MisfirePolicy, head, now time.Time,
) (d schedule.Decision, held Window) {
	return DecideUnfired(ps, s, p, head, now, func(time.Time) bool { return false })
}

// DecideUnfired is [Pauses.Decide] for a job that has already fired some of the due times after head, because the time
// was ahead. Those that come after the Decision do not use up the catch-ups of the policy.
func DecideUnfired(
	ps Pauses, s *schedule.Schedule, p schedule.MisfirePolicy, head, now time.Time, hasFired func(due time.Time) bool,
) (d schedule.Decision, held Window) {
	if len(ps) == 0 || head.IsZero() || now.Before(head) {
		return schedule.Decide(s, p, head, now), Window{}
	}
	if held, paused := ps.At(now); paused && (now.Sub(head) >= s.Misfire(p).After || ps.stretchAt(head).pause != "") {
		return schedule.Decision{Next: head}, held
	}
	st, superseded := ps.stretchFrom(s, p, head, now)
	policy := st.policy(p)
	policy.Max = ps.catchUpsLeft(s, p, st, now, hasFired)
	if superseded || policy.Max == 0 {
		policy.Policy = schedule.MisfireSkip
	}
	if st.missed == MissedSkip { // even if the schedule has a Grace
		d = schedule.Settle(schedule.EndingAt(s, st.until), head, now, execution.ReasonPaused)
	} else {
		d = schedule.Decide(schedule.EndingAt(s, st.until), policy, head, now)
	}
	if st.pause != "" && d.Skipped != (schedule.Span{}) {
		d.Skipped.Reason = execution.ReasonPaused
		d.Skipped.Pause = st.pause
	}
	if d.Next.IsZero() {
		d.Next = st.next(s)
	}
	return d, Window{}
}

// stretch is a time in which the same rule applies to all due times.
type stretch struct {
	pause  string // that sets the rule; "": none is in force
	missed Missed
	until  time.Time // zero: no end
}

// stretchAt returns the stretch from t to the next start or end of a window.
func (ps Pauses) stretchAt(t time.Time) (st stretch) {
	for _, p := range ps {
		w, ok := p.Window(t)
		if !ok {
			continue
		}
		if !w.Contains(t) {
			st.until = earlierEnd(st.until, w.From)
			continue
		}
		missed := p.Missed
		if !w.From.After(p.Resumed) {
			missed = cmp.Or(p.ResumedMissed, missed)
		}
		if st.pause == "" || missed > st.missed {
			st.pause = p.Name
			st.missed = missed
		}
		st.until = earlierEnd(st.until, w.Until)
	}
	return st
}

// stretchFrom returns the stretch of a due time, joined with those of the following due times that are alike. Of a
// long row it returns a first part, which is superseded: as many follow it as the policy catches up.
func (ps Pauses) stretchFrom(
	s *schedule.Schedule, p schedule.MisfirePolicy, due, now time.Time,
) (st stretch, superseded bool) {
	first, _ := ps.extend(s, ps.stretchAt(due), now, schedule.MaxFires)
	if whole, ended := ps.extend(s, first, now, schedule.MaxFires+first.policy(p).Waiting()); ended {
		return whole, false
	}
	return first, true
}

// extend joins a stretch with up to n that follow it and are alike, and reports whether there were fewer.
func (ps Pauses) extend(s *schedule.Schedule, st stretch, now time.Time, n int) (joined stretch, ended bool) {
	for range n {
		due := st.next(s)
		if due.IsZero() || due.After(now) {
			return st, true
		}
		then := ps.stretchAt(due)
		if (then.pause == "") != (st.pause == "") || then.missed != st.missed {
			return st, true
		}
		st.until = then.until
	}
	return st, false
}

// next returns the first due time after the stretch, or the zero time.
func (st stretch) next(s *schedule.Schedule) time.Time {
	if st.until.IsZero() {
		return time.Time{}
	}
	return s.Next(st.until.Add(-1))
}

// policy returns what becomes of a job's policy in the stretch.
func (st stretch) policy(p schedule.MisfirePolicy) schedule.MisfirePolicy {
	if st.pause != "" {
		p.After = 0
		p.Policy = [...]schedule.Misfire{
			MissedDefault: p.Policy,
			MissedAll:     schedule.MisfireAll,
			MissedOnce:    schedule.MisfireOnce,
			MissedSkip:    schedule.MisfireSkip,
		}[st.missed]
	}
	return p
}

// MaxFiredPassed bounds how many fired due times a search for catch-ups passes over: an hour of a job that is due each
// second.
const MaxFiredPassed = 3600

// catchUpsLeft returns how many due times of a stretch may be caught up. Later ones that are missed under the same
// policy come first, unless they have fired.
func (ps Pauses) catchUpsLeft(
	s *schedule.Schedule, p schedule.MisfirePolicy, st stretch, now time.Time, hasFired func(due time.Time) bool,
) int {
	policy := st.policy(p)
	left, passed := policy.Waiting(), 0
	for n := 0; n < schedule.MaxFires+policy.Waiting()+passed; n++ {
		due := st.next(s)
		if left == 0 || due.IsZero() || due.After(now) {
			break
		}
		st = ps.stretchAt(due)
		then := st.policy(p)
		if then.Policy != policy.Policy {
			continue
		}
		for left > 0 && !due.IsZero() && endsAfter(st.until, due) && now.Sub(due) >= then.After {
			if passed < MaxFiredPassed && hasFired(due) {
				passed++
			} else {
				left--
			}
			due = s.Next(due)
		}
	}
	return left
}

// MakesUp reports whether a due time that the pauses hold is caught up afterwards, itself or by a later one. p is the
// policy of its job.
func MakesUp(ps Pauses, p schedule.MisfirePolicy, due time.Time) bool {
	return ps.stretchAt(due).policy(p).Policy != schedule.MisfireSkip
}

// maxOwed bounds the counts of Owed: three hours of a job that is due every second.
const maxOwed = 10_000

// Owed predicts what Decide does at end, when no pause is in force any more, with the due times from head
// to before end. Those in run are caught up. lost more would be, but for the policy's Window, and the others
// are skipped. The counts stop at 10 000.
func (ps Pauses) Owed(
	s *schedule.Schedule, p schedule.MisfirePolicy, head, end time.Time,
) (run []time.Time, skipped, lost int) {
	s = schedule.EndingAt(s, end)
	fires := func(p schedule.MisfirePolicy) (all []time.Time) {
		for due, i := head, 0; !due.IsZero() && due.Before(end) && i < schedule.MaxFires; i++ {
			d, _ := ps.Decide(s, p, due, end)
			for _, fire := range d.Fires {
				all = append(all, fire.Due)
			}
			due = d.Next
		}
		return all
	}
	run = fires(p)
	p.Window = math.MaxInt64
	wanted, count := len(fires(p)), 0
	for due := head; !due.IsZero() && due.Before(end) && count < wanted+maxOwed; due = s.Next(due) {
		count++
	}
	return run, count - wanted, wanted - len(run)
}
