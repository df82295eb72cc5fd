package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// passesItems reports whether a job follows the items of another, or another follows its own.
func passesItems(tx *txn.Tx, j *txn.Job) bool {
	if j.Deleted || !j.Def.Job.FansOut() || !tx.Has(feature.ItemRows) {
		return false
	}
	if parent := tx.JobNamed(jobs.Followed(&j.Def.Job)); parent != nil && FollowsItemsOf(tx, j, parent, parent.Name) {
		return true
	}
	return len(FollowersOf(tx, j)) > 0
}

// FollowsItemsOf reports whether a job follows the items of a parent, which it knows by a name.
func FollowsItemsOf(tx *txn.Tx, j, parent *txn.Job, name string) bool {
	return tx.Has(feature.ItemRows) && jobs.Followed(&j.Def.Job) == name && parent.Def.Job.FansOut()
}

// FollowersOf returns the jobs that ask for the items of a job.
func FollowersOf(tx *txn.Tx, j *txn.Job) []uint64 {
	return slices.DeleteFunc(load.ChildIDs(tx.KV, j.Name), func(uid uint64) bool {
		return jobs.Followed(&tx.Job(uid).Def.Job) != j.Name
	})
}
