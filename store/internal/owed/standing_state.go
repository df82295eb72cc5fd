package owed

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// stateOf returns the state of the work that old has not done, and the execution that the state is about, or 0. With
// names, an open execution that runs only other items does not count.
func (l *lookup) stateOf(old *txn.Execution, names []string) (work.State, uint64) {
	x := old.ExecutionRecord
	if x.RepairedBy != 0 {
		return l.stateOfRepair(x, names)
	}
	if x.DoneBy != 0 {
		return work.Done, x.DoneBy
	}
	asRecord := asOwedRecord(l.KV, old)
	u := l.recordOf(x)
	if u == nil && x.Subject != 0 && work.IsStartedByHand(load.Execution(l.KV, x.Root)) && len(x.Parents) == 0 && !items.HasRows(x) {
		u = oldestWithInput(l.KV, l.job, old) // see retriesOtherWork
		asRecord = cmp.Or(u, asRecord)
	}
	doesIt := func(other *orrerypb.ExecutionRecord) bool {
		if IsOfBoot(u) {
			return runsOnMemberOf(other, u)
		}
		return l.wouldDo(l.withDefinition(other), asRecord)
	}
	isAtIt := func(open *orrerypb.ExecutionRecord) bool {
		isForIt := x.Owed || open.Repairs != 0 || work.IsStartedByHand(open) // the next due time is no retry of regular work
		return isForIt && (doesIt(open) || l.runsLeftItem(open, old, asRecord, names) || l.runsLackingMember(open, old))
	}
	if open := l.firstOpen(x.Date, isAtIt); open != nil {
		return work.UnderWay, open.Id
	}
	if id := l.followingElsewhere(x); id != 0 {
		return work.UnderWay, id
	}
	if IsAllDoneElsewhere(x) {
		return work.Done, x.DoneElsewhere[len(x.DoneElsewhere)-1].Execution
	}
	switch {
	case u != nil && u.Execution > x.Id && u.Date == x.Date && items.HasRows(x) && (u.Chained || len(x.Parents) == 0):
		return work.Continued, u.Execution
	case u != nil:
		coming := l.comingFromUpstream(x)
		return pick.If(coming == 0, work.Undone, work.UnderWay), coming
	case x.Dismissed:
		return work.LetGo, 0
	}
	// DoneBy is missing in a state of version 8, and if the record named a later failure.
	if success := l.successAfter(x, doesIt); success != 0 {
		return work.Done, success
	}
	wasListed := facts.IsFailure(x.Outcome) || x.Missed || MissesMembers(x)
	isForgotten := l.job.UndoneDropped > 0 || l.hasFailedBooking(x)
	if x.Owed && wasListed && !isForgotten {
		return work.Done, 0
	}
	return work.Undone, 0
}

// followingElsewhere returns an open execution of a later job in a chain that has done items of x, or 0. Until it has
// ended, a repair of x would hand those items to that job a second time.
func (l *lookup) followingElsewhere(x *orrerypb.ExecutionRecord) uint64 {
	roots := map[uint64]bool{}
	for _, id := range slices.Sorted(maps.Keys(doersOfItems(x))) {
		roots[load.Execution(l.KV, id).GetRoot()] = true
	}
	delete(roots, x.Root)
	if len(roots) == 0 {
		return 0
	}
	for _, later := range l.laterJobs() {
		open := later.firstOpen(x.Date, func(open *orrerypb.ExecutionRecord) bool { return roots[open.Root] })
		if open != nil && job.Followed(&later.def.Job) != "" {
			return open.Id
		}
	}
	return 0
}

// doersOfItems returns the ids of the other executions that have done items which x has left.
func doersOfItems(x *orrerypb.ExecutionRecord) map[uint64]bool {
	ids := map[uint64]bool{}
	for _, row := range x.DoneElsewhere {
		ids[row.Execution] = true
	}
	return ids
}

// stateOfRepair is stateOf for an execution that has a repair. The work stands as the last repair has left it.
func (l *lookup) stateOfRepair(x *orrerypb.ExecutionRecord, names []string) (work.State, uint64) {
	repair := load.Execution(l.KV, x.RepairedBy)
	switch {
	case repair.GetUid() != x.Uid || repair.Id <= x.Id: // the repair has left the history
		if u := l.recordOf(x); u != nil {
			return work.Continued, u.Execution
		}
		return work.Done, 0
	case repair.Outcome == 0:
		return work.UnderWay, repair.Id
	case repair.Outcome == uint32(execution.OutcomeSucceeded):
		return work.Done, repair.Id
	}
	state, by := l.stateOf(l.withDefinition(repair), names)
	if state == work.Undone {
		return work.Continued, repair.Id
	}
	return state, by
}

