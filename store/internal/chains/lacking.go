package chains

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// takeLacking passes the members that old has left out on to its repair x. If old has succeeded, x runs on exactly
// those members, except for remote workers whose absence is expected, such as laptops. These are kept for a later
// retry, unless old has left out only such workers. For example, if old has left out web3 and a laptop, x runs on web3,
// and a retry of x runs on the laptop.
func takeLacking(tx *txn.Tx, x, old *txn.Execution) {
	if len(old.Lacking) == 0 || !x.Def.Job.Each.IsZero() {
		return
	}
	x.Lacking = slices.Clone(old.Lacking)
	if old.Outcome != uint32(execution.OutcomeSucceeded) {
		return
	}
	chosen := owed.MissedMembers(tx, old)
	if len(chosen) == 0 {
		chosen = old.Lacking
	}
	x.Lacking = slices.DeleteFunc(x.Lacking, func(m *orrerypb.Item) bool { return slices.Contains(chosen, m) })
	x.Members = nil
	x.Rerun = nil
	for _, m := range chosen {
		x.Members = append(x.Members, m.Text)
		x.Rerun = append(x.Rerun, &orrerypb.Item{Index: m.Index, Total: m.Total})
		x.Total = m.Index + 1
	}
}
