package txn

import (
	"strings"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
)

func (tx *Tx) AuditLog() audit.Log {
	return audit.Log{Outbox: tx.ArchiveOutbox()}
}

// Audits reports whether the changes of the current command get audit rows.
func (tx *Tx) Audits() bool { return tx.Author != nil && tx.Has(feature.Audit) }

// Audit writes the row of a change, and rows for the other scopes that it concerns.
func (tx *Tx) Audit(row *orrerypb.AuditRecord) {
	moved := tx.Moved
	tx.Moved = apply.Move{}
	if !tx.Audits() {
		return
	}
	tx.auditEachScope(row)
	if moved.From == "" || !tx.Has(feature.AuditMoves) {
		return
	}
	to := pick.If(row.Scope == "", "to no scope", "to scope "+row.Scope)
	tx.AuditLog().Add(&orrerypb.AuditRecord{
		Action:  action.MoveOut,
		Scope:   moved.From,
		Job:     row.Job,
		Version: row.Version,
		About:   strings.TrimSpace(moved.Kind + " " + row.About + " " + to),
	})
}
