package store

import (
	"cmp"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// An execution is stranded if its remaining attempts can only run on absent members: slots of a
// job that runs on all members, and @reboot runs. It waits for its members but blocks nothing: it
// ends when the job is due to run again, or after the job's maximum back-off unless a member is
// only paused.

// strand handles the leader's report that the members of all remaining slots are absent. The
// slots are given with their next attempt and no member.
func (c *transaction) strand(x *execution, slots []*orrerypb.SlotAssignment, paused bool) bool {
	if !c.Has(feature.Stranding) || !namesOpenSlots(x, slots) {
		return false
	}
	j := c.job(x.Uid)
	if j.Waiting > beforeOverlap(j) ||
		(!paused && c.At >= after(waitsSince(x.ExecutionRecord), int64(x.def.Job.Retry.Patience()))) {
		c.giveUp(x)
		return true
	}
	if isStranded(x) {
		return false
	}
	x.Reason = string(orrery.ReasonUnplaced)
	c.save(x)
	return true
}

// isStranded reports whether the members of all remaining slots of an open execution are absent.
func isStranded(x *execution) bool {
	return hasSlots(x.ExecutionRecord) && x.Reason == string(orrery.ReasonUnplaced)
}

// namesOpenSlots reports whether an assignment without members names exactly the open slots of an
// execution, and each waits for the given attempt.
func namesOpenSlots(x *execution, slots []*orrerypb.SlotAssignment) bool {
	left := make(map[uint32]uint32, len(slots))
	for _, s := range slots {
		if s.Place.GetMember() != "" {
			return false
		}
		left[s.Slot] = s.N
	}
	open := 0
	for i, slot := range x.Slots {
		if slot.State == uint32(orrery.StateClosed) {
			continue
		}
		if slot.State != uint32(orrery.StateBackoff) || left[uint32(i)] != slot.N+1 {
			return false
		}
		open++
	}
	return open > 0 && open == len(left)
}

// StrandedUntil returns until when an execution waits for the members of its remaining slots,
// unless its job is due to run earlier. recorded reports whether the state knows that they are
// absent.
func (je JobExecution) StrandedUntil() (until time.Time, recorded bool) {
	patience := int64(je.Definition.Job.Retry.Patience())
	return wire.Time(after(waitsSince(je.Execution), patience)), je.Execution.Reason == string(orrery.ReasonUnplaced)
}

// waitsSince returns when the last back-off of an execution ended.
func waitsSince(x *orrerypb.ExecutionRecord) (latest int64) {
	for _, slot := range x.Slots {
		if slot.State == uint32(orrery.StateBackoff) {
			latest = max(latest, after(slot.BackoffSetNs, slot.BackoffForNs))
		}
	}
	return latest
}

// giveUp ends the slots that wait for their next attempt, each with the outcome of its last
// one.
func (c *transaction) giveUp(x *execution) {
	for i, slot := range x.Slots {
		if slot.State == uint32(orrery.StateBackoff) {
			c.giveUpSlot(x, i)
		}
	}
	c.closeIfDone(x)
}

func (c *transaction) giveUpSlot(x *execution, i int) {
	c.closeSlot(x, i, cmp.Or(orrery.Outcome(lastAttempt(c.slot(x, i)).GetOutcome()), orrery.OutcomeLost))
}

// endStranded ends stranded executions if they would block a new one.
func (c *transaction) endStranded(j *job, lane string) {
	if !c.Has(feature.Stranding) || c.mayStartAnother(j, lane) {
		return
	}
	for _, id := range openIDs(c.Tx, j.Uid) {
		if x := c.execution(id); x != nil && !x.closed() && isStranded(x) {
			c.giveUp(x)
		}
	}
}
