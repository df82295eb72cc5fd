package alerts

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var countCallsCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.CountCalls]{
	AdminOnly: true,
	Apply:     countCalls,
	NoAudit:   apply.Internal,
})

// countCalls applies a member's report of calls to a job's trigger that were refused for a wrong key or signature. The
// job counts consecutive refusals. An accepted call resets the count, and so does a long time without refusals.
//
// The count is in the replicated state because any member may receive the calls, so no single member can tell that all
// calls are being refused.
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
