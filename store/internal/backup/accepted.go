package backup

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/repairs"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The archive has what was booked, cancelled and dismissed since the backup. The functions here repeat that.

// learnFromAccepted stores the bookings as they were last accepted. It returns those that wait, which the caller must
// settle.
func (r *restorer) learnFromAccepted(tx *txn.Tx) (waiting []bookingID) {
	if r.witnesses.sawAll || tx.Knob("restore-forgets-accepted") {
		return nil
	}
	for _, work := range restore.BookingsIn(r.witnesses.evidence) {
		j := witnessedJob(tx, work.Uid, work.Job)
		if j == nil {
			if bookings.IsWaiting(work.Booking) {
				r.report.addBooking(restore.Drop, work.Job, work.Key, restore.Since)
			}
			continue
		}
		id, former := bookingID{j.Uid, work.Key}, load.Booking(tx.KV, j.Uid, work.Key)
		switch fate := r.notes.fates[id]; {
		case r.isLate() && former.GetAwaitsArchive() && !former.PredatesRestore:
			r.learnOfRepeatedKey(tx, j, work, former)
		case fate == stillWaits, fate == decidedSince:
		case work.Booking == nil && bookings.IsWaiting(former):
			r.notes.fates[id] = cancelled
			waiting = append(waiting, id)
		case work.Booking == nil:
		case !bookings.IsWaiting(work.Booking):
			adoptBooking(tx, r.notes, j, work.Key, proto.CloneOf(work.Booking), false)
		case bookings.IsWaiting(former), former == nil && starts.MakeSpaceForBooking(tx):
			bookAgain(tx, j, work, former)
			waiting = append(waiting, id)
		}
	}
	return waiting
}

// learnOfRepeatedKey settles the booking b, which was made while the archive was unread, with the archive's booking of
// the same key. b stays in doubt if that one may have run, and gives way to one that has ended.
func (r *restorer) learnOfRepeatedKey(tx *txn.Tx, j *txn.Job, work *orrerypb.Accepted, b *orrerypb.Booking) {
	switch {
	case work.Booking == nil: // it was cancelled, and the key is free
	case work.Booking.AwaitsArchive && work.Booking.AtNs == b.AtNs: // the row is this cluster's own, about b
	case !bookings.IsWaiting(work.Booking):
		adoptBooking(tx, r.notes, j, work.Key, proto.CloneOf(work.Booking), false)
	case work.Booking.Held, work.Booking.AtNs <= r.as.Floor.UnixNano():
		b.AwaitsArchive = false
		bookings.Set(tx, j, work.Key, b)
	}
}

// bookAgain stores a waiting booking from the archive in the place of former, which may be nil. A booking that waits again
// because of its own execution stays: nobody can have replaced it after that had started.
func bookAgain(tx *txn.Tx, j *txn.Job, work *orrerypb.Accepted, former *orrerypb.Booking) {
	b := proto.CloneOf(work.Booking)
	b.Values = chains.ValuesFromScope(tx.State, j, b.Values, work.Scope)
	if work.Scope != j.Scope {
		b.Body = nil
	}
	if x := tx.Execution(former.GetContinues()); x != nil {
		isStandIn := x.Outcome == uint32(execution.OutcomeSkipped) && x.Repairs == 0
		if !isStandIn || (former.AtNs == b.AtNs && proto.Equal(former.Values, b.Values)) {
			return
		}
		withdrawDoubtOfBooking(tx, j, work.Key, former)
	}
	bookings.Set(tx, j, work.Key, b)
	starts.AnnounceBooking(tx, j, work.Key, b)
}

// repeatDismissals dismisses the undone work that a person has let go since the backup.
func repeatDismissals(tx *txn.Tx, w *witnesses) {
	if w.ownBackup {
		return
	}
	for _, work := range restore.DismissalsIn(w.evidence) {
		if j := witnessedJob(tx, work.Uid, work.Job); j != nil && work.Execution.Id != 0 {
			repairs.DismissAgain(tx, j, work.Execution.Id, work.Execution.Date)
		}
	}
}
