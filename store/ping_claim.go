package store

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// A ping may claim a due time a minute before it comes. The job is then decided up to a time in the future, as after a
// step back, although no clock of the cluster was wrong. If an edit adds due times before that one, they overtake it.

// hasClaim reports whether the last decided due time of a job is ahead because of a ping. Members may run the job by
// now.
func (c *transaction) hasClaim(j *job) bool {
	return c.Has(feature.Claims) && schedule.Claimed(j.LastDecidedNs, j.PingNs, c.At)
}

// mayHaveClaim is like hasClaim, but also holds for any job elsewhere that is decided at most a minute ahead.
func (c *transaction) mayHaveClaim(j *job) bool {
	return c.hasClaim(j) || (j.def.Job.Elsewhere() && j.LastDecidedNs-c.At <= int64(time.Minute))
}

// precedesClaim reports whether a due time is between now and one that a ping has claimed.
func (c *transaction) precedesClaim(j *job, due int64) bool {
	return c.At < due && due < j.LastDecidedNs && c.hasClaim(j)
}

// overtakeClaim makes the future undecided again. The claimed due time has fired, so the head will pass over it.
func (c *transaction) overtakeClaim(j *job) {
	c.knowFired(j)
	for _, x := range c.decidedAhead(j) {
		x.Overtaken = true
		c.save(x)
	}
	j.LastDecidedNs = c.At
}
