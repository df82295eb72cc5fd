package repairs

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// permitRepair checks the role run where an execution has run, and where its job is now: a repair runs the current
// version.
func permitRepair(tx *txn.Tx, command *orrerypb.Repair) error {
	if command.Booking != "" {
		return cmp.Or(tx.CheckRoleOnJob(orrery.RoleRun, command.Job), checkRoleOnLastRun(tx, command))
	}
	x := tx.Execution(command.Execution)
	if x == nil {
		return nil
	}
	then := tx.CheckRole(orrery.RoleRun, catalog.OwningScope(tx, x), answers.NoExecution(x.Id))
	now := tx.CheckRole(orrery.RoleRun, tx.ScopeOf(x.Uid), nil)
	return cmp.Or(then, now)
}

// checkRoleOnLastRun checks the role run in the scope in which a booking has run: its retry gets that run's values.
func checkRoleOnLastRun(tx *txn.Tx, command *orrerypb.Repair) error {
	if x, _ := LastRun(tx, command); x != nil {
		return tx.Rights.Check(orrery.RoleRun, catalog.OwningScope(tx, x))
	}
	return nil
}
