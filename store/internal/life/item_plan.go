package life

import (
	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CloseWithoutSlots closes an execution that has adopted a plan without items.
func CloseWithoutSlots(tx *txn.Tx, x *txn.Execution) {
	x.StartedNs = tx.At
	closeUnfailed(tx, x)
}

// closeUnfailed closes an execution in which no slot has failed. It has only succeeded if its whole run is done.
func closeUnfailed(tx *txn.Tx, x *txn.Execution) {
	p := x.Progress
	if p.GetLeft()+p.GetAwaited()+cancelledAlone(x) > 0 && !tx.Knob("ignore-other-items") {
		Close(tx, x, orrery.OutcomeFailed, orrery.ReasonIncomplete)
		return
	}
	Close(tx, x, orrery.OutcomeSucceeded, orrery.ReasonNone)
}

// followEach makes a repair run afresh if its job has gained or lost each since the execution that it repairs.
func followEach(x *txn.Execution) {
	hadItems, hasItems := chains.HasList(x) && len(x.Members) == 0, !x.Def.Job.Each.IsZero()
	if hadItems != hasItems {
		x.Members = nil
		x.Rerun = nil
		x.Total = 0
		x.Carried = nil
		x.ByMember = false
		x.ByIndex = false
	}
	if hadItems != hasItems || !x.FansOut() {
		x.Others = nil
		x.OfMembers = false
	}
}

// losesChoice reports whether an execution for some items or members would run others under a definition.
func losesChoice(x *txn.Execution, next *defs.Definition) bool {
	was, now := &x.Def.Job, &next.Job
	if x.FollowUp {
		return jobs.Followed(now) == ""
	}
	if x.Chosen && !was.FansOut() { // it is pinned to its members
		return !now.Each.IsZero()
	}
	return (x.Chosen || x.Completes) && !jobs.FansOutOver(now, was.Each.IsZero())
}
