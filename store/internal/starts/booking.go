package starts

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A booking asks for one execution of a job, under a key. The booking waits until its time has come and the job has
// room, which means that neither the overlap policy nor a pause prevents a start. After the execution has closed, the
// booking is kept as done, so that a repeated request with the same key runs nothing.
//
//	waits ──time, room──▶ has an execution ──closed──▶ done ──a week──▶ forgotten
//	                             ▲─────────repair────────┘
//
// A booking is started by the Book command itself, by a later Fire command, or when it takes the turn of a backfill's
// next execution. After a restore, a booking may be held for a user's decision; see [settleHeld].

var bookCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Book]{
	Permit: func(tx *txn.Tx, command *orrerypb.Book) error {
		return tx.CheckRoleOnJob(access.RoleRun, command.Request.GetName())
	},
	Apply: book,
	Audit: func(tx *txn.Tx, command *orrerypb.Book, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		if command.Request.GetSource() != "" {
			return nil // bookings by triggers (calls, files, messages) would flood the audit log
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

// book stores a booking, and starts it at once if it is due and the job has room. If the key is booked already, book
// creates nothing and answers with the existing booking's execution, unless the request may replace that booking.
func book(tx *txn.Tx, command *orrerypb.Book) *orrerypb.Answer {
	request := command.Request
	j := tx.JobNamed(request.GetName())
	if j == nil || (request.Uid != 0 && request.Uid != j.Uid) {
		return apply.Refuse(check.NotFound, "no job %q", request.GetName())
	}
	key, former := formerBooking(tx, j, request)
	answer := &orrerypb.Answer{Uid: j.Uid, Version: j.Version, Key: key, Execution: former.GetExecution()}
	// A waiting booking is replaced in two cases: it was made for a time that has not come yet, or a user postpones a
	// user's booking to a future time.
	postpones := former.GetSource() == "" && request.Source == "" && request.AtNs > tx.At
	replaces := bookings.IsWaiting(former) && !wasInterrupted(tx, former) &&
		((former.Dated && former.AtNs > tx.At) || postpones)
	if former != nil && !replaces && !tx.Knob("forget-booking-key") {
		answer.Changed = addSeenBy(tx, j, key, former, request.Member)
		return answer
	}
	if refused := cmp.Or(tx.CheckJobVersion(j.Name, j, 0, command.Base), txn.RefuseElsewhere(j)); refused != nil {
		return refused
	}
	if isOfRemovedTrigger(tx, j, request) && !tx.Knob("book-without-trigger") {
		return apply.Refuse(check.NotFound, "job %q no longer has a trigger for %.200q", j.Name, request.Source)
	}
	b := &orrerypb.Booking{
		AtNs: cmp.Or(request.AtNs, tx.At), Dated: request.AtNs != 0, Date: command.Date,
		Values: request.Values, Source: request.Source, Member: request.Member, Author: tx.Author,
		AwaitsArchive: former.GetAwaitsArchive() || (former == nil && mayBeInUnreadArchive(tx, request)),
	}
	b.Held = former.GetHeld() || b.AwaitsArchive || (former == nil && mayHaveRunBeforeRestore(tx, j, request))
	b.Body = request.Body
	if b.Member != "" {
		b.SeenBy = []string{b.Member}
	}
	if isOfFile(tx, request) {
		b.OtherKey = request.OtherKey
	}
	mayStart := !b.Held && !command.Paused && !tx.CatalogChanged && !tx.Meta.Paused && !life.IsPaused(tx, j)
	// A new booking does not overtake a waiting booking that is due.
	startsNow := mayStart && facts.IsEnabled(j.JobState) &&
		txn.HasRoomForBooking(j.JobState, j.Def) && b.AtNs <= tx.At && !facts.IsDue(j.BookedNs, tx.At)
	var noRoom *orrerypb.Answer
	if former == nil && !startsNow {
		noRoom = limits.CheckWaitingBooking(tx, j.Scope)
	}
	switch {
	case life.IsOver(tx, j):
		return apply.Refuse(check.Conflict, "job %q has expired or is over, and runs no more", j.Name)
	case request.NeedsRoom && !startsNow && !b.Held:
		return &orrerypb.Answer{
			Code:   string(check.Unavailable),
			Text:   "the job cannot start another run now",
			NoRoom: true,
		}
	case noRoom != nil:
		return noRoom
	}
	if former == nil {
		if !MakeSpaceForBooking(tx) {
			return apply.Refuse(check.Conflict,
				"%d bookings have not run yet, which is the most the cluster keeps; cancel some, or wait",
				tx.KV.Count(records.Bookings.Prefix))
		}
	}
	if request.OnlyAsks || (!startsNow && tx.Knob("lose-booking")) {
		return answer
	}
	bookings.Set(tx, j, key, b)
	booked := &orrerypb.Event{Kind: event.Booked, Name: key, DueNs: b.AtNs}
	if replaces {
		booked.Reason = string(execution.ReasonReplaced)
	} else if b.Held {
		booked.Reason = string(execution.ReasonRestored)
	}
	tx.EmitJob(j, booked)
	history.ArchiveBooking(tx, j, key, b)
	if b.Held {
		holdInPlaceOf(tx, j, key, b, former)
	}
	if startsNow {
		life.StartBookings(tx, j, 1)
	}
	answer.Changed = true
	answer.Execution = load.Booking(tx.KV, j.Uid, key).Execution
	return answer
}

// wasInterrupted reports whether a restore has cancelled an execution of the waiting booking b, as opposed to making one
// up that only stands for the booking.
func wasInterrupted(tx *txn.Tx, b *orrerypb.Booking) bool {
	x := tx.Execution(b.Continues)
	standsIn := x != nil && x.Outcome == uint32(execution.OutcomeSkipped)
	return b.Continues != 0 && !standsIn
}

// holdInPlaceOf holds the new booking b. If it replaces a held booking, the execution that stood for former can no longer
// be retried, since it has the former values. former may be nil.
func holdInPlaceOf(tx *txn.Tx, j *txn.Job, key string, b, former *orrerypb.Booking) {
	if former != nil {
		owed.EndDoubtOfBooking(tx, j, key, former)
	}
	life.HoldBooking(tx, j, key, b)
	if old := tx.Execution(former.GetContinues()); old != nil && b.Continues != 0 {
		bookings.Supersede(tx, old, b.Continues)
	}
}

// AnnounceBooking tells the leader of a waiting booking that no request has made, so that it starts on time.
func AnnounceBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	tx.EmitJob(
		j, &orrerypb.Event{Kind: event.Booked, Name: key, DueNs: b.AtNs, Reason: string(execution.ReasonRestored)},
	)
}

// isOfRemovedTrigger reports whether a member books a file or a message for a trigger that the job no longer has. A
// member that was cut off during the edit still watches for it.
func isOfRemovedTrigger(tx *txn.Tx, j *txn.Job, request *orrerypb.BookRequest) bool {
	isFromWatcher := request.Uid != 0 && request.Source != "" && request.Source != option.TriggerCall
	if !isFromWatcher {
		return false
	}
	return !slices.ContainsFunc(j.Def.Job.Triggers, func(t job.Trigger) bool {
		if request.Member != "" {
			return t.Kind == option.TriggerFile && t.Selects(request.Source)
		}
		return t.Kind != option.TriggerFile && t.Kind != option.TriggerCall
	})
}

// MakeSpaceForBooking drops done bookings until the cluster is below its limits on the number and the total size of
// bookings. The jobs with the most done bookings lose theirs first. It reports false if a limit is still reached and no
// done booking is left.
func MakeSpaceForBooking(tx *txn.Tx) bool {
	for tx.KV.Count(records.Bookings.Prefix) >= tx.State.MaxBookings || tx.Meta.BookingBytes >= txn.BookingBytesKept {
		uid, some := limits.JobWithMostDoneBookings(tx)
		if !some {
			return false
		}
		if j := tx.Job(uid); j.BookingsDone > 0 {
			bookings.DropOldest(tx, j)
		} else {
			tx.ReindexBookings(j) // the index still lists done bookings that this entry has removed
		}
	}
	return true
}

var cancelBookingCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.CancelBooking]{
	Permit: func(tx *txn.Tx, command *orrerypb.CancelBooking) error {
		return tx.CheckRoleOnJob(access.RoleRun, command.Job)
	},
	Apply: cancelBooking,
	Audit: func(_ *txn.Tx, command *orrerypb.CancelBooking, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: action.CancelBooking, Job: command.Job, About: command.Key}
	},
})

