package owed

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// The functions in this file say where work stands, for [work.Decide]. They only read, and need no more than the
// records of version 8. Work is done if its execution has left an undone record, and that record is gone.

// lookup answers questions about the work of one job.
type lookup struct {
	txn.Query
	job *orrerypb.JobState
	def *defs.Definition
}

// newLookup returns the lookup for the job uid. ok is false if the job is deleted.
func newLookup(q txn.Query, uid uint64) (l lookup, ok bool) {
	j := load.Job(q.KV, uid)
	if j == nil || j.Deleted {
		return lookup{}, false
	}
	return lookup{q, j, q.State.Definition(q.KV, uid, j.Version)}, true
}

// withDefinition pairs a record with its version of the job.
func (l lookup) withDefinition(x *orrerypb.ExecutionRecord) *txn.Execution {
	return &txn.Execution{ExecutionRecord: x, Def: l.State.Definition(l.KV, x.Uid, x.JobVersion)}
}

// StandingOfRetry says where the work stands that a retry of the closed execution x would do. Of the command, it reads
// the values and the items. The result is nil if x has no work left, or its job is deleted.
func StandingOfRetry(q txn.Query, x *orrerypb.ExecutionRecord, command *orrerypb.Repair) *orrerypb.Standing {
	l, ok := newLookup(q, x.Uid)
	hasSucceeded := x.Outcome == uint32(orrery.OutcomeSucceeded) && !MissesMembers(x)
	if !ok || x.Outcome == 0 || hasSucceeded {
		return nil
	}
	old := l.withDefinition(x)
	s := &orrerypb.Standing{Execution: x.Id}
	state, by := l.stateOf(old)
	if state == work.Undone {
		s.Doubt = string(l.doubtOf(x, command.Items))
		state = pick.If(s.Doubt == "", work.Undone, work.InDoubt)
	}
	s.State = string(state)
	s.By = by
	s.NewerSuccess = l.successAfter(x, func(*orrerypb.ExecutionRecord) bool { return true })
	if x.JobVersion == l.job.Version && command.Values == nil {
		return s
	}
	given := wire.ToGiven(cmp.Or(command.Values, x.SharedGiven, x.Given))
	retry := &txn.Execution{Def: l.def, ExecutionRecord: &orrerypb.ExecutionRecord{
		Given: wire.FromGiven(l.def.Job.Params.Declared(given)), Inherited: x.Inherited, Parents: x.Parents,
	}}
	if x.JobVersion != l.job.Version {
		l.compareValues(s, old, retry.ExecutionRecord)
	}
	input := inputOf(retry)
	if state != work.Undone || input == 0 || input == inputOf(old) {
		return s
	}
	if twin := l.successWithInput(x, input, command.Items); twin != 0 {
		s.State = string(work.InDoubt)
		s.Doubt = string(work.SameValues)
		s.By = twin
	}
	return s
}

