package store

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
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
	// settledAtOnce bounds the work of one command to some milliseconds.
	settledAtOnce = 1000

	// doubtWithoutArrival is for how long after a restore a file or message is held if its arrival is unknown. By then
	// the members have found what was there before.
	doubtWithoutArrival = time.Hour

	// aboutAllHeld precedes their number in the audit entry for bookings that were settled without their keys.
	aboutAllHeld = "held bookings: "
)

// mayHaveRun reports whether the file or message of a new booking may have run before a restore.
func (c *transaction) mayHaveRun(j *job, request *orrerypb.BookRequest) bool {
	switch {
	case j.DoubtUntilNs == 0, request.Source == "", request.Source == orrery.TriggerCall, request.IsNew:
		return false
	case request.ArrivedNs == 0:
		return c.At <= after(j.DoubtUntilNs, int64(doubtWithoutArrival))
	}
	return request.ArrivedNs <= j.DoubtUntilNs
}

var settleHeldCommand = apply.Declare(apply.Command[*transaction, *orrerypb.SettleHeld]{
	Since: feature.Restores,
	Permit: func(c *transaction, command *orrerypb.SettleHeld) error {
		return c.checkRoleOnJob(orrery.RoleRun, command.Job)
	},
	Apply: (*transaction).settleHeld,
	Audit: func(_ *transaction, command *orrerypb.SettleHeld, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{
			Action: ifElse(command.Run, restore.ActionRelease, restore.ActionDiscard),
			Job:    command.Job,
			About:  ifElse(command.Key != "", command.Key, fmt.Sprint(aboutAllHeld, answer.Settled)),
		}
	},
})

// settleHeld releases or discards one held booking of a job, or its earliest ones.
func (c *transaction) settleHeld(command *orrerypb.SettleHeld) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	if j == nil {
		return apply.Refusal(noJob(command.Job))
	}
	keys := []string{command.Key}
	switch b := loadBooking(c.Tx, j.Uid, command.Key); {
	case command.Key == "":
		keys = earliestHeld(c.Tx, j.Uid)
	case b == nil:
		return apply.Refusal(noBooking(j.Name, command.Key))
	case !b.Held:
		return apply.Refuse(orrery.Conflict, "booking %q is not held by a restore", command.Key)
	}
	for i, key := range keys {
		b := loadBooking(c.Tx, j.Uid, key)
		if command.Run {
			c.releaseBooking(j, key, b, c.At-int64(len(keys)-i)) // in the same order
		} else {
			c.discardBooking(j, key, b)
		}
	}
	return &orrerypb.Answer{
		Uid: j.Uid, Version: j.Version, Changed: len(keys) > 0,
		Settled: uint64(len(keys)), StillHeld: j.BookingsHeld,
	}
}

// earliestHeld returns the keys of as many held bookings of a job as one command settles.
func earliestHeld(t *tx, uid uint64) (keys []string) {
	t.Scan(records.HeldBookings.Of(uid), "", func(row, _ string) bool {
		_, _, key := records.HeldBookings.Split(row)
		keys = append(keys, key)
		return len(keys) < settledAtOnce
	})
	return keys
}

// releaseBooking lets a held booking wait like any other, from now at the earliest: the time for which it was held
// does not count against its start deadline.
func (c *transaction) releaseBooking(j *job, key string, b *orrerypb.Booking, now int64) {
	b.Held = false
	b.AtNs = max(b.AtNs, now)
	c.setBooking(j, key, b)
	c.emitJob(j, &orrerypb.Event{Kind: EventBooked, Name: key, DueNs: b.AtNs})
	forgetHeld(j)
}

// continueRun makes the run of a booking take the place of its interrupted one, without the items that had succeeded
// there. If that has left the history, all run.
func (c *transaction) continueRun(x *execution, b *orrerypb.Booking) {
	if b.Continues == 0 {
		return
	}
	old := c.execution(b.Continues)
	b.Continues = 0
	if old == nil || !old.closed() || old.Uid != x.Uid {
		return
	}
	c.supersede(old, x.Id)
	switch {
	case hasDoneParts(old.ExecutionRecord), len(old.Others) > 0:
		c.rerunFailed(x, old.ExecutionRecord)
	case !hasSlots(old.ExecutionRecord) && len(old.Rerun) > 0: // a repair that had not started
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

// hasDoneParts reports whether items or members have succeeded in a closed execution, or in one that it continues.
func hasDoneParts(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetSucceeded() > 0 || (hasSlots(x) && len(x.Slots) < int(x.Total))
}

// supersede notes that another run of its booking has the work of an execution, which can then not be repaired.
func (c *transaction) supersede(old *execution, by uint64) {
	old.RepairedBy = by
	c.save(old)
	c.forgetBroken(old)
}

// succeededUnseen reports whether a restore has cancelled an execution of which only its booking knows the success.
func (c *transaction) succeededUnseen(x *execution) bool {
	if x.Reason != string(orrery.ReasonRestored) || !c.Has(feature.Restores) {
		return false
	}
	_, b := c.bookingOf(x)
	return b.GetOutcome() == uint32(orrery.OutcomeSucceeded)
}

// takeInterrupted returns the booking that waits, or was discarded, in the place of a run, or nil. It is held no more.
// The caller stores it.
func (c *transaction) takeInterrupted(x *execution, key string) *orrerypb.Booking {
	b := loadBooking(c.Tx, x.Uid, key)
	if b.GetContinues() != x.Id {
		return nil
	}
	b.Held = false
	b.Continues = 0
	return b
}

// discardBooking ends a booking that has not started, and keeps its key.
func (c *transaction) discardBooking(j *job, key string, b *orrerypb.Booking) {
	b.Held = false
	b.AtNs = c.At
	b.Outcome = uint32(orrery.OutcomeCancelled)
	b.Reason = string(orrery.ReasonUser)
	b.Values = nil
	b.Body = nil
	c.setBooking(j, key, b)
	c.emitJob(j, &orrerypb.Event{Kind: EventBookingCancelled, Name: key})
	forgetHeld(j)
}

// forgetHeld ends the acknowledgement of a job's held bookings if none is left. The caller saves the job.
func forgetHeld(j *job) {
	unacknowledge(j, func(kind attention.Kind) bool { return kind == attention.Held && j.BookingsHeld == 0 })
}

// held adds the bookings of a job that a restore holds, even if the job is disabled.
func (in *inspection) held(uid uint64) {
	if in.hidesJob(uid) {
		return
	}
	j, restored := loadJob(in.t, uid), in.s.meta.Restored.GetAtNs()
	in.add(j, attention.Held, restored, in.now.UnixNano()).Bookings = j.BookingsHeld
}
