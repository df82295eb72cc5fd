package bookings

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// HasDoneParts reports whether items or members have succeeded in a closed execution, or in one that it continues.
func HasDoneParts(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetSucceeded() > 0 || (facts.HasSlots(x) && len(x.Slots) < int(x.Total))
}

// Supersede notes that another run of its booking has the work of an execution, which can then not be repaired.
func Supersede(tx *txn.Tx, old *txn.Execution, by uint64) {
	old.RepairedBy = by
	tx.Save(old)
	history.ForgetBroken(tx, old)
}

// takeInterrupted returns the booking that waits, or was discarded, in the place of a run, or nil. It is held no more.
// The caller stores it.
func takeInterrupted(tx *txn.Tx, x *txn.Execution, key string) *orrerypb.Booking {
	b := load.Booking(tx.KV, x.Uid, key)
	if b.GetContinues() != x.Id {
		return nil
	}
	b.Held = false
	b.Continues = 0
	return b
}

// ForgetHeld ends the acknowledgement of a job's held bookings if none is left. The caller saves the job.
func ForgetHeld(j *txn.Job) {
	alerts.Unacknowledge(j, func(kind attention.Kind) bool { return kind == attention.Held && j.BookingsHeld == 0 })
}
