package status

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A job's next due time advances when the leader fires or skips that due time. So a next due time that stays in the
// past shows that scheduling has stopped, whatever the cause. Any copy of the state is enough to detect this, without a
// leader or a write.

const (
	// stalledAfter is how late a due time may be while no log entries are committed, before the schedule is reported as
	// overdue. It is longer than a change of leader takes.
	stalledAfter = 10 * time.Second

	// behindAfter is the same limit for when log entries are being committed. A burst of 100,000 calls that are due at
	// the same instant takes about half that long.
	behindAfter = time.Minute

	// progressWait is the time between the two measurements that show whether a late schedule makes progress. It is
	// short because other members wait only two seconds for the leader's status.
	progressWait = 500 * time.Millisecond
)

// delay is how far the schedule is behind at one moment.
type delay struct {
	job   string        // the job whose due time has waited longest
	late  time.Duration // for how long; not positive if no due time waits
	index uint64        // the log index of the state
}

// addOverdue adds a finding to s if the schedule is overdue. If a due time is at least stalledAfter late, addOverdue
// sleeps for progressWait, measures the delay again, and lets reportOverdue decide. next and k are results of
// [readNext].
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

// reportOverdue adds the finding "the schedule is overdue" to s, with the likely cause, if two measurements of the
// delay show that scheduling is stuck. before and after were measured progressWait apart.
//
// Scheduling is stuck in two cases. In the first, after.late is at least stalledAfter, and the log index has not
// changed between the measurements. In the second, the index has changed, but this member is the leader, after.late is
// at least behindAfter, and the delay has shrunk by less than stalledAfter. In any other case, s is unchanged.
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

// lateDespite returns the part of late, a job's lateness, that a pause of the job does not explain. If the pause has
// just ended, the lateness counts from that end: a job that was due at 09:00:00 and paused until 09:00:30 is 5 s late
// at 09:00:35.
//
// While a pause of all jobs is in force, the result is 0, because the leader then leaves all due times unchanged. Any
// other pause in force explains no lateness, because a working leader records such a pause in the job at the due time.
func lateDespite(p *pause.Plan, late time.Duration, now time.Time) time.Duration {
	window, found := p.Window(now.Add(-behindAfter))
	for found && !window.Until.IsZero() && !window.Until.After(now) {
		late = min(late, now.Sub(window.Until))
		window, found = p.Window(window.Until)
	}
	if found && window.Contains(now) && p.CoversAllJobs() {
		return 0
	}
	return late
}
