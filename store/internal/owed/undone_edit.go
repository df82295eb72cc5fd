package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An edit of needs can take a job out of a chain that has not reached it yet. If that chain is owed, the job gets a
// record. It is not listed while the chain runs, and ends like any other if the job follows after all.

// KeepChains notes the owed work that a job was still to do under its former definition, which may be nil.
func KeepChains(tx *txn.Tx, j *txn.Job, former *defs.Definition) {
	if former == nil || !tx.Has(feature.Owed) || former.Job.Disabled {
		return
	}
	renamed := func(from, to string) bool { return tx.WasRenamed(from, to) }
	if !jobs.ChangesNeeds(&former.Job, &j.Def.Job, renamed) {
		return
	}
	for _, before := range mustSucceedBefore(tx, former) {
		ids := load.OpenIDs(tx.KV, before.Uid)
		for _, u := range AllUndone(tx.KV, before.JobState) {
			ids = append(ids, u.Execution)
		}
		for _, id := range ids {
			x := tx.Execution(id)
			if x != nil && x.Owed && !slices.Contains(load.Tree(tx.KV, x.Root).GetDecided(), j.Uid) {
				leaveBehind(tx, j, x)
			}
		}
	}
}

// mustSucceedBefore returns the jobs whose successes lead to a run of a definition, nearest first.
func mustSucceedBefore(tx *txn.Tx, def *defs.Definition) (all []*txn.Job) {
	for needs := slices.Clone(def.Job.Needs); len(needs) > 0 && len(all) < txn.MaxLinked; needs = needs[1:] {
		before := tx.JobNamed(needs[0].Job)
		if before != nil && needs[0].On.Matches(orrery.OutcomeSucceeded) && !slices.Contains(all, before) {
			all = append(all, before)
			needs = append(needs, before.Def.Job.Needs...)
		}
	}
	return all
}
