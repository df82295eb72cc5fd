package edits

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The leader's Dispatcher decides who gets resources. The state indexes who holds and who wants them,
// and refuses an assignment beyond the capacity of a cluster resource, even if a leader proposes it.
// Both indices are derived from the executions, so nothing can leak. Test runs hold resources too: see test_hold.go.
//
// A scope's quota of runs is one more resource of the cluster, under the name [orrery.RunsResource].

// checkUses rejects a job that uses another scope's resource, or more of one than the cluster has. A job that needed as
// much before can still be edited after the capacity was lowered. j is nil for a new job.
func checkUses(tx *txn.Tx, j *txn.Job, next *orrerypb.Job) *orrerypb.Answer {
	for _, name := range slices.Sorted(maps.Keys(next.GetUses())) {
		refused := apply.Refusal(attempts.CheckResourceScope(
			defs.Current(tx.State.Catalog, defs.RefOf(wire.KindResource, name)).GetNamed(), facts.ScopeOfJob(next),
		))
		if refused != nil {
			return refused
		}
		n := next.Uses[name]
		if capacity, ok := tx.State.Catalog.Capacity(name); ok && n > capacity && (j == nil || n > j.Def.Job.Uses[name]) {
			return apply.Refuse(orrery.Invalid,
				"uses.%s: %d: the resource has a capacity of %d; use less, or raise that first", name, n, capacity)
		}
	}
	return nil
}

// checkResourceUsers rejects giving a resource to a scope while other jobs use its name, which would let that scope
// stop them.
func checkResourceUsers(tx *txn.Tx, named *orrerypb.Named) *orrerypb.Answer {
	others := slices.DeleteFunc(
		records.AllIDs(tx.KV, records.Users.Of(defs.RefOf(named.Kind, named.Name))),
		func(uid uint64) bool { return tx.ScopeOf(uid) == named.Scope },
	)
	if len(others) > 0 {
		return apply.Refuse(orrery.Conflict,
			"resource %q is used outside scope %s, by %s; choose another name, or remove it from their uses first",
			named.Name, named.Scope, apply.JoinNames(slices.Compact(tx.ShownNames(others))))
	}
	return nil
}
