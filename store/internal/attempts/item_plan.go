package attempts

import (
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Adopt makes a plan that of an execution, which has no slots yet.
func Adopt(x *txn.Execution, plan chains.ItemPlan, ofMembers bool) {
	x.Rerun = nil
	x.Others = plan.Others
	x.OfMembers = ofMembers && len(plan.Others) > 0
	x.Total = uint32(plan.Total)
	x.ByIndex = plan.ByIndex
	x.Progress = &orrerypb.Progress{Items: !ofMembers}
	items.CountOthers(x.Progress, x.Others)
}

// EndsUnstarted reports whether an execution will end without an attempt: its list is empty or wrong, or it cannot
// have its parent's member.
func EndsUnstarted(tx *txn.Tx, x *txn.Execution) bool {
	if CheckHome(x) != nil {
		return true
	}
	if x.Def.Job.Each.IsZero() {
		return false
	}
	plan, err := chains.PlanItems(tx, x)
	return err != nil || len(plan.Items) == 0
}
