package owed

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A run on all members succeeds without those that are away, and their part of the work stays undone. A roll has a row
// for each of them. Any other execution names them in its field Lacking.

// MissesMembers reports whether a closed execution has left members out, because they were away when it started, and
// has not run on them since.
func MissesMembers(x *orrerypb.ExecutionRecord) bool {
	return len(x.Lacking) > 0 || items.Count(x.Others, items.Away.Is) > 0
}

// MissedMembers returns the members in x.Lacking that need attention: all but the remote workers whose absence is
// expected, such as laptops.
func MissedMembers(tx *txn.Tx, x *txn.Execution) []*orrerypb.Item {
	return slices.DeleteFunc(slices.Clone(x.Lacking), func(m *orrerypb.Item) bool {
		w := auth.LoadWorker(tx.KV, m.Text)
		awayFor := max(0, tx.At-cmp.Or(w.GetAwaySinceNs(), tx.At))
		return w.GetForgetAfterNs() > 0 || awayFor < w.GetAwayUpToNs()
	})
}

// trackAwayMembers records a miss for a successful execution that has left out members which were away, so that the
// work on those members is not forgotten. since is the result of [leftOutSince].
func trackAwayMembers(tx *txn.Tx, j *txn.Job, x *txn.Execution, since int64) {
	if !MissesMembers(x.ExecutionRecord) || x.Gone {
		return
	}
	u := newRecord(tx, j, x)
	switch {
	case len(x.Lacking) == 0:
		u.Reason = items.ReasonAway
	case len(MissedMembers(tx, x)) == 0:
		return
	default:
		u.Reason = items.ReasonLeftOut
		u.SinceNs = cmp.Or(since, u.SinceNs)
	}
	mergeRecord(tx, j, u)
}

// leftOutSince returns since when the runs that x makes up for have left members out, or 0. While a member is drained,
// a frequent job thus has one lasting problem, which a person can acknowledge, and not a new one with each run.
func leftOutSince(tx *txn.Tx, j *txn.Job, x *txn.Execution) int64 {
	if len(x.Lacking) == 0 {
		return 0
	}
	for _, u := range affectedRecords(tx, j, x) {
		if u.Reason == items.ReasonLeftOut && doesWork(x, u) {
			return u.SinceNs
		}
	}
	return 0
}

// settleMembers takes the members on which the closed execution x has succeeded off the lists of other executions for
// the same work, as after `job run --item web3`. It removes the records that have no member left.
func settleMembers(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if x.Progress != nil {
		return
	}
	if x.PartOfList && len(x.Members) > 0 { // there is no record if every absence was expected
		for _, id := range load.AllClosedIDs(tx.KV, j.Uid) {
			noteCaughtUp(tx, tx.Execution(id), x)
		}
	}
	if j.Undone == 0 || j.Def.Job.Placement(tx.State.Config()).Targets != placement.TargetsAll {
		return
	}
	for _, u := range recordsOnDate(tx, j, x) {
		old := tx.Execution(u.Execution)
		if old == nil || old.RepairedBy != 0 {
			continue
		}
		noteCaughtUp(tx, old, x)
		hasCaughtUp := u.Reason == items.ReasonLeftOut && len(MissedMembers(tx, old)) == 0
		if hasCaughtUp || doesMembersOf(tx, x, old) {
			RemoveUndone(tx, j, WorkKeyOf(u))
		}
	}
}

// noteCaughtUp removes from old.Lacking the members on which x has done the work of old.
func noteCaughtUp(tx *txn.Tx, old, x *txn.Execution) {
	if old == nil || len(old.Lacking) == 0 || old.RepairedBy != 0 || !sharesMembers(x, old, isAskedFor(tx, x)) {
		return
	}
	old.Lacking = slices.DeleteFunc(old.Lacking, func(m *orrerypb.Item) bool { return hasDoneMember(x, m.Text) })
	tx.SaveExecution(old)
}

func hasDoneMember(x *txn.Execution, member string) bool {
	return slices.ContainsFunc(x.Slots, func(s *orrerypb.SlotRecord) bool {
		return s.Member == member && s.Outcome == uint32(execution.OutcomeSucceeded)
	})
}

// isForSomeMembers reports whether a person has started an execution, other than a roll, for chosen members.
func isForSomeMembers(x *txn.Execution) bool {
	return x.PartOfList && len(x.Parents) == 0 && len(x.Members) > 0 && x.Def != nil && !x.FansOut()
}

// doesMembersOf reports whether old was for chosen members, and x, which has another key, has done its work on them.
func doesMembersOf(tx *txn.Tx, x, old *txn.Execution) bool {
	isLeft := func(member string) bool { return !hasDoneMember(x, member) }
	return isForSomeMembers(old) && old.Subject != x.Subject && !slices.ContainsFunc(old.Members, isLeft) &&
		sharesMembers(x, old, x.Completes || isAskedFor(tx, x))
}

// sharesMembers reports whether x is later than old, and does the work of old on each of its own members.
// byHand says that a person has started the chain of x.
func sharesMembers(x, old *txn.Execution, byHand bool) bool {
	return old.Id < x.Id && old.Scope == x.Scope &&
		sharesItems(x, old, &orrerypb.Undone{Input: inputOf(old)}, byHand)
}

// runsLackingMember reports whether an open execution for chosen members is to run on one that old lacks.
func (l *lookup) runsLackingMember(open *orrerypb.ExecutionRecord, old *txn.Execution) bool {
	isChosen := func(m *orrerypb.Item) bool { return slices.Contains(open.Members, m.Text) }
	return slices.ContainsFunc(old.Lacking, isChosen) && sharesMembers(l.withDefinition(open), old, l.isAskedFor(open))
}
