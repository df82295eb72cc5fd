package owed

import (
	"maps"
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
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// The undone work of an execution with items is the items that it has left. Only an item's own success, or a person,
// ends that. The success may come in another chain: o2 fails in the list [o1, o2], and succeeds in the next list,
// [o2, o3]. The first execution then notes o2 in its field DoneElsewhere, so that no repair runs the item again. An item
// that a person marks as done counts like a success.

// settleItems compares the items of the closed execution x with those that other executions have left on the same
// date, and removes the records that have nothing left.
func settleItems(tx *txn.Tx, j *txn.Job, x *txn.Execution, settled *Settled) {
	if x.Progress.GetStarted() == 0 && !marksItems(x) {
		return
	}
	listed, awaited := recordsOnDate(tx, j, x), awaitedExecutions(tx, j, x)
	if len(listed)+len(awaited) == 0 {
		return
	}
	ran := newItemRun(x)
	for _, old := range awaited {
		ran.noteSuccessesIn(tx, old, matchItems(tx, x, old, newRecord(tx, j, old)), settled)
	}
	for _, u := range listed {
		old := tx.Execution(u.Execution)
		if old == nil || !old.Closed() || continuesWork(x, u) || !haveLikeItems(old, x) {
			continue
		}
		isSameWork := matchItems(tx, x, old, u)
		if !slices.Contains(awaited, old) {
			ran.noteSuccessesIn(tx, old, isSameWork, settled)
		}
		switch left := leftRows(old.ExecutionRecord, u); {
		case !ran.hasWholeList(old) && awaitsCollector(tx, j, old):
		case len(left) == 0, ran.owesAll(left, isSameWork):
			settle(tx, j, x, u, settled)
			continue
		}
		keepApart(tx, j, x, old, u)
	}
}

// marksItems reports whether x is the repair with which a person has marked some items as done.
func marksItems(x *txn.Execution) bool {
	return slices.ContainsFunc(x.Others, func(row *orrerypb.ItemRow) bool {
		return items.StateOf(row) == items.Done && row.Execution == x.Id
	})
}

// itemRun has the items of a closed execution, by their texts.
type itemRun struct {
	x         *txn.Execution
	rows      map[string]*orrerypb.ItemRow
	succeeded map[string]*orrerypb.ItemRow // those that x itself has run with success, or marked as done
	results   map[string]*orrerypb.Values  // by [items.Key]
}

func newItemRun(x *txn.Execution) itemRun {
	r := itemRun{
		x:         x,
		rows:      map[string]*orrerypb.ItemRow{},
		succeeded: map[string]*orrerypb.ItemRow{},
		results:   values.ResultsByKey(x.ExecutionRecord),
	}
	for _, row := range items.Rows(x.ExecutionRecord) {
		r.rows[row.Text] = row
		if items.StateOf(row).GoesOn() && row.Execution == x.Id {
			row.Root = x.Root
			r.succeeded[row.Text] = row
		}
	}
	return r
}

// successOf pairs an item that another execution has left with done, which is one of the run's successes.
func (r itemRun) successOf(left, done *orrerypb.ItemRow) itemSuccess {
	return itemSuccess{left, done, r.results[items.Key(r.x.ExecutionRecord, done)]}
}

// noteSuccessesIn records in old which of its unsettled items the run has done: those that are the same work, or linked.
// The latest success of an item counts, because it may be the redo of a wrong one.
func (r itemRun) noteSuccessesIn(tx *txn.Tx, old *txn.Execution, isSameWork itemMatch, settled *Settled) {
	areLinked := matchLinked(tx, r.x, old)
	var successes []itemSuccess
	for _, row := range items.Filter(items.Rows(old.ExecutionRecord), items.State.Unsettled) {
		done := r.succeeded[row.Text]
		if done != nil && (isSameWork(done, row) || areLinked(done, row)) {
			successes = append(successes, r.successOf(row, done))
		}
	}
	if len(successes) == 0 {
		return
	}
	doneBefore := len(old.DoneElsewhere)
	noteDoneElsewhere(old, successes...)
	tx.SaveExecution(old)
	if len(old.DoneElsewhere) > doneBefore && old.RepairedBy != 0 {
		settled.Repaired = append(settled.Repaired, old)
	}
}

// hasWholeList reports whether the run has every item of old, so that the jobs after it see all of them.
func (r itemRun) hasWholeList(old *txn.Execution) bool {
	lacks := func(row *orrerypb.ItemRow) bool { return r.rows[row.Text] == nil }
	return !slices.ContainsFunc(items.Rows(old.ExecutionRecord), lacks)
}

// owesAll reports whether the run has failed in a chain of its own, and has left all the given items too. Its record
// then takes over, so that an order that fails in every list of a night is listed once.
func (r itemRun) owesAll(left []*orrerypb.ItemRow, isSameWork itemMatch) bool {
	isNotOwed := func(row *orrerypb.ItemRow) bool {
		own := r.rows[row.Text]
		return own == nil || items.StateOf(own).Settled() || !isSameWork(own, row)
	}
	return facts.IsFailure(r.x.Outcome) && r.x.Origin != 0 && !r.x.PartOfList && !slices.ContainsFunc(left, isNotOwed)
}

// recordsOnDate returns the undone records of a job that are for the date of x.
func recordsOnDate(tx *txn.Tx, j *txn.Job, x *txn.Execution) []*orrerypb.Undone {
	prefix := datePrefix(x.Date)
	if facts.BookingKeyOf(x.ExecutionRecord) != "" { // a booking is only the same work as itself
		prefix = WorkKey(work.KeyOf(x).OfDate())
	}
	all := undoneWithPrefix(tx.KV, j.JobState, prefix)
	for _, u := range sharedRecords(tx.KV, j.JobState) {
		if u.Date == x.Date {
			all = append(all, u)
		}
	}
	return all
}

// awaitedExecutions returns the closed executions of j for the date of x whose items something still waits for: a repair
// that has no slots yet, or a job that follows the items. Such an execution may have no undone record, because a newer
// failure of the same work replaces it. Only executions with items like those of x count.
func awaitedExecutions(tx *txn.Tx, j *txn.Job, x *txn.Execution) (all []*txn.Execution) {
	ids := slices.Concat(originalsOfWaitingRepairs(tx, j, x.Date), parentsOfIncomplete(tx, j, x))
	slices.Sort(ids)
	isBooking := facts.BookingKeyOf(x.ExecutionRecord) != "" // which is only the same work as itself
	for _, id := range slices.Compact(ids) {
		old := tx.Execution(id)
		if old != nil && old.Uid == j.Uid && old.Closed() && haveLikeItems(old, x) && (!isBooking || old.Subject == x.Subject) {
			all = append(all, old)
		}
	}
	return all
}

// originalsOfWaitingRepairs returns the ids of a job's executions for a date whose repairs have no slots yet.
func originalsOfWaitingRepairs(tx *txn.Tx, j *txn.Job, date int32) (ids []uint64) {
	for _, id := range firstOpenIDs(tx.KV, j.Uid) {
		repair := ExecutionRecord(tx, id)
		if repair.GetRepairs() != 0 && !repair.Redoes && repair.Date == date && !facts.HasSlots(repair) {
			ids = append(ids, repair.Repairs)
		}
	}
	return ids
}

// parentsOfIncomplete returns the ids of the executions of j, in other chains than that of x, from which the listed work
// of a following job lacks items. That work is for the date of x.
func parentsOfIncomplete(tx *txn.Tx, j *txn.Job, x *txn.Execution) (ids []uint64) {
	for _, uid := range FollowersOf(tx, j) {
		for _, u := range recordsOnDate(tx, tx.Job(uid), x) {
			child := ExecutionRecord(tx, u.Execution)
			if child.GetProgress().GetAwaited() > 0 && child.Root != x.Root {
				ids = append(ids, facts.ParentNamed(load.BriefTree(tx.KV, child.Root).GetEnded(), j.Name).GetExecution())
			}
		}
	}
	return ids
}

// haveLikeItems reports whether two executions both have items, or both have members, and belong to one scope.
func haveLikeItems(old, x *txn.Execution) bool {
	return items.HasRows(old.ExecutionRecord) && old.Scope == x.Scope &&
		items.IsRoll(old.ExecutionRecord) == items.IsRoll(x.ExecutionRecord)
}

// itemSuccess is the success of an item in another execution than the one that has left it.
type itemSuccess struct {
	left    *orrerypb.ItemRow // the item in the execution that has left it
	done    *orrerypb.ItemRow // the item in the execution that has done it
	results *orrerypb.Values  // may be nil
}

// noteDoneElsewhere records in old that some of its items have succeeded in other executions. Each success replaces an
// earlier one of that item. The caller saves old.
func noteDoneElsewhere(old *txn.Execution, successes ...itemSuccess) {
	if len(successes) == 0 {
		return
	}
	isNew := map[uint32]bool{}
	for _, s := range successes {
		isNew[s.left.Index] = true
	}
	old.DoneElsewhere = slices.DeleteFunc(old.DoneElsewhere, func(row *orrerypb.ItemRow) bool { return isNew[row.Index] })
	old.Carried = maps.Clone(old.Carried) // the execution that old repairs may share the map
	for _, s := range successes {
		old.DoneElsewhere = append(old.DoneElsewhere, &orrerypb.ItemRow{
			Index: s.left.Index, Text: s.left.Text,
			State: s.done.State, Execution: s.done.Execution, Slot: s.done.Slot, Member: s.done.Member,
			Root: pick.If(s.done.Root != old.Root, s.done.Root, 0),
		})
		key := items.Key(old.ExecutionRecord, s.left)
		if s.results == nil {
			delete(old.Carried, key)
			continue
		}
		if old.Carried == nil {
			old.Carried = map[string]*orrerypb.Values{}
		}
		old.Carried[key] = s.results
		old.ByMember = true
	}
}

// NoteDoneMeanwhile records in the closing repair x which of its remaining items other chains have done: while x was
// open, or before, if a person has asked x to repeat them. Those chains have noted their successes in the execution that
// x repairs.
func NoteDoneMeanwhile(tx *txn.Tx, x *txn.Execution) {
	old := ExecutionRecord(tx, x.Repairs)
	if len(old.GetDoneElsewhere()) == 0 || x.Redoes {
		return
	}
	isOwed := func(s items.State) bool { return s.Left() || s == items.Awaited }
	noted := slices.Clone(old.DoneElsewhere)
	items.Sort(noted)
	var successes []itemSuccess
	for _, row := range items.Filter(items.CurrentRows(x.ExecutionRecord), isOwed) {
		if done := items.Match(noted, row.Index, row.Text); done != nil {
			successes = append(successes, itemSuccess{row, done, old.Carried[items.Key(old, row)]})
		}
	}
	noteDoneElsewhere(x, successes...)
}

// NoteLateSuccess records in a repair that an item needs no further run, because its lost attempt in slot i of the earlier
// execution x has succeeded after all. It does nothing, and returns false, if the repair has no items, or has settled
// that item itself.
func NoteLateSuccess(tx *txn.Tx, repair, x *txn.Execution, i int, result *orrerypb.Result) (noted bool) {
	if x.Progress == nil || !haveLikeItems(repair, x) {
		return false
	}
	done := items.RowOf(x.ExecutionRecord, i, x.Slots[i])
	done.State = string(items.Succeeded)
	isLeft := func(row *orrerypb.ItemRow) bool { return row.Index == done.Index && items.StateOf(row).Left() }
	if repair.Closed() && !slices.ContainsFunc(items.CurrentRows(repair.ExecutionRecord), isLeft) {
		return false
	}
	var results *orrerypb.Values
	if len(result.Results) > 0 {
		results = &orrerypb.Values{Plain: result.Results, Sealed: result.Handed.GetSealed()}
	}
	noteDoneElsewhere(repair, itemSuccess{done, done, results})
	tx.SaveExecution(repair)
	return true
}

// leftRows returns the items that the undone record u stands for now. x is its execution.
func leftRows(x *orrerypb.ExecutionRecord, u *orrerypb.Undone) []*orrerypb.ItemRow {
	return items.Filter(items.CurrentRows(x), func(s items.State) bool {
		return s.Left() || s == items.Awaited || (s == items.Away && (u.Reason == items.ReasonAway || x.Completes))
	})
}

// awaitsCollector reports whether old has done some items itself, and a job that runs once for all of them has not run
// because of the others. After a cancel, neither has a job that follows the items. The record of old then stays until a
// person continues the chain, even if no item is left.
func awaitsCollector(tx *txn.Tx, j *txn.Job, old *txn.Execution) bool {
	if old.Outcome == uint32(execution.OutcomeSucceeded) || items.Count(items.Rows(old.ExecutionRecord), items.State.GoesOn) == 0 {
		return false
	}
	return slices.ContainsFunc(load.ChildIDs(tx.KV, j.Name), func(uid uint64) bool {
		child := tx.Job(uid)
		hasFollowed := job.Followed(&child.Def.Job) == j.Name && old.Outcome != uint32(execution.OutcomeCancelled)
		return facts.IsEnabled(child.JobState) && needsSuccessOf(child.Def, j.Name) && !hasFollowed
	})
}

// keepApart gives the owed record u, of old, a key of its own if x has the same key but lacks some of its items, as
// after an edit of the list. A failure of x would otherwise replace the record, and those items would be forgotten.
func keepApart(tx *txn.Tx, j *txn.Job, x, old *txn.Execution, u *orrerypb.Undone) {
	if x.Outcome == uint32(execution.OutcomeSucceeded) || work.KeyOf(x) != work.KeyOf(u) || !lacksItems(tx, x, u) {
		return
	}
	RemoveUndone(tx, j, WorkKeyOf(u))
	old.Origin = old.Root
	u.Origin = old.Root
	PutUndone(tx, j, u)
}

// lacksItems reports whether the owed record u has items left that are not in the list of x. Members do not count: one
// that is no longer in a roll has left the fleet.
func lacksItems(tx *txn.Tx, x *txn.Execution, u *orrerypb.Undone) bool {
	if !u.Owed || continuesWork(x, u) || !x.Progress.GetItems() {
		return false
	}
	old := ExecutionRecord(tx, u.Execution)
	if items.IsRoll(old) {
		return false
	}
	has := newItemRun(x).rows
	return slices.ContainsFunc(leftRows(old, u), func(row *orrerypb.ItemRow) bool { return has[row.Text] == nil })
}
