package backup

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A booking that waits in the backup may have run since. So may a file or message that arrived after the backup, and
// that its trigger will find again. What a witness has seen run does not run again. What is in doubt is held for a
// person if the operator has asked for SkipMissed, and otherwise runs.

// bookingID identifies a booking by the uid of its job and its key.
type bookingID struct {
	uid uint64
	key string
}

// bookingFate says what has happened since the backup to a booking that waits in the restored state.
type bookingFate int

const (
	unknown      bookingFate = iota // no witness knows; the booking may have run if its time has passed
	stillWaits                      // the booking has not started in the replaced state either
	interrupted                     // the restore has cancelled the execution that the booking had in the backup
	retried                         // the booking had failed and was retried, with an unknown outcome
	rebooked                        // the key was booked again, and the new time and values are lost
	cancelled                       // a user has cancelled the booking
	discarded                       // an earlier restore held the booking, and a user has discarded it
	decidedSince                    // a user has booked, cancelled or released the key since the restore
)

// bookingNotes collects what the steps of a restore learn about bookings, until settleBookings acts on it.
type bookingNotes struct {
	fates   map[bookingID]bookingFate // for the bookings that wait; a missing entry means unknown
	ended   []endedBooking            // may list a booking more than once
	changed map[string]bool           // what was changed since the backup, as in Restored.changed
	retried []bookingID               // the bookings that wait again because of a retry whose end is unknown

	withdrawn []bookingID // the bookings that were cancelled since the backup, and were not held
}

// endedBooking is a booking that a witness has seen start, end or be cancelled since the backup.
type endedBooking struct {
	bookingID
	reason restore.Reason
}

// addEnded notes that a booking has run or was cancelled. The booking is not added to the plan yet, because a later
// step may find a retry that makes the booking wait again.
func (notes *bookingNotes) addEnded(uid uint64, key string, reason restore.Reason) {
	notes.ended = append(notes.ended, endedBooking{bookingID{uid, key}, reason})
}

// settleBookings updates all bookings with what the witnesses know, and then settles each booking that still waits. The
// executions must have been settled before.
func (r *restorer) settleBookings(tx *txn.Tx) {
	for _, uid := range slices.Sorted(maps.Keys(r.witnesses.replaced.jobs)) {
		if replaced := r.witnesses.replaced.jobs[uid]; len(replaced.bookings) > 0 && !replaced.deleted {
			r.learnFromJob(tx, replaced)
		}
	}
	r.learnFromEnds(tx)
	r.learnFromAccepted(tx)
	r.learnFromAudit(tx)
	r.learnFromRetries(tx)
	r.reviewChanges(tx)
	reportEndedBookings(tx, r.report, r.notes.ended)
	// Collect the keys first, because settling a booking changes the indices that are scanned.
	var waiting []bookingID
	for _, index := range []records.ByOwnerAndTime{records.WaitingBookings, records.HeldBookings} {
		tx.KV.Scan(index.Prefix, "", func(row, _ string) bool {
			uid, _, key := index.Split(row)
			waiting = append(waiting, bookingID{uid, key})
			return true
		})
	}
	for _, id := range waiting {
		if j := tx.Job(id.uid); !j.Deleted {
			r.settleBooking(tx, j, id.key)
		}
	}
}

