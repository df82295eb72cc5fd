package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A run with member_of is placed like the run for a file: its SeenBy has the only members that may take it.

// ranOn returns the members on which the run of a closed execution has left its files. Two stand for several.
func ranOn(x *orrerypb.ExecutionRecord) []string {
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
	members = distinctNames(members)
	return members[:min(len(members), 2)]
}

// distinctNames sorts names in place, and drops empty and repeated ones.
func distinctNames(names []string) []string {
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// hostOf returns the parent whose member an execution asks for, or nil. byItem says that each item asks for its own.
func hostOf(x *execution) (host *orrerypb.Parent, byItem bool) {
	host = parentNamed(x.Parents, x.def.Job.MemberOf)
	return host, host != nil && host == followedParent(&x.def.Job, x.Parents)
}

// checkHome returns an error if an execution asks for the member of a parent that had several.
func checkHome(x *execution) error {
	if host, byItem := hostOf(x); len(host.GetRanOn()) > 1 && !byItem {
		return orrery.Invalidf(
			"member_of: %s %d ran on several members, such as %s and %s; keep it on one, or follow its items with each",
			host.Job, host.Execution, host.RanOn[0], host.RanOn[1])
	}
	return nil
}

// findHomes sets the members that a chained execution without slots may go to, and reports whether they have changed.
func (c *transaction) findHomes(x *execution) (changed bool) {
	if len(x.Parents) == 0 {
		return false
	}
	var homes []string
	switch host, byItem := hostOf(x); {
	case byItem:
		plan, _ := c.planItems(x) // with an error it ends, wherever it is placed
		for _, item := range plan.items {
			homes = append(homes, item.Home)
		}
		homes = distinctNames(homes)
	case len(host.GetRanOn()) == 1:
		homes = host.RanOn
	}
	changed = !slices.Equal(homes, x.SeenBy)
	x.SeenBy = homes
	return changed
}

// isAwayFromHome reports whether a place was chosen for a chained execution before its parent's member changed.
func isAwayFromHome(x *execution, place *orrerypb.Place) bool {
	return len(x.Parents) > 0 && len(x.SeenBy) > 0 && !slices.Contains(x.SeenBy, place.Member)
}

// firstSlotFor returns the first slot of a new fan-out whose item may run on a member, which is one of its homes.
func (c *transaction) firstSlotFor(x *execution, member string) int {
	return slices.IndexFunc(c.slots(x), func(slot *orrerypb.SlotRecord) bool {
		return slot.Item.Home == "" || slot.Item.Home == member
	})
}

// placeAgain has the leader choose again for an execution that waits for members.
func (c *transaction) placeAgain(x *execution) {
	c.leaveLine(x)
	c.save(x)
	c.emitReady(x)
}

// reviewHomes updates the executions that wait for the member of a job, after its repair has ended in their tree.
func (c *transaction) reviewHomes(repair *execution) {
	for _, uid := range dependentIDs(c.Tx, repair.JobName) {
		if c.job(uid).def.Job.MemberOf != repair.JobName {
			continue
		}
		for _, id := range openIDs(c.Tx, uid) {
			x := c.execution(id)
			if x.Root != repair.Root || !x.Ready {
				continue
			}
			if c.findHomes(x) {
				c.placeAgain(x)
			}
		}
	}
}
