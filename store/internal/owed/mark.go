package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Mark decides whether a new execution is owed, and computes its subject if it is the first of its chain. The
// execution must already have its date, values, booking and backfill, and anything that it gets from [InheritWork].
// The caller saves the execution.
func Mark(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if !tx.Has(feature.Owed) {
		return
	}
	if x.Root == x.Id {
		x.Subject = subjectOf(x)
	}
	x.OwnDate = x.OwnDate || x.Backfill != 0
	x.Owed = x.Owed || x.OwnDate || x.Subject != 0 || (x.Date != 0 && IsDated(tx, j)) || passesItems(tx, j)
}

// WorkSource is a record from which an execution can inherit its work: another execution, or the row of the chain
// outbox that starts a dependent job.
type WorkSource interface {
	GetOwed() bool
	GetSubject() uint64
	GetOwnDate() bool
	GetPartOfList() bool
}

// InheritWork gives x the subject of from, and makes x owed if from is. Repairs and dependent jobs use it, because
// they continue the work of another run. The caller copies the date.
func InheritWork(x *txn.Execution, from WorkSource) {
	x.Owed = from.GetOwed()
	x.Subject = from.GetSubject()
	x.OwnDate = from.GetOwnDate()
	x.PartOfList = from.GetPartOfList()
}

// IsDated reports whether a job must succeed for every single date, so that tomorrow's run does not make up for
// today's. That holds if the job, or any job after it in a chain, has for_date or finish_by, or is named in another
// job's wait_for.
func IsDated(tx *txn.Tx, j *txn.Job) bool {
	if j.Deleted {
		return false
	}
	if _, linked := records.FirstID(tx.KV, records.Edges.Of(j.Name)); !linked {
		return hasDateSettings(j)
	}
	return slices.ContainsFunc(tx.Descendants(j, load.EdgeNeeds), func(uid uint64) bool {
		after := tx.Job(uid)
		return hasDateSettings(after) || len(load.LinkedIDs(tx.KV, after.Name, load.EdgeWaits)) > 0
	})
}

// hasDateSettings reports whether the job's own definition shifts its dates with for_date, or sets finish_by.
func hasDateSettings(j *txn.Job) bool {
	return j.Def.Job.ForDate.Shift() != 0 || j.Def.Job.FinishBy != ""
}

// passesItems reports whether a job takes its list of items from a parent job, or passes its own items on to a
// dependent job. All runs of such a job are owed.
func passesItems(tx *txn.Tx, j *txn.Job) bool {
	if j.Deleted || !j.Def.Job.FansOut() || !tx.Has(feature.ItemRows) {
		return false
	}
	if parent := tx.JobNamed(jobs.Followed(&j.Def.Job)); parent != nil && FollowsItemsOf(tx, j, parent, parent.Name) {
		return true
	}
	return len(FollowersOf(tx, j)) > 0
}

// FollowsItemsOf reports whether j runs once for each item of parent. name is what j's definition calls the parent,
// which differs from parent.Name during a rename.
func FollowsItemsOf(tx *txn.Tx, j, parent *txn.Job, name string) bool {
	return tx.Has(feature.ItemRows) && jobs.Followed(&j.Def.Job) == name && parent.Def.Job.FansOut()
}

// FollowersOf returns the uids of the dependent jobs whose definitions ask to run for each item of j. It does not
// check that j has items.
func FollowersOf(tx *txn.Tx, j *txn.Job) []uint64 {
	return slices.DeleteFunc(load.ChildIDs(tx.KV, j.Name), func(uid uint64) bool {
		return jobs.Followed(&tx.Job(uid).Def.Job) != j.Name
	})
}