// settleBooking settles a waiting booking that no witness has seen run. A booking that was cancelled since the backup
// is withdrawn, and a booking that cannot have run keeps waiting. Any other booking is in doubt, and is held if the
// restore holds such work. So is a booking whose job was changed or deleted since.
func (r *restorer) settleBooking(tx *txn.Tx, j *txn.Job, key string) {
	b, fate := load.Booking(tx.KV, j.Uid, key), r.notes.fates[bookingID{j.Uid, key}]
	if !bookings.IsWaiting(b) {
		return
	}
	if fate == cancelled && !b.Held {
		r.notes.withdrawn = append(r.notes.withdrawn, bookingID{j.Uid, key})
	}
	// The cluster has deleted the booking with its job, and no longer knows what had become of it.
	wasDeleted := r.witnesses.ownBackup && fate != stillWaits && !r.witnesses.replaced.hasJob(tx.KV, j.JobState)
	isWitnessed := r.witnesses.sawAll && !wasDeleted
	wasAwaiting := b.PredatesRestore && isWitnessed
	if b.PredatesRestore { // it was only held for an archive, and is settled afresh
		b.Held = false
		b.PredatesRestore = false
	}
	b.AwaitsArchive = b.AwaitsArchive && b.Held && isWitnessed // or else it may have been released since
	linkToDoubt(tx, j, key, b)
	isDue := b.AtNs <= r.as.Floor.UnixNano()
	reason := map[bookingFate]restore.Reason{rebooked: restore.Rebooked, retried: restore.Retried}[fate]
	if fate != cancelled && !canDecrypt(r.as.With, b.Values) {
		r.report.addBooking(restore.Unreadable, j.Name, key, "")
	}
	isOutdated := (wasDeleted || r.isOutdated(tx, j)) && !isDue && r.holdsDoubtful(tx)
	if isOutdated {
		reason = restore.Changed
	}
	awaitsArchive := !r.isLate() && tx.Meta.Restored.GetUnread().GetHoldsKeys() && r.holdsDoubtful(tx)
	switch {
	case fate == cancelled:
		starts.WithdrawBooking(tx, j, key, b)
		r.report.addBooking(restore.Skip, j.Name, key, restore.Cancelled)
	case awaitsArchive && !b.Held && ((fate == unknown && !isDue && !isOutdated) || wasAwaiting):
		b.Held = true
		b.AwaitsArchive = true
		b.PredatesRestore = true
		bookings.Set(tx, j, key, b)
		r.report.addBooking(restore.Hold, j.Name, key, restore.Unread)
	case fate == stillWaits && !b.Held && (r.witnesses.sawAll || !isDue):
		r.report.addBooking(restore.Run, j.Name, key, restore.StillWaits)
	case fate == unknown && !b.Held && !isDue && !isOutdated:
		r.report.addBooking(restore.Run, j.Name, key, restore.NotDue)
	case r.holdsDoubtful(tx):
		life.HoldBooking(tx, j, key, b)
		if tx.Knob("restore-drops-held") {
			bookings.Set(tx, j, key, nil)
		}
		r.report.addBooking(restore.Hold, j.Name, key, reason)
	default:
		if b.Held {
			bookings.Release(tx, j, key, b, tx.At)
		}
		r.report.addBooking(restore.Run, j.Name, key, reason)
	}
}

// linkToDoubt lets the waiting booking b continue the execution that the job lists as undone for it. Retrying that
// execution and running the booking then do the work only once. The booking may have come from a witness, whose
// execution the restored state lacks or has seen repaired.
func linkToDoubt(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	if x := tx.Execution(owed.DoubtOfBooking(tx, j, key, b).GetExecution()); x != nil {
		b.Continues = x.Id
	} else if x := tx.Execution(b.Continues); x == nil || x.RepairedBy != 0 {
		b.Continues = 0
	}
	bookings.Set(tx, j, key, b)
}

// reportEndedBookings adds each booking to the plan, once, that was noted as ended and does not wait again.
func reportEndedBookings(tx *txn.Tx, rep *report, ended []endedBooking) {
	reported := map[bookingID]bool{}
	for _, b := range ended {
		j := tx.Job(b.uid)
		if j != nil && !reported[b.bookingID] && !bookings.IsWaiting(load.Booking(tx.KV, b.uid, b.key)) {
			reported[b.bookingID] = true
			rep.addBooking(restore.Skip, j.Name, b.key, b.reason)
		}
	}
}

