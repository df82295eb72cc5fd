package status

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A job's next due time moves on when the leader fires or skips it. So a next due time that stays in the past shows
// that scheduling has stopped, whatever the cause. Any copy of the state shows that, without a leader or a write.

const (
	// stalledAfter is how late a due time may be while nothing is committed: longer than a change of the leader takes.
	stalledAfter = 10 * time.Second

	// behindAfter is how late a due time may be while entries are committed. A burst of 100,000 calls that are due at
	// the same instant takes about half of that.
	behindAfter = time.Minute

	// progressWait is how long a status watches a late schedule for progress. Other members wait only two seconds for
	// the leader's status.
	progressWait = 500 * time.Millisecond
)

// delay is how far the schedule is behind at one moment.
type delay struct {
	job   string        // the job whose due time has waited longest
	late  time.Duration // for how long; not positive if no due time waits
	index uint64        // the log index of the state
}

// addOverdue reports an overdue schedule. next and k are a result of [readNext].
func (r *Reporter) addOverdue(c *gateway.Client, s *api.Status, next []*orrerypb.JobView, k gateway.Catalog) error {
	before := delayOf(next, k, r.clusterTime())
	if before.late < stalledAfter {
		return nil
	}
	if err := c.Sleep(progressWait); err != nil {
		return err
	}
	next, _, k, err := readNext(c)
	if err != nil {
		return err
	}
	reportOverdue(s, before, delayOf(next, k, r.clusterTime()))
	return nil
}

// clusterTime returns the time by which jobs are due, even if this member's clock is wrong.
func (r *Reporter) clusterTime() time.Time { return time.Now().Add(-r.member.Standing().ClockAhead) }

// reportOverdue judges two delays that were measured progressWait apart.
func reportOverdue(s *api.Status, before, after delay) {
	leads := s.Leader == s.Member
	var cause string
	switch {
	case after.late < stalledAfter:
		return
	case after.index == before.index && leads:
		cause = "the leader " + s.Leader + " commits nothing: check its disk and its log"
	case after.index == before.index:
		cause = s.Member + " sees no new log entries: check the leader, and the link to it"
	case !leads: // this member's copy of the state may only be catching up
		return
	case after.late < behindAfter: // a burst
		return
	case before.late-after.late >= stalledAfter: // the leader is catching up quickly, as after a pause
		return
	default:
		cause = "the leader " + s.Leader + " has not fired it: check its load and its log"
	}
	overdue.report(s, subject{since: time.Now().Add(-after.late)},
		"the schedule is overdue: job %s has been due for %v, and %s", after.job, after.late.Round(time.Second), cause)
}

// delayOf returns the delay of the first scheduled job in next, which is sorted by due time.
func delayOf(next []*orrerypb.JobView, k gateway.Catalog, now time.Time) delay {
	if k.SchedulePaused {
		return delay{}
	}
	for _, view := range next {
		job := view.GetState()
		if job.GetNextNs() == 0 || job.GetDisabled() {
			continue
		}
		late := now.Sub(wire.Time(max(job.GetNextNs(), job.GetPausedUntilNs())))
		for _, pause := range k.Pauses.OfJob(job.GetName(), job.GetScope()) {
			late = lateDespite(pause, late, now)
		}
		return delay{job: job.GetName(), late: late, index: k.Index}
	}
	return delay{}
}

// lateDespite returns the part of a job's lateness that one of its pauses does not explain. If the pause has just
// ended, the lateness counts from that end. While all jobs are paused, the leader leaves their due times alone. Any
// other pause in force explains nothing, because a working leader records such a pause in the job at the due time.
func lateDespite(pause *orrery.PausePlan, late time.Duration, now time.Time) time.Duration {
	window, found := pause.Window(now.Add(-behindAfter))
	for found && !window.Until.IsZero() && !window.Until.After(now) {
		late = min(late, now.Sub(window.Until))
		window, found = pause.Window(window.Until)
	}
	if found && window.Contains(now) && pause.CoversAllJobs() {
		return 0
	}
	return late
}
