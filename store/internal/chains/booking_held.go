package chains

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// ContinueRun makes the run of a booking take the place of its interrupted one, without the items that had succeeded
// there. If that has left the history, all run.
func ContinueRun(tx *txn.Tx, x *txn.Execution, b *orrerypb.Booking) {
	if b.Continues == 0 {
		return
	}
	old := tx.Execution(b.Continues)
	b.Continues = 0
	if old == nil || !old.Closed() || old.Uid != x.Uid {
		return
	}
	bookings.Supersede(tx, old, x.Id)
	switch {
	case bookings.HasDoneParts(old.ExecutionRecord), len(old.Others) > 0:
		rerunFailed(tx, x, old.ExecutionRecord)
	case !facts.HasSlots(old.ExecutionRecord) && len(old.Rerun) > 0: // a repair that had not started
		x.Members = old.Members
		x.Rerun = old.Rerun
		x.Carried = old.Carried
		x.Total = old.Total
	default:
		return
	}
	x.Outputs = old.Outputs
	x.ByMember = old.ByMember
	x.ByIndex = old.ByIndex
}
