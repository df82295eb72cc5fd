package store

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

var finishCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Finish]{
	Since:     feature.Basics,
	AdminOnly: true,
	Apply:     (*transaction).finish,
	NoAudit:   apply.Internal,
})

// finish records the results of attempts, and decides what follows.
func (c *transaction) finish(command *orrerypb.Finish) *orrerypb.Answer {
	answer := apply.Unchanged()
	c.resumeForResults(command.Items) // all first, so that an execution ends once for all its slots
	for _, item := range command.Items {
		x, i, attempt := c.attempt(item.Attempt)
		if attempt == nil || !c.isOwnResult(item, attempt) {
			continue // no longer kept, never existed, or forged
		}
		switch {
		case attempt.Outcome == uint32(orrery.OutcomeNone):
			c.endAttempt(x, i, attempt, item.Result)
			answer.Changed = true
		case attempt.Outcome == uint32(orrery.OutcomeLost) && attempt.Result == nil:
			c.attachLate(x, i, attempt, item.Result)
			if item.Result.GetSucceeded() && attempt == lastAttempt(c.slot(x, i)) {
				c.leaveOutOfRepair(x, c.slot(x, i), item.Result)
			}
			answer.Changed = true
		}
	}
	return answer
}

// attempt looks up an attempt by identity and fence, or returns nil. Only the newest attempt of
// a slot can be without an outcome.
func (c *transaction) attempt(ref *orrerypb.AttemptRef) (*execution, int, *orrerypb.AttemptRecord) {
	x := c.execution(ref.GetExecution())
	if x == nil || int(ref.Slot) >= countSlots(x.ExecutionRecord) {
		return nil, 0, nil
	}
	for _, a := range c.slot(x, int(ref.Slot)).Attempts {
		if a.N == ref.N && a.Fence == ref.Fence {
			return x, int(ref.Slot), a
		}
	}
	return nil, 0, nil
}

// endAttempt ends the running attempt with the result of its member.
func (c *transaction) endAttempt(x *execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	how := outcomeOf(result)
	if c.missedStart(result) {
		how = orrery.OutcomeSkipped
		c.reportMissed(c.job(x.Uid), x, orrery.ReasonStartDeadline)
	}
	a.EndedNs = c.At
	a.Outcome = uint32(how)
	a.Reason = result.GetReason()
	a.Result = withTail(result)
	if i == 0 && a.N == 1 && result.GetStartedNs() != 0 && x.Progress == nil {
		x.StartedNs = result.StartedNs
	}
	c.emitAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptEnded})
	c.countCost(x, i, result)
	c.keepResults(x, c.slot(x, i))
	keepHanded(x, c.slot(x, i), result)
	if result.GetReason() != string(orrery.ReasonParameters) && x.Progress == nil {
		c.keepSpan(x, how, result)
	}
	c.afterAttempt(x, i, how)
}

// attachLate records the result of an attempt that stays lost. Only its cost counts: it changes no outcome or chain.
func (c *transaction) attachLate(x *execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	a.Result = withTail(result)
	a.Late = true
	if a.Result == nil {
		a.Result = &orrerypb.Result{}
	}
	c.countCost(x, i, result)
	c.plantLateCount(x)
	if x.Progress != nil {
		boundLate(x.Progress, a)
	}
	c.saveSlot(x, i)
	c.save(x)
	c.archive(x)
	c.emitAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptEnded, Late: true})
}

// plantLateCount counts the result of a lost attempt as one more success, if the knob says so.
func (c *transaction) plantLateCount(x *execution) {
	if c.Knob("late-counts") {
		c.job(x.Uid).SuccessCount++
		c.saveJob(c.job(x.Uid))
	}
}

// outcomeOf returns the outcome for a result. A process ended by its machine, lease or agent did
// not fail: it is lost.
func outcomeOf(result *orrerypb.Result) orrery.Outcome {
	if result.GetSucceeded() {
		return orrery.OutcomeSucceeded
	}
	switch orrery.Reason(result.GetReason()) {
	case orrery.ReasonRestarted, orrery.ReasonCutOff, orrery.ReasonShutdown:
		return orrery.OutcomeLost
	}
	return orrery.OutcomeFailed
}

// withTail returns a result as a record keeps it: with only the end of its output.
func withTail(result *orrerypb.Result) *orrerypb.Result {
	surplus := len(result.GetOutput()) - orrery.MaxOutputTail
	if surplus <= 0 && result.GetHanded() == nil {
		return result
	}
	short := proto.CloneOf(result) // the entry must not be modified
	short.Handed = nil
	if surplus > 0 {
		short.Output = result.Output[surplus:]
		short.Truncated = true
	}
	return short
}

var lostCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Lost]{
	Since:     feature.Basics,
	AdminOnly: true,
	Apply:     (*transaction).lost,
	NoAudit:   apply.Internal,
})

// lost gives up attempts whose member is silent, or will never finish them.
func (c *transaction) lost(command *orrerypb.Lost) *orrerypb.Answer {
	answer := apply.Unchanged()
	for _, item := range command.Items {
		x, i, attempt := c.attempt(item.Attempt)
		if attempt == nil || attempt.Outcome != uint32(orrery.OutcomeNone) {
			continue
		}
		if c.neverStarted(item, attempt) {
			c.withdraw(x, i, item.Reason)
			answer.Changed = true
			continue
		}
		if item.Reason == string(orrery.ReasonSilent) && x.def.Job.OnLost == orrery.OnLostWait {
			continue // the job waits for its member, however long it takes
		}
		c.lose(x, i, item.Reason)
		answer.Changed = true
	}
	return answer
}

// lose declares the running attempt of a slot lost.
func (c *transaction) lose(x *execution, i int, reason string) {
	a := lastAttempt(c.slot(x, i))
	a.EndedNs = c.At
	a.Outcome = uint32(orrery.OutcomeLost)
	a.Reason = reason
	c.emitAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptLost, Incarnation: c.slot(x, i).Incarnation})
	c.afterAttempt(x, i, orrery.OutcomeLost)
}

// lastAttempt returns the newest attempt of a slot, or nil if none has started.
func lastAttempt(slot *orrerypb.SlotRecord) *orrerypb.AttemptRecord {
	if n := len(slot.Attempts); n > 0 {
		return slot.Attempts[n-1]
	}
	return nil
}

// isOwnResult reports whether a result comes from the member that its attempt was assigned to. The fence does not
// show that: fences are consecutive, so any member can guess one.
func (c *transaction) isOwnResult(item *orrerypb.FinishItem, a *orrerypb.AttemptRecord) bool {
	if item.Member == "" || !c.Has(feature.Workers) || c.Knob("result-of-any-member") {
		return true
	}
	return item.Member == a.Member && item.Admission == a.Admission
}