// successWithInput returns a success for the date of x for which [inputOf] returns input, or 0. A retry of x with such
// values would repeat that success, as when a person has first tried a correction by hand. If x has items, the success
// must have done an item that x has left. If names is not empty, only those items count.
func (l lookup) successWithInput(x *orrerypb.ExecutionRecord, input uint64, names []string) uint64 {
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

// stateOf returns the state of the work that old has not done, and the execution that the state is about, or 0.
func (l lookup) stateOf(old *txn.Execution) (work.State, uint64) {
	x := old.ExecutionRecord
	asRecord := &orrerypb.Undone{
		Owed: true, Date: x.Date, Subject: x.Subject, Occurrence: x.Occurrence, Origin: x.Origin,
		Booking: facts.BookingKeyOf(x), Input: inputOf(old),
	}
	u := l.recordOf(x)
	if u == nil && x.Subject != 0 && isStartedByHand(load.Execution(l.KV, x.Root)) && len(x.Parents) == 0 && !items.HasRows(x) {
		u = oldestWithInput(l.KV, l.job, old) // see retriesOtherWork
		asRecord = cmp.Or(u, asRecord)
	}
	doesIt := func(other *orrerypb.ExecutionRecord) bool { return l.wouldDo(l.withDefinition(other), asRecord) }
	isAtIt := func(open *orrerypb.ExecutionRecord) bool {
		isForIt := x.Owed || open.Repairs != 0 || isStartedByHand(open) // the next due time is no retry of regular work
		return isForIt && (doesIt(open) || l.runsLeftItem(open, old, asRecord) || l.runsLackingMember(open, old))
	}
	if open := l.firstOpen(isAtIt); open != nil {
		return work.UnderWay, open.Id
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
	if success := l.successAfter(x, doesIt); success != 0 {
		return work.Done, success
	}
	wasListed := facts.IsFailure(x.Outcome) || x.Missed || MissesMembers(x)
	isForgotten := !l.job.UndoneKnown || l.job.UndoneDropped > 0 || l.hasFailedBooking(x)
	if x.Owed && wasListed && !isForgotten {
		return work.Done, 0
	}
	return work.Undone, 0
}

// comingFromUpstream returns an open execution of a job before that of x, in a chain that a person has started anew for
// the work of x, or 0. That chain is on its way to the job of x.
func (l lookup) comingFromUpstream(x *orrerypb.ExecutionRecord) uint64 {
	key := work.KeyOf(x)
	key.Origin = 0
	isAnew := func(open *orrerypb.ExecutionRecord) bool {
		return open.Root > x.Id && work.KeyOf(open).Covers(key) && l.Sees(open.Scope) && l.isAskedFor(open)
	}
	before := []lookup{l}
	for i := 0; i < min(len(before), txn.MaxLinked); i++ {
		for _, need := range before[i].def.Job.Needs {
			uid, _ := load.UID(l.KV, need.Job)
			parent, ok := newLookup(l.Query, uid)
			if !ok || slices.ContainsFunc(before, func(known lookup) bool { return known.job.Uid == uid }) {
				continue
			}
			if open := parent.firstOpen(isAnew); open != nil {
				return open.Id
			}
			before = append(before, parent)
		}
	}
	return 0
}

// recordOf returns the undone record for the work of x, or nil. The record may name a later execution.
func (l lookup) recordOf(x *orrerypb.ExecutionRecord) *orrerypb.Undone {
	if x.Owed {
		return load.Undone(l.KV, l.job.Uid, WorkKey(work.KeyOf(x)))
	}
	for _, name := range []string{sharedFailure, SharedMiss} {
		if u := load.Undone(l.KV, l.job.Uid, name); u != nil && u.SinceNs <= x.ClosedNs {
			return u
		}
	}
	return nil
}

// hasFailedBooking reports whether the booking of x still shows its failure, which it does even without a record.
func (l lookup) hasFailedBooking(x *orrerypb.ExecutionRecord) bool {
	key := facts.BookingKeyOf(x)
	return key != "" && HasOpenFailure(load.Booking(l.KV, l.job.Uid, key))
}

// wouldDo reports whether a success of x would do the owed work u.
func (l lookup) wouldDo(x *txn.Execution, u *orrerypb.Undone) bool {
	if work.KeyOf(x).Covers(work.KeyOf(u)) {
		return true
	}
	return !l.def.Job.FansOut() && l.isAskedFor(x.ExecutionRecord) && hasSameInput(x, inputOf(x), u)
}

// isAskedFor is the function of that name, for a query.
func (l lookup) isAskedFor(x *orrerypb.ExecutionRecord) bool {
	if x.Root == x.Id {
		return isStartedByHand(x)
	}
	return isStartedByHand(load.Execution(l.KV, x.Root))
}

// runsLeftItem reports whether an open execution of another chain is to run one of the items that old has left. u
// describes the work of old.
func (l lookup) runsLeftItem(open *orrerypb.ExecutionRecord, old *txn.Execution, u *orrerypb.Undone) bool {
	if !items.HasRows(old.ExecutionRecord) || !sharesItems(l.withDefinition(open), old, u, l.isAskedFor(open)) {
		return false
	}
	open = txn.LoadSlots(l.KV, open)
	toRun := map[string]bool{}
	for _, item := range open.Rerun {
		toRun[item.Text] = true
	}
	for _, member := range open.Members {
		toRun[member] = true
	}
	for i, slot := range open.Slots { // an item that has succeeded counts too, until the end of its execution says so
		row := items.RowOf(open, i, slot)
		toRun[row.Text] = !items.StateOf(row).Left()
	}
	left := items.Filter(items.CurrentRows(old.ExecutionRecord), items.State.Left)
	return slices.ContainsFunc(left, func(row *orrerypb.ItemRow) bool { return toRun[row.Text] })
}

// firstOpen returns the first of the job's newest open executions that fits, or nil.
func (l lookup) firstOpen(fits func(*orrerypb.ExecutionRecord) bool) (found *orrerypb.ExecutionRecord) {
	l.ScanLatest(records.Open.Of(l.job.Uid), func(x *orrerypb.ExecutionRecord) bool {
		if fits(x) {
			found = x
		}
		return found == nil
	})
	return found
}

// successAfter returns the id of the job's latest success that has ended after x and fits, or 0. It only examines the
// latest runs. With a nil x, any success counts.
func (l lookup) successAfter(x *orrerypb.ExecutionRecord, fits func(*orrerypb.ExecutionRecord) bool) (id uint64) {
	if l.job.LastSuccessNs < x.GetClosedNs() {
		return 0
	}
	l.ScanLatest(records.Runs.Of(l.job.Uid), func(other *orrerypb.ExecutionRecord) bool {
		isLater := other.ClosedIndex > x.GetClosedIndex()
		if isLater && other.Outcome == uint32(orrery.OutcomeSucceeded) && l.Sees(other.Scope) && fits(other) {
			id = other.Id
		}
		return id == 0
	})
	return id
}

// IsAllDoneElsewhere reports whether an execution has left some items, and other chains have done all of them since.
func IsAllDoneElsewhere(x *orrerypb.ExecutionRecord) bool {
	return len(x.DoneElsewhere) > 0 && items.Count(items.CurrentRows(x), items.State.Unsettled) == 0
}

// doubtOf returns why the work that x has left may have happened, or "". With names, only those items count.
func (l lookup) doubtOf(x *orrerypb.ExecutionRecord, names []string) work.Doubt {
	if x.Reason == string(orrery.ReasonRestored) {
		return work.BeforeRestore
	}
	chosen, _ := items.FindAll(items.Rows(x), names) // the command reports wrong names
	for _, slot := range x.Slots {
		isItsRow := func(row *orrerypb.ItemRow) bool { return row.Index == slot.Item.GetIndex() }
		doubt := work.DoubtOfSlot(slot, jobs.CallsWithEffect(l.def.Job))
		isWanted := len(names) == 0 || slices.ContainsFunc(chosen, isItsRow)
		if doubt != "" && isWanted && !slices.ContainsFunc(x.DoneElsewhere, isItsRow) {
			return doubt
		}
	}
	isOutdated := (l.def.Job.LatestOnly || items.IsRoll(x)) && l.successAfter(nil, func(other *orrerypb.ExecutionRecord) bool {
		return other.Root > x.Root && other.Date >= x.Date
	}) != 0
	return pick.If(isOutdated || items.IsOvertaken(x, l.job), work.Overtaken, "")
}

// compareValues notes in s how the values of next, an execution of the job's current version, differ from those of old.
// If they do not fit, next fails by itself, and nothing is noted.
func (l lookup) compareValues(s *orrerypb.Standing, old *txn.Execution, next *orrerypb.ExecutionRecord) {
	after, err := values.Of(&l.def.Job, next)
	if err == nil && old.Reason != string(orrery.ReasonParameters) {
		work.CompareValues(s, values.ForClients(old.Def, old.ExecutionRecord), values.Redact(after))
	}
}
