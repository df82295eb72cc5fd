package life

import (
	"bytes"

	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// KeepApprovals lets the approvals of a job's open executions cover rewritten, which is about to replace the version
// with its number. An approval that did not cover the former text stays void.
func KeepApprovals(tx *txn.Tx, j *txn.Job, rewritten *defs.Definition) {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		x := tx.Execution(id)
		if x.Approval == nil || x.JobVersion != rewritten.Record.Version || len(x.Slots) > 0 {
			continue
		}
		former := x.Def
		wasValid := bytes.Equal(x.Approval.Subject, newApprovalRequest(tx, x, x.Approval.Rule).Subject)
		if wasValid {
			x.Def = rewritten
			x.Approval.Subject = newApprovalRequest(tx, x, x.Approval.Rule).Subject
			x.Def = former
			tx.SaveExecution(x)
		}
	}
}
