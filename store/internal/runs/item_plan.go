package runs

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// endUnstarted closes such an execution.
func endUnstarted(tx *txn.Tx, x *txn.Execution) {
	plan, err := chains.PlanItems(tx, x)
	if err := cmp.Or(attempts.CheckHome(x), err); err != nil {
		x.Problem = err.Error()
		life.Close(tx, x, orrery.OutcomeFailed, orrery.ReasonParameters)
		return
	}
	attempts.Adopt(x, plan, false)
	life.CloseWithoutSlots(tx, x)
}
