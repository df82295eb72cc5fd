package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var releaseCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Release]{
	Since: feature.Holds,
	Permit: func(tx *txn.Tx, command *orrerypb.Release) error {
		if x := tx.Execution(command.Execution); x != nil {
			return tx.CheckRole(orrery.RoleRun, catalog.OwningScope(tx, x), answers.NoExecution(x.Id))
		}
		return nil
	},
	Apply: life.ApplyRelease,
	Audit: func(tx *txn.Tx, _ *orrerypb.Release, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		x := tx.Executions[answer.Execution]
		return &orrerypb.AuditRecord{Action: action.ReleaseExecution, Job: x.JobName, Execution: x.Id}
	},
})
