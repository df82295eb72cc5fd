package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CheckHome returns an error if an execution asks for the member of a parent that had several.
func CheckHome(x *txn.Execution) error {
	if host, byItem := chains.HostOf(x); len(host.GetRanOn()) > 1 && !byItem {
		return orrery.Invalidf(
			"member_of: %s %d ran on several members, such as %s and %s; keep it on one, or follow its items with each",
			host.Job, host.Execution, host.RanOn[0], host.RanOn[1])
	}
	return nil
}

// firstSlotFor returns the first slot of a new fan-out whose item may run on a member, which is one of its homes.
func firstSlotFor(tx *txn.Tx, x *txn.Execution, member string) int {
	return slices.IndexFunc(tx.Slots(x), func(slot *orrerypb.SlotRecord) bool {
		return slot.Item.Home == "" || slot.Item.Home == member
	})
}
