package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// afterAttempt decides what follows an attempt: a retry, or the end of its slot.
func (c *transaction) afterAttempt(x *execution, i int, how orrery.Outcome) {
	slot := c.slot(x, i)
	again := c.shouldRetry(x, slot, how)
	if x.Progress != nil {
		results := lastAttempt(slot).Result.GetResults()
		bound(x.Progress, slot, !again)
		if slot.ResultsCut {
			c.noteCutResults(x, results)
		}
	}
	if again {
		c.backOff(x, i)
		c.save(x)
		c.checkSoon(c.job(x.Uid), x.Date)
		return
	}
	if how != orrery.OutcomeSucceeded && (x.Cancelling != "" || slot.Cancelling) {
		how = stoppedOutcome(x.Cancelling)
	}
	c.closeSlot(x, i, how)
	if x.Progress != nil && c.s.knobs != nil {
		c.plantSlotBugs(x, i)
	}
	c.closeIfDone(x)
}

// closeSlot ends a slot. [transaction.closeIfDone] must follow.
func (c *transaction) closeSlot(x *execution, i int, outcome orrery.Outcome) {
	slot := c.slot(x, i)
	slot.State = uint32(orrery.StateClosed)
	slot.Outcome = uint32(outcome)
	c.saveSlot(x, i)
}

// shouldRetry reports whether a slot gets another attempt.
func (c *transaction) shouldRetry(x *execution, slot *orrerypb.SlotRecord, how orrery.Outcome) bool {
	if how == orrery.OutcomeSucceeded || slot.Final || lastAttempt(slot).GetReason() == string(orrery.ReasonParameters) {
		return false
	}
	if c.Knob("retry-for-ever") {
		return true
	}
	stopped := (x.Cancelling != "" || slot.Cancelling) && !c.Knob("ignore-cancel")
	if stopped || c.job(x.Uid).Deleted || c.bootedSince(x) {
		return false
	}
	if how == orrery.OutcomeLost && x.def.Job.OnLost == orrery.OnLostFail {
		return false
	}
	if x.def.Job.OnLost == orrery.OnLostWait && c.isAbandoned(lastAttempt(slot)) {
		return false // such an attempt has no lease, so a person decides
	}
	return x.def.Job.Retry.Again(int(slot.N), how)
}

// backOff makes a slot wait for its next attempt. The state stores a duration, so a change of
// leaders and clocks at most doubles the wait. After a resumed attempt, the back-off that began with its loss
// continues.
func (c *transaction) backOff(x *execution, i int) {
	slot := c.slot(x, i)
	slot.State = uint32(orrery.StateBackoff)
	last := lastAttempt(slot)
	if !last.Resumed {
		slot.BackoffForNs = backoffFor(x.def, x.Id, i, slot.N)
		slot.BackoffSetNs = c.At
		slot.BackoffTerm = c.s.term
	}
	if c.Knob("no-backoff") {
		slot.BackoffForNs = 0
	}
	c.saveSlot(x, i)
	c.emitAttempt(x, i, last, &orrerypb.Event{Kind: EventBackoffSet, ForNs: slot.BackoffForNs})
}

// backoffFor returns the delay after the n-th attempt of a slot, in nanoseconds. Its jitter is
// derived from the slot's identity.
func backoffFor(def *Definition, execution uint64, slot int, n uint32) int64 {
	return int64(def.Job.Retry.Delay(int(n), execution<<16|uint64(slot)))
}
