package repairs

import (
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// auditBypass writes a row if a repair has marked work as done that needed an approval, and is not known to have had one.
func auditBypass(tx *txn.Tx, repair *txn.Execution) {
	j, old := tx.Jobs[repair.Uid], tx.Executions[repair.Repairs] // either may be gone already
	if !j.Def.Job.Approval.Required {
		return
	}
	for old != nil && old.Approval == nil && !facts.HasStarted(old.ExecutionRecord) { // such as the mark of another item
		old = tx.Execution(old.Repairs)
	}
	if old != nil && (old.Approval == nil || life.IsApproved(old)) {
		return
	}
	tx.AuditLog().Add(&orrerypb.AuditRecord{
		Action:    gate.ActionBypass,
		Job:       j.Name,
		Scope:     j.Scope,
		Execution: repair.Repairs,
		About:     "marked as done",
	})
}
