package store

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// deleteJob hides a job immediately. Running executions may finish; waiting ones are cancelled.
func (c *transaction) deleteJob(command *orrerypb.DeleteJob) *orrerypb.Answer {
	j := c.jobNamed(command.Name)
	if j == nil {
		return refuse(orrery.NotFound, "no job %q", command.Name)
	}
	if refused := c.checkJobVersion(command.Name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	if dependents := linkedIDs(c.t, j.Name, edgeAny); len(dependents) > 0 {
		return refuse(orrery.Conflict, "job %q has dependents: %s", j.Name, strings.Join(c.shownNames(dependents), ", "))
	}
	if refused := c.checkSettle(j, command.Settle, 0, 0); refused != nil {
		return refused
	}
	c.settle(j, command.Settle)
	c.remove(j, orrery.ReasonDeleted)
	return changedJob(j)
}

// remove hides a job, and ends those of its executions that have not started or wait for
// another attempt.
func (c *transaction) remove(j *job, reason orrery.Reason) {
	j.Deleted, j.NextNs = true, 0
	c.t.Del(records.Names.Key(j.Name))
	c.setEdges(j, j.def)
	c.endFailurePause(j)
	c.renewCheck(j)
	c.saveJob(j)
	c.emitJob(j, &orrerypb.Event{Kind: EventJobDeleted, Reason: string(reason)})
	for _, id := range openIDs(c.t, j.Uid) {
		if x := c.execution(id); x != nil && !x.closed() { // the end of a backfill may have skipped it
			c.abandon(x)
		}
	}
	for version := cmp.Or(j.Oldest, j.Version); version <= j.Version; version++ {
		c.releaseVersion(j, version)
	}
	c.releaseJob(j)
	c.deleteUnneeded(slices.Concat(j.def.Job.Needs, j.def.Job.WaitFor))
}

// abandon closes the slots in back-off of a deleted job's execution, and the execution unless
// an attempt is running.
func (c *transaction) abandon(x *execution) {
	switch {
	case !hasSlots(x.ExecutionRecord):
		c.close(x, orrery.OutcomeCancelled, orrery.ReasonDeleted)
	case x.Elsewhere: // no ping can reach it any more
		c.stopAttempts(x, orrery.ReasonDeleted)
	default:
		c.closeWaiting(x, orrery.OutcomeCancelled)
		c.closeIfDone(x)
	}
}
