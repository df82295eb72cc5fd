package starts

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkRoleOnBackfill checks the role run for the jobs that a backfill was started for. Their dependents need
// none: see [cancelBackfill].
func checkRoleOnBackfill(tx *txn.Tx, b *orrerypb.BackfillRecord) (err error) {
	if b == nil {
		return nil
	}
	for _, part := range slices.Backward(b.Jobs[:max(1, len(b.Request.GetNames()))]) {
		err = cmp.Or(err, tx.CheckRole(orrery.RoleRun, tx.ScopeOf(part.Uid), nil))
	}
	return err
}