// cancelBooking cancels a booking that is still waiting. It refuses if the booking has become an execution, and changes
// nothing if the booking has ended without an execution.
func cancelBooking(tx *txn.Tx, command *orrerypb.CancelBooking) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refuse(check.NotFound, "no job %q", command.Job)
	}
	b := load.Booking(tx.KV, j.Uid, command.Key)
	switch {
	case b == nil:
		return apply.Refuse(check.NotFound, "job %q has no booking %q", j.Name, command.Key)
	case b.Execution != 0:
		return apply.Refuse(check.Conflict, "booking %q has become execution %d", command.Key, b.Execution)
	case b.Outcome != 0:
		return &orrerypb.Answer{Uid: j.Uid, Version: j.Version}
	}
	WithdrawBooking(tx, j, command.Key, b)
	return txn.ChangedJob(j)
}

// WithdrawBooking cancels the waiting booking b. Normally the booking is deleted, so that its key can be used again.
// Two kinds are kept as done instead: a booking by a trigger, which would otherwise book the same file or message
// again, and a booking that a restore holds, which may have run already. An unread archive will tell that itself.
func WithdrawBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	isKept := b.Source != "" || (b.Held && !b.AwaitsArchive)
	if isKept || b.Held {
		bookings.Discard(tx, j, key, b)
	} else {
		tx.EmitJob(j, &orrerypb.Event{Kind: event.BookingCancelled, Name: key})
	}
	if !isKept {
		bookings.Set(tx, j, key, nil)
		history.ArchiveBooking(tx, j, key, nil)
	}
}
