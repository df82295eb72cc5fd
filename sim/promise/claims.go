package promise

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The log does not show all values, so it cannot always tell whether two executions do the same work. Where that decides
// which jobs follow, the replica names the other execution. The ledger believes it only if the log allows it, and the
// reference scheduler works the answer out by itself.

// Doer is the execution that has done the work of another one, according to the replica.
type Doer struct {
	ID   uint64
	Kept []uint64 // the executions of its chain that the history still has
}

func recordOf(replica *store.State, id uint64) *orrerypb.ExecutionRecord {
	get := &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: id}}
	if found := replica.Answer(&orrerypb.Request{Body: get}).GetExecutions(); len(found) > 0 {
		return found[0]
	}
	return nil
}

// askDoers asks the replica which execution has done the work of each execution that the commit marks as done. For
// example, if execution 9 has done the work of the failed execution 7, c.Doers[7] holds 9 and the executions of its
// chain that the replica still keeps. Call it before the replica applies the commit.
func (c *Commit) askDoers(replica *store.State) {
	for _, command := range c.Entry.GetCommands() {
		mark := command.GetRepair()
		if !mark.GetDone() {
			continue
		}
		record := recordOf(replica, recordOf(replica, mark.Execution).GetDoneBy())
		if record == nil {
			continue
		}
		doer := Doer{ID: record.Id}
		list := &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Date: record.Date}}
		for _, x := range replica.Answer(&orrerypb.Request{Body: list}).GetExecutions() {
			if x.Root == record.Root {
				doer.Kept = append(doer.Kept, x.Id)
			}
		}
		if c.Doers == nil {
			c.Doers = map[uint64]Doer{}
		}
		c.Doers[mark.Execution] = doer
	}
}

// askTakers fills in takers, after the replica has applied the commit.
func (c *Commit) askTakers(replica *store.State) {
	for _, e := range c.Events {
		from := execution.ID(e.GetExecution())
		if e.GetKind() == store.EventSkipped && execution.Reason(e.GetReason()) == execution.ReasonReplaced {
			if by := recordOf(replica, e.GetExecution()).GetTakenOverBy(); by != 0 {
				c.takers = append(c.takers, taker{from, beforeSlots, execution.ID(by)})
			}
		}
		if e.GetKind() != store.EventExecutionClosed ||
			execution.Outcome(e.GetOutcome()) == execution.OutcomeSucceeded {
			continue
		}
		record := recordOf(replica, e.GetExecution())
		if by := c.manualRunOf(e.GetUid()); record == nil && by != 0 {
			c.takers = append(c.takers, taker{from, anySlot, by})
		}
		for i, slot := range record.GetSlots() {
			if slot.TakenOverBy != 0 {
				c.takers = append(c.takers, taker{from, i, execution.ID(slot.TakenOverBy)})
			}
		}
	}
}

// manualRunOf returns the manual execution of a job that the commit has created, or 0. It is the only one that can have
// taken over from an execution that has left the history at once.
func (c *Commit) manualRunOf(uid uint64) (id execution.ID) {
	for _, e := range c.Events {
		if e.GetKind() == store.EventExecutionCreated && e.GetUid() == uid && execution.CauseKind(e.GetCause()) == execution.CauseManual {
			id = execution.ID(e.GetExecution())
		}
	}
	return id
}

// taker says that the execution by has taken over from the retries of a slot.
type taker struct {
	from execution.ID
	slot int
	by   execution.ID
}

// Besides the number of a slot, a taker can have these.
const (
	beforeSlots = -1 // the whole of a repair or a due time that has no slots yet
	anySlot     = -2 // the execution's record is gone
)

// claimedTaker returns the execution that has just taken over a slot of x, or nil if the log allows none.
func (r *reader) claimedTaker(x *executionFacts, slot int) *executionFacts {
	i := slices.IndexFunc(r.commit.takers, func(t taker) bool { return t.from == x.id && (t.slot == slot || (t.slot == anySlot && slot >= 0)) })
	if i < 0 || x.cause == execution.CauseBoot {
		return nil
	}
	y := r.byID[r.commit.takers[i].by]
	if y == nil || y.job != x.job || y.day != x.day || y.root <= x.id || !r.isAskedFor(y) {
		return nil
	}
	return y
}

