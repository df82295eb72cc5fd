package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// bypassesOverlap reports whether a manual run bypasses the overlap policy, as in Dkron.
func bypassesOverlap(j *txn.Job, x *txn.Execution) bool {
	return defs.IsDkronCompatible(j.Def) && orrery.CauseKind(x.Cause) == orrery.CauseManual
}
