package owed

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// doubtsOfRetry returns all reasons why a retry of old may repeat or undo work. With names, only those items count.
func (l *lookup) doubtsOfRetry(old, retry *txn.Execution, names []string) []*orrerypb.Doubt {
	x := old.ExecutionRecord
	return slices.Concat(
		doubtAbout(l.doubtOf(x, names)),
		doubtAbout(work.Overtaken, pick.If(l.isOvertaken(x), x.Id, 0)),
		doubtAbout(work.RedoFailed, l.failedRedoBefore(x)),
		doubtAbout(work.Twin, l.twinOf(old)),
		doubtAbout(work.LaterJobRan, l.laterRunByHand(x, names)),
		doubtAbout(work.SameValues, l.successWithChangedInput(old, retry, names)),
	)
}

// doubtAbout returns a list with one doubt about the execution id, or an empty list if id is 0.
func doubtAbout(kind work.Doubt, id uint64) []*orrerypb.Doubt {
	if id == 0 {
		return nil
	}
	return []*orrerypb.Doubt{{Kind: string(kind), Execution: id}}
}

// isOvertaken reports whether only the latest run counts for the work of x, and a later one has succeeded.
func (l *lookup) isOvertaken(x *orrerypb.ExecutionRecord) bool {
	isNewer := func(other *orrerypb.ExecutionRecord) bool { return other.Root > x.Root && other.Date >= x.Date }
	return (l.def.Job.LatestOnly || items.IsRoll(x)) && l.successAfter(nil, isNewer) != 0
}

// failedRedoBefore returns the unsuccessful execution at which the chain of x has stopped since an earlier job was redone,
// or 0. Only a redo makes a tree forget that it has started a job.
func (l *lookup) failedRedoBefore(x *orrerypb.ExecutionRecord) uint64 {
	if len(x.Parents) == 0 {
		return 0
	}
	tree := load.BriefTree(l.KV, x.Root)
	if slices.Contains(tree.GetDecided(), x.Uid) {
		return 0
	}
	for _, id := range tree.GetBroken() {
		broken := load.Execution(l.KV, id)
		if earlier, ok := l.lookUp(broken.GetUid()); ok && id > x.Id && slices.Contains(earlier.laterJobs(), l) {
			return id
		}
	}
	return 0
}

// twinOf returns an execution that has not settled the work of old, although a person may have meant it to, or 0. That is
// a booking with the same values, as in `job run --at 06:00`, or a manual run from before the chain reached the job.
func (l *lookup) twinOf(old *txn.Execution) uint64 {
	if facts.BookingKeyOf(old.ExecutionRecord) != "" {
		return 0
	}
	return l.doneOrOpenSince(old.ExecutionRecord, func(other *orrerypb.ExecutionRecord) bool {
		if facts.BookingKeyOf(other) != "" {
			return other.Source == "" && inputOf(l.withDefinition(other)) == inputOf(old)
		}
		isChained := execution.CauseKind(old.Cause) == execution.CauseChain
		return isChained && other.Id < old.Id && standsInByHand(other, old.ExecutionRecord)
	})
}

// standsInByHand reports whether other is a whole manual run that may be meant for the chain of x.
func standsInByHand(other, x *orrerypb.ExecutionRecord) bool {
	isSame := x.Occurrence == 0 && (x.Subject == 0 || other.Subject == x.Subject)
	return isSame && execution.CauseKind(other.Cause) == execution.CauseManual && !other.PartOfList
}

// laterRunByHand returns a manual execution of a later job whose work a repair of x would start again, or 0. With names,
// the repair is only for those items.
func (l *lookup) laterRunByHand(x *orrerypb.ExecutionRecord, names []string) uint64 {
	if x.Completes || x.Outcome == uint32(execution.OutcomeSucceeded) { // no job follows such a repair
		return 0
	}
	for _, later := range l.laterJobs() {
		id := later.doneOrOpenSince(x, func(other *orrerypb.ExecutionRecord) bool {
			if execution.CauseKind(other.Cause) != execution.CauseManual {
				return false
			}
			hasRun := slices.Contains(load.BriefTree(l.KV, x.Root).GetDecided(), later.job.Uid)
			if other.PartOfList {
				return l.runsAnyOf(other, later.itemsToFollow(x, names, hasRun))
			}
			return !hasRun && standsInByHand(other, x)
		})
		if id != 0 && facts.IsEnabled(later.job) {
			return id
		}
	}
	return 0
}

