package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

var triggerCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Trigger]{
	Since: feature.Basics,
	Fields: func(command *orrerypb.Trigger) feature.Feature {
		if command.GetBoot() != nil {
			return feature.Boot
		}
		return ifElse(len(command.GetManual().GetItems()) > 0, feature.ItemRows, 0)
	},
	Permit: func(c *transaction, command *orrerypb.Trigger) error {
		switch cause := command.GetCause().(type) {
		case *orrerypb.Trigger_Manual:
			return c.checkRoleOnJob(orrery.RoleRun, cause.Manual.GetJob())
		case *orrerypb.Trigger_Backfill:
			return c.checkRoleOnJob(orrery.RoleRun, cause.Backfill.GetJob())
		}
		return c.CheckAdmin()
	},
	Basis: func(command *orrerypb.Trigger) apply.Basis {
		return ifElse(command.GetBoot() != nil, apply.MemberDefinitions, apply.NoDefinitions)
	},
	Apply: (*transaction).trigger,
	Audit: func(_ *transaction, command *orrerypb.Trigger, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		row := &orrerypb.AuditRecord{Version: answer.Version, Execution: answer.Execution}
		switch cause := command.Cause.(type) {
		case *orrerypb.Trigger_Manual:
			row.Action = ActionRunJob
			row.Job = cause.Manual.Job
			row.About = aboutItems(cause.Manual.Items)
		case *orrerypb.Trigger_Backfill:
			row.Action = ActionBackfillJob
			row.Job = cause.Backfill.Job
		default:
			return nil
		}
		return row
	},
})

// trigger creates an execution without a due time.
func (c *transaction) trigger(command *orrerypb.Trigger) *orrerypb.Answer {
	switch cause := command.Cause.(type) {
	case *orrerypb.Trigger_Manual:
		return c.runManually(cause.Manual)
	case *orrerypb.Trigger_Chain:
		return c.runAfter(cause.Chain)
	case *orrerypb.Trigger_Backfill:
		return c.startBackfill(&orrerypb.StartBackfill{Jobs: []*orrerypb.Backfill{cause.Backfill}})
	case *orrerypb.Trigger_Boot:
		return c.recordBoot(cause.Boot)
	}
	panic("store: trigger without a cause")
}

// runManually applies the overlap policy as for a due time. Disabled jobs can be run manually.
func (c *transaction) runManually(command *orrerypb.Manual) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	if j == nil {
		return apply.Refuse(orrery.NotFound, "no job %q", command.Job)
	}
	if command.Unknown && c.Has(feature.Values) {
		return apply.Outdated("job %q was created while its run was computed", j.Name)
	}
	if refused := cmp.Or(refuseElsewhere(j), refuseDisabled(j)); refused != nil {
		return refused
	}
	plan, err := c.planChosen(&j.def.Job, command.Items)
	if err != nil {
		return apply.Refuse(orrery.Invalid, "job %q: %v", j.Name, err)
	}
	x := c.newExecution(j, orrery.CauseManual)
	if len(plan.items) > 0 {
		x.choose(plan)
	}
	x.RequestId = c.Request
	x.Date = c.dateToStore(command.Date)
	x.Given = command.Values
	x.Author = c.starter()
	x.OwnDate = command.OwnDate && c.Has(feature.Owed)
	c.markOwed(j, x)
	c.admit(j, x, nil)
	return createdExecution(j, x)
}

// starter returns whom an execution records as having started it, or nil. It only says who it is, since a backfill
// repeats it in each run; the audit log has the rest.
func (c *transaction) starter() *orrerypb.Author {
	if c.Author.GetWho() == "" || c.Author.Way == WayAnonymous || !c.Has(feature.Starter) {
		return nil
	}
	if c.Has(feature.Approvals) {
		return identityOf(c.Author)
	}
	return &orrerypb.Author{Who: c.Author.Who}
}

// createdExecution answers a command that created an execution.
func createdExecution(j *job, x *execution) *orrerypb.Answer {
	answer := changedJob(j)
	answer.Execution = x.Id
	return answer
}

// changedExecution answers a command that changed an execution, or created a repair.
func changedExecution(x *execution) *orrerypb.Answer {
	return &orrerypb.Answer{Uid: x.Uid, Version: x.JobVersion, Execution: x.Id, Changed: true}
}
