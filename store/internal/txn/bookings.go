package txn

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

const (
	// BookingBytesKept limits the memory of a cluster's bookings, as estimated by [BookingSize]. The limit on their
	// number is not enough if bookings have long keys or many values.
	BookingBytesKept = 400 << 20

	// bookingOverhead is the fixed memory, in bytes, that storing and indexing one booking takes.
	bookingOverhead = 220
)

// MaxBookedAhead is how many executions of one job's bookings may exist without having started: enough to keep a
// cluster busy, and few enough not to crowd out other jobs. Further bookings wait before they become executions.
const MaxBookedAhead = 100

// HasRoomForBooking reports whether a booking of a job could become an execution now: the overlap policy would neither
// queue nor skip the execution, and the job is below [MaxBookedAhead]. Pauses are not considered.
func HasRoomForBooking(j *orrerypb.JobState, def *defs.Definition) bool {
	return j.BookedAhead < MaxBookedAhead && OverlapAllows(j, def, defs.OverlapOf(def), index.LaneCurrent)
}

// BookingMarks are a job's positions in the three indices of jobs with bookings. 0 means that the job is not in that
// index.
type BookingMarks struct {
	// Wake is when the job's first waiting booking can start or must be skipped; see [records.BookingWakes].
	Wake int64

	// OldestDone is when the job's oldest done booking ended; see [records.OldestDone]. It is 1 for a deleted job with
	// bookings, so that retention drops those bookings first.
	OldestDone int64

	// Done is the number of the job's done bookings; see [records.DoneCounts].
	Done int64
}

// StoredBookingMarks returns the positions that a job had in the booking indices when its record j was written.
func StoredBookingMarks(j *orrerypb.JobState) BookingMarks {
	return BookingMarks{j.BookedWakeNs, j.SpentNs, int64(j.BookingsDone)}
}

// BookingMarksOf computes the positions that a job should have in the booking indices. def is the job's current
// version.
func BookingMarksOf(t *kv.Tx, j *orrerypb.JobState, def *defs.Definition) (m BookingMarks) {
	m.Done = int64(j.BookingsDone)
	if j.Deleted && j.Bookings+j.BookingsDone > 0 {
		m.OldestDone = 1
	} else if m.Done > 0 {
		m.OldestDone, _ = load.FirstBooking(t, records.DoneBookings, j.Uid)
	}
	switch {
	case j.BookedNs == 0 || !facts.IsEnabled(j):
	case HasRoomForBooking(j, def):
		m.Wake = max(j.BookedNs, j.PausedUntilNs)
	case def.Job.StartDeadline > 0:
		// The booking cannot start now. Wake just after its start deadline, in order to skip it.
		m.Wake = max(facts.AddCapped(j.BookedNs, int64(def.Job.StartDeadline)+1), j.PausedUntilNs)
	}
	return m
}

// ReindexBookings moves a job to its current positions in the booking indices. If the Scheduler must examine the job's
// bookings earlier than before, it emits [event.BookingsDue]. [Tx.Flush] calls ReindexBookings for every saved job with
// bookings.
func (tx *Tx) ReindexBookings(j *Job) {
	from, to := j.marks, BookingMarksOf(tx.KV, j.JobState, j.Def)
	if to.Wake == 0 && j.BookedNs != 0 && tx.Knob("book-without-room") && facts.IsEnabled(j.JobState) {
		to.Wake = max(j.BookedNs, j.PausedUntilNs)
	}
	if to.Wake > 1 && j.PausedBy == "" && tx.Knob("book-early") {
		to.Wake = 1
	}
	tx.moveInIndex(records.BookingWakes, j.Uid, from.Wake, to.Wake)
	tx.moveInIndex(records.OldestDone, j.Uid, from.OldestDone, to.OldestDone)
	tx.moveInIndex(records.DoneCounts, j.Uid, from.Done, to.Done)
	j.marks = to
	j.BookedWakeNs = to.Wake
	j.SpentNs = to.OldestDone
	if to.Wake != 0 && (from.Wake == 0 || to.Wake < from.Wake) {
		tx.EmitJob(j, &orrerypb.Event{Kind: event.BookingsDue, NextNs: to.Wake})
	}
}

// BookingSize estimates the memory of a booking in bytes, from its key and its encoded record. The key counts twice,
// because an index repeats it.
func BookingSize(key, record string) uint64 {
	return uint64(bookingOverhead + 2*len(key) + len(record))
}

// BookingTable returns a table that accounts, by job uid, for the number and size of the bookings whose encoded records
// satisfy belongs.
func BookingTable(belongs func(value string) bool) *kv.Table {
	return &kv.Table{Space: records.Bookings.Prefix, Read: func(key, value string) (kv.Row, bool) {
		uid, name := records.Bookings.Split(key)
		return kv.Row{Owner: records.Number(uid), Size: int64(BookingSize(name, value))}, belongs(value)
	}}
}

// WaitingBookingsTable accounts for the bookings that have neither an execution nor an outcome yet.
var WaitingBookingsTable = BookingTable(func(value string) bool {
	return peek.Number(value, field.BookingExecution)+peek.Number(value, field.BookingOutcome) == 0
})

// WaitingFill returns the number and the bytes of the waiting bookings, each for the whole cluster and for one scope,
// together with the cluster's limits. Within a transaction, call [Tx.Flush] first, because the scopes come from the
// JobIndex.
func (s *State) WaitingFill(t *kv.Tx, scope string) (rows, bytes teams.Fill) {
	rows.Limit = int64(s.MaxBookings)
	bytes.Limit = BookingBytesKept
	accounts := t.Usage(WaitingBookingsTable).Accounts()
	for uid, a := range accounts {
		rows.All, bytes.All = rows.All+a.Rows, bytes.All+a.Size
		if s.JobIndex.ScopeOf(records.ParseNumber(uid)) == scope {
			rows.Own, bytes.Own = rows.Own+a.Rows, bytes.Own+a.Size
		}
	}
	t.Spend(kv.WorkOfVisit * len(accounts))
	return rows, bytes
}
