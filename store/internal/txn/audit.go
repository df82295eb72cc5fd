package txn

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
)

// IsAudited reports whether the current command is recorded in the audit log. The cluster's own commands, which have no
// author, are not.
func (tx *Tx) IsAudited() bool { return tx.Author != nil }

// Audit adds the row of a change to the audit log, unless [Tx.IsAudited] is false. A team only sees the rows of its own
// scope, so Audit adds further rows: one for each other scope that the command has affected, and one for the scope out
// of which the command has moved a job, secret or named definition.
func (tx *Tx) Audit(row *orrerypb.AuditRecord) {
	moved := tx.Moved
	tx.Moved = apply.Move{}
	if !tx.IsAudited() {
		return
	}
	tx.auditEachScope(row)
	if moved.From == "" {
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

// NoteAffected records that the current command has created or changed an execution, so that [Tx.Audit] also writes a
// row in the execution's scope.
func (tx *Tx) NoteAffected(x *Execution) {
	same := func(other *Execution) bool { return other.Scope == x.Scope && other.Uid == x.Uid }
	if tx.State.Catalog.Scoped() && !slices.ContainsFunc(tx.Affected, same) {
		tx.Affected = append(tx.Affected, x)
	}
}

// auditEachScope writes the row of a command, and a similar row for each other scope in tx.Touched. Each row names only
// the jobs of its own scope.
func (tx *Tx) auditEachScope(row *orrerypb.AuditRecord) {
	jobs, scopes := map[string][]string{}, []string{}
	for _, x := range tx.Affected {
		if jobs[x.Scope] == nil {
			scopes = append(scopes, x.Scope)
		}
		jobs[x.Scope] = append(jobs[x.Scope], x.JobName)
	}
	// The text of a backfill is "job, job, dates". Keep the dates, and replace the list of jobs.
	about := func(scope string) string {
		dates := strings.LastIndex(row.About, ", ")
		if row.Action == action.BackfillJob && dates >= 0 && jobs[scope] != nil {
			return strings.Join(jobs[scope], ", ") + row.About[dates:]
		}
		return row.About
	}
	row.About = about(row.Scope)
	tx.AuditLog().Add(row)
	for _, scope := range scopes {
		if scope != row.Scope {
			tx.AuditLog().Add(&orrerypb.AuditRecord{
				Action:    row.Action,
				Scope:     scope,
				Job:       jobs[scope][0],
				Execution: row.Execution,
				About:     about(scope),
			})
		}
	}
}
