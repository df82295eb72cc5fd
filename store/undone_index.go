package store

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The names of the records that a job's runs share unless they are owed.
const (
	sharedFailure = "failure"
	sharedMiss    = "miss"
)

// owedWork returns the name of the record for a date and a subject.
func owedWork(date int32, subject uint64) string {
	return records.Number(uint64(date)) + records.Number(subject)
}

// workOf returns the name of a record among those of its job.
func workOf(u *orrerypb.Undone) string {
	if u.Owed {
		return owedWork(u.Date, u.Subject)
	}
	return ifElse(u.Missed, sharedMiss, sharedFailure)
}

// loadUndone returns a record, or nil.
func loadUndone(t *tx, uid uint64, work string) *orrerypb.Undone {
	return records.Load[orrerypb.Undone](t, records.Undone.Key(uid, work))
}

func undoneAgeKey(uid uint64, u *orrerypb.Undone) string {
	return records.UndoneAges.Key(uid, u.AtNs, workOf(u))
}

// scanUndone gives visit the records of a job, newest first, until it returns false.
func scanUndone(t *tx, uid uint64, visit func(*orrerypb.Undone) bool) {
	t.ScanDown(records.UndoneAges.Of(uid), "", func(key, _ string) bool {
		_, _, work := records.UndoneAges.Split(key)
		return visit(loadUndone(t, uid, work))
	})
}

// allUndone returns the records of a job, newest first.
func allUndone(t *tx, j *orrerypb.JobState) (all []*orrerypb.Undone) {
	if j.Undone == 0 {
		return nil
	}
	scanUndone(t, j.Uid, func(u *orrerypb.Undone) bool {
		all = append(all, u)
		return true
	})
	return all
}

// hasUndoneRuns reports whether a job's own runs have left work undone.
func (c *transaction) hasUndoneRuns(j *job) (has bool) {
	if j.Undone > 0 {
		scanUndone(c.Tx, j.Uid, func(u *orrerypb.Undone) bool {
			has = u.Behind == 0
			return !has
		})
	}
	return has || j.UndoneDropped > 0
}

// putUndone stores a record in the place of that for the same work.
func (c *transaction) putUndone(j *job, u *orrerypb.Undone) {
	c.removeUndone(j, workOf(u))
	c.Tx.Put(records.Undone.Key(j.Uid, workOf(u)), records.Encode(u))
	c.Tx.Put(undoneAgeKey(j.Uid, u), "")
	j.Undone++
	c.saveJob(j)
	c.keepForRepair(u, true)
}

// removeUndone removes a record, if the job has it. The caller trims the job's history.
func (c *transaction) removeUndone(j *job, work string) {
	u := loadUndone(c.Tx, j.Uid, work)
	if u == nil {
		return
	}
	c.Tx.Del(records.Undone.Key(j.Uid, work))
	c.Tx.Del(undoneAgeKey(j.Uid, u))
	j.Undone--
	c.saveJob(j)
	c.keepForRepair(u, false)
}

// clearUndone removes all records of a job.
func (c *transaction) clearUndone(j *job) {
	for _, u := range allUndone(c.Tx, j.JobState) {
		c.removeUndone(j, workOf(u))
	}
	j.UndoneDropped = 0
	j.UndoneDroppedNs = 0
}

// keepForRepair sets whether an owed execution outlasts the limit of its job's history. A booking can be retried
// without its run.
func (c *transaction) keepForRepair(u *orrerypb.Undone, keep bool) {
	if x := c.execution(u.Execution); x != nil && x.Owed && BookingKeyOf(x.ExecutionRecord) == "" {
		x.Undone = keep
		c.save(x)
	}
}

// makeRoomForUndone drops the oldest record of a job that may have no more, and counts it.
func (c *transaction) makeRoomForUndone(j *job) {
	crowded := c.Tx.Count(records.Undone.Prefix) >= attention.CrowdedUndone
	if j.Undone < ifElse[uint64](crowded, attention.FewUndone, attention.MaxUndone) {
		return
	}
	_, _, work := records.UndoneAges.Split(records.FirstKey(c.Tx, records.UndoneAges.Of(j.Uid)))
	if !isFailedBooking(c.Tx, j.Uid, loadUndone(c.Tx, j.Uid, work)) { // which is listed until it is forgotten
		c.countDropped(j)
	}
	c.removeUndone(j, work)
}

func (c *transaction) countDropped(j *job) {
	j.UndoneDropped++
	j.UndoneDroppedNs = c.At
}

// countForgotten counts a booking that is about to be forgotten, if it has failed and no record says so.
func (c *transaction) countForgotten(j *job, key string) {
	if !j.UndoneKnown || j.Deleted || j.BookingsFailed == 0 {
		return
	}
	b := loadBooking(c.Tx, j.Uid, key)
	if hasOpenFailure(b) && loadUndone(c.Tx, j.Uid, owedWork(b.Date, bookingSubject(key))) == nil {
		c.countDropped(j)
	}
}

// isFailedBooking reports whether a record is about one of its job's failed bookings.
func isFailedBooking(t *tx, uid uint64, u *orrerypb.Undone) bool {
	if u.Booking == "" {
		return false
	}
	b := loadBooking(t, uid, u.Booking)
	return hasOpenFailure(b) && b.Execution == u.Execution
}
