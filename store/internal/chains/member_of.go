package chains

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A run with member_of is placed like the run for a file: its SeenBy has the only members that may take it.

// RanOn returns the members on which the run of a closed execution has left its files. Two stand for several.
func RanOn(x *orrerypb.ExecutionRecord) []string {
	members := slices.Clone(x.RanOn)
	for _, slot := range x.Slots {
		if slot.N > 0 && !x.Elsewhere {
			members = append(members, slot.Member)
		}
	}
	for _, row := range x.Others {
		if items.StateOf(row) != items.Skipped {
			members = append(members, row.Member)
		}
	}
	members = owed.DistinctNames(members)
	return members[:min(len(members), 2)]
}

// HostOf returns the parent whose member an execution asks for, or nil. byItem says that each item asks for its own.
func HostOf(x *txn.Execution) (host *orrerypb.Parent, byItem bool) {
	host = facts.ParentNamed(x.Parents, x.Def.Job.MemberOf)
	return host, host != nil && host == values.FollowedParent(&x.Def.Job, x.Parents)
}

// FindHomes sets the members that a chained execution without slots may go to, and reports whether they have changed.
func FindHomes(tx *txn.Tx, x *txn.Execution) (changed bool) {
	if len(x.Parents) == 0 {
		return false
	}
	var homes []string
	switch host, byItem := HostOf(x); {
	case byItem:
		plan, _ := PlanItems(tx, x) // with an error it ends, wherever it is placed
		for _, item := range plan.Items {
			homes = append(homes, item.Home)
		}
		homes = owed.DistinctNames(homes)
	case len(host.GetRanOn()) == 1:
		homes = host.RanOn
	}
	changed = !slices.Equal(homes, x.SeenBy)
	x.SeenBy = homes
	return changed
}

// PlaceAgain has the leader choose again for an execution that waits for members.
func PlaceAgain(tx *txn.Tx, x *txn.Execution) {
	tx.LeaveLine(x)
	tx.Save(x)
	tx.EmitReady(x)
}

// reviewHomes updates the executions that wait for the member of a job, after its repair has ended in their tree.
func reviewHomes(tx *txn.Tx, repair *txn.Execution) {
	for _, uid := range load.ChildIDs(tx.KV, repair.JobName) {
		if tx.Job(uid).Def.Job.MemberOf != repair.JobName {
			continue
		}
		for _, id := range load.OpenIDs(tx.KV, uid) {
			x := tx.Execution(id)
			if x.Root != repair.Root || !x.Ready {
				continue
			}
			if FindHomes(tx, x) {
				PlaceAgain(tx, x)
			}
		}
	}
}
