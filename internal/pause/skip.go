package pause

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// A skip is the pause that job skip writes. It lasts from the first due time that it skips until just after the last.

// SkipLength is how long a skip lasts beyond its last due time.
const SkipLength = time.Second

// IsWrittenFor reports whether a pause has the form and the name of those that Orrery writes for one job, such as
// skip-backup for the verb skip.
func IsWrittenFor(p *Pause, verb string) bool {
	if len(p.Jobs) != 1 || strings.ContainsAny(p.Jobs[0], "*?") || p.Schedule != "" || p.From.IsZero() {
		return false
	}
	const maxName = 128 // a longer name is shortened
	usual := verb + "-" + p.Jobs[0]
	return IsNamed(p.Name, usual) || (len(usual) > maxName && strings.HasPrefix(p.Name, verb+"-"))
}

// IsSkip reports whether a pause is a skip. One that a person has edited into something else is not.
func IsSkip(p *Pause) bool {
	return p.Missed == MissedSkip && !p.Until.IsZero() && IsWrittenFor(p, "skip")
}

// LastSkipped returns the last due time in a skip.
func LastSkipped(p *Pause) time.Time { return p.Until.Add(-SkipLength) }

// PendingSkip returns the skip of a job that still has a due time ahead, or nil.
func PendingSkip(ps Pauses, job, scope string, now time.Time) *Pause {
	for _, plan := range ps {
		p := &plan.Pause
		isOfJob := len(p.Jobs) == 1 && p.Jobs[0] == job && p.CoversJob(job, scope)
		if isOfJob && IsSkip(p) && p.Resumed.IsZero() && LastSkipped(p).After(now) {
			return p
		}
	}
	return nil
}

// MoveSkip returns the first and the last due time of a skip after its job's schedule has changed at a time, and
// whether either has moved.
func MoveSkip(p *Pause, before, after *schedule.Schedule, now time.Time) (first, last time.Time, moved bool) {
	last = counterpart(LastSkipped(p), before, after, now)
	first = counterpart(p.From, before, after, now)
	if first.After(last) {
		first, last = last, first
	}
	return first, last, !first.Equal(p.From) || !last.Equal(LastSkipped(p))
}

// counterpart returns the due time of a new schedule that takes the place of one of the old schedule. Of the two that
// surround the old one, it prefers in this order: one within a few hours, on the same day, within a few days, in the
// same month, and the nearer one.
//
// The result is due itself if it has passed, or its counterpart has, or there is none.
func counterpart(due time.Time, before, after *schedule.Schedule, now time.Time) time.Time {
	if !due.After(now) || !schedule.IsDueTime(before, due) {
		return due
	}
	day := schedule.DateOf(due, before.Zone())
	candidates := slices.DeleteFunc([]time.Time{after.Prev(due), after.Next(due)}, func(t time.Time) bool {
		return t.IsZero() || belongsToNeighbor(t.In(after.Zone()), due, before)
	})
	prefer := func(is func(time.Time) bool) {
		if slices.ContainsFunc(candidates, is) {
			candidates = slices.DeleteFunc(candidates, func(t time.Time) bool { return !is(t) })
		}
	}
	prefer(func(t time.Time) bool { return t.Sub(due).Abs() <= sameNight })
	prefer(func(t time.Time) bool { return schedule.DateOf(t, after.Zone()) == day })
	prefer(func(t time.Time) bool { return t.Sub(due).Abs() <= longWeekend })
	prefer(func(t time.Time) bool { return t.In(after.Zone()).Month() == due.In(before.Zone()).Month() })
	candidates = slices.DeleteFunc(candidates, func(t time.Time) bool { return !t.After(now) })
	if len(candidates) == 0 {
		return due
	}
	return slices.MinFunc(candidates, func(a, b time.Time) int { return cmp.Compare(a.Sub(due).Abs(), b.Sub(due).Abs()) })
}

const (
	// sameNight is how far a due time can move across midnight and still be that night's, as from 23:30 to 00:30.
	sameNight = 6 * time.Hour

	// longWeekend is how far holidays can push a due time, even into another month.
	longWeekend = 4 * 24 * time.Hour
)

// belongsToNeighbor reports whether a new due time t stands for the one before or after due in the old schedule: it is
// at least as far away, or on that one's day. So when a holiday removes Monday's due time, Tuesday's is not skipped.
func belongsToNeighbor(t, due time.Time, old *schedule.Schedule) bool {
	neighbor := old.Next(due)
	if t.Before(due) {
		neighbor = old.Prev(due.Add(-1))
	}
	if neighbor.IsZero() {
		return false
	}
	day := schedule.DateOf(t, t.Location())
	isOnItsDay := day == schedule.DateOf(neighbor, old.Zone()) && day != schedule.DateOf(due, old.Zone())
	distance := t.Sub(due).Abs()
	return (isOnItsDay && distance > sameNight) || distance >= neighbor.Sub(due).Abs()
}
