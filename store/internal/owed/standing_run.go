package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// namedItems is how many repeated items a standing names.
const namedItems = 5

// StandingOfRun says where the work stands that a manual run of the job uid would do. The result is nil if no execution
// has left that work undone or is retrying it.
func StandingOfRun(q txn.Query, uid uint64, command *orrerypb.Manual) *orrerypb.Standing {
	l, ok := newLookup(q, uid)
	if !ok {
		return nil
	}
	run := &txn.Execution{Def: l.def, ExecutionRecord: &orrerypb.ExecutionRecord{
		Cause: uint32(orrery.CauseManual), Date: command.Date, Given: command.Values,
	}}
	run.Subject = subjectOf(run)
	if open := l.firstOpen(func(x *orrerypb.ExecutionRecord) bool { return l.isRetrying(x, run) }); open != nil {
		return &orrerypb.Standing{State: string(work.UnderWay), By: open.Id}
	}
	old := l.undoneFor(run)
	if old == nil && len(command.Items) == 0 {
		return l.repeatsDownstream(run)
	}
	if old == nil {
		return nil
	}
	s := &orrerypb.Standing{Execution: old.Id, Doubt: string(l.doubtOf(old, command.Items))}
	if work.Doubt(s.Doubt) == work.Overtaken { // a new run undoes nothing
		s.Doubt = ""
	}
	s.State = string(pick.If(s.Doubt == "", work.Undone, work.InDoubt))
	noteRepeatedItems(s, old, command.Items)
	if len(old.Parents) > 0 {
		l.compareValues(s, l.withDefinition(old), run.ExecutionRecord)
		s.Edited = nil
	}
	return s
}

// noteRepeatedItems adds to s the items that have succeeded in old, and that a new run would run again. With chosen, the
// run has only those items.
func noteRepeatedItems(s *orrerypb.Standing, old *orrerypb.ExecutionRecord, chosen []string) {
	for _, row := range items.Filter(items.CurrentRows(old), items.State.GoesOn) {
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
func (l lookup) repeatsDownstream(run *txn.Execution) *orrerypb.Standing {
	after := load.ChildIDs(l.KV, l.job.Name)
	for i := 0; i < min(len(after), txn.MaxLinked); i++ {
		child := load.Job(l.KV, after[i])
		u := OwnUndone(l.KV, child, work.KeyOf(run))
		if old := load.Execution(l.KV, u.GetExecution()); old != nil && u.Occurrence == 0 && l.Sees(u.Scope) {
			s := &orrerypb.Standing{State: string(work.Undone), Execution: old.Id}
			noteRepeatedItems(s, old, nil)
			if s.RepeatedCount > 0 {
				return s
			}
		}
		isKnown := func(uid uint64) bool { return slices.Contains(after, uid) }
		after = append(after, slices.DeleteFunc(load.ChildIDs(l.KV, child.Name), isKnown)...)
	}
	return nil
}

// isRetrying reports whether the open execution x is for the same work as a new run, and is more than a regular run: it
// has values of its own, or tries again after a failure.
func (l lookup) isRetrying(x *orrerypb.ExecutionRecord, run *txn.Execution) bool {
	hasFailed := slices.ContainsFunc(x.Slots, func(s *orrerypb.SlotRecord) bool {
		return s.N > 1 || (s.N > 0 && s.State == uint32(orrery.StateBackoff))
	})
	return work.KeyOf(run).Covers(work.KeyOf(x)) && l.Sees(x.Scope) && (x.Subject != 0 || x.Repairs != 0 || hasFailed)
}

// undoneFor returns the latest execution that has left work undone which a new run is probably meant to do, or nil. That
// work has the run's date. It was also given the same values as the run, or its command would see the same values.
func (l lookup) undoneFor(run *txn.Execution) (old *orrerypb.ExecutionRecord) {
	input := inputOf(run)
	load.ScanUndone(l.KV, l.job.Uid, func(u *orrerypb.Undone) bool {
		isMeant := u.Date == run.Date && u.Occurrence == 0 && (u.Subject == run.Subject || hasSameInput(run, input, u))
		if isMeant && l.Sees(u.Scope) {
			old = load.Execution(l.KV, u.Execution)
		}
		return old == nil
	})
	return old
}
