package owed

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// namedItems is how many repeated items a standing names.
const namedItems = 5

// OfRun says where the work stands that a manual run of the job uid would do. The result is nil if nothing is known
// against the run. A success counts only if a person has chosen the date: running a job twice a day is ordinary.
func (all Standings) OfRun(uid uint64, command *orrerypb.Manual) *orrerypb.Standing {
	l, ok := all.lookUp(uid)
	if !ok {
		return nil
	}
	run := &txn.Execution{Def: l.def, ExecutionRecord: &orrerypb.ExecutionRecord{
		Cause: uint32(execution.CauseManual), Date: command.Date, OwnDate: command.OwnDate, Given: command.Values,
	}}
	run.Subject = subjectOf(run)
	policy := defs.OverlapOf(l.def)
	if defs.IsDkronCompatible(l.def) {
		policy = job.OverlapAllow // its manual runs ignore the policy
	}
	isAtIt := func(x *orrerypb.ExecutionRecord) bool {
		skipsRun := policy == job.OverlapSkip && x.Ready && x.Repairs == 0 // the answer to the run says that
		return l.isRetrying(x, run) && !skipsRun
	}
	if open := l.firstOpen(run.Date, isAtIt); open != nil {
		takesOver := mayRetry(l.withDefinition(open)) && (hasFailedSlot(open) || !facts.HasSlots(open))
		if len(command.Items) > 0 && open.Progress == nil && facts.HasSlots(open) {
			takesOver = false // a run for some members takes over only from a roll
		}
		replaces := len(command.Items) == 0 && isReplacedBy(open, run)
		replaces = replaces || (policy == job.OverlapReplace && waitsForMember(open) && !takesOver)
		return &orrerypb.Standing{State: string(work.UnderWay), By: open.Id, TakesOver: takesOver, Replaces: replaces}
	}
	old := l.undoneFor(run)
	if old == nil && len(command.Items) == 0 {
		return cmp.Or(l.repeatsDownstream(run), l.repeatsDate(run))
	}
	if old == nil {
		return nil
	}
	s := &orrerypb.Standing{Execution: old.Id, Doubts: doubtAbout(l.doubtOf(old, command.Items))}
	s.State = string(pick.If(len(s.Doubts) == 0, work.Undone, work.InDoubt))
	noteRepeatedItems(s, old, command.Items)
	if len(old.Parents) > 0 || old.JobVersion != l.job.Version {
		l.compareValues(s, l.withDefinition(old), run.ExecutionRecord)
	}
	return s
}

// OfBooking says where the work stands that a person may mean a booking of the job uid to do: work with the same values,
// which no booking has left, and which waits for a retry. The result is nil if the job's latest open executions and
// undone records have none. Dates are not compared, since a booking for 06:00 may be meant for last night's failure.
func (all Standings) OfBooking(uid uint64, given *orrerypb.Values) (s *orrerypb.Standing) {
	l, ok := all.lookUp(uid)
	if !ok {
		return nil
	}
	input := inputOf(&txn.Execution{Def: l.def, ExecutionRecord: &orrerypb.ExecutionRecord{Given: given}})
	isMeant := func(x *orrerypb.ExecutionRecord) bool {
		if x == nil || facts.BookingKeyOf(x) != "" || !l.Sees(x.Scope) {
			return false
		}
		return x.Subject == 0 || inputOf(l.withDefinition(x)) == input
	}
	l.ScanLatest(records.Open.Of(uid), func(open *orrerypb.ExecutionRecord) bool {
		if hasFailedSlot(open) && isMeant(open) {
			s = &orrerypb.Standing{State: string(work.UnderWay), Execution: open.Id, By: open.Id}
		}
		return s == nil
	})
	left := txn.MaxInspected
	load.ScanUndone(l.KV, uid, func(u *orrerypb.Undone) bool {
		if s == nil && u.Reason != work.ReasonOutdated && isMeant(load.Execution(l.KV, u.Execution)) {
			s = &orrerypb.Standing{State: string(work.Undone), Execution: u.Execution}
		}
		left--
		return s == nil && left > 0
	})
	return s
}