// asOwedRecord describes the work of an execution in the form of an undone record, to compare other runs with it.
func asOwedRecord(t *kv.Tx, x *txn.Execution) *orrerypb.Undone {
	u := &orrerypb.Undone{
		Owed: true, Date: x.Date, Subject: x.Subject, Occurrence: x.Occurrence, Origin: x.Origin,
		Booking: facts.BookingKeyOf(x.ExecutionRecord), Input: inputOf(x),
	}
	if len(x.Parents) > 0 && x.Subject != 0 { // it does the work of the booking that began its chain, if any
		u.Booking = facts.BookingKeyOf(load.Execution(t, x.Root))
	}
	return u
}

// comingFromUpstream returns an open execution of a job before that of x, in a chain that a person has started anew for
// the work of x or has redone, or 0. That chain is on its way to the job of x.
func (l *lookup) comingFromUpstream(x *orrerypb.ExecutionRecord) uint64 {
	key := work.KeyOf(x)
	key.Origin = 0
	isAnew := func(open *orrerypb.ExecutionRecord) bool {
		if open.Root == x.Root {
			return open.Redoes || !slices.Contains(load.BriefTree(l.KV, x.Root).GetDecided(), x.Uid)
		}
		return open.Root > x.Id && work.KeyOf(open).Covers(key) && l.Sees(open.Scope) && l.isAskedFor(open)
	}
	for _, parent := range l.earlierJobs() {
		if open := parent.firstOpen(x.Date, isAnew); open != nil {
			return open.Id
		}
	}
	return 0
}

// recordOf returns the undone record for the work of x, or nil. The record may name a later execution.
func (l *lookup) recordOf(x *orrerypb.ExecutionRecord) *orrerypb.Undone {
	if x.Owed {
		for _, u := range owedBoots(l.KV, l.job, work.KeyOf(x)) {
			if u.Execution == x.Id || (execution.CauseKind(x.Cause) == execution.CauseBoot && runsOnMemberOf(x, u)) {
				return u
			}
		}
		return load.Undone(l.KV, l.job.Uid, WorkKey(work.KeyOf(x)))
	}
	var found *orrerypb.Undone
	for _, u := range sharedRecords(l.KV, l.job) {
		switch {
		case u.SinceNs > x.ClosedNs:
		case !IsOfBoot(u):
			found = cmp.Or(found, u)
		case u.Execution == x.Id, runsOnMemberOf(x, u):
			return u
		}
	}
	return found
}

// hasFailedBooking reports whether the booking of x still shows its failure, which it does even without a record.
func (l *lookup) hasFailedBooking(x *orrerypb.ExecutionRecord) bool {
	key := facts.BookingKeyOf(x)
	return key != "" && HasOpenFailure(load.Booking(l.KV, l.job.Uid, key))
}

// wouldDo reports whether a success of x would do the owed work u.
func (l *lookup) wouldDo(x *txn.Execution, u *orrerypb.Undone) bool {
	if IsOfBoot(u) {
		return runsOnMemberOf(x.ExecutionRecord, u)
	}
	if work.KeyOf(x).Covers(work.KeyOf(u)) {
		return true
	}
	return !l.def.Job.FansOut() && l.isAskedFor(x.ExecutionRecord) && hasSameInput(x, inputOf(x), u)
}

// isAskedFor is the function of that name, for a query.
func (l *lookup) isAskedFor(x *orrerypb.ExecutionRecord) bool {
	if x.Root == x.Id {
		return work.IsStartedByHand(x)
	}
	return work.IsStartedByHand(load.Execution(l.KV, x.Root))
}

// runsLeftItem reports whether an open execution of another chain is to run one of the items that old has left. u
// describes the work of old. With names, only those items count.
func (l *lookup) runsLeftItem(open *orrerypb.ExecutionRecord, old *txn.Execution, u *orrerypb.Undone, names []string) bool {
	if !items.HasRows(old.ExecutionRecord) || !sharesItems(l.withDefinition(open), old, u, l.isAskedFor(open)) {
		return false
	}
	alone := partsLeftAlone(old.ExecutionRecord, names)
	left := items.Filter(items.CurrentRows(old.ExecutionRecord), items.State.Left)
	left = slices.DeleteFunc(left, func(row *orrerypb.ItemRow) bool { return alone[items.IndexName(row.Index)] })
	return l.runsAnyOf(open, left)
}

// runsAnyOf reports whether an execution has done one of some items, or is to run one.
func (l *lookup) runsAnyOf(x *orrerypb.ExecutionRecord, rows []*orrerypb.ItemRow) bool {
	if x.Outcome == 0 {
		x = txn.LoadSlots(l.KV, proto.CloneOf(x)) // the lookup shares its records
	}
	toRun := map[string]bool{}
	for _, item := range x.Rerun {
		toRun[item.Text] = true
	}
	for _, member := range x.Members {
		toRun[member] = true
	}
	for i, slot := range x.Slots { // an item that has succeeded counts too, until the end of its execution says so
		row := items.RowOf(x, i, slot)
		toRun[row.Text] = !items.StateOf(row).Left()
	}
	return slices.ContainsFunc(rows, func(row *orrerypb.ItemRow) bool { return toRun[row.Text] })
}
