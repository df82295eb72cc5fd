package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// Mark decides whether a new execution is owed, and computes its subject if it is the first of its chain. The
// execution must already have its date, values, booking and backfill, and anything that it gets from [InheritWork].
// The caller saves the execution.
func Mark(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if x.Root == x.Id {
		x.Subject = subjectOf(x)
	}
	if execution.CauseKind(x.Cause) == execution.CauseChain && takesInput(x) {
		x.Origin = x.Root
	}
	x.OwnDate = x.OwnDate || x.Backfill != 0
	if (x.Owed && !x.Yields) || hasOwnWork(x) || passesItems(tx, j) {
		x.Owed, x.Yields = true, false
		return
	}
	var use dateUse
	if x.Date != 0 {
		use = useOfDates(tx, j)
	}
	x.Owed = x.Owed || use.owes(tx, j, x.Date)
	x.Yields = x.Owed && !use.counts
}

// MarkDueTime makes a new execution stand for its own due time, and not for its whole date. Call it before [Mark], if
// each of the date's several due times counts.
func MarkDueTime(tx *txn.Tx, x *txn.Execution) {
	if !x.Elsewhere {
		x.Occurrence = x.DueNs
	}
}

// YieldDueTime undoes [MarkDueTime] for a scheduled execution that closes because a rule or a person has dropped it, as
// with overlap: skip. Any other due time of the date then makes up for it, and a job that often overlaps stays quiet.
// What a restore has stopped was not dropped by anybody.
func YieldDueTime(x *txn.Execution) {
	wasDropped := x.Outcome == uint32(execution.OutcomeSkipped) || x.Outcome == uint32(execution.OutcomeCancelled)
	if wasDropped && x.Root == x.Id && !x.Missed && !x.OwnDate && x.Reason != string(execution.ReasonRestored) {
		x.Occurrence = 0
	}
}

// takesInput reports whether a chained execution gets its items from a parent, or a value from a parent that has
// succeeded. That includes values and lists that are missing or do not fit: the parent has done its part, and a retry
// with -p, or after an edit, can do the rest.
func takesInput(x *txn.Execution) bool {
	if x.Def == nil { // its job was deleted while it waited in the outbox
		return false
	}
	j := &x.Def.Job
	followsSuccess := slices.ContainsFunc(x.Parents, func(p *orrerypb.Parent) bool {
		return p.Outcome == uint32(execution.OutcomeSucceeded)
	})
	resolved, err := values.Of(j, x.ExecutionRecord)
	if err != nil {
		return followsSuccess
	}
	if takesResult(x) || values.FollowedParent(j, x.Parents) != nil {
		return true
	}
	if !slices.ContainsFunc(j.Needs, func(n job.Need) bool { return job.TakesList(*j, n.Job) }) {
		return false
	}
	list, err := j.Each.Items(resolved, values.NeededParents(j, x.ExecutionRecord))
	if err != nil {
		return followsSuccess
	}
	return len(list) > 0
}

// takesResult reports whether a value of an execution comes from a parent that has succeeded.
func takesResult(x *txn.Execution) bool {
	if x.Def == nil {
		return false
	}
	resolved, _ := values.Of(&x.Def.Job, x.ExecutionRecord) // values that do not fit are taken by nobody
	return slices.ContainsFunc(resolved, func(v job.Value) bool {
		parent := facts.ParentNamed(x.Parents, v.Job)
		return v.Source == job.SourceResult && parent.GetOutcome() == uint32(execution.OutcomeSucceeded)
	})
}

// WorkSource is a record from which an execution can inherit its work: another execution, or the row of the chain
// outbox that starts a dependent job.
type WorkSource interface {
	GetOwed() bool
	GetYields() bool
	GetSubject() uint64
	GetOccurrence() int64
	GetOrigin() uint64
	GetOwnDate() bool
	GetPartOfList() bool
}

