package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// Any member may get the calls of a trigger, so only the state can tell that all of them are refused.

var countCallsCommand = apply.Declare(apply.Command[*transaction, *orrerypb.CountCalls]{
	Since:     feature.Problems,
	AdminOnly: true,
	Apply:     (*transaction).countCalls,
	NoAudit:   apply.Internal,
})

// countCalls ends or extends a job's series of refused calls.
func (c *transaction) countCalls(command *orrerypb.CountCalls) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	if j == nil || (j.RefusedCalls == nil && command.Refused == 0) {
		return apply.Unchanged()
	}
	if command.Accepted || c.At-j.RefusedCalls.GetAtNs() > int64(attention.RefusedKept) {
		j.RefusedCalls = nil
	}
	if command.Refused > 0 {
		j.RefusedCalls = &orrerypb.RefusedCalls{
			Count:   j.RefusedCalls.GetCount() + command.Refused,
			SinceNs: cmp.Or(j.RefusedCalls.GetSinceNs(), c.At),
			AtNs:    c.At,
		}
	}
	c.saveJob(j)
	return apply.Changed()
}

// refusedCalls adds that the latest calls of a job were all refused. Only an accepted one shows that a new key works.
func (in *inspection) refusedCalls(uid uint64) {
	j := in.watched(uid)
	if j == nil || in.age(j.RefusedCalls.AtNs) > attention.RefusedKept {
		return
	}
	if in.s.definition(in.t, uid, j.Version).Job.CallSecrets() != nil {
		in.add(j, attention.Trigger, j.RefusedCalls.SinceNs, j.RefusedCalls.AtNs).RefusedCalls = j.RefusedCalls.Count
	}
}
