package alerts

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Any member may get the calls of a trigger, so only the state can tell that all of them are refused.

var countCallsCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.CountCalls]{
	Since:     feature.Problems,
	AdminOnly: true,
	Apply:     countCalls,
	NoAudit:   apply.Internal,
})

// countCalls ends or extends a job's series of refused calls.
func countCalls(tx *txn.Tx, command *orrerypb.CountCalls) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil || (j.RefusedCalls == nil && command.Refused == 0) {
		return apply.Unchanged()
	}
	if command.Accepted || tx.At-j.RefusedCalls.GetAtNs() > int64(attention.RefusedKept) {
		j.RefusedCalls = nil
	}
	if command.Refused > 0 {
		j.RefusedCalls = &orrerypb.RefusedCalls{
			Count:   j.RefusedCalls.GetCount() + command.Refused,
			SinceNs: cmp.Or(j.RefusedCalls.GetSinceNs(), tx.At),
			AtNs:    tx.At,
		}
	}
	tx.SaveJob(j)
	return apply.Changed()
}
