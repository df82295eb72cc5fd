package edits

import (
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var deleteJobCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.DeleteJob]{
	Since: feature.Basics,
	Permit: func(tx *txn.Tx, command *orrerypb.DeleteJob) error {
		return tx.CheckRoleOnJob(orrery.RoleWrite, command.Name)
	},
	Apply: deleteJob,
	Audit: auditDelete,
})

// deleteJob hides a job immediately. Running executions may finish; waiting ones are cancelled.
func deleteJob(tx *txn.Tx, command *orrerypb.DeleteJob) *orrerypb.Answer {
	j := tx.JobNamed(command.Name)
	if j == nil {
		return apply.Refuse(orrery.NotFound, "no job %q", command.Name)
	}
	if refused := tx.CheckJobVersion(command.Name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	if dependents := load.LinkedIDs(tx.KV, j.Name, load.EdgeAny); len(dependents) > 0 {
		return apply.Refuse(orrery.Conflict, "job %q has dependents: %s",
			j.Name, strings.Join(tx.ShownNames(dependents), ", "))
	}
	if refused := starts.CheckSettle(tx, j, command.Settle, 0, 0); refused != nil {
		return refused
	}
	starts.Settle(tx, j, command.Settle)
	life.RemoveJob(tx, j, orrery.ReasonDeleted)
	return txn.ChangedJob(j)
}

func auditDelete(tx *txn.Tx, command *orrerypb.DeleteJob, answer *orrerypb.Answer) *orrerypb.AuditRecord {
	return &orrerypb.AuditRecord{
		Action:  action.DeleteJob,
		Job:     command.Name,
		Version: answer.Version,
		Scope:   tx.Jobs[answer.Uid].Scope,
	}
}
