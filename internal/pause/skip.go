package pause

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// A skip is the pause that `orrery job skip` creates. It lasts from the first skipped due time until just after the
// last skipped due time.

// SkipLength is how long the pause of `orrery job skip` lasts beyond the last skipped due time.
const SkipLength = time.Second

// maxNameBytes is the longest name of a pause.
const maxNameBytes = 128

// NameFor returns the usual name of the pause that a command such as "skip" writes for one job. A checksum replaces the
// end of a name that is too long.
func NameFor(verb, job string) string {
	name := verb + "-" + job
	if len(name) > maxNameBytes {
		name = fmt.Sprintf("%s-%08x", strings.ToValidUTF8(name[:maxNameBytes-9], ""), crc32.ChecksumIEEE([]byte(job)))
	}
	return name
}

// IsWrittenFor reports whether p looks like a pause that an Orrery command has created for a single job. Such a pause
// is named after the command's verb and the job: `orrery job skip backup` creates "skip-backup".
func IsWrittenFor(p *Pause, verb string) bool {
	if len(p.Jobs) != 1 || strings.ContainsAny(p.Jobs[0], "*?") || p.Schedule != "" || p.From.IsZero() {
		return false
	}
	usual := verb + "-" + p.Jobs[0]
	return IsNamed(p.Name, usual) || (len(usual) > maxNameBytes && strings.HasPrefix(p.Name, verb+"-"))
}

// IsSkip reports whether p has the name and form of a pause that `orrery job skip` creates. It is false once a user has
// edited the pause into another form, for example by removing its end.
func IsSkip(p *Pause) bool {
	return p.Missed == MissedSkip && !p.Until.IsZero() && IsWrittenFor(p, "skip")
}

// IsDisable is like [IsSkip], for the pause that `orrery job disable --until` creates.
func IsDisable(p *Pause) bool {
	return p.Missed == MissedSkip && !p.Until.IsZero() && IsWrittenFor(p, "disable")
}

// LastSkipped returns the last due time covered by p, a pause that `orrery job skip` has created.
func LastSkipped(p *Pause) time.Time { return p.Until.Add(-SkipLength) }

// PendingSkip returns the pause that `orrery job skip` has created for the job, if that pause still covers a future due
// time. Otherwise it returns nil.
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

// SkipCovering returns the pause of `orrery job skip` that covers a due time of the job, or nil. The due time may be past.
func SkipCovering(ps Pauses, job, scope string, due time.Time) *Pause {
	skip := PendingSkip(ps, job, scope, due.Add(-1))
	if skip == nil || skip.From.After(due) {
		return nil
	}
	return skip
}

// MoveSkip computes where p, a pause of `orrery job skip`, belongs when its job changes from the first given schedule
// to the second. It returns the new first and last skipped due times, and whether either has moved.
func MoveSkip(p *Pause, before, after *schedule.Schedule, now time.Time) (first, last time.Time, moved bool) {
	last = counterpart(LastSkipped(p), before, after, now)
	first = counterpart(p.From, before, after, now)
	if first.After(last) {
		first, last = last, first
	}
	return first, last, !first.Equal(p.From) || !last.Equal(LastSkipped(p))
}

// counterpart maps a due time of the old schedule to the due time that replaces it in the new schedule. The candidates
// are the new due times just before and just after the old time. In order of priority, counterpart prefers a candidate
// within a few hours, on the same day, within a few days, in the same month, and finally the nearer candidate.
//
// The old due time is returned unchanged if it has passed, if its replacement has passed, or if it has no replacement.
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

// belongsToNeighbor reports whether t, a due time of the new schedule, replaces not the given old due time but its
// neighbor in the old schedule. That is so if t is at least as far away as the neighbor, or falls on the neighbor's day
// and is more than a few hours away. So when a holiday removes a skipped Monday, Tuesday is not skipped in its place.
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
