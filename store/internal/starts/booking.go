package starts

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A booking asks for one run of a job, under a key. It waits until its time has come and the job has
// room, becomes an execution, and is then kept as done, so that the same key never runs twice.
//
//	waits ──time, room──▶ has an execution ──closed──▶ done ──a week──▶ forgotten
//	                             ▲─────────repair────────┘
//
// Bookings start by the leader's commands, Book itself or Fire, and in the place of a backfill's next run. A restore
// may hold them: see booking_held.go.

var bookCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Book]{
	Since: feature.Bookings,
	Permit: func(tx *txn.Tx, command *orrerypb.Book) error {
		return tx.CheckRoleOnJob(orrery.RoleRun, command.Request.GetName())
	},
	Apply: book,
	Audit: func(tx *txn.Tx, command *orrerypb.Book, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		if command.Request.GetSource() != "" || !tx.Has(feature.AuditMoves) {
			return nil // calls, files and messages are too many
		}
		return &orrerypb.AuditRecord{
			Action:    action.BookJob,
			Job:       command.Request.GetName(),
			Version:   answer.Version,
			Execution: answer.Execution,
			About:     answer.Key,
		}
	},
})

// book stores a booking and starts it if it can, unless its key is known.
func book(tx *txn.Tx, command *orrerypb.Book) *orrerypb.Answer {
	request := command.Request
	j := tx.JobNamed(request.GetName())
	if j == nil || (request.Uid != 0 && request.Uid != j.Uid) {
		return apply.Refuse(orrery.NotFound, "no job %q", request.GetName())
	}
	key, former := request.Key, load.Booking(tx.KV, j.Uid, request.Key)
	if former == nil && request.OtherKey != "" && tx.Has(feature.Holds) {
		if other := load.Booking(tx.KV, j.Uid, request.OtherKey); other != nil && other.Member == request.Member {
			key, former = request.OtherKey, other
		}
	}
	answer := &orrerypb.Answer{Uid: j.Uid, Version: j.Version, Key: key, Execution: former.GetExecution()}
	postpones := tx.Has(feature.Holds) && former.GetSource() == "" && request.Source == "" && request.AtNs > tx.At
	replaces := bookings.IsWaiting(former) && former.Continues == 0 && ((former.Dated && former.AtNs > tx.At) || postpones)
	if former != nil && !replaces && !tx.Knob("forget-booking-key") {
		answer.Changed = addSeenBy(tx, j, key, former, request.Member)
		return answer
	}
	if refused := cmp.Or(tx.CheckJobVersion(j.Name, j, 0, command.Base), txn.RefuseElsewhere(j)); refused != nil {
		return refused
	}
	b := &orrerypb.Booking{
		AtNs: cmp.Or(request.AtNs, tx.At), Dated: request.AtNs != 0, Date: command.Date,
		Values: request.Values, Source: request.Source, Member: request.Member, Author: tx.Author,
		Held: former.GetHeld() || (former == nil && mayHaveRun(tx, j, request)),
	}
	if tx.Has(feature.BookingRetries) {
		b.Body = request.Body
	}
	if b.Member != "" && tx.Has(feature.Sources) {
		b.SeenBy = []string{b.Member}
	}
	mayStart := !b.Held && !command.Paused && !tx.Revised && !tx.Meta.Paused && !life.IsPaused(tx, j)
	startsNow := mayStart && facts.IsEnabled(j.JobState) &&
		txn.HasRoomForBooking(j.JobState, j.Def) && b.AtNs <= tx.At && !facts.IsDue(j.BookedNs, tx.At)
	var noRoom *orrerypb.Answer
	if former == nil && !startsNow {
		noRoom = limits.CheckWaitingBooking(tx, j.Scope)
	}
	switch {
	case life.IsOver(tx, j):
		return apply.Refuse(orrery.Conflict, "job %q has expired or is over, and runs no more", j.Name)
	case request.NeedsRoom && !startsNow && !b.Held:
		return &orrerypb.Answer{
			Code:   string(orrery.Unavailable),
			Text:   "the job cannot start another run now",
			NoRoom: true,
		}
	case noRoom != nil:
		return noRoom
	}
	if former == nil {
		if !MakeSpaceForBooking(tx) {
			return apply.Refuse(orrery.Conflict,
				"%d bookings have not run yet, which is the most the cluster keeps; cancel some, or wait",
				tx.KV.Count(records.Bookings.Prefix))
		}
	}
	if (request.OnlyAsks && tx.Has(feature.Sources)) || (!startsNow && tx.Knob("lose-booking")) {
		return answer
	}
	bookings.Set(tx, j, key, b)
	event := &orrerypb.Event{Kind: event.Booked, Name: key, DueNs: b.AtNs}
	if replaces {
		event.Reason = string(orrery.ReasonReplaced)
	} else if b.Held {
		event.Reason = string(orrery.ReasonRestored)
	}
	tx.EmitJob(j, event)
	if startsNow {
		life.StartBookings(tx, j, 1)
	}
	answer.Changed = true
	answer.Execution = load.Booking(tx.KV, j.Uid, key).Execution
	return answer
}

