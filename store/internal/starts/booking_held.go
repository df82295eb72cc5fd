package starts

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// After a restore from a backup, it may be unknown whether a booking ran between the backup and the restore. Such a
// booking is held: it counts as waiting, but starts only after a user has released it.
//
//	held ──release──▶ waits
//	  └────discard──▶ done, so that a request with the same key runs nothing
//
// A held booking is undone work in doubt, and refers to an execution that the restore has ended. Retrying that
// execution, marking it as done or dismissing it also settles the booking. Running the booking again leaves nothing to
// repair.

const (
	// SettledAtOnce is how many held bookings one command releases or discards at most. The limit keeps the time for
	// applying the command to some milliseconds.
	SettledAtOnce = 1000

	// doubtWithoutArrival is how long after a restore the booking of a file or message is held if its time of arrival
	// is unknown. Within this period, the members find all files and messages that predate the restore.
	doubtWithoutArrival = time.Hour

	// aboutAllHeld begins the text of the audit row for a command that releases or discards a job's held bookings
	// without naming a key. The number of bookings follows, as in "held bookings: 12".
	aboutAllHeld = "held bookings: "
)

var settleHeldCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SettleHeld]{
	Permit: func(tx *txn.Tx, command *orrerypb.SettleHeld) error {
		return tx.CheckRoleOnJob(access.RoleRun, command.Job)
	},
	Apply: settleHeld,
	Audit: func(_ *txn.Tx, command *orrerypb.SettleHeld, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{
			Action: pick.If(command.Run, restore.ActionRelease, restore.ActionDiscard),
			Job:    command.Job,
			About:  pick.If(command.Key != "", command.Key, fmt.Sprint(aboutAllHeld, answer.Settled)),
		}
	},
})

// settleHeld releases or discards the held booking that the command names. Without a key, it does so for the job's
// earliest held bookings, up to [SettledAtOnce]. The answer says how many bookings are still held.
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
		return apply.Refuse(check.Conflict, "booking %q is not held by a restore", command.Key)
	}
	for i, key := range keys {
		b := load.Booking(tx.KV, j.Uid, key)
		if command.Run {
			// Times that are one nanosecond apart keep the bookings in their order.
			bookings.Release(tx, j, key, b, tx.At-int64(len(keys)-i))
		} else {
			bookings.Discard(tx, j, key, b)
		}
	}
	return &orrerypb.Answer{
		Uid: j.Uid, Version: j.Version, Changed: len(keys) > 0,
		Settled: uint64(len(keys)), StillHeld: j.BookingsHeld,
	}
}

// earliestHeld returns the keys of up to [SettledAtOnce] held bookings of the job with the given uid, earliest first.
func earliestHeld(t *kv.Tx, uid uint64) (keys []string) {
	t.Scan(records.HeldBookings.Of(uid), "", func(row, _ string) bool {
		_, _, key := records.HeldBookings.Split(row)
		keys = append(keys, key)
		return len(keys) < SettledAtOnce
	})
	return keys
}

// mayHaveRunBeforeRestore reports whether a new booking must be held, because its file or message may have been
// processed before a restore erased the record of that. It leaves requests and calls to [mayBeInUnreadArchive].
func mayHaveRunBeforeRestore(tx *txn.Tx, j *txn.Job, request *orrerypb.BookRequest) bool {
	switch {
	case j.DoubtUntilNs == 0, request.Source == "", request.Source == option.TriggerCall, request.IsNew:
		return false
	case request.ArrivedNs == 0:
		return tx.At <= facts.AddCapped(j.DoubtUntilNs, int64(doubtWithoutArrival))
	}
	return request.ArrivedNs <= j.DoubtUntilNs
}

// mayBeInUnreadArchive reports whether a new booking must be held until the archive of a restore is read, because its
// request or call may repeat a key that only that archive knows.
func mayBeInUnreadArchive(tx *txn.Tx, request *orrerypb.BookRequest) bool {
	isAskedFor := request.Source == "" || request.Source == option.TriggerCall
	return tx.Meta.Restored.GetUnread().GetHoldsKeys() && isAskedFor && !request.IsNew
}
