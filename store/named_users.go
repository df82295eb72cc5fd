package store

import (
	"cmp"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// setHead sets a job's next due time, which the leader computed from the current definitions, and
// releases the job from its pause.
func (c *transaction) setHead(j *job, next int64) {
	j.NextNs = next
	if len(j.def.calendars) > 0 {
		j.Revision = c.Meta.Revision
	}
	c.hold(j, "", 0)
}

// holdable reports whether a job has anything that a pause could hold back.
func holdable(j *orrerypb.JobState) bool {
	return enabled(j) && (j.NextNs != 0 || j.Bookings > j.BookingsHeld)
}

// hold hides a job from the Scheduler until a pause ends or changes. If pause is "", it releases the job.
func (c *transaction) hold(j *job, pause string, until int64) {
	if j.PausedBy != "" {
		c.setUser(refOf(wire.KindPause, j.PausedBy), j.Uid, false)
	}
	j.PausedBy = pause
	j.PausedUntilNs = until
	if pause != "" {
		c.setUser(refOf(wire.KindPause, pause), j.Uid, true)
		c.emitJob(j, &orrerypb.Event{Kind: EventJobHeld, Name: pause, DueNs: j.NextNs, NextNs: until})
	}
}

// releaseAll releases all jobs from their pauses. The Scheduler holds them again if need be.
func (c *transaction) releaseAll() {
	for _, uid := range records.AllIDs(c.Tx, records.Users.Of(wire.KindPause)) {
		c.hold(c.job(uid), "", 0)
		c.saveJob(c.job(uid))
	}
}

// setUser adds a job to the index of a definition, or removes it.
func (c *transaction) setUser(ref string, uid uint64, uses bool) {
	n := countUsers(c.Tx, ref)
	if uses {
		c.Tx.Put(records.Users.Key(ref, uid), "")
		n++
	} else {
		c.Tx.Del(records.Users.Key(ref, uid))
		n--
	}
	if n == 0 {
		c.Tx.Del(records.UserCounts.Key(ref))
	} else {
		c.Tx.Put(records.UserCounts.Key(ref), records.Number(n))
	}
}

// countUsers returns the number of jobs in the index of a definition.
func countUsers(t *tx, ref string) uint64 {
	value, _ := t.Get(records.UserCounts.Key(ref))
	return records.ParseNumber(cmp.Or(value, "0"))
}

// advanceWalk records the progress of a walk, and reports whether that walk was in progress.
func (c *transaction) advanceWalk(command *orrerypb.MoveDue) bool {
	_, walking := c.Tx.Get(records.Walks.Key(command.Walk))
	if walking && command.Walked != 0 {
		c.Tx.Put(records.Walks.Key(command.Walk), records.Number(command.Walked))
	} else {
		c.Tx.Del(records.Walks.Key(command.Walk))
	}
	return walking
}
