package catalog

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// JobsIn returns the uids of the jobs in a scope. It flushes the transaction, and may scan all jobs.
func JobsIn(tx *txn.Tx, scope string) []uint64 {
	tx.Flush() // brings the job index up to date
	var uids []uint64
	wanted := tx.State.JobIndex.JobsInScope(scope)
	tx.State.JobIndex.Rows.Each(false, func(uid uint64, row *cache.JobRow) bool {
		tx.KV.Spend(1)
		if row.Scope != nil && *row.Scope == scope {
			uids = append(uids, uid)
		}
		return len(uids) < wanted
	})
	return uids
}

// checkScopeEmpty returns a refusal if anything still belongs to a scope that is to be deleted, and otherwise nil.
// Without the scope's definition, its jobs would run free of the scope's restrictions.
func checkScopeEmpty(tx *txn.Tx, scope string) *orrerypb.Answer {
	var left []string
	for _, name := range tx.ShownNames(JobsIn(tx, scope)) {
		left = append(left, "job "+name)
	}
	for _, id := range records.AllIDs(tx.KV, records.Open.Prefix) {
		if len(left) > 0 {
			break
		}
		record, _ := tx.KV.Get(records.Executions.Key(id))
		if peek.Bytes(record, field.ExecutionScope) == scope {
			left = append(left, fmt.Sprintf("execution %d", id))
		}
	}
	for _, ref := range defs.Refs(tx.State.Catalog, "") {
		named := defs.Current(tx.State.Catalog, ref).Named
		if named.Kind != wire.KindScope && wire.ScopeOf(named) == scope {
			left = append(left, named.Kind+" "+named.Name)
		}
	}
	left = append(left, secrets.Holdings(tx.KV, scope)...)
	left = append(left, auth.Holdings(tx.KV, scope, tx.At)...)
	if len(left) > 0 && scope != access.AllScopes { // the scope * exists without a definition
		return apply.Refuse(check.Conflict, "scope %q still has %s; move or remove them first",
			scope, apply.JoinNames(left))
	}
	return nil
}

// applyRunQuota updates the open executions of a scope whose quota of concurrent runs was added or removed. The quota
// works like a resource. So an execution that waits for a member, and uses no other resource, moves into or out of the
// line for resources.
func applyRunQuota(tx *txn.Tx, scope string) {
	tx.Flush() // the loop reads the stored records
	for _, id := range records.AllIDs(tx.KV, records.Open.Prefix) {
		if stored, _ := tx.KV.Get(records.Executions.Key(id)); peek.Bytes(stored, field.ExecutionScope) != scope {
			continue
		}
		x := tx.Execution(id)
		changesLine := x.Ready && !x.Elsewhere && len(x.Def.Job.Uses) == 0
		if changesLine {
			tx.EmitLeftLine(x)
		}
		x.UnderQuota = tx.IsUnderQuota(x)
		tx.SaveExecution(x)
		if changesLine {
			tx.EmitReady(x)
		}
	}
}
