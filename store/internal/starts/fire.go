package starts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var fireCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Fire]{
	Since:     feature.Basics,
	AdminOnly: true,
	Basis:     func(*orrerypb.Fire) apply.Basis { return apply.AllDefinitions },
	Apply:     fire,
	NoAudit:   apply.Internal,
})

// fire decides due times of jobs. Each item applies only if its job is as the leader saw it,
// independently of the others.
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
			tx.HoldDueTime(j, "", 0) // its pause is over
			tx.SaveJob(j)
			changed = true
		}
		if !Decides(item.Decision) || !isCurrent(tx, j, item) { // the bookings may have changed the job
			continue
		}
		if checkDecision(j, item.Decision) == nil || tx.Knob("fire-without-check") {
			Decide(tx, j, item.Decision, item.Members)
			changed = true
		}
	}
	if !changed {
		return apply.Outdated("no due time was decided: the jobs changed meanwhile")
	}
	return apply.Changed()
}

// isCurrent reports whether an item was computed from the job's current state.
func isCurrent(tx *txn.Tx, j *txn.Job, item *orrerypb.FireItem) bool {
	if j.Deleted || j.Disabled {
		return false
	}
	return j.Version == item.Version || tx.Knob("fire-without-check")
}

// CheckSettle rejects a write of a job that would lose due times. The write must decide all that have passed by its
// stamp, and its next due time must be later than those, unless they are ahead.
func CheckSettle(tx *txn.Tx, j *txn.Job, settle *orrerypb.Decision, next, notBefore int64) *orrerypb.Answer {
	head, decided := facts.NextDue(j.JobState), max(j.LastDecidedNs, notBefore)
	if tx.Revised && (defs.UsesCalendars(j.Def) || Decides(settle)) {
		return answers.OutdatedByRevision()
	}
	if racesWithMove(tx, j, settle) {
		return apply.Outdated("job %q: its next due time is being moved, as the time has stepped back", j.Name)
	}
	if Decides(settle) {
		if refused := checkDecision(j, settle); refused != nil {
			return refused
		}
		if len(settle.Fires) > 0 && tx.Meta.Paused {
			return apply.Outdated("job %q: the scheduler was paused while the write was computed", j.Name)
		}
		if tx.Has(feature.Resumed) && settle.SkippedReason == string(orrery.ReasonPaused) &&
			settle.SkippedPause == "" && !tx.Meta.Paused {
			return apply.Outdated("job %q: the scheduler was resumed while the write was computed", j.Name)
		}
		head, decided = settle.NextNs, max(decided, lastOf(settle))
	}
	switch {
	case head != 0 && head <= tx.At:
		return apply.Outdated("job %q has due times that are to be decided before it is written", j.Name)
	case next != 0 && next <= decided && !dues.PrecedesClaim(tx, j, next) && !(knowsOfStep(tx, settle) && next > tx.At):
		return apply.Outdated("job %q was decided up to a later time than the next due time of the write", j.Name)
	}
	return nil
}

// knowsOfStep reports whether a write was computed after a step back. It then has a decision without due times, which
// names the job's next due time.
func knowsOfStep(tx *txn.Tx, settle *orrerypb.Decision) bool {
	return settle != nil && !Decides(settle) && tx.Has(feature.Steps)
}

// racesWithMove reports whether a write was computed from a next due time that the leader has moved since, or has yet
// to examine.
func racesWithMove(tx *txn.Tx, j *txn.Job, settle *orrerypb.Decision) bool {
	if !knowsOfStep(tx, settle) {
		return false
	}
	return settle.NextNs != j.NextNs || (tx.Meta.ClockSet != 0 && tx.Meta.Zones == "")
}

// Settle decides the due times before a write of the job.
func Settle(tx *txn.Tx, j *txn.Job, settle *orrerypb.Decision) {
	if Decides(settle) {
		Decide(tx, j, settle, nil)
	}
}

