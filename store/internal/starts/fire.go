package starts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var fireCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Fire]{
	AdminOnly: true,
	Basis:     func(*orrerypb.Fire) apply.Basis { return apply.AllDefinitions },
	Apply:     fire,
	NoAudit:   apply.Internal,
})

// fire applies the leader's decisions about due times, and starts due bookings. The command has one item per job. An
// item whose job has changed since the leader read it is ignored, without affecting the other items. The command is
// refused as outdated if the scheduler is paused, or if no item had an effect.
func fire(tx *txn.Tx, command *orrerypb.Fire) *orrerypb.Answer {
	if tx.Meta.Paused && !tx.Knob("ignore-pause") {
		return apply.Outdated("the scheduler is paused: due times are not fired")
	}
	changed := false
	for _, item := range command.Items {
		j := tx.Job(item.Uid)
		if j == nil || !isCurrent(tx, j, item) {
			continue
		}
		if life.StartBookings(tx, j, item.Bookings) {
			tx.HoldDueTime(j, "", 0) // a booking has started, so no pause holds the job any longer
			tx.SaveJob(j)
			changed = true
		}
		// Check the job again, because starting its bookings may have changed it.
		if !hasDueTimes(item.Decision) || !isCurrent(tx, j, item) {
			continue
		}
		if CheckDecision(j, item.Decision) == nil || tx.Knob("fire-without-check") {
			applyDecision(tx, j, item.Decision, item.Members)
			changed = true
		}
	}
	if !changed {
		return apply.Outdated("no due time was decided: the jobs changed meanwhile")
	}
	return apply.Changed()
}

// isCurrent reports whether the job is neither deleted nor disabled, and still has the version from which the leader
// computed item.
func isCurrent(tx *txn.Tx, j *txn.Job, item *orrerypb.FireItem) bool {
	if j.Deleted || j.Disabled {
		return false
	}
	return j.Version == item.Version || tx.Knob("fire-without-check")
}

// CheckDecision returns nil if the decision d fits the job's state, and otherwise refuses d as outdated. The decision
// must start at the job's head. Its due times must ascend, follow all due times that are decided already, and precede
// the new head. So a decision that arrives twice is applied only once.
func CheckDecision(j *txn.Job, d *orrerypb.Decision) *orrerypb.Answer {
	if !hasDueTimes(d) || d.DueNs != facts.NextDue(j.JobState) {
		return apply.Outdated("job %q: its next due time is not the one that was decided", j.Name)
	}
	last := j.LastDecidedNs
	inOrder := d.DueNs > last
	if d.SkippedToNs != 0 {
		inOrder = inOrder && d.SkippedFromNs > last && d.SkippedToNs >= d.SkippedFromNs
		last = d.SkippedToNs
	}
	for _, fire := range d.Fires {
		inOrder = inOrder && fire.DueNs > last
		last = fire.DueNs
	}
	if !inOrder || (d.NextNs != 0 && d.NextNs <= max(last, d.DueNs)) {
		return apply.Outdated("job %q: the decision is not in the order of due times", j.Name)
	}
	return nil
}

// applyDecision moves the head of j, records the due times that d skips, and creates and admits an execution for each
// due time that d fires. Due times are decided nowhere else. d must have due times, and is not validated here.
//
// members are the members that the leader has chosen for the first execution that can start. With nil, executions wait
// for the leader to place them.
func applyDecision(tx *txn.Tx, j *txn.Job, d *orrerypb.Decision, members []*orrerypb.Place) {
	dues.BeginDecision(tx, j)
	previous := max(j.LastDecidedNs, d.SkippedToNs)
	// Executions of other jobs may wait, through wait_for, for a due time that is skipped now. They are reviewed only
	// when this function returns: between moving the head and admitting the executions, a date would wrongly look as if
	// the job had nothing left to run for it.
	defer life.KeepDatesOpen(tx, j)()
	j.ReviewWaitersAfter = true
	j.LastDecidedNs = max(j.LastDecidedNs, lastDueOf(d))
	catalog.SetNextDue(tx, j, d.NextNs)
	tx.SaveJob(j)
	tx.EmitJob(j, &orrerypb.Event{
		Kind: event.Decided, DueNs: d.DueNs, NextNs: d.NextNs,
		SkippedToNs: d.SkippedToNs, Reason: d.SkippedReason, Name: d.SkippedPause, Count: uint64(len(d.Fires)),
	})
	if skipsOnlyFired(j, d) {
		tx.EmitJob(j, &orrerypb.Event{
			Kind:        event.PassedOver,
			DueNs:       d.SkippedFromNs,
			SkippedToNs: d.SkippedToNs,
			Reason:      d.SkippedReason,
		})
	} else if d.SkippedToNs != 0 {
		recordSkipped(tx, j, d)
		tx.RecheckFinishBy(j, 0)
	}
	for i, fire := range d.Fires {
		cause, isNew := execution.CauseScheduled, dues.TryFire(tx, j, previous, fire.DueNs)
		previous = fire.DueNs
		if fire.CatchUp {
			cause = execution.CauseCatchUp
		}
		// After the cluster's time has stepped back, the head can reach a due time that has fired already.
		if !isNew {
			tx.EmitJob(j, &orrerypb.Event{Kind: event.PassedOver, DueNs: fire.DueNs, Cause: uint32(cause)})
			continue
		}
		x := newScheduledRun(tx, j, cause, fire)
		if fire.CatchUp && yieldToManual(tx, j, x, nextOnSameDate(d, i)) {
			continue
		}
		if attempts.TooLate(tx, x, attempts.WhenQueued) && !x.Elsewhere {
			tx.EmitCreated(x)
			life.SkipLate(tx, x)
			continue
		}
		if life.Admit(tx, j, x, members) {
			members = nil // the leader chose the members for one execution only
		}
	}
	owed.ForgetByHand(tx, j)
}

