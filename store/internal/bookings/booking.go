package bookings

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// IsWaiting reports whether a booking exists and has not started.
func IsWaiting(b *orrerypb.Booking) bool { return b != nil && b.Execution == 0 && b.Outcome == 0 }

// PlaceBooked sends the run of a file to the member that has it.
func PlaceBooked(tx *txn.Tx, j *txn.Job, x *txn.Execution, b *orrerypb.Booking) {
	if b.Member != "" && j.Def.Job.Placement(tx.State.Config()).Targets == orrery.TargetsAll {
		x.Members = []string{b.Member} // each member has a folder of its own
	} else {
		x.Prefers = b.Member
		x.SeenBy = b.SeenBy
	}
}

// End marks the booking of a closed execution as done. Unless that has succeeded, it keeps what a retry needs.
func End(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	key, b := BookingOf(tx, x)
	if b == nil {
		return
	}
	b.AtNs = tx.At
	b.Outcome = x.Outcome
	b.Reason = x.Reason
	if x.Outcome == uint32(orrery.OutcomeSucceeded) {
		b.Body = nil
	} else if tx.Has(feature.BookingRetries) {
		b.DueNs = x.DueNs
		b.Values = x.Given
		b.Scope = x.Scope
	}
	Set(tx, j, key, b)
}
