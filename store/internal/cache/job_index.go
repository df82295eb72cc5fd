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

// JobIndex has the uids of the jobs with certain properties, so that a query for, say, failing jobs need not examine
// every job. Deleted jobs are in none of the sets. The index reflects the written records, so it lags behind a
// transaction until the transaction is flushed.
type JobIndex struct {
	Disabled        btree.Set[uint64]
	Failing         btree.Set[uint64] // the job's last run failed or was lost
	HasFailed       btree.Set[uint64] // the job has a failed or lost run on record, or undone work
	Troubled        btree.Set[uint64] // the job has had a problem since its last recovery, or has undone work
	HasHeldBookings btree.Set[uint64] // some of the job's bookings wait for a person's decision after a restore
	MaybeUnplaced   btree.Set[uint64] // the job's latest due time may have found no member to run on
	RefusingCalls   btree.Set[uint64] // many calls of the job's triggers were refused in a row
	StrayPinged     btree.Set[uint64] // a ping has reported a run elsewhere, although members run the job
	RanEarly        btree.Set[uint64] // the job has fired while the cluster's time was ahead; kept for a day
	OnBoot          btree.Set[uint64] // the job is enabled, and its schedule contains @reboot
	Streaks         Streaks

	Rows   JobTable
	scopes btree.Map[string, scopeUse] // the scopes that have at least one job, by name
}

// onBootText occurs in every schedule that is due when a member boots. A match only makes a job a candidate: the leader
// parses the schedule.
const onBootText = "@reboot"

// scopeUse counts the jobs of a scope. The rows of these jobs all point to name, to save memory.
type scopeUse struct {
	name *string
	jobs int
}

// ScopeOf returns the scope of a job, or "" if the job has no scope or is deleted.
func (ix *JobIndex) ScopeOf(uid uint64) string { return ix.Rows.Get(uid).ScopeName() }

// EncodedState returns the encoded JobState of a job, or "" if there is no record. It only searches t for jobs that
// have no row, such as deleted jobs.
func (ix *JobIndex) EncodedState(t *kv.Tx, uid uint64) string {
	state := ix.Rows.Get(uid).State
	if state == "" {
		state, _ = t.Get(records.Jobs.Key(uid))
	}
	return state
}

// JobsInScope returns the number of jobs in a scope.
func (ix *JobIndex) JobsInScope(scope string) int {
	use, _ := ix.scopes.Get(scope)
	return use.jobs
}

// Update brings the index up to date for one job. The job's state and definition must already be written to t.
func (ix *JobIndex) Update(t *kv.Tx, j *orrerypb.JobState) {
	SetMembership(&ix.Disabled, j.Uid, j.Disabled && !j.Deleted)
	SetMembership(&ix.Failing, j.Uid, facts.IsFailure(j.LastOutcome) && !j.Deleted)
	SetMembership(&ix.HasFailed, j.Uid, (j.LastFailure != 0 || j.Undone > 0) && !j.Deleted)
	hasUndone := j.Undone+j.UndoneDropped+j.BookingsFailed > 0
	SetMembership(&ix.Troubled, j.Uid, (facts.TroubleOf(j) != 0 || j.PausedAfter || hasUndone) && !j.Deleted)
	SetMembership(
		&ix.MaybeUnplaced, j.Uid, (j.Open > 0 || j.LastSkipNs > max(j.LastSuccessNs, j.LastErrorNs)) && !j.Deleted,
	)
	SetMembership(&ix.HasHeldBookings, j.Uid, j.BookingsHeld > 0 && !j.Deleted)
	SetMembership(&ix.StrayPinged, j.Uid, j.StrayPingNs != 0 && !j.Deleted)
	SetMembership(&ix.RefusingCalls, j.Uid, j.RefusedCalls.GetCount() >= attention.ManyRefused && !j.Deleted)
	SetMembership(&ix.RanEarly, j.Uid, len(j.Early) > 0 && !j.Deleted)
	if !facts.IsFailure(j.LastOutcome) || j.Deleted {
		delete(ix.Streaks.ByJob, j.Uid)
	}
	ix.updateRow(t, j)
}

// updateRow refreshes a job's row, the count of its scope, and its membership in OnBoot.
func (ix *JobIndex) updateRow(t *kv.Tx, j *orrerypb.JobState) {
	former, row := ix.Rows.Get(j.Uid), JobRow{}
	if !j.Deleted {
		row = former
		row.State, _ = t.Get(records.Jobs.Key(j.Uid))
		if peek.Number(row.Definition, field.RecordVersion) != j.Version { // otherwise the row has the right definition
			row.Definition, _ = t.Get(records.Definitions.Key(j.Uid, j.Version))
		}
	}
	if scope := pick.If(j.Deleted, "", j.Scope); scope != former.ScopeName() {
		ix.countInScope(former.ScopeName(), -1)
		row.Scope = ix.countInScope(scope, 1)
	}
	switch {
	case !facts.IsEnabled(j):
		row.TimingHash = 0
		ix.OnBoot.Delete(j.Uid)
	case row.TimingHash == 0, row.Definition != former.Definition, row.Scope != former.Scope:
		job := peek.Bytes(row.Definition, field.RecordJob)
		row.TimingHash = timingOf(job, j.Scope)
		SetMembership(&ix.OnBoot, j.Uid, strings.Contains(peek.Bytes(job, field.JobSchedule), onBootText))
	}
	ix.Rows.Set(j.Uid, row)
}

// countInScope adds by to the number of jobs in a scope, and returns the copy of the scope's name that rows share. For
// the scope "", it counts nothing and returns nil.
func (ix *JobIndex) countInScope(scope string, by int) *string {
	if scope == "" {
		return nil
	}
	use, known := ix.scopes.Get(scope)
	if !known {
		use.name = new(scope)
	}
	use.jobs += by
	if use.jobs == 0 {
		ix.scopes.Delete(scope)
	} else {
		ix.scopes.Set(scope, use)
	}
	return use.name
}

// CopyOnWrite freezes all copies that were made of the index by assignment: later changes of ix do not show in those
// copies. A long query thus keeps a consistent view while log entries apply. Streaks is not protected.
func (ix *JobIndex) CopyOnWrite() {
	for _, set := range []*btree.Set[uint64]{
		&ix.Disabled, &ix.Failing, &ix.HasFailed, &ix.Troubled, &ix.HasHeldBookings, &ix.MaybeUnplaced, &ix.StrayPinged,
		&ix.RanEarly, &ix.OnBoot, &ix.RefusingCalls,
	} {
		// Copy is called for its side effect: from now on, the set copies each node before changing it.
		set.Copy()
	}
	ix.Rows.copyOnWrite()
	ix.scopes.Copy()
}

// SetMembership inserts an id into a set if member is true, and removes the id otherwise.
func SetMembership(set *btree.Set[uint64], id uint64, member bool) {
	if member {
		set.Insert(id)
	} else {
		set.Delete(id)
	}
}
