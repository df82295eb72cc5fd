package dues

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// earlyKept is how long a job reports its early runs after the last of their due times, in nanoseconds. A day ensures
// that a clock error at night is still visible in the morning.
const earlyKept = int64(24 * time.Hour)

// Undecide moves a job's last decided time back to the present, so that its future due times are decided again. next
// is the next due time that the leader proposes, in Unix nanoseconds. Undecide acts, and returns true, only if next is
// in the future and yet counts as decided. Due times that have fired stay fired. The caller saves the job.
func Undecide(tx *txn.Tx, j *txn.Job, next int64) bool {
	if next <= tx.At || next > j.LastDecidedNs {
		return false
	}
	if PrecedesClaim(tx, j, next) {
		overtakeClaim(tx, j)
		return true
	}
	// An earlier command may have missed the early runs, if its timestamp was from before the step back. Record them
	// now: once LastDecidedNs is reset, the job no longer appears to be ahead.
	RecordEarlyRuns(tx, j)
	MarkEarly(tx, j)
	j.LastDecidedNs = tx.At
	return true
}

// RecordEarlyRuns records the job's fired due times that are now in the future as early runs, marks their executions,
// and emits an event. It returns false if there are no such due times, or they are already recorded.
func RecordEarlyRuns(tx *txn.Tx, j *txn.Job) bool {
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

// MarkEarly sets Early in each execution of the job, open or closed, whose due time is in the future.
func MarkEarly(tx *txn.Tx, j *txn.Job) {
	for _, x := range decidedAhead(tx, j) {
		x.Early = true
		tx.SaveExecution(x)
	}
}

// decidedAhead returns the job's open and closed executions whose due time is in the future. For a range of skipped
// due times, the end of the range counts.
func decidedAhead(tx *txn.Tx, j *txn.Job) (ahead []*txn.Execution) {
	for _, id := range append(load.OpenIDs(tx.KV, j.Uid), load.AllClosedIDs(tx.KV, j.Uid)...) {
		if x := tx.Execution(id); work.IsForDueTime(x.ExecutionRecord) && max(x.DueNs, x.SkippedToNs) > tx.At {
			ahead = append(ahead, x)
		}
	}
	return ahead
}

// EarlyRuns returns the first and the last due time that a job ran too early, or zero times unless the job is
// [RecentlyEarly]. For runs from before version 7, first is only a lower bound.
func EarlyRuns(j *orrerypb.JobState, now time.Time) (first, last time.Time) {
	if !RecentlyEarly(j, now.UnixNano()) {
		return first, last
	}
	return wire.Time(j.Early[0].FromNs), wire.Time(fired.Spans(j.Early).Last())
}

// RecentlyEarly reports whether a job has an early run whose due time is in the future, or less than a day before now.
// now is in Unix nanoseconds, and j may be nil.
func RecentlyEarly(j *orrerypb.JobState, now int64) bool {
	return len(j.GetEarly()) > 0 && now-fired.Spans(j.Early).Last() < earlyKept
}

// DismissEarly handles a step of the cluster's time from tx.At to now, in Unix nanoseconds. If a step forward jumps
// over a job's last early due time, the job forgets its early runs: the preceding step back was the error, and the
// runs were on time.
func DismissEarly(tx *txn.Tx, now int64) {
	for _, uid := range tx.State.JobIndex.RanEarly.Keys() {
		if j := tx.Job(uid); j != nil {
			if last := fired.Spans(j.Early).Last(); tx.At < last && last <= now {
				unmarkWaiting(tx, j)
				j.Early = nil
				tx.SaveJob(j)
			}
		}
	}
}

// unmarkWaiting clears Early in the open executions of a job that is about to forget its early runs. Otherwise [Unfire]
// would take such an execution for one whose rerun was requested, and its due time would stay fired after a skip.
func unmarkWaiting(tx *txn.Tx, j *txn.Job) {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x.Early && !work.HasStarted(x.ExecutionRecord) && mayUnfireEarly(tx, j, x) {
			x.Early = false
			x.Overtaken = true // earlier due times may have been decided after it
			tx.SaveExecution(x)
		}
	}
}

// InheritEarlyRuns copies early runs from the state that a restore replaces into the restored state, so that their due
// times do not fire a second time. early is keyed by job name. Names that the restored state lacks are ignored.
func InheritEarlyRuns(tx *txn.Tx, early map[string]fired.Spans) {
	for _, name := range slices.Sorted(maps.Keys(early)) {
		if j := tx.JobNamed(name); j != nil {
			j.Fired = fired.Spans(j.Fired).With(tx.At, early[name]...)
			j.Early = slices.Clone(early[name])
			tx.SaveJob(j)
		}
	}
}