// repeatsDate returns the standing Done if a person has chosen the date of run, and the recent history has a success
// for that date and the same values. Otherwise it returns nil.
func (l *lookup) repeatsDate(run *txn.Execution) (s *orrerypb.Standing) {
	left := pick.If(run.OwnDate, schedule.MaxFires, 0) // as many as one backfill adds
	l.KV.ScanDown(records.Runs.Of(l.job.Uid), "", func(key, _ string) bool {
		if left == 0 {
			return false
		}
		left--
		x := load.Execution(l.KV, records.LastNumber(key))
		if x.Outcome == uint32(execution.OutcomeSucceeded) && work.KeyOf(x).Covers(work.KeyOf(run)) && l.Sees(x.Scope) {
			s = &orrerypb.Standing{State: string(work.Done), By: x.Id}
		}
		return s == nil
	})
	return s
}

// noteRepeatedItems adds to s the items that have succeeded in old, and that a new run would run again. With chosen, the
// run has only those items.
func noteRepeatedItems(s *orrerypb.Standing, old *orrerypb.ExecutionRecord, chosen []string) {
	rows := items.CurrentRows(old)
	if !items.HasRows(old) { // each member of a run on several counts as an item
		for i, slot := range old.Slots {
			rows = append(rows, items.RowOf(old, i, slot))
		}
	}
	for _, row := range items.Filter(rows, items.State.GoesOn) {
		if len(chosen) > 0 && !slices.Contains(chosen, row.Text) {
			continue
		}
		s.RepeatedCount++
		if len(s.RepeatedItems) < namedItems {
			s.RepeatedItems = append(s.RepeatedItems, row.Text)
		}
	}
}

// repeatsDownstream returns the standing of the nearest job after l's job that has done only some of its items for the
// work of run, or nil. A new chain may hand that job the same list.
func (l *lookup) repeatsDownstream(run *txn.Execution) *orrerypb.Standing {
	for _, later := range l.laterJobs() {
		u := OwnUndone(l.KV, later.job, work.KeyOf(run))
		if old := load.Execution(l.KV, u.GetExecution()); old != nil && u.Occurrence == 0 &&
			u.Reason != work.ReasonOutdated && l.Sees(u.Scope) {
			s := &orrerypb.Standing{State: string(work.Undone), Execution: old.Id}
			noteRepeatedItems(s, old, nil)
			if s.RepeatedCount > 0 {
				return s
			}
		}
	}
	return nil
}

// isRetrying reports whether the open execution x is for the same work as a new run, and is more than a regular run: it
// has values or a date of its own, tries again after a failure, or still waits for a member.
func (l *lookup) isRetrying(x *orrerypb.ExecutionRecord, run *txn.Execution) bool {
	isSpecial := x.Subject != 0 || x.OwnDate || x.Repairs != 0 || hasFailedSlot(x) || waitsForMember(x)
	return isSpecial && l.Sees(x.Scope) && l.wouldDo(run, asOwedRecord(l.KV, l.withDefinition(x)))
}

// waitsForMember reports whether an open execution starts once it finds a member. A manual execution counts only if it
// has found none in time, since a script that starts a job twice in a row wants two runs.
func waitsForMember(x *orrerypb.ExecutionRecord) bool {
	hasItsTurn := x.Ready && execution.CauseKind(x.Cause) != execution.CauseManual
	return !facts.HasSlots(x) && (hasItsTurn || execution.Reason(x.Reason) == execution.ReasonUnplaced)
}

// hasFailedSlot reports whether an open execution has got an automatic retry, or waits for one.
func hasFailedSlot(x *orrerypb.ExecutionRecord) bool {
	return slices.ContainsFunc(x.Slots, hasFailedBefore) || x.Progress.GetBackoff() > 0
}

// undoneFor returns the latest execution that has left work undone which a new run is probably meant to do, or nil. That
// work has the run's date. It was also given the same values as the run, or its command would see the same values.
func (l *lookup) undoneFor(run *txn.Execution) *orrerypb.ExecutionRecord {
	input := inputOf(run)
	near := append(undoneLike(l.KV, l.job, run, input), sharedRecords(l.KV, l.job)...)
	slices.SortStableFunc(near, func(a, b *orrerypb.Undone) int { return cmp.Compare(a.AtNs, b.AtNs) })
	for _, u := range slices.Backward(near) {
		isMeant := u.Date == run.Date && u.Occurrence == 0 && (u.Subject == run.Subject || hasSameInput(run, input, u))
		if !isMeant || IsOfBoot(u) || u.Reason == work.ReasonOutdated || !l.Sees(u.Scope) {
			continue
		}
		if old := load.Execution(l.KV, u.Execution); old != nil {
			return old
		}
	}
	return nil
}
