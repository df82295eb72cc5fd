package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
)

// An edit of needs can take a job out of a chain that has not reached it yet. If that chain is owed, the job gets a
// record. It is not listed while the chain runs, and ends like any other if the job follows after all.

// keepOwedChains notes the owed work that a job was still to do under its former definition, which may be nil.
func (c *transaction) keepOwedChains(j *job, former *Definition) {
	if former == nil || !c.Has(feature.Owed) || former.Job.Disabled {
		return
	}
	renamed := func(from, to string) bool { return c.wasRenamed(from, to) }
	if !jobs.ChangesNeeds(&former.Job, &j.def.Job, renamed) {
		return
	}
	for _, before := range c.mustSucceedBefore(former) {
		ids := openIDs(c.Tx, before.Uid)
		for _, u := range allUndone(c.Tx, before.JobState) {
			ids = append(ids, u.Execution)
		}
		for _, id := range ids {
			x := c.execution(id)
			if x != nil && x.Owed && !slices.Contains(loadTree(c.Tx, x.Root).GetDecided(), j.Uid) {
				c.leaveBehind(j, x)
			}
		}
	}
}

// mustSucceedBefore returns the jobs whose successes lead to a run of a definition, nearest first.
func (c *transaction) mustSucceedBefore(def *Definition) (all []*job) {
	for needs := slices.Clone(def.Job.Needs); len(needs) > 0 && len(all) < maxLinked; needs = needs[1:] {
		before := c.jobNamed(needs[0].Job)
		if before != nil && needs[0].On.Matches(orrery.OutcomeSucceeded) && !slices.Contains(all, before) {
			all = append(all, before)
			needs = append(needs, before.def.Job.Needs...)
		}
	}
	return all
}
