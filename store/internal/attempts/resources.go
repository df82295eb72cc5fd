package attempts

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// ResourcesFit reports whether the cluster's resources allow another attempt of an execution: the execution holds them
// already, or enough of each is free. The members of an execution share one claim, but each item needs its own.
func ResourcesFit(tx *txn.Tx, x *txn.Execution) bool {
	if index.HoldsResources(x.ExecutionRecord) && !x.Progress.GetItems() {
		return true
	}
	fits := true
	for name, n := range defs.UsesOf(x.ExecutionRecord, x.Def) {
		if capacity, ok := tx.State.Catalog.Capacity(name); ok && ResourceInUse(tx.KV, tx.Meta, name)+n > capacity {
			fits = false
		}
	}
	return fits || tx.Knob("ignore-capacity")
}

// ResourceInUse returns how many units of a resource executions and test runs hold together.
func ResourceInUse(t *kv.Tx, meta *orrerypb.StateMeta, name string) int64 {
	n := index.HeldAmount(t, name)
	for _, h := range meta.TestHolds {
		n += h.Uses[name]
	}
	return n
}

// keepResourcesForRoll makes a starting roll hold the cluster's resources until it ends, even between two members.
// Otherwise another execution could take the lock and find only half of the members changed. A roll whose members all
// start at once does not need this.
func keepResourcesForRoll(tx *txn.Tx, x *txn.Execution) {
	p := x.Progress
	if p == nil || p.Items || p.Slots <= p.Parallel || tx.Knob("roll-frees-lock") {
		return
	}
	for name := range x.Def.Job.Uses {
		if _, ofCluster := tx.State.Catalog.Capacity(name); ofCluster {
			p.KeepsResources = true
		}
	}
}

// CheckResourceScope returns an error with code Invalid if a resource belongs to a scope other than the given one. A
// resource that is nil or has no scope is open to all jobs.
func CheckResourceScope(resource *orrerypb.Named, scope string) error {
	if owner := resource.GetScope(); owner != "" && owner != scope {
		return check.Invalidf(
			"uses.%s: the resource belongs to another scope: expected one of the job's scope, or one without a scope",
			resource.Name,
		)
	}
	return nil
}