// maxSeenBy is how many members a booking remembers for its file: enough to outlast failures.
const maxSeenBy = 16

// addSeenBy notes that another member has the file of a booking, so that its run, retries and repairs may go there too.
// It reports whether that is new.
func addSeenBy(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking, member string) bool {
	if member == "" || len(b.SeenBy) == 0 || len(b.SeenBy) >= maxSeenBy ||
		slices.Contains(b.SeenBy, member) || b.Outcome == uint32(orrery.OutcomeSucceeded) {
		return false
	}
	b.SeenBy = append(b.SeenBy, member)
	bookings.Set(tx, j, key, b)
	if x := bookings.LatestRun(tx, j, key, b); x != nil && len(x.SeenBy) > 0 {
		x.SeenBy = b.SeenBy
		tx.Save(x)
		if !x.Closed() {
			tx.EmitExecution(x, &orrerypb.Event{Kind: event.FileSeen, Member: member, Rank: x.Rank})
		}
	}
	return true
}

var cancelBookingCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.CancelBooking]{
	Since: feature.Bookings,
	Permit: func(tx *txn.Tx, command *orrerypb.CancelBooking) error {
		return tx.CheckRoleOnJob(orrery.RoleRun, command.Job)
	},
	Apply: cancelBooking,
	Audit: func(_ *txn.Tx, command *orrerypb.CancelBooking, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: action.CancelBooking, Job: command.Job, About: command.Key}
	},
})

func cancelBooking(tx *txn.Tx, command *orrerypb.CancelBooking) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refuse(orrery.NotFound, "no job %q", command.Job)
	}
	b := load.Booking(tx.KV, j.Uid, command.Key)
	switch {
	case b == nil:
		return apply.Refuse(orrery.NotFound, "job %q has no booking %q", j.Name, command.Key)
	case b.Execution != 0:
		return apply.Refuse(orrery.Conflict, "booking %q has become execution %d", command.Key, b.Execution)
	case b.Outcome != 0:
		return &orrerypb.Answer{Uid: j.Uid, Version: j.Version}
	}
	WithdrawBooking(tx, j, command.Key, b)
	return txn.ChangedJob(j)
}

// WithdrawBooking removes a booking that waits. A booking made by a trigger is kept as done, or the trigger would book
// its key again. So is a held one, which may have run.
func WithdrawBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	if b.Source != "" || b.Held {
		discardBooking(tx, j, key, b)
		return
	}
	bookings.Set(tx, j, key, nil)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.BookingCancelled, Name: key})
}

// redateBookings keeps bookings due after a step back of the clock, if they were made for "now" and not for a time.
func redateBookings(tx *txn.Tx, now, latest int64) {
	var keys []string
	tx.KV.Scan(records.WaitingBookings.Prefix, "", func(key, _ string) bool {
		if _, at, _ := records.WaitingBookings.Split(key); at > now && at <= latest {
			keys = append(keys, key)
		}
		return true
	})
	for i, indexKey := range keys {
		uid, _, key := records.WaitingBookings.Split(indexKey)
		j := tx.Job(uid)
		if b := load.Booking(tx.KV, j.Uid, key); !b.Dated {
			b.AtNs = now - int64(len(keys)-i) // in the same order
			bookings.Set(tx, j, key, b)
		}
	}
}
