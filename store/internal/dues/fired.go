package dues

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// BeginDecision prepares a job for a decision about its due times: it initializes the set of fired due times, and
// forgets early runs that are no longer recent. Call it before the job's last decided time advances, because the
// initial set is inferred from that time. The caller saves the job.
func BeginDecision(tx *txn.Tx, j *txn.Job) {
	if !RecentlyEarly(j.JobState, tx.At) {
		j.Early = nil
	}
}

// TryFire records that a due time fires and returns true, or returns false if the job has already fired that due time.
// previous is the due time that was decided just before due. Both are in Unix nanoseconds. The caller saves the job.
func TryFire(tx *txn.Tx, j *txn.Job, previous, due int64) bool {
	if HasFired(j.JobState, due) {
		return tx.Knob("fire-again") || tx.Knob("fire-without-check")
	}
	addFired(tx, j, previous, due)
	if facts.RanEarly(j.JobState, due) {
		// The early run for this due time was skipped. The due time fires now, so nobody needs to repeat that run.
		j.Early = fired.Spans(j.Early).Without(tx.At, due, due)
	}
	return true
}

// HasFired reports whether a job has fired a due time, in Unix nanoseconds, and so will not fire it again. The set of
// fired times is bounded: a due time that was skipped long ago, or among many other skips, may wrongly count as fired.
// j may be nil.
func HasFired(j *orrerypb.JobState, due int64) bool { return fired.Spans(j.GetFired()).Has(due) }

// Unfire removes the due time of a skipped execution from the job's fired set, so that the due time can still run if
// the cluster's time steps back. It does nothing if the execution had started, or stands for a whole range of skipped
// due times.
func Unfire(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if !work.IsForDueTime(x.ExecutionRecord) || x.SkippedToNs != 0 || work.HasStarted(x.ExecutionRecord) ||
		!HasFired(j.JobState, x.DueNs) {
		return
	}
	if x.Early {
		if !mayUnfireEarly(tx, j, x) {
			return
		}
		if x.DueNs > tx.At && (j.NextNs == 0 || j.NextNs > x.DueNs) {
			tx.WantHeads() // the job's head is already past this due time, and must move back
		}
	}
	j.Fired = fired.Spans(j.Fired).Without(tx.At, x.DueNs, x.DueNs)
	tx.SaveJob(j)
}

// mayUnfireEarly reports whether the due time of x may fire again. x was created too early, while the clocks were
// ahead, and has been skipped. Firing again is safe unless another execution may exist for that due time: a user has
// asked to rerun the job's early executions, or a restore skips x, and the replaced cluster may have run it.
func mayUnfireEarly(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if tx.Restoring || !facts.RanEarly(j.JobState, x.DueNs) {
		return false
	}
	ids := append(load.OpenIDs(tx.KV, j.Uid), load.AllClosedIDs(tx.KV, j.Uid)...)
	return !slices.ContainsFunc(ids, func(id uint64) bool {
		if id <= x.Id {
			return false
		}
		later := tx.Execution(id)
		return later != nil && work.IsForDueTime(later.ExecutionRecord) && later.DueNs == x.DueNs
	})
}

// addFired adds a due time to the job's fired set. To keep the set small, it extends the span that ends at the
// previous due time, if the new time fits the span's step or the job has not been edited since the span began.
//
// Otherwise it starts a new span. For example, joining an hourly span with the 12:10 of a new schedule would give a
// step of ten minutes, and 11:10 would count as fired although it never was due.
func addFired(tx *txn.Tx, j *txn.Job, previous, due int64) {
	point, written := fired.NewSpan(due, due, 0), lastRescheduled(tx, j)
	// A ping can claim a future due time. A span may then begin after an edit and still stem from the old schedule.
	claimed := due > tx.At
	for i, s := range slices.Backward(j.Fired) {
		since := s.FromNs
		sameVersion := (written < since || written > due) && !claimed
		if s.ToNs == previous && s.StepNs != everyTime && (due-previous == s.StepNs || sameVersion) {
			j.Fired[i] = fired.Join(s, point)
			return
		}
	}
	j.Fired = fired.Spans(j.Fired).With(tx.At, point)
}

// lastRescheduled returns the latest time at which the due times of a job may have changed: when it was written, or one
// of its calendars.
func lastRescheduled(tx *txn.Tx, j *txn.Job) int64 {
	at := j.Def.Record.UpdatedNs
	for _, name := range j.Def.Job.Days.Calendars() {
		at = max(at, defs.Current(tx.State.Catalog, defs.RefOf(wire.KindCalendar, name)).GetUpdatedNs())
	}
	return at
}

// everyTime is a step of one nanosecond. A span with this step contains every instant between its ends.
const everyTime = 1
