package txn

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// MaxBookedAhead is how many booked runs of a job may wait for members: enough to keep a cluster
// busy, and few enough not to crowd out other jobs.
const MaxBookedAhead = 100

func BookingSize(key, record string) uint64 {
	return uint64(bookingOverhead + 2*len(key) + len(record))
}

// BookingMarks are the positions of a job in the indices of jobs with bookings; 0 is none.
type BookingMarks struct {
	Wake   int64 // when its first booking can start or be skipped
	Forget int64 // when its oldest done booking ended; 1 if the job is deleted, so that all are dropped
	Done   int64 // how many are done
}

// StoredMarks returns the positions that a stored job has.
func StoredMarks(j *orrerypb.JobState) BookingMarks {
	return BookingMarks{j.BookedWakeNs, j.SpentNs, int64(j.BookingsDone)}
}

// MarksOf returns the positions that a job should have.
func MarksOf(t *kv.Tx, j *orrerypb.JobState, def *defs.Definition) (m BookingMarks) {
	m.Done = int64(j.BookingsDone)
	if j.Deleted && j.Bookings+j.BookingsDone > 0 {
		m.Forget = 1
	} else if m.Done > 0 {
		m.Forget, _ = load.FirstBooking(t, records.DoneBookings, j.Uid)
	}
	switch {
	case j.BookedNs == 0 || !facts.IsEnabled(j):
	case HasRoom(j, def):
		m.Wake = max(j.BookedNs, j.PausedUntilNs)
	case def.Job.StartDeadline > 0:
		m.Wake = max(facts.AddCapped(j.BookedNs, int64(def.Job.StartDeadline)+1), j.PausedUntilNs)
	}
	return m
}

// MarkBookings updates the positions of a job, and wakes the Scheduler if a booking can start earlier.
func (tx *Tx) MarkBookings(j *Job) {
	from, to := j.marks, MarksOf(tx.KV, j.JobState, j.Def)
	if to.Wake == 0 && j.BookedNs != 0 && tx.Knob("book-without-room") && facts.IsEnabled(j.JobState) {
		to.Wake = max(j.BookedNs, j.PausedUntilNs)
	}
	if to.Wake > 1 && j.PausedBy == "" && tx.Knob("book-early") {
		to.Wake = 1
	}
	tx.moveInIndex(records.BookingWakes, j.Uid, from.Wake, to.Wake)
	tx.moveInIndex(records.OldestDone, j.Uid, from.Forget, to.Forget)
	tx.moveInIndex(records.DoneCounts, j.Uid, from.Done, to.Done)
	j.marks = to
	j.BookedWakeNs = to.Wake
	j.SpentNs = to.Forget
	if to.Wake != 0 && (from.Wake == 0 || to.Wake < from.Wake) {
		tx.EmitJob(j, &orrerypb.Event{Kind: event.BookingsDue, NextNs: to.Wake})
	}
}