// resetBooking makes a booking wait again, as it did before its execution x was created. If the restored state has that
// execution, the booking refers to it, so that the items which have succeeded do not run again.
func resetBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking, x *orrerypb.ExecutionRecord) {
	bookings.Set(tx, j, key, &orrerypb.Booking{
		AtNs: cmp.Or(x.DueNs, tx.At), Values: x.Given,
		Continues: pick.If(bookings.LatestRun(tx, j, key, b) != nil, x.Id, 0),
		Dated:     b.Dated, Date: b.Date, Source: b.Source, Member: b.Member,
		SeenBy: b.SeenBy, Author: b.Author, Body: b.Body, OtherKey: b.OtherKey,
	})
}

// canDecrypt reports whether the cluster can decrypt all secret parameters in values, which may be nil.
func canDecrypt(opts restore.Options, values *orrerypb.Values) bool {
	for name, sealed := range values.GetSealed() {
		if opens := opts.Opens; opens != nil && !opens(option.SealedName(name), sealed) {
			return false
		}
	}
	return true
}

// holdsDoubtful reports whether bookings, files and messages that may have run are held for a person. The operator must
// have asked for SkipMissed, and all servers must be recent enough to know held bookings.
func (r *restorer) holdsDoubtful(tx *txn.Tx) bool {
	return r.as.SkipMissed && !tx.Knob("restore-holds-nothing")
}

// settleTriggers settles the files and messages that arrived before the restore. The store cannot list them, so each
// job with such a trigger gets a time, DoubtUntilNs, and what arrived before that time is held when the trigger finds
// it. No new doubt arises if the job has stayed in this cluster since the backup, because the job's bookings then show
// what has run.
func (r *restorer) settleTriggers(tx *txn.Tx) {
	var uids []uint64
	tx.KV.Scan(records.Watches.Prefix, "", func(key, _ string) bool {
		uids = append(uids, records.Watches.Owner(key))
		return true
	})
	for _, uid := range slices.Compact(uids) {
		j := tx.Job(uid)
		if r.witnesses.sawAll && r.witnesses.replaced.hasJob(tx.KV, j.JobState) {
			j.DoubtUntilNs = max(j.DoubtUntilNs, r.witnesses.replaced.jobs[uid].doubtUntil)
		} else {
			j.DoubtUntilNs = tx.At
			effect := pick.If(r.holdsDoubtful(tx), restore.Hold, restore.Run)
			r.report.plan.Add(restore.Change{Effect: effect, Kind: restore.KindTrigger}, j.Name)
		}
		if !r.holdsDoubtful(tx) {
			j.DoubtUntilNs = 0
		}
		tx.SaveJob(j)
	}
}

// supersedeRuns prevents the repair of each unsuccessful execution whose booking has run again since the backup. last
// is the backup's highest execution id. For example, an earlier restore has cancelled the execution and held its
// booking, and a person has released the booking. A repair would then do the work twice.
func supersedeRuns(tx *txn.Tx, last uint64) {
	var unsuccessful []uint64
	tx.KV.Scan(records.Executions.Prefix, "", func(key, x string) bool {
		if peek.Number(x, field.ExecutionOutcome) > uint64(execution.OutcomeSucceeded) {
			unsuccessful = append(unsuccessful, records.LastNumber(key))
		}
		return true
	})
	for _, id := range unsuccessful {
		supersedeRun(tx, tx.Execution(id), last)
	}
}

// supersedeRun is [supersedeRuns] for one execution. One that a restore has ended also gives way to an older one.
func supersedeRun(tx *txn.Tx, x *txn.Execution, last uint64) {
	key := facts.BookingKeyOf(x.ExecutionRecord)
	if key == "" || x.RepairedBy != 0 || facts.IsWithdrawn(x.ExecutionRecord) {
		return
	}
	b := load.Booking(tx.KV, x.Uid, key)
	latest := cmp.Or(b.GetExecution(), b.GetContinues())
	isGuess := x.Reason == string(execution.ReasonRestored)
	if latest > max(x.Id, last) || (isGuess && latest != 0 && latest != x.Id) {
		bookings.Supersede(tx, x, latest)
		owed.RemoveUndoneOf(tx, tx.Job(x.Uid), x)
	}
}
