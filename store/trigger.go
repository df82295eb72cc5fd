package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// trigger creates an execution without a due time.
func (c *transaction) trigger(command *orrerypb.Trigger, request string) *orrerypb.Answer {
	switch cause := command.Cause.(type) {
	case *orrerypb.Trigger_Manual:
		return c.runManually(cause.Manual, request)
	case *orrerypb.Trigger_Chain:
		return c.runAfter(cause.Chain)
	case *orrerypb.Trigger_Backfill:
		return c.startBackfill(&orrerypb.StartBackfill{Jobs: []*orrerypb.Backfill{cause.Backfill}}, request)
	case *orrerypb.Trigger_Boot:
		return c.recordBoot(cause.Boot)
	}
	panic("store: trigger without a cause")
}

// runManually applies the overlap policy as for a due time. Disabled jobs can be run manually.
func (c *transaction) runManually(command *orrerypb.Manual, request string) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	if j == nil {
		return refuse(orrery.NotFound, "no job %q", command.Job)
	}
	if command.Unknown && c.Has(feature.Values) {
		return outdated("job %q was created while its run was computed", j.Name)
	}
	if refused := cmp.Or(refuseElsewhere(j), refuseDisabled(j)); refused != nil {
		return refused
	}
	x := c.newExecution(j, orrery.CauseManual)
	x.RequestId, x.Date, x.Given, x.Author = request, c.dateToStore(command.Date), command.Values, c.starter()
	c.admit(j, x, nil)
	return createdExecution(j, x)
}

// starter returns whom an execution records as having started it, or nil. It has only the name, since a backfill
// repeats it in each run; the audit log has the rest.
func (c *transaction) starter() *orrerypb.Author {
	if c.author.GetWho() == "" || c.author.Way == WayAnonymous || !c.Has(feature.Starter) {
		return nil
	}
	return &orrerypb.Author{Who: c.author.Who}
}

// createdExecution answers a command that created an execution.
func createdExecution(j *job, x *execution) *orrerypb.Answer {
	answer := changedJob(j)
	answer.Execution = x.Id
	return answer
}
