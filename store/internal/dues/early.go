package dues

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// earlyKept is how long early runs are listed after the last of their due times: longer than a night.
const earlyKept = int64(24 * time.Hour)

// EarlyRuns returns the first and last due time of a job's early runs, or zeros if there are no recent ones. If the
// runs predate version 7, first may be earlier than any of them.
func EarlyRuns(j *orrerypb.JobState, now time.Time) (first, last time.Time) {
	if !RecentlyEarly(j, now.UnixNano()) {
		return first, last
	}
	return wire.Time(j.Early[0].FromNs), wire.Time(fired.Spans(j.Early).Last())
}

func RecentlyEarly(j *orrerypb.JobState, now int64) bool {
	return len(j.GetEarly()) > 0 && now-fired.Spans(j.Early).Last() < earlyKept
}

// NoteEarly records which runs of a job are early, and reports whether that has changed.
func NoteEarly(tx *txn.Tx, j *txn.Job) bool {
	if !tx.Has(feature.FiredOnce) {
		return false
	}
	knowFired(tx, j)
	tx.SaveJob(j)
	passed, known := fired.Spans(j.Early).Split(tx.At)
	_, ahead := fired.Spans(j.Fired).Split(tx.At)
	if len(ahead) == 0 || (len(known) > 0 && known[0].FromNs == ahead[0].FromNs && known.Last() == ahead.Last()) {
		return false
	}
	j.Early = passed.With(tx.At, ahead...)
	MarkEarly(tx, j)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.RanEarly, DueNs: ahead[0].FromNs, SkippedToNs: ahead.Last()})
	return true
}

// MarkEarly marks the executions of a job whose due times are ahead.
func MarkEarly(tx *txn.Tx, j *txn.Job) {
	for _, x := range decidedAhead(tx, j) {
		x.Early = true
		tx.Save(x)
	}
}

// decidedAhead returns the executions of a job whose due times are ahead.
func decidedAhead(tx *txn.Tx, j *txn.Job) (ahead []*txn.Execution) {
	for _, id := range append(load.OpenIDs(tx.KV, j.Uid), load.AllClosedIDs(tx.KV, j.Uid)...) {
		if x := tx.Execution(id); txn.HasDueTime(x) && max(x.DueNs, x.SkippedToNs) > tx.At {
			ahead = append(ahead, x)
		}
	}
	return ahead
}

// Undecide makes a job's future due times undecided again, if next is a decided due time in the future.
func Undecide(tx *txn.Tx, j *txn.Job, next int64) bool {
	if !tx.Has(feature.SetClock) || next <= tx.At || next > j.LastDecidedNs {
		return false
	}
	if PrecedesClaim(tx, j, next) {
		overtakeClaim(tx, j)
		return true
	}
	NoteEarly(tx, j) // the last chance: a stamp from before the step may have hidden that they are ahead
	MarkEarly(tx, j)
	j.LastDecidedNs = tx.At
	return true
}

// DismissEarly forgets the early runs that a step forward to now passes: the step back was the error.
func DismissEarly(tx *txn.Tx, now int64) {
	for _, uid := range tx.State.JobIndex.Early.Keys() {
		if j := tx.Job(uid); j != nil {
			if last := fired.Spans(j.Early).Last(); tx.At < last && last <= now {
				j.Early = nil
				tx.SaveJob(j)
			}
		}
	}
}

// KeepEarly takes over the early runs of a replaced state, by job name, so that a restore does not repeat them.
func KeepEarly(tx *txn.Tx, early map[string]fired.Spans) {
	for _, name := range slices.Sorted(maps.Keys(early)) {
		if j := tx.JobNamed(name); j != nil && tx.Has(feature.FiredOnce) {
			knowFired(tx, j)
			j.Fired = fired.Spans(j.Fired).With(tx.At, early[name]...)
			j.Early = slices.Clone(early[name])
			tx.SaveJob(j)
		}
	}
}
