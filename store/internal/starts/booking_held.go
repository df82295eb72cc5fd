package starts

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// After a restore, nobody may know whether a booking, a file or a message has run since the snapshot. Such a booking is
// held: it counts as waiting, but starts only once a person has released it.
//
//	held ──release──▶ waits
//	  └────discard──▶ done, so that its key still runs no more
//
// One whose run was interrupted names that run, and the two are one piece of work. A repair of the run takes the
// booking with it, and the booking's next run leaves nothing to repair.

const (
	// SettledAtOnce bounds the work of one command to some milliseconds.
	SettledAtOnce = 1000

	// doubtWithoutArrival is for how long after a restore a file or message is held if its arrival is unknown. By then
	// the members have found what was there before.
	doubtWithoutArrival = time.Hour

	// AboutAllHeld precedes their number in the audit entry for bookings that were settled without their keys.
	AboutAllHeld = "held bookings: "
)

// mayHaveRun reports whether the file or message of a new booking may have run before a restore.
func mayHaveRun(tx *txn.Tx, j *txn.Job, request *orrerypb.BookRequest) bool {
	switch {
	case j.DoubtUntilNs == 0, request.Source == "", request.Source == orrery.TriggerCall, request.IsNew:
		return false
	case request.ArrivedNs == 0:
		return tx.At <= facts.AddCapped(j.DoubtUntilNs, int64(doubtWithoutArrival))
	}
	return request.ArrivedNs <= j.DoubtUntilNs
}

var settleHeldCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SettleHeld]{
	Since: feature.Restores,
	Permit: func(tx *txn.Tx, command *orrerypb.SettleHeld) error {
		return tx.CheckRoleOnJob(orrery.RoleRun, command.Job)
	},
	Apply: settleHeld,
	Audit: func(_ *txn.Tx, command *orrerypb.SettleHeld, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{
			Action: pick.If(command.Run, restore.ActionRelease, restore.ActionDiscard),
			Job:    command.Job,
			About:  pick.If(command.Key != "", command.Key, fmt.Sprint(AboutAllHeld, answer.Settled)),
		}
	},
})

// settleHeld releases or discards one held booking of a job, or its earliest ones.
func settleHeld(tx *txn.Tx, command *orrerypb.SettleHeld) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refusal(answers.NoJob(command.Job))
	}
	keys := []string{command.Key}
	switch b := load.Booking(tx.KV, j.Uid, command.Key); {
	case command.Key == "":
		keys = earliestHeld(tx.KV, j.Uid)
	case b == nil:
		return apply.Refusal(answers.NoBooking(j.Name, command.Key))
	case !b.Held:
		return apply.Refuse(orrery.Conflict, "booking %q is not held by a restore", command.Key)
	}
	for i, key := range keys {
		b := load.Booking(tx.KV, j.Uid, key)
		if command.Run {
			ReleaseBooking(tx, j, key, b, tx.At-int64(len(keys)-i)) // in the same order
		} else {
			discardBooking(tx, j, key, b)
		}
	}
	return &orrerypb.Answer{
		Uid: j.Uid, Version: j.Version, Changed: len(keys) > 0,
		Settled: uint64(len(keys)), StillHeld: j.BookingsHeld,
	}
}

// earliestHeld returns the keys of as many held bookings of a job as one command settles.
func earliestHeld(t *kv.Tx, uid uint64) (keys []string) {
	t.Scan(records.HeldBookings.Of(uid), "", func(row, _ string) bool {
		_, _, key := records.HeldBookings.Split(row)
		keys = append(keys, key)
		return len(keys) < SettledAtOnce
	})
	return keys
}

// ReleaseBooking lets a held booking wait like any other, from now at the earliest: the time for which it was held
// does not count against its start deadline.
func ReleaseBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking, now int64) {
	b.Held = false
	b.AtNs = max(b.AtNs, now)
	bookings.Set(tx, j, key, b)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.Booked, Name: key, DueNs: b.AtNs})
	bookings.UnacknowledgeHeld(j)
}

// discardBooking ends a booking that has not started, and keeps its key.
func discardBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	b.Held = false
	b.AtNs = tx.At
	b.Outcome = uint32(orrery.OutcomeCancelled)
	b.Reason = string(orrery.ReasonUser)
	b.Values = nil
	b.Body = nil
	bookings.Set(tx, j, key, b)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.BookingCancelled, Name: key})
	bookings.UnacknowledgeHeld(j)
}
