package owed

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// Two chains can have an item of the same name. This file decides whether the two are one piece of work.

// itemMatch reports whether the item own of one execution is the same work as the item row of an older one. The two
// have the same name.
type itemMatch func(own, row *orrerypb.ItemRow) bool

// matchItems compares the items of the closed execution x with those of old, which has left the record u. If each item
// of old takes its own results from the parent, the values of each item decide.
func matchItems(tx *txn.Tx, x, old *txn.Execution, u *orrerypb.Undone) itemMatch {
	byHand := isAskedFor(tx, x)
	areAllShared := sharesItems(x, old, u, byHand)
	if areAllShared || !byHand || !takesItemResults(old) || !mayStandFor(x, old, u) {
		return func(_, _ *orrerypb.ItemRow) bool { return areAllShared }
	}
	return func(own, row *orrerypb.ItemRow) bool {
		input := inputOfItem(x, own)
		return input != 0 && input == inputOfItem(old, row)
	}
}

// sharesItems reports whether every item of x is the same work as the item of that name in old, which has left the record
// u. Either the key of x covers that of old, or the commands see the same values. byHand says that a person has started
// the chain of x.
func sharesItems(x, old *txn.Execution, u *orrerypb.Undone, byHand bool) bool {
	switch {
	case work.KeyOf(x).Covers(work.KeyOf(old)):
		return true
	case !mayStandFor(x, old, u), inputOf(x) != u.Input, takesItemResults(old):
		return false
	}
	return byHand || (old.Subject == x.Subject && !takesResult(x))
}

// mayStandFor reports whether x can do work of old, which has left the record u, if their values are equal. It must be for
// the same date and due time, and their chains must have begun with the same values.
func mayStandFor(x, old *txn.Execution, u *orrerypb.Undone) bool {
	switch {
	case old.Date != x.Date, old.Occurrence != 0 && old.Occurrence != x.Occurrence:
		return false
	case old.Subject == x.Subject:
		return true
	}
	hasSameRoot := len(x.Parents) == 0 || maps.Equal(x.Inherited.GetPlain(), old.Inherited.GetPlain())
	return hasSameRoot && u.Booking == ""
}

// takesItemResults reports whether each item of x gets values of its own from the parent that x follows.
func takesItemResults(x *txn.Execution) bool {
	if x.Def == nil {
		return len(x.Parents) > 0
	}
	j := &x.Def.Job
	parent := values.FollowedParent(j, x.Parents)
	return parent != nil && len(job.SharedParams(j, wire.ToGiven(x.Given), wire.ToParent(parent))) < len(j.Params)
}

// matchLinked finds the items of x and of old that are one piece of work, whatever the keys of the two chains: x is a
// catch-up for which old stands in, or both have the item from the same success of the parent job.
func matchLinked(tx *txn.Tx, x, old *txn.Execution) itemMatch {
	if slices.Contains(x.ItemRuns, old.Root) {
		return func(_, _ *orrerypb.ItemRow) bool { return true }
	}
	handedOver := handedOverFrom(tx, old)
	return func(own, row *orrerypb.ItemRow) bool {
		from, oldFrom := takenFrom(x, own), takenFrom(old, row)
		if items.StateOf(row) == items.Awaited {
			oldFrom = cmp.Or(handedOver[row.Text], oldFrom)
		}
		return cmp.Or(from, oldFrom) != 0 && cmp.Or(from, x.Root) == cmp.Or(oldFrom, old.Root)
	}
}

// takenFrom returns the root of the other chain in which the parent job has done an item that has a slot in the closed
// execution x, or 0.
func takenFrom(x *txn.Execution, row *orrerypb.ItemRow) uint64 {
	return items.SlotOf(x.ExecutionRecord, row).GetItem().GetSource().GetRoot()
}

// handedOverFrom returns the items that the parent job of old has done in other chains: the root of that chain, by the
// item's text. An item for which old has only waited has moved to that chain as a whole. The result is nil if old awaits
// no item.
func handedOverFrom(tx *txn.Tx, old *txn.Execution) map[string]uint64 {
	if old.Def == nil || items.Count(old.Others, items.Awaited.Is) == 0 {
		return nil
	}
	followed := values.FollowedParent(&old.Def.Job, old.Parents).GetJob()
	parent := ExecutionRecord(tx, facts.ParentNamed(load.BriefTree(tx.KV, old.Root).GetEnded(), followed).GetExecution())
	roots := map[string]uint64{}
	for _, done := range slices.Backward(parent.GetDoneElsewhere()) { // if a list has an item twice, the first counts
		roots[done.Text] = cmp.Or(done.Root, ExecutionRecord(tx, done.Execution).GetRoot())
	}
	return roots
}
