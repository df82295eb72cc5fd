package txn

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A command is permitted by what it names: see rights.go. But chains and backfills span scopes, and a job that has
// moved has executions in several. There a command acts only where its author has the role, and each scope in which it
// has acted gets a row in the audit log.

// Reach is a sorted set of scopes. Empty, it has all.
type Reach []string

func (r Reach) Has(scope string) bool { return len(r) == 0 || slices.Contains(r, scope) }

// WritableScopes returns the scopes in which the author has the role run. The author must have it somewhere.
func (tx *Tx) WritableScopes() Reach {
	if !tx.Has(feature.Reach) || tx.Rights.May(orrery.RoleRun, orrery.AllScopes) {
		return nil
	}
	return tx.Rights.Where(orrery.RoleRun)
}

// NoteAffected notes that the command has created or changed an execution.
func (tx *Tx) NoteAffected(x *Execution) {
	same := func(other *Execution) bool { return other.Scope == x.Scope && other.Uid == x.Uid }
	if tx.Has(feature.Reach) && tx.State.Catalog.Scoped() && !slices.ContainsFunc(tx.Touched, same) {
		tx.Touched = append(tx.Touched, x)
	}
}

// auditEachScope writes the row of a command, and one for each other scope that it has touched. Each names only the
// jobs of its own scope.
func (tx *Tx) auditEachScope(row *orrerypb.AuditRecord) {
	jobs, scopes := map[string][]string{}, []string{}
	for _, x := range tx.Touched {
		if jobs[x.Scope] == nil {
			scopes = append(scopes, x.Scope)
		}
		jobs[x.Scope] = append(jobs[x.Scope], x.JobName)
	}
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

// ScopeOfExecution returns the scope of an execution that exists, without decoding it.
func (tx *Tx) ScopeOfExecution(id uint64) string {
	if x := tx.Executions[id]; x != nil {
		return x.Scope
	}
	record, _ := tx.KV.Get(records.Executions.Key(id))
	return peek.Bytes(record, field.ExecutionScope)
}