// takerOf returns the manual execution that has taken over the retries of every unsuccessful slot of x, or nil. For
// example, x waits for a retry, and ends because a person runs the job by hand for the same work.
func (r *reader) takerOf(x *executionFacts) (y *executionFacts) {
	if x.cause == execution.CauseCatchUp && x.reason == execution.ReasonReplaced && sameCommand(x.created, x.closed) {
		return r.runByHandFor(x)
	}
	mayYieldAsWhole := x.cause == execution.CauseRepair || x.cause == execution.CauseScheduled || x.cause == execution.CauseCatchUp
	if mayYieldAsWhole && len(x.attempts) == 0 {
		return r.claimedTaker(x, beforeSlots)
	}
	if r.commit.takers == nil || x.version == nil || x.fansOut() {
		return nil
	}
	last := x.lastAttempts()
	for slot := range x.chosen {
		a := last[slot]
		if a != nil && a.outcome == execution.OutcomeSucceeded {
			continue
		}
		y = r.claimedTaker(x, slot)
		if y == nil || a == nil || a.id.N > x.version.def.Retry.Max {
			return nil
		}
	}
	return y
}

// noteStandIn marks the execution that is to do the work of x, if x is a due time that was skipped for that reason.
// Where several could, the state says which.
func (r *reader) noteStandIn(x *executionFacts) {
	if y := r.replacerByHand(x); y != nil {
		y.replacesDue = true
	}
	if x.taker == nil || x.cause == execution.CauseRepair || x.outcome != execution.OutcomeSkipped {
		return
	}
	y := x.taker
	if i := slices.IndexFunc(r.commit.takers, func(t taker) bool { return t.from == x.id }); i >= 0 {
		y = cmp.Or(r.byID[r.commit.takers[i].by], y)
	}
	y.replacesDue = true
}

// replacerByHand returns the new manual execution for the same work, if the overlap policy has cancelled x for it before
// x had a member. Otherwise it returns nil.
func (r *reader) replacerByHand(x *executionFacts) *executionFacts {
	isRegular := x.cause == execution.CauseScheduled || x.cause == execution.CauseCatchUp ||
		x.cause == execution.CauseChain
	isReplaced := x.outcome == execution.OutcomeCancelled && x.reason == execution.ReasonReplaced && len(x.attempts) == 0
	if !isRegular || !isReplaced {
		return nil
	}
	for _, y := range slices.Backward(x.job.executions) {
		if y.cause == execution.CauseManual && sameCommand(y.created, x.closed) && y.covers(x.task) {
			return y
		}
	}
	return nil
}

// dropsDueTime reports whether x has replaced a due time, and a person has stopped x before its start.
func (x *executionFacts) dropsDueTime() bool {
	return x.replacesDue && (x.reason == execution.ReasonUser || x.reason == execution.ReasonRejected) &&
		len(x.attempts) == 0
}

// runByHandFor returns an execution that makes up for the catch-up x, or nil: a person has asked for the same work since
// x was due, and that has done work or is still open.
func (r *reader) runByHandFor(x *executionFacts) *executionFacts {
	for _, y := range slices.Backward(x.job.executions) {
		isByHand := y.original().cause != execution.CauseChain && r.isAskedFor(y) &&
			y.created.stamp+y.redatedBy >= x.due
		if isByHand && y.covers(x.task) && (y.hasDoneWork() || !y.closed.happened()) {
			return y
		}
	}
	return nil
}

// hasDoneWork reports whether x has succeeded, or is no repair and has failed for only some of its items or members.
func (x *executionFacts) hasDoneWork() bool {
	hasFailed := (x.outcome == execution.OutcomeFailed || x.outcome == execution.OutcomeLost) && x.repairs == nil
	isSuccess := func(a *attempt) bool { return a.outcome == execution.OutcomeSucceeded }
	return x.outcome == execution.OutcomeSucceeded || (hasFailed && slices.ContainsFunc(x.attempts, isSuccess))
}

// adoptedBy returns the ends in the chain that has done the work which x marks as done, latest first.
func (r *reader) adoptedBy(x *executionFacts) (ends []*executionFacts) {
	if !x.markedWhole() {
		return nil
	}
	claim := r.commit.Doers[x.marked.Execution]
	doer := r.byID[execution.ID(claim.ID)]
	if doer == nil || doer.job != x.job || doer.date != x.date || doer.outcome != execution.OutcomeSucceeded {
		return nil
	}
	for _, y := range slices.Backward(r.executions) {
		if y.root == doer.root && y.countsInChain() && slices.Contains(claim.Kept, uint64(y.id)) {
			ends = append(ends, y)
		}
	}
	return ends
}