// InheritWork gives x the key of from, and makes x owed if from is. Repairs and dependent jobs use it, because
// they continue the work of another run. The caller copies the date.
func InheritWork(x *txn.Execution, from WorkSource) {
	x.Owed = from.GetOwed()
	x.Yields = from.GetYields()
	x.Subject = from.GetSubject()
	x.Occurrence = from.GetOccurrence()
	x.Origin = from.GetOrigin()
	x.OwnDate = from.GetOwnDate()
	x.PartOfList = from.GetPartOfList()
}

// IsDated reports whether a job must succeed for every single date, so that tomorrow's run does not make up for
// today's. That holds if the job, or any job after it in a chain, has for_date or finish_by, or is named in another
// job's wait_for.
func IsDated(tx *txn.Tx, j *txn.Job) bool { return useOfDates(tx, j).counts }

// OwesDate reports whether a scheduled execution of a job for a date would be owed.
func OwesDate(tx *txn.Tx, j *txn.Job, date int32) bool {
	return useOfDates(tx, j).owes(tx, j, date) || passesItems(tx, j)
}

// dateUse says what the dates of a job's runs mean to that job, and to the jobs after it in a chain.
type dateUse struct {
	counts bool // see [IsDated]
	isRead bool // a command reads the date. It is only valid if counts is false
}

// owes reports whether the job j owes a date. One success is enough for a date that is only read, so a job that runs
// every minute owes nothing for a failure at 23:59.
func (use dateUse) owes(tx *txn.Tx, j *txn.Job, date int32) bool {
	return use.counts || (use.isRead && date != 0 && date != j.DoneDate)
}

// useOfDates returns the zero value for a deleted job.
func useOfDates(tx *txn.Tx, j *txn.Job) (use dateUse) {
	if j.Deleted {
		return use
	}
	if _, linked := records.FirstID(tx.KV, records.Edges.Of(j.Name)); !linked {
		return dateUse{counts: hasDateSettings(j), isRead: defs.ReadsDate(j.Def)}
	}
	for _, uid := range tx.Descendants(j, load.EdgeNeeds) {
		after := tx.Job(uid)
		if hasDateSettings(after) || len(load.LinkedIDs(tx.KV, after.Name, load.EdgeWaits)) > 0 {
			return dateUse{counts: true}
		}
		use.isRead = use.isRead || defs.ReadsDate(after.Def)
	}
	return use
}

// hasDateSettings reports whether the job's own definition shifts its dates with for_date, or sets finish_by.
func hasDateSettings(j *txn.Job) bool {
	return j.Def.Job.ForDate.Shift() != 0 || j.Def.Job.FinishBy != ""
}

// passesItems reports whether a job takes its list of items from a parent job, or passes its own items on to a
// dependent job. All runs of such a job are owed.
func passesItems(tx *txn.Tx, j *txn.Job) bool {
	if j.Deleted || !j.Def.Job.FansOut() {
		return false
	}
	if parent := tx.JobNamed(job.Followed(&j.Def.Job)); parent != nil && FollowsItemsOf(tx, j, parent, parent.Name) {
		return true
	}
	return len(FollowersOf(tx, j)) > 0
}

// FollowsItemsOf reports whether j runs once for each item of parent. name is what j's definition calls the parent,
// which differs from parent.Name during a rename.
func FollowsItemsOf(tx *txn.Tx, j, parent *txn.Job, name string) bool {
	return job.Followed(&j.Def.Job) == name && parent.Def.Job.FansOut()
}

// FollowersOf returns the uids of the dependent jobs whose definitions ask to run for each item of j. It does not
// check that j has items.
func FollowersOf(tx *txn.Tx, j *txn.Job) []uint64 {
	return slices.DeleteFunc(load.ChildIDs(tx.KV, j.Name), func(uid uint64) bool {
		return job.Followed(&tx.Job(uid).Def.Job) != j.Name
	})
}
