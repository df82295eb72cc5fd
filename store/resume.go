package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// The loss of an attempt is provisional until its slot has another. If its member comes back with it, the attempt is
// resumed: it is running again, and its result ends it like any other. A slot that had ended gets no further attempt,
// since other executions may have its turn by now. A repair that has no member yet gives way: see repair_withdraw.go.

var resumeCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Resume]{
	Since:     feature.Resume,
	AdminOnly: true,
	Apply:     (*transaction).resumeRunning,
	NoAudit:   apply.Internal,
})

// resumeRunning resumes an attempt that still runs. Only silence can have hidden that: a member that has reported a
// loss itself must not reopen an execution at will.
func (c *transaction) resumeRunning(command *orrerypb.Resume) *orrerypb.Answer {
	x, i, a := c.attempt(command.Attempt)
	if a == nil || a.Member != command.Place.GetMember() || a.Admission != command.Place.GetAdmission() ||
		!c.isLostUnheard(a) || !c.isProvisional(x, i, a) || !c.repairGivesWay(x, a) {
		return apply.Unchanged()
	}
	c.slot(x, i).Incarnation = command.Place.Incarnation
	c.resume(x, i)
	c.reclaimTurn(x)
	return apply.Changed()
}

// resumeForResults resumes the lost attempts whose results say how they have ended. The caller must end them. Successes
// come first: once one has withdrawn a repair, the failures beside it count too.
func (c *transaction) resumeForResults(items []*orrerypb.FinishItem) {
	for _, succeeded := range []bool{true, false} {
		for _, item := range items {
			if item.Result.GetSucceeded() == succeeded {
				c.resumeForResult(item)
			}
		}
	}
}

func (c *transaction) resumeForResult(item *orrerypb.FinishItem) {
	if !c.Has(feature.Resume) || outcomeOf(item.Result) == orrery.OutcomeLost || c.missedStart(item.Result) {
		return
	}
	if item.Result.GetReason() == string(orrery.ReasonSilent) {
		return // the leader has stopped it because of its loss
	}
	x, i, a := c.attempt(item.Attempt)
	if a == nil || !c.isOwnResult(item, a) || !c.isProvisional(x, i, a) {
		return
	}
	if x.RepairedBy == 0 || (item.Result.GetSucceeded() && c.repairGivesWay(x, a)) {
		c.resume(x, i)
		c.plantLateCount(x)
	}
}

// isProvisional reports whether an attempt is lost, and nothing has made that final: another attempt, a
// cancellation, or the end of its job or its version. The caller must consider a repair.
func (c *transaction) isProvisional(x *execution, i int, a *orrerypb.AttemptRecord) bool {
	if a.Outcome != uint32(orrery.OutcomeLost) || a.Result != nil || a != lastAttempt(c.slot(x, i)) {
		return false
	}
	return x.Cancelling == "" && !c.slot(x, i).Cancelling && !c.cancellationOf(x).GetRunning() &&
		!x.Elsewhere && x.def != nil && !c.job(x.Uid).Deleted && !c.Knob("lost-is-final")
}

// mayStillRun reports whether a closed execution has an attempt that was lost in silence, and that nothing has stopped.
func (c *transaction) mayStillRun(x *execution) bool {
	return c.Has(feature.Resume) && x.Cancelling == "" && !c.job(x.Uid).Deleted &&
		slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
			return c.isLostUnheard(lastAttempt(slot))
		})
}

// isLostUnheard reports whether an attempt, which may be nil, was lost without a word from its member.
func (c *transaction) isLostUnheard(a *orrerypb.AttemptRecord) bool {
	return (a.GetReason() == string(orrery.ReasonSilent) && a.Result == nil) || c.isAbandoned(a)
}

// isAbandoned reports whether an attempt, which may be nil, was lost because its member is deleted or has left without
// a result. Unless a lease has ended it, its process may still run.
func (c *transaction) isAbandoned(a *orrerypb.AttemptRecord) bool {
	return c.Has(feature.Abandoned) && a.GetReason() == string(orrery.ReasonShutdown) && a.Result == nil
}

// cancelLost makes the losses of a closed execution final, so that the leader stops what still runs. The outcome stays,
// like all that has followed from it.
func (c *transaction) cancelLost(x *execution) {
	x.Cancelling = string(orrery.ReasonUser)
	c.save(x)
	c.archive(x)
	c.emitExecution(x, &orrerypb.Event{Kind: EventCancelling, Reason: x.Cancelling, Outcome: x.Outcome})
}

// resume takes back the loss of a slot's last attempt, and withdraws the repair of its execution.
func (c *transaction) resume(x *execution, i int) {
	repair := c.execution(x.RepairedBy)
	x.RepairedBy = 0
	if x.closed() {
		c.reopen(x)
	}
	slot := c.slot(x, i)
	slot.Final = slot.State == uint32(orrery.StateClosed)
	slot.State = uint32(orrery.StateRunning)
	slot.Outcome = 0
	slot.Orphaned = false
	a := lastAttempt(slot)
	a.Resumed = true
	a.Outcome = 0
	a.Reason = ""
	a.EndedNs = 0
	x.Reason = ""
	c.saveSlot(x, i)
	c.save(x)
	c.emitAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptResumed, Incarnation: slot.Incarnation})
	if x.Progress != nil {
		c.holdSlots(c.job(x.Uid), x)
	}
	if repair != nil {
		c.withdrawRepair(repair, x)
	}
}

// reclaimTurn makes the slots and executions wait again that got their turn through a loss, and have no member yet.
func (c *transaction) reclaimTurn(x *execution) {
	if p := x.Progress; p != nil {
		for i, slot := range slices.Backward(c.slots(x)) {
			if slot.N == 0 && slot.State == uint32(orrery.StateBackoff) && p.Due+p.Running+p.Backoff > p.Parallel {
				c.deferSlot(x, i)
			}
		}
		c.save(x)
	}
	j := c.job(x.Uid)
	for _, id := range slices.Backward(openIDs(c.Tx, j.Uid)) {
		if other := c.execution(id); other.Ready && !bypassesOverlap(j, other) && c.exceedsOverlap(j, other) {
			c.emitExecution(other, &orrerypb.Event{Kind: EventLeftLine, Reason: string(orrery.ReasonOverlap)})
			other.Ready = false
			c.holdBack(other)
		}
	}
}

// exceedsOverlap reports whether an execution that occupies its job could not start beside the others.
func (c *transaction) exceedsOverlap(j *job, x *execution) bool {
	lane := laneOf(x.ExecutionRecord)
	others := &orrerypb.JobState{Open: j.Open - 1, Waiting: j.Waiting, Serial: j.Serial, SerialWaiting: j.SerialWaiting}
	if lane == laneSerial {
		others.Serial--
	}
	return !mayStart(others, j.def, overlapOf(j.def, c.Has(feature.JobEnds)), lane) ||
		(lane == laneBackfill && j.Backfills-j.BackfillsWaiting > uint64(x.Parallel))
}
