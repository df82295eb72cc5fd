package life

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Release lets an execution continue at a person's request. The execution must be waiting for other jobs, be held, or
// have held slots.
//
// A release only covers what is in the way at this moment, which the execution records as its waiver. For example, an
// execution that is released from one pause is still held by a pause that begins later.
func Release(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	x.Forced = true
	waive(tx, j, x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Forced})
	switch {
	case facts.AwaitsJobs(x.ExecutionRecord):
		endWait(tx, j, x)
	case attempts.SlotsHeld(x.ExecutionRecord):
		ReviewSlotHold(tx, j, x)
	default:
		endHold(tx, j, x)
	}
}

// waive records in an execution's waiver the jobs that it waits for now, and the holds that are in force for its job.
func waive(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if tx.Knob("release-for-good") {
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

// waivesAll reports whether an execution was released before version 8 of the state. Such a release has no waiver, and
// exempts the execution from all later holds too.
func waivesAll(x *txn.Execution) bool { return x.Forced && x.Waiver == nil }

// holdingPauses returns the names of the pauses in force that hold a job's executions, and not only its due times.
func holdingPauses(tx *txn.Tx, j *txn.Job) (names []string) {
	for _, h := range pausesInForce(tx.State, tx.KV) {
		if !h.DueOnly && covers(h, j) {
			names = append(names, h.Pause)
		}
	}
	return names
}

// expireWaiver removes the holds that have ended from an execution's waiver. So a release from tonight's pause does not
// cover the same pause tomorrow night.
func expireWaiver(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	w := x.Waiver
	if w == nil {
		return
	}
	inForce := holdingPauses(tx, j)
	w.Pauses = slices.DeleteFunc(w.Pauses, func(name string) bool { return !slices.Contains(inForce, name) })
	w.Disabled = w.Disabled && j.Disabled
	w.SchedulePaused = w.SchedulePaused && tx.Meta.Paused
	tx.SaveExecution(x)
}
