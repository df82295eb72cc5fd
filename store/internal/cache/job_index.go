package cache

import (
	"strings"

	"github.com/tidwall/btree"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// JobIndex indexes jobs by their properties, so that lists examine few of them. It is derived
// from the records.
type JobIndex struct {
	Disabled      btree.Set[uint64]
	Failing       btree.Set[uint64] // the last run failed or was lost
	HasFailed     btree.Set[uint64] // any run did
	Troubled      btree.Set[uint64] // it has had a problem since its last recovery, or has undone work
	Holding       btree.Set[uint64] // a restore holds some of its bookings
	MaybeUnplaced btree.Set[uint64] // the latest due time may have found no member
	Refusing      btree.Set[uint64] // its latest calls were all refused
	StrayPinged   btree.Set[uint64] // a run elsewhere was reported while members ran the job
	Early         btree.Set[uint64] // it has early runs, or had them a day ago
	OnBoot        btree.Set[uint64] // it is enabled, and its schedule contains @reboot
	Streaks       Streaks

	Rows   JobTable
	scopes btree.Map[string, scopeUse] // those that jobs have
}

// scopeUse counts the jobs of a scope. Their rows share its name.
type scopeUse struct {
	name *string
	jobs int
}

// CopyOnWrite keeps later changes of f from the copies that were made of it by assignment, except for the streaks.
func (f *JobIndex) CopyOnWrite() {
	for _, set := range []*btree.Set[uint64]{
		&f.Disabled, &f.Failing, &f.HasFailed, &f.Troubled, &f.Holding, &f.MaybeUnplaced, &f.StrayPinged,
		&f.Early, &f.OnBoot, &f.Refusing,
	} {
		set.Copy()
	}
	f.Rows.copyOnWrite()
	f.scopes.Copy()
}

// ScopeOf returns the scope of a job; "" if it has none or is deleted.
func (f *JobIndex) ScopeOf(uid uint64) string { return f.Rows.Get(uid).ScopeName() }

// StateOf returns the record of a job's state, or "". It spares the search for a job that is not deleted.
func (f *JobIndex) StateOf(t *kv.Tx, uid uint64) string {
	state := f.Rows.Get(uid).State
	if state == "" {
		state, _ = t.Get(records.Jobs.Key(uid))
	}
	return state
}

// InScope returns the number of jobs in a scope.
func (f *JobIndex) InScope(scope string) int {
	use, _ := f.scopes.Get(scope)
	return use.jobs
}

// Update updates the index after the records of a job were written.
func (f *JobIndex) Update(t *kv.Tx, j *orrerypb.JobState) {
	SetMembership(&f.Disabled, j.Uid, j.Disabled && !j.Deleted)
	SetMembership(&f.Failing, j.Uid, facts.IsFailure(j.LastOutcome) && !j.Deleted)
	SetMembership(&f.HasFailed, j.Uid, (j.LastFailure != 0 || j.Undone > 0) && !j.Deleted)
	hasUndone := j.Undone+j.UndoneDropped+j.BookingsFailed > 0
	SetMembership(&f.Troubled, j.Uid, (facts.TroubleOf(j) != 0 || j.PausedAfter || hasUndone) && !j.Deleted)
	SetMembership(
		&f.MaybeUnplaced, j.Uid, (j.Open > 0 || j.LastSkipNs > max(j.LastSuccessNs, j.LastErrorNs)) && !j.Deleted,
	)
	SetMembership(&f.Holding, j.Uid, j.BookingsHeld > 0 && !j.Deleted)
	SetMembership(&f.StrayPinged, j.Uid, j.StrayPingNs != 0 && !j.Deleted)
	SetMembership(&f.Refusing, j.Uid, j.RefusedCalls.GetCount() >= attention.ManyRefused && !j.Deleted)
	SetMembership(&f.Early, j.Uid, len(j.Early) > 0 && !j.Deleted)
	if !facts.IsFailure(j.LastOutcome) || j.Deleted {
		delete(f.Streaks.Of, j.Uid)
	}
	f.updateRow(t, j)
}

func (f *JobIndex) updateRow(t *kv.Tx, j *orrerypb.JobState) {
	former, row := f.Rows.Get(j.Uid), JobRow{}
	if !j.Deleted {
		row = former
		row.State, _ = t.Get(records.Jobs.Key(j.Uid))
		if peek.Number(row.Definition, field.RecordVersion) != j.Version { // a version never changes
			row.Definition, _ = t.Get(records.Definitions.Key(j.Uid, j.Version))
		}
	}
	if scope := pick.If(j.Deleted, "", j.Scope); scope != former.ScopeName() {
		f.countInScope(former.ScopeName(), -1)
		row.Scope = f.countInScope(scope, 1)
	}
	switch {
	case !facts.IsEnabled(j):
		row.Timing = 0
		f.OnBoot.Delete(j.Uid)
	case row.Timing == 0, row.Definition != former.Definition, row.Scope != former.Scope:
		job := peek.Bytes(row.Definition, field.RecordJob)
		row.Timing = timingOf(job, j.Scope)
		SetMembership(&f.OnBoot, j.Uid, strings.Contains(peek.Bytes(job, field.JobSchedule), onBootText))
	}
	f.Rows.Set(j.Uid, row)
}

// countInScope changes the number of jobs in a scope, and returns its shared name; nil for "".
func (f *JobIndex) countInScope(scope string, by int) *string {
	if scope == "" {
		return nil
	}
	use, known := f.scopes.Get(scope)
	if !known {
		use.name = new(scope)
	}
	use.jobs += by
	if use.jobs == 0 {
		f.scopes.Delete(scope)
	} else {
		f.scopes.Set(scope, use)
	}
	return use.name
}

func SetMembership(to *btree.Set[uint64], uid uint64, member bool) {
	if member {
		to.Insert(uid)
	} else {
		to.Delete(uid)
	}
}