// yieldToManual skips the new catch-up x if a person's run makes up for it, and reports whether it has. until is as for
// [owed.MadeUpBy]. A catch-up that runs leaves out the items that people have run.
func yieldToManual(tx *txn.Tx, j *txn.Job, x *txn.Execution, until int64) bool {
	by := owed.MadeUpBy(tx, j, x, until)
	if by == 0 {
		owed.NoteItemRuns(tx, j, x, until)
		return false
	}
	tx.EmitCreated(x)
	life.SkipFor(tx, x, by)
	return true
}

// nextOnSameDate returns the due time after d.Fires[i], or 0 if there is none, or it is known to be for another date.
func nextOnSameDate(d *orrerypb.Decision, i int) int64 {
	if i == len(d.Fires)-1 {
		return d.NextNs
	}
	return pick.If(d.Fires[i+1].Date == d.Fires[i].Date, d.Fires[i+1].DueNs, 0)
}

// newScheduledRun returns a new execution for a due time. The caller must admit or close it.
func newScheduledRun(tx *txn.Tx, j *txn.Job, cause execution.CauseKind, due *orrerypb.FireTime) *txn.Execution {
	x := tx.NewExecution(j, cause)
	x.DueNs, x.Date = due.DueNs, due.Date
	if due.SharesDate {
		owed.MarkDueTime(tx, x)
	}
	owed.Mark(tx, j, x)
	return x
}

// Pass moves the head of j beyond the due times that d skips, without a record. A restore does so for the due times that
// it knows to have run. d may have no due times.
func Pass(tx *txn.Tx, j *txn.Job, d *orrerypb.Decision) {
	Settle(tx, j, &orrerypb.Decision{DueNs: d.SkippedToNs, NextNs: d.NextNs})
}

// SkipInDoubt decides the head of j, a due time that may have run before a restore, and returns the execution that stands
// for it. next becomes the head.
func SkipInDoubt(tx *txn.Tx, j *txn.Job, due *orrerypb.FireTime, next int64) *txn.Execution {
	applyDecision(tx, j, &orrerypb.Decision{DueNs: due.DueNs, NextNs: next}, nil)
	x := newScheduledRun(tx, j, execution.CauseScheduled, due)
	life.SkipInDoubt(tx, j, x)
	return x
}

// hasDueTimes reports whether the decision d fires or skips any due time. It is false for nil, and for a decision that
// was computed before the job's head was due.
func hasDueTimes(d *orrerypb.Decision) bool { return d.GetDueNs() != 0 }

// lastDueOf returns the latest due time that the decision d fires or skips.
func lastDueOf(d *orrerypb.Decision) int64 {
	last := max(d.DueNs, d.SkippedToNs)
	for _, fire := range d.Fires {
		last = max(last, fire.DueNs)
	}
	return last
}

// skipsOnlyFired reports whether the due times that d skips lie within one span of due times that the job has fired
// already. This happens after the cluster's time has stepped back. Such due times were not missed, and get no record of
// a skip.
func skipsOnlyFired(j *txn.Job, d *orrerypb.Decision) bool {
	return slices.ContainsFunc(j.Fired, func(s *orrerypb.FiredSpan) bool {
		return fired.Spans{s}.Has(d.SkippedFromNs) && fired.Spans{s}.Has(d.SkippedToNs)
	})
}

// recordSkipped records all due times that d skips as one skipped execution, which starts no dependent job.
func recordSkipped(tx *txn.Tx, j *txn.Job, d *orrerypb.Decision) {
	x := tx.NewExecution(j, execution.CauseScheduled)
	x.DueNs = d.SkippedFromNs
	x.SkippedToNs = d.SkippedToNs
	x.Pause = d.SkippedPause
	// The due times are not reported as missed if a catch-up or a person's run replaces them, if the job runs outside
	// the cluster, or if a pause or a restore has skipped them on purpose.
	isReplaced := catchesUpOnce(j, d) || owed.IsSkipMadeUp(tx, j, d)
	if !isReplaced && !x.Elsewhere && x.Pause == "" && d.SkippedReason != string(execution.ReasonRestored) {
		alerts.ReportMissed(tx, j, x, execution.Reason(d.SkippedReason))
	}
	life.Close(tx, x, execution.OutcomeSkipped, execution.Reason(d.SkippedReason))
	owed.TrackSkippedDates(tx, j, x, d.SkippedDates)
}

// catchesUpOnce reports whether the job has "misfire: once", and d fires the one catch-up that replaces all skipped due
// times.
func catchesUpOnce(j *txn.Job, d *orrerypb.Decision) bool {
	return j.Def.Job.Misfire == schedule.MisfireOnce && len(d.Fires) > 0 && d.Fires[0].CatchUp
}