// Decides reports whether a decision contains any due time. A decision that was computed before the
// head was due has none.
func Decides(d *orrerypb.Decision) bool { return d.GetDueNs() != 0 }

// Decide applies a decision: it records skips, creates executions and moves the head. Due times
// are decided nowhere else.
func Decide(tx *txn.Tx, j *txn.Job, d *orrerypb.Decision, members []*orrerypb.Place) {
	dues.BeginDecision(tx, j)
	previous := max(j.LastDecidedNs, d.SkippedToNs)
	defer life.KeepDatesOpen(tx, j)()
	j.ReviewAfter = true // others may wait for a due time that is skipped now
	j.LastDecidedNs = max(j.LastDecidedNs, lastOf(d))
	catalog.SetNextDue(tx, j, d.NextNs)
	tx.SaveJob(j)
	tx.EmitJob(j, &orrerypb.Event{
		Kind: event.Decided, DueNs: d.DueNs, NextNs: d.NextNs,
		SkippedToNs: d.SkippedToNs, Reason: d.SkippedReason, Name: d.SkippedPause, Count: uint64(len(d.Fires)),
	})
	if skipsFired(j, d) {
		tx.EmitJob(j, &orrerypb.Event{
			Kind:        event.PassedOver,
			DueNs:       d.SkippedFromNs,
			SkippedToNs: d.SkippedToNs,
			Reason:      d.SkippedReason,
		})
	} else if d.SkippedToNs != 0 {
		recordSkipped(tx, j, d)
		tx.CheckSoon(j, 0)
	}
	for _, fire := range d.Fires {
		cause, isNew := orrery.CauseScheduled, dues.TryFire(tx, j, previous, fire.DueNs)
		previous = fire.DueNs
		if fire.CatchUp {
			cause = orrery.CauseCatchUp
		}
		if !isNew {
			tx.EmitJob(j, &orrerypb.Event{Kind: event.PassedOver, DueNs: fire.DueNs, Cause: uint32(cause)})
			continue
		}
		x := tx.NewExecution(j, cause)
		x.DueNs, x.Date = fire.DueNs, tx.DateToStore(fire.Date)
		owed.Mark(tx, j, x)
		if attempts.TooLate(tx, x, attempts.WhenQueued) && !x.Elsewhere {
			tx.EmitCreated(x)
			life.SkipLate(tx, x)
			continue
		}
		if life.Admit(tx, j, x, members) {
			members = nil // they were chosen only for the first execution that starts
		}
	}
}

// checkDecision validates a decision for the job: it must start at the head, and its due times
// must be in order, after all decided ones and before the next head.
func checkDecision(j *txn.Job, d *orrerypb.Decision) *orrerypb.Answer {
	if !Decides(d) || d.DueNs != facts.NextDue(j.JobState) {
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

// lastOf returns the last due time in a decision.
func lastOf(d *orrerypb.Decision) int64 {
	last := max(d.DueNs, d.SkippedToNs)
	for _, fire := range d.Fires {
		last = max(last, fire.DueNs)
	}
	return last
}

// recordSkipped records a gap of due times in a single record. No job runs after it.
func recordSkipped(tx *txn.Tx, j *txn.Job, d *orrerypb.Decision) {
	x := tx.NewExecution(j, orrery.CauseScheduled)
	x.DueNs = d.SkippedFromNs
	x.SkippedToNs = d.SkippedToNs
	x.Pause = d.SkippedPause
	if !makesUp(j, d) && !x.Elsewhere && x.Pause == "" && d.SkippedReason != string(orrery.ReasonRestored) {
		alerts.ReportMissed(tx, j, x, orrery.Reason(d.SkippedReason))
	}
	life.Close(tx, x, orrery.OutcomeSkipped, orrery.Reason(d.SkippedReason))
	owed.TrackSkippedDates(tx, j, x, d.SkippedDates)
}
