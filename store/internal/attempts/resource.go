package attempts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// keepResources makes a starting roll hold the cluster's resources until it ends, so that no other run finds half of its
// members changed. A roll has more members than parallel lets start at once.
func keepResources(tx *txn.Tx, x *txn.Execution) {
	p := x.Progress
	if p == nil || p.Items || p.Slots <= p.Parallel || !tx.Has(feature.Rechecks) || tx.Knob("roll-frees-lock") {
		return
	}
	for name := range x.Def.Job.Uses {
		if _, ofCluster := tx.State.Catalog.Capacity(name); ofCluster {
			p.KeepsResources = true
		}
	}
}

// CheckResourceScope returns an error with code Invalid if the jobs of a scope may not use a resource, which
// may be nil.
func CheckResourceScope(resource *orrerypb.Named, scope string) error {
	if owner := resource.GetScope(); owner != "" && owner != scope {
		return orrery.Invalidf(
			"uses.%s: the resource belongs to another scope: expected one of the job's scope, or one without a scope",
			resource.Name,
		)
	}
	return nil
}