// itemsToFollow returns the items of x that l's job would run after a repair of the named ones, or of all. hasRun says
// that the job has an execution in the chain of x, which then knows the items that it awaits.
func (l *lookup) itemsToFollow(x *orrerypb.ExecutionRecord, names []string, hasRun bool) []*orrerypb.ItemRow {
	rows := items.CurrentRows(x)
	if hasRun {
		key := work.KeyOf(x)
		key.Origin = x.Root
		follower := load.Execution(l.KV, load.Undone(l.KV, l.job.Uid, WorkKey(key)).GetExecution())
		rows = items.Filter(items.CurrentRows(follower), items.Awaited.Is)
	}
	alone := partsLeftAlone(x, names)
	return slices.DeleteFunc(rows, func(row *orrerypb.ItemRow) bool { return alone[items.IndexName(row.Index)] })
}

// doneOrOpenSince returns an execution of the job that fits, has succeeded or is open, and was created for the date of
// x after the chain of x began. It returns 0 if the reader sees none.
func (l *lookup) doneOrOpenSince(x *orrerypb.ExecutionRecord, fits func(*orrerypb.ExecutionRecord) bool) uint64 {
	isMeant := func(other *orrerypb.ExecutionRecord) bool {
		return other.Root > x.Root && other.Date == x.Date && l.Sees(other.Scope) && fits(other)
	}
	return cmp.Or(l.firstOpen(x.Date, isMeant).GetId(), l.successAfter(nil, isMeant))
}

// doubtOf returns why the work that x has left may have happened, and in which execution, or "" and 0. With names,
// only those items count.
//
// The executions that x repairs count too, because a repair that was cancelled before it ran has cleared nothing up.
// Once a person has let a part run again, only a success that was reported late still matters.
func (l *lookup) doubtOf(x *orrerypb.ExecutionRecord, names []string) (work.Doubt, uint64) {
	id, settled := x.Id, partsLeftAlone(x, names)
	ranAgain := map[string]bool{}
	for range txn.MaxInspected {
		if x.Reason == string(execution.ReasonRestored) && len(ranAgain) == 0 {
			return work.BeforeRestore, x.Id
		}
		for _, slot := range x.Slots {
			part := partOf(x, slot)
			doubt := work.DoubtOfSlot(slot, job.CallsWithEffect(l.def.Job))
			if doubt != "" && !settled[part] && (!ranAgain[part] || doubt == work.LateSuccess) {
				return doubt, x.Id
			}
			if slot.N > 0 {
				ranAgain[part] = true
			}
			if slot.Outcome == uint32(execution.OutcomeSucceeded) {
				settled[part] = true
			}
		}
		earlier := load.Execution(l.KV, x.Repairs)
		if earlier.GetRepairedBy() != x.Id || x.Redoes {
			break
		}
		x = earlier
	}
	if id <= l.State.Meta.Restored.GetUnwitnessed() {
		return work.Unwitnessed, id
	}
	return "", 0
}

// partOf returns a name for a slot that stays the same in each repair: its item's index, its member, or "" if the
// execution has only one part.
func partOf(x *orrerypb.ExecutionRecord, slot *orrerypb.SlotRecord) string {
	switch {
	case items.HasRows(x):
		return items.IndexName(slot.Item.GetIndex())
	case len(x.Slots) > 1 || x.Total > 1:
		return slot.Member
	}
	return ""
}

// partsLeftAlone maps each item of x, named by [partOf], to true if a retry does not run it. A retry leaves out settled
// items. If names is not empty, as with `--item acme`, it also leaves out every item that is not in names.
func partsLeftAlone(x *orrerypb.ExecutionRecord, names []string) map[string]bool {
	rows := items.CurrentRows(x)
	chosen, _ := items.FindAll(rows, names) // the command reports wrong names
	alone := map[string]bool{}
	for _, row := range rows {
		isWanted := len(names) == 0 || slices.Contains(chosen, row)
		alone[items.IndexName(row.Index)] = !isWanted || items.StateOf(row).Settled()
	}
	return alone
}

// successWithChangedInput returns a success for the date of old that had the values to which a retry changes those of
// old, or 0. The retry would repeat that success, as when a person has first tried a correction by hand. If old has
// items, the success must have done an item that old has left. If names is not empty, only those items count.
func (l *lookup) successWithChangedInput(old, retry *txn.Execution, names []string) uint64 {
	x, input := old.ExecutionRecord, inputOf(retry)
	if input == 0 || input == inputOf(old) {
		return 0
	}
	left := map[string]bool{}
	for _, row := range items.Filter(items.CurrentRows(x), items.State.Left) {
		left[row.Text] = len(names) == 0 || slices.Contains(names, row.Text)
	}
	isLeft := func(row *orrerypb.ItemRow) bool { return left[row.Text] }
	return l.successAfter(nil, func(other *orrerypb.ExecutionRecord) bool {
		isSameTime := other.Date == x.Date && (x.Occurrence == 0 || other.Occurrence == x.Occurrence)
		if !isSameTime || other.Root == x.Root || inputOf(l.withDefinition(other)) != input {
			return false
		}
		return !items.HasRows(x) || slices.ContainsFunc(items.Rows(other), isLeft)
	})
}
