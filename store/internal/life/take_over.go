package life

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// takeOverDueTime skips a due time that waits for a member, if x, which has just been admitted, does its work.
func takeOverDueTime(tx *txn.Tx, x *txn.Execution) {
	if old := owed.ReplacedDueTime(tx, x); old != nil {
		SkipFor(tx, old, x.Id)
	}
}

// SkipFor skips the execution x of a due time, because the execution by has done its work or is to do it.
func SkipFor(tx *txn.Tx, x *txn.Execution, by uint64) {
	if taker := tx.Execution(by); taker != nil && !taker.Closed() {
		taker.StandsIn = true
		tx.SaveExecution(taker)
	}
	x.TakenOverBy = by
	Skip(tx, x, execution.ReasonReplaced, by)
}

// takeOverRetries ends the retries that would repeat the work of x, which has just been admitted. A repair that has not
// started is skipped. A slot that waits for an automatic retry ends as its last attempt did, and a running attempt is
// the last of its slot. A due time that waits for a member would repeat the work too, and goes first.
func takeOverRetries(tx *txn.Tx, x *txn.Execution) {
	takeOverDueTime(tx, x)
	rivals := owed.RetryingSameWork(tx, x)
	if len(rivals) == 0 || tx.Knob("retry-beside-manual") {
		return
	}
	runs := partsOf(tx, x)
	// Each end may close other rivals, or give slots to the next repair in the queue. So the newest repair goes first.
	for _, old := range slices.Backward(rivals) {
		if !old.Closed() && !facts.HasSlots(old.ExecutionRecord) && runs.sharesAny(partsOf(tx, old)) {
			old.TakenOverBy = x.Id
			Skip(tx, old, execution.ReasonReplaced, x.Id)
		}
	}
	for _, old := range rivals {
		if !old.Closed() && facts.HasSlots(old.ExecutionRecord) {
			takeOverSlots(tx, x, old, runs)
		}
	}
}

// takeOverSlots is takeOverRetries for one execution with slots. runs are the parts of x.
func takeOverSlots(tx *txn.Tx, x, old *txn.Execution, runs parts) {
	changed := false
	for i, slot := range tx.Slots(old) {
		name := pick.If(old.Progress.GetItems(), slot.Item.GetText(), slot.Member)
		if (runs == nil || runs[name]) && owed.YieldsRetry(tx, old, slot) {
			attempts.TakeOver(tx, old, i, x.Id)
			changed = true
		}
	}
	if changed {
		CloseIfDone(tx, old)
	}
}

// NeedlessManualRun returns the manual execution that a person has started in the place of x, or nil. x has succeeded
// with an attempt that was declared lost at lostNs. The manual execution has not started, and would do nothing that x has
// not done. Only one is returned: a person who starts a job twice wants a second run.
func NeedlessManualRun(tx *txn.Tx, x *txn.Execution, lostNs int64) *txn.Execution {
	for _, manual := range owed.MeantToRepeat(tx, x, lostNs) {
		if !x.FansOut() || partsOf(tx, manual).areDoneBy(x) {
			return manual
		}
	}
	return nil
}

// parts is a set of items or members. nil stands for all the members that a job chooses.
type parts map[string]bool

// partsOf returns the items that an execution without attempts would run, or the members to which it is limited.
func partsOf(tx *txn.Tx, x *txn.Execution) parts {
	all := parts{}
	if x.Def.Job.Each.IsZero() && x.PartOfList && facts.HasSlots(x.ExecutionRecord) { // a roll has its slots at once
		for _, slot := range tx.Slots(x) {
			all[slot.Member] = true
		}
		return all
	}
	if x.Def.Job.Each.IsZero() && len(x.Members) == 0 {
		return nil
	}
	for _, name := range plannedNames(tx, x) {
		all[name] = true
	}
	return all
}

func (p parts) sharesAny(other parts) bool {
	shares := p == nil || other == nil
	for name := range p {
		shares = shares || other[name]
	}
	return shares
}

// areDoneBy reports whether x, a fan-out that has succeeded, has done all the parts.
func (p parts) areDoneBy(x *txn.Execution) bool {
	if p == nil {
		return !x.PartOfList
	}
	left := maps.Clone(p)
	for _, row := range items.Filter(items.Rows(x.ExecutionRecord), items.State.GoesOn) {
		delete(left, row.Text)
	}
	return len(left) == 0
}
