package dues

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A due time that has fired never fires again, whatever clocks do. After the cluster's time steps
// back, a job's head returns to the present, so that due times that were only skipped are due again.
// The head then reaches due times that have fired, and passes over them. To tell the two apart, each
// job records what it has fired. Its history would not do: it may be short, or cleared.

// HasFired reports whether a job has fired a due time, so that it will not fire it again. It may be
// wrong about a due time that was skipped long ago, or between many other skips.
func HasFired(j *orrerypb.JobState, due int64) bool { return fired.Spans(j.GetFired()).Has(due) }

// everyTime is the step of a span that stands for all times between its ends.
const everyTime = 1

// knowFired starts the record of a job that an older version has decided. All its decided due times count as
// fired, except for the skips in its history.
func knowFired(tx *txn.Tx, j *txn.Job) {
	if j.FiredKnown {
		return
	}
	j.FiredKnown = true
	if j.LastDecidedNs == 0 {
		return
	}
	first := min(j.Def.Record.CreatedNs, j.LastDecidedNs) // only a single due time can be before its job
	all := fired.Spans{fired.NewSpan(first, j.LastDecidedNs, everyTime)}
	for _, id := range records.AllIDs(tx.KV, records.Skips.Of(j.Uid)) {
		if x := tx.Execution(id); txn.HasDueTime(x) && !x.Early && !facts.HasStarted(x.ExecutionRecord) {
			all = all.Without(tx.At, x.DueNs, max(x.DueNs, x.SkippedToNs))
		}
	}
	j.Fired = all
}

// BeginDecision brings a job's record up to date before its last decided time moves.
func BeginDecision(tx *txn.Tx, j *txn.Job) {
	if !tx.Has(feature.FiredOnce) {
		return
	}
	knowFired(tx, j)
	if !RecentlyEarly(j.JobState, tx.At) {
		j.Early = nil
	}
}

// TakeFire records that a due time fires, or reports false if it has before. previous is the due time that was
// decided before it.
func TakeFire(tx *txn.Tx, j *txn.Job, previous, due int64) bool {
	if HasFired(j.JobState, due) {
		return tx.Knob("fire-again") || tx.Knob("fire-without-check")
	}
	if tx.Has(feature.FiredOnce) {
		addFired(tx, j, previous, due)
	}
	if tx.Has(feature.Steps) && facts.RanEarly(j.JobState, due) { // its early run was skipped: nothing is left to repeat
		j.Early = fired.Spans(j.Early).Without(tx.At, due, due)
	}
	return true
}

// addFired records a due time. It extends the span that ends with the previous due time, unless that changes its
// step and the job was written since it began: the job may have been disabled, or have had another schedule.
func addFired(tx *txn.Tx, j *txn.Job, previous, due int64) {
	point, written := fired.NewSpan(due, due, 0), j.Def.Record.UpdatedNs
	claimed := due > tx.At && tx.Has(feature.ExactSpans) // the span may be ahead of a write too
	for i, s := range slices.Backward(j.Fired) {
		since := pick.If(tx.Has(feature.ExactSpans), s.FromNs, previous)
		sameVersion := (written < since || written > due) && !claimed
		if s.ToNs == previous && s.StepNs != everyTime && (due-previous == s.StepNs || sameVersion) {
			j.Fired[i] = fired.Join(s, point)
			return
		}
	}
	j.Fired = fired.Spans(j.Fired).With(tx.At, point)
}

// Unfire takes back the record of a due time whose execution was skipped without an attempt.
func Unfire(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if !txn.HasDueTime(x) || x.SkippedToNs != 0 || facts.HasStarted(x.ExecutionRecord) || !HasFired(j.JobState, x.DueNs) {
		return
	}
	if x.Early {
		if !mayUnfireEarly(tx, j, x) {
			return
		}
		if x.DueNs > tx.At && (j.NextNs == 0 || j.NextNs > x.DueNs) {
			tx.Meta.Zones = "" // the leader then examines all due times, and moves the head back
		}
	}
	j.Fired = fired.Spans(j.Fired).Without(tx.At, x.DueNs, x.DueNs)
	tx.SaveJob(j)
}

// mayUnfireEarly reports whether no other run can have had the due time of an early one. A rerun fires it again, and
// what a restore skips may have run elsewhere.
func mayUnfireEarly(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if !tx.Has(feature.Steps) || tx.Restoring || !facts.RanEarly(j.JobState, x.DueNs) {
		return false
	}
	return !slices.ContainsFunc(append(load.OpenIDs(tx.KV, j.Uid), load.AllClosedIDs(tx.KV, j.Uid)...), func(id uint64) bool {
		if id <= x.Id {
			return false
		}
		later := tx.Execution(id)
		return later != nil && txn.HasDueTime(later) && later.DueNs == x.DueNs
	})
}
