package store

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

var detachCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Detach]{
	Since: feature.Detach,
	Permit: func(c *transaction, command *orrerypb.Detach) error {
		return c.checkRoleOnJob(orrery.RoleWrite, command.Job)
	},
	Apply:   (*transaction).detach,
	NoAudit: apply.WritesOwnRows,
})

// detach ends the dependencies of other scopes' jobs on a job. It is the one command that changes jobs of a scope in
// which its author has no role: otherwise a team could never delete the job, nor keep its output to itself.
func (c *transaction) detach(command *orrerypb.Detach) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	if j == nil {
		return apply.Refusal(noJob(command.Job))
	}
	if c.writesPaused() {
		return refusedByPause()
	}
	uids := slices.DeleteFunc(linkedIDs(c.Tx, j.Name, edgeAny), func(uid uint64) bool {
		scope := c.scopeOf(uid)
		return scope == j.Scope || (command.Scope != "" && scope != command.Scope)
	})
	if len(uids) == 0 {
		return apply.Refuse(orrery.Conflict, "no job of %s depends on job %q",
			ifElse(command.Scope == "" || command.Scope == j.Scope, "another scope", "scope "+command.Scope), j.Name)
	}
	c.auditLog().Add(&orrerypb.AuditRecord{
		Action:  ActionDetachJob,
		Job:     j.Name,
		Version: j.Version,
		Scope:   j.Scope,
		About:   "from " + c.scopesOf(uids),
	})
	for _, uid := range uids {
		if child := c.job(uid); child != nil && !child.Deleted {
			c.dropParent(child, j.Name)
			c.auditLog().Add(&orrerypb.AuditRecord{
				Action:  ActionDetachJob,
				Job:     child.Name,
				Version: child.Version,
				Scope:   child.Scope,
				About:   "from job " + j.Name,
			})
		}
	}
	return changedJob(j)
}

// scopesOf describes jobs by their scopes alone.
func (c *transaction) scopesOf(uids []uint64) string {
	var all []string
	for _, uid := range uids {
		all = append(all, ifElse(c.scopeOf(uid) == "", "jobs without a scope", "scope "+c.scopeOf(uid)))
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), ", ")
}

// dropParent writes a version of a job that neither needs nor waits for another. A job that relied on that parent must
// not run without it, so it is disabled, and its runs that wait are skipped.
func (c *transaction) dropParent(j *job, parent string) {
	was := j.def.Record.Job
	optional := j.def.Job.Join == orrery.JoinAny && len(was.Needs) > 1 &&
		!slices.Contains(namesOfNeeds(was.WaitFor), parent)
	if !optional {
		for _, id := range records.AllIDs(c.Tx, records.Queued.Of(j.Uid, laneAwaiting)) {
			if x := c.execution(id); x != nil && !x.closed() {
				c.skip(x, orrery.ReasonDisabled, 0)
			}
		}
		if head := wire.Time(dueOf(j.JobState)); !head.IsZero() && wire.Nanos(head) <= c.At {
			c.settle(j, wire.FromDecision(orrery.Decision{
				Due:     head,
				Skipped: orrery.Span{From: head, To: head, Reason: orrery.ReasonDisabled},
			}))
		}
	}
	record := c.toggled(j, j.Disabled || !optional)
	next := proto.CloneOf(record.Job)
	next.Needs, next.WaitFor = without(next.Needs, parent), without(next.WaitFor, parent)
	if len(next.Needs)+len(next.Triggers) == 0 && next.Schedule == "" {
		next.Schedule = "@manually"
	}
	if next.MemberOf == parent {
		next.MemberOf = ""
	}
	record.Job = next
	c.setVersion(j, record, dueOf(j.JobState))
	c.emitWritten(j, EventJobPut)
	c.followEdit(j)
	c.reviewWaitsAfterEdit(j)
}
