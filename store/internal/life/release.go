package life

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A person releases a run from what holds it at that moment. Whatever comes later holds it like any other run.

// ApplyRelease lets an execution that waits for other jobs, or is held, continue.
func ApplyRelease(tx *txn.Tx, command *orrerypb.Release) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if x == nil {
		return apply.Refusal(answers.NoExecution(command.Execution))
	}
	if gate.AwaitsApproval(x.ExecutionRecord) {
		return apply.Refuse(orrery.Conflict,
			"execution %d waits for an approval, which no release waives: run orrery execution approve %[1]d", x.Id)
	}
	if wait := gate.WaitOf(x.ExecutionRecord); wait != gate.ForJobs && !wait.Held() && !attempts.SlotsHeld(x.ExecutionRecord) {
		return apply.Refuse(orrery.Conflict, "execution %d does not wait for other jobs, a pause or its job to be enabled; only those waits can be released", x.Id)
	}
	j := tx.Job(x.Uid)
	x.Forced = true
	waive(tx, j, x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Forced})
	switch {
	case facts.AwaitsJobs(x.ExecutionRecord):
		endWait(tx, j, x)
	case attempts.SlotsHeld(x.ExecutionRecord):
		HoldSlots(tx, j, x)
	default:
		endHold(tx, j, x)
	}
	return txn.CreatedExecution(j, x)
}

// waive frees an execution from the jobs that it waits for, and from the holds of its job that are in force.
func waive(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if !tx.Has(feature.Rechecks) || tx.Knob("release-for-good") {
		return
	}
	x.Waiver = cmp.Or(x.Waiver, &orrerypb.Waiver{})
	for _, name := range x.WaitsFor {
		x.Waiver.Jobs = append(x.Waiver.Jobs, tx.JobNamed(name).Uid)
	}
	x.Waiver.Pauses = holdingPauses(tx, j)
	x.Waiver.Disabled = j.Disabled
	x.Waiver.SchedulePaused = tx.Meta.Paused
}

// waivesAll reports whether an execution was released before version 8, so that nothing holds it again.
func waivesAll(x *txn.Execution) bool { return x.Forced && x.Waiver == nil }

// holdingPauses returns the names of the pauses in force that hold the runs of a job.
func holdingPauses(tx *txn.Tx, j *txn.Job) (names []string) {
	for _, h := range holds(tx.State, tx.KV) {
		if !h.DueOnly && covers(h, j) {
			names = append(names, h.Pause)
		}
	}
	return names
}

// expireWaiver forgets the holds that have ended, so that they apply when they begin again.
func expireWaiver(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	w := x.Waiver
	if w == nil {
		return
	}
	inForce := holdingPauses(tx, j)
	w.Pauses = slices.DeleteFunc(w.Pauses, func(name string) bool { return !slices.Contains(inForce, name) })
	w.Disabled = w.Disabled && j.Disabled
	w.SchedulePaused = w.SchedulePaused && tx.Meta.Paused
	tx.Save(x)
}
