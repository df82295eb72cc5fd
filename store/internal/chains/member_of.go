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

// A job with the key member_of runs on the member on which the named parent ran, usually to read files that the parent
// has left there. That member is called the home. An execution stores its homes in SeenBy, the field that also
// restricts the execution of a file trigger to the members that have seen the file.

// UpdateHomes sets x.SeenBy to the members on which member_of lets x run, and reports whether the field has changed. x
// must not have slots yet. An execution without parents is left unchanged. The caller saves x.
func UpdateHomes(tx *txn.Tx, x *txn.Execution) (changed bool) {
	if len(x.Parents) == 0 {
		return false
	}
	var homes []string
	switch host, byItem := HostOf(x); {
	case byItem:
		plan, _ := PlanItems(tx, x) // if planning fails, x will fail on any member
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

// HostOf returns the end of the parent that the job of x names in member_of, or nil if there is none. byItem reports
// that x also follows the items of that parent, so each item runs on the member that ran the same item in the parent.
func HostOf(x *txn.Execution) (host *orrerypb.Parent, byItem bool) {
	host = facts.ParentNamed(x.Parents, x.Def.Job.MemberOf)
	return host, host != nil && host == values.FollowedParent(&x.Def.Job, x.Parents)
}

// RanOn returns the sorted names of the members on which the run of the closed execution x did its work. It returns at
// most two names, because member_of only has to tell one member from several.
func RanOn(x *orrerypb.ExecutionRecord) []string {
	members := slices.Clone(x.RanOn)
	for _, slot := range x.Slots {
		if (slot.N > 0 || items.IsSpared(slot)) && !x.Elsewhere {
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

// PlaceAgain asks the leader to choose members again for x, which is waiting for members. It takes x out of its waiting
// line, saves x, and announces x as ready once more.
func PlaceAgain(tx *txn.Tx, x *txn.Execution) {
	tx.EmitLeftLine(x)
	tx.SaveExecution(x)
	tx.EmitReady(x)
}

// reviewHomes updates the homes of the executions in the tree of repair that wait for members and name the repaired job
// in member_of. The repair may have run on another member than the execution that it replaces.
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
			if UpdateHomes(tx, x) {
				PlaceAgain(tx, x)
			}
		}
	}
}
