package store

import (
	"cmp"
	"math"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// loadBooking returns a booking, without its key, or nil.
func loadBooking(t *tx, uid uint64, key string) *orrerypb.Booking {
	return records.Load[orrerypb.Booking](t, records.Bookings.Key(uid, key))
}

// firstBooking returns the earliest booking of a job in one of their indices, or 0 and "".
func firstBooking(t *tx, index records.ByOwnerAndTime, uid uint64) (at int64, key string) {
	if first := records.FirstKey(t, index.Of(uid)); first != "" {
		_, at, key = index.Split(first)
	}
	return at, key
}

// bookingIndexKey returns the index key of a booking, or "" while its execution is open.
func bookingIndexKey(uid uint64, key string, b *orrerypb.Booking) string {
	switch {
	case b.Outcome != 0:
		return records.DoneBookings.Key(uid, b.AtNs, key)
	case b.Execution != 0:
		return ""
	case b.Held:
		return records.HeldBookings.Key(uid, b.AtNs, key)
	}
	return records.WaitingBookings.Key(uid, b.AtNs, key)
}

// setBooking replaces a booking, with its index keys and counters. nil deletes it.
func (c *transaction) setBooking(j *job, key string, b *orrerypb.Booking) {
	count := func(b *orrerypb.Booking, value string, by uint64) {
		c.Meta.BookingBytes += by * bookingSize(key, value)
		if isWaiting(b) {
			j.Bookings += by
		} else if b.Outcome != 0 {
			j.BookingsDone += by
		}
		if b.Held {
			j.BookingsHeld += by
		}
		if c.listsAsFailed(b) {
			j.BookingsFailed += by
		}
	}
	row := records.Bookings.Key(j.Uid, key)
	if value, had := c.Tx.Get(row); had {
		former := loadBooking(c.Tx, j.Uid, key)
		c.Tx.Del(bookingIndexKey(j.Uid, key, former))
		c.Tx.Del(row)
		if c.listsAsFailed(former) {
			c.Tx.Del(failedKey(j.Uid, key, former))
		}
		count(former, value, math.MaxUint64) // minus one
	}
	if b != nil {
		value := records.Encode(b)
		c.Tx.Put(row, value)
		if bookingIndexKey(j.Uid, key, b) != "" {
			c.Tx.Put(bookingIndexKey(j.Uid, key, b), "")
		}
		if c.listsAsFailed(b) {
			c.Tx.Put(failedKey(j.Uid, key, b), "")
		}
		count(b, value, 1)
	}
	j.BookedNs, _ = firstBooking(c.Tx, records.WaitingBookings, j.Uid)
	c.saveJob(j)
}

func bookingSize(key, record string) uint64 {
	return uint64(bookingOverhead + 2*len(key) + len(record))
}

// bookingMarks are the positions of a job in the indices of jobs with bookings; 0 is none.
type bookingMarks struct {
	wake   int64 // when its first booking can start or be skipped
	forget int64 // when its oldest done booking ended; 1 if the job is deleted, so that all are dropped
	done   int64 // how many are done
}

// storedMarks returns the positions that a stored job has.
func storedMarks(j *orrerypb.JobState) bookingMarks {
	return bookingMarks{j.BookedWakeNs, j.SpentNs, int64(j.BookingsDone)}
}

// marksOf returns the positions that a job should have.
func marksOf(t *tx, j *orrerypb.JobState, def *Definition) (m bookingMarks) {
	m.done = int64(j.BookingsDone)
	if j.Deleted && j.Bookings+j.BookingsDone > 0 {
		m.forget = 1
	} else if m.done > 0 {
		m.forget, _ = firstBooking(t, records.DoneBookings, j.Uid)
	}
	switch {
	case j.BookedNs == 0 || !enabled(j):
	case hasRoom(j, def):
		m.wake = max(j.BookedNs, j.PausedUntilNs)
	case def.Job.StartDeadline > 0:
		m.wake = max(after(j.BookedNs, int64(def.Job.StartDeadline)+1), j.PausedUntilNs)
	}
	return m
}

// markBookings updates the positions of a job, and wakes the Scheduler if a booking can start earlier.
func (c *transaction) markBookings(j *job) {
	from, to := j.marks, marksOf(c.Tx, j.JobState, j.def)
	if to.wake == 0 && j.BookedNs != 0 && c.Knob("book-without-room") && enabled(j.JobState) {
		to.wake = max(j.BookedNs, j.PausedUntilNs)
	}
	if to.wake > 1 && j.PausedBy == "" && c.Knob("book-early") {
		to.wake = 1
	}
	c.moveInIndex(records.BookingWakes, j.Uid, from.wake, to.wake)
	c.moveInIndex(records.OldestDone, j.Uid, from.forget, to.forget)
	c.moveInIndex(records.DoneCounts, j.Uid, from.done, to.done)
	j.marks = to
	j.BookedWakeNs = to.wake
	j.SpentNs = to.forget
	if to.wake != 0 && (from.wake == 0 || to.wake < from.wake) {
		c.emitJob(j, &orrerypb.Event{Kind: EventBookingsDue, NextNs: to.wake})
	}
}

// dropBooking forgets a job's oldest done booking or, if there is none, its first waiting or held one.
func (c *transaction) dropBooking(j *job) {
	_, done := firstBooking(c.Tx, records.DoneBookings, j.Uid)
	_, waiting := firstBooking(c.Tx, records.WaitingBookings, j.Uid)
	_, held := firstBooking(c.Tx, records.HeldBookings, j.Uid)
	c.countForgotten(j, done)
	c.setBooking(j, cmp.Or(done, waiting, held), nil)
	c.markBookings(j)
	c.releaseJob(j)
}

// makeSpaceForBooking drops done bookings, from the jobs that have the most, until another booking fits.
func (c *transaction) makeSpaceForBooking() bool {
	for c.Tx.Count(records.Bookings.Prefix) >= c.s.maxBookings || c.Meta.BookingBytes >= bookingBytesKept {
		uid, some := c.mostDone()
		if !some {
			return false
		}
		if j := c.job(uid); j.BookingsDone > 0 {
			c.dropBooking(j)
		} else {
			c.markBookings(j)
		}
	}
	return true
}

var (
	bookingExecution = peek.FieldOf((*orrerypb.Booking)(nil), "execution")
	bookingOutcome   = peek.FieldOf((*orrerypb.Booking)(nil), "outcome")
)
