package store

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// Alerts about a job (orrery.News), from version 5 on.
//
// Problems are remembered until an execution succeeds while no other is slow and no work is left undone: that is the
// recovery. They are remembered whether or not a notification was sent.
//
// An execution is missed if its due time passed and nothing makes up for it, if no member was
// found in time, or if it was too late to start. Skips by an overlap policy do not count: if the
// blocking execution is slow, that causes an alert.

// endOf returns what to report about an end, and records it in the job. settled says that it has done undone work.
func (c *transaction) endOf(j *job, x *execution, settled bool) orrery.Occasion {
	o := orrery.Occasion{Ended: orrery.Outcome(x.Outcome)}
	if !c.Has(feature.Alerts) || o.Ended == orrery.OutcomeSkipped {
		return o
	}
	switch outdated := c.isOutdated(j, x); {
	case outdated && isFailure(x.Outcome):
		o.News = orrery.NewsFailure
	case outdated:
	case isFailure(x.Outcome):
		o.News = orrery.NewsFailure
		if len(x.Slots) == 0 && x.Progress == nil && !x.Missed && x.Problem == "" {
			o.News |= orrery.NewsMissed
		}
		c.addTrouble(j, o.News)
	case x.Backfill != 0 && c.Has(feature.Holds) && !settled: // another date has not recovered by this
		c.addTrouble(j, 0)
	case o.Ended == orrery.OutcomeSucceeded && !c.otherIsSlow(j, x) && !c.Knob("forget-trouble"):
		o.Recovers = c.endTrouble(j)
	}
	return o
}

// endTrouble ends the problems of a job after a success, and returns them. It returns none while work is left undone.
func (c *transaction) endTrouble(j *job) (problems orrery.News) {
	if !c.Has(feature.Owed) {
		j.Late = nil
	}
	c.unacknowledgeCured(j)
	if j.Late != nil || c.hasUndoneRuns(j) {
		c.addTrouble(j, 0)
		return 0
	}
	problems = TroubleOf(j.JobState)
	j.Trouble = 0
	j.MissedNs = 0
	j.Dismissed = false
	j.Stuck = nil
	return problems
}

// TroubleOf returns the problems of a job since its last recovery. Failures from before version
// 5 count too.
func TroubleOf(j *orrerypb.JobState) orrery.News {
	if j.Trouble == 0 && isFailure(j.LastOutcome) {
		return orrery.NewsFailure
	}
	return orrery.News(j.Trouble)
}

func (c *transaction) addTrouble(j *job, news orrery.News) {
	j.Trouble = uint32(TroubleOf(j.JobState) | news)
	j.Dismissed = j.Dismissed && news == 0
	c.saveJob(j)
}

// otherIsSlow reports whether another open execution of the job was reported as slow or stuck. One that has ended
// before does not hold back a recovery again.
func (c *transaction) otherIsSlow(j *job, x *execution) bool {
	if c.otherIsStuck(j, x) {
		return true
	}
	if orrery.News(j.Trouble)&orrery.NewsSlow == 0 {
		return false
	}
	for _, id := range openIDs(c.Tx, j.Uid) {
		if other := c.execution(id); id != x.Id && other.GetWatch().GetSlow() && !isReopened(other.ExecutionRecord) {
			return true
		}
	}
	return false
}

// MissedAgain is the interval at which a job that keeps missing its runs is reported again, so that
// a job that is due every minute does not send a message every minute. It is shorter than a day,
// so that each miss of a daily job is reported and alerts that expire after a day are renewed.
const MissedAgain = 20 * time.Hour

// reportMissed reports once that an execution did not start in time, whatever happens to it
// later. Backfills are late on purpose.
func (c *transaction) reportMissed(j *job, x *execution, reason orrery.Reason) {
	if !c.Has(feature.Alerts) || x.Missed || x.Backfill != 0 {
		return
	}
	x.Missed = true
	c.addTrouble(j, orrery.NewsMissed)
	c.emitExecution(x, &orrerypb.Event{
		Kind:        EventMissed,
		Reason:      string(reason),
		DueNs:       x.DueNs,
		SkippedToNs: x.SkippedToNs,
	})
	if j.MissedNs != 0 && c.At-j.MissedNs < int64(MissedAgain) {
		return
	}
	if c.notifyOccasion(x, NotificationMissed, reason, orrery.Occasion{News: orrery.NewsMissed}) {
		j.MissedNs = c.At
		c.saveJob(j)
	}
}

// makesUp reports whether a decision that skips due times has a later execution that makes up
// for them.
func makesUp(j *job, d *orrerypb.Decision) bool {
	return j.def.Job.Misfire == orrery.MisfireOnce && len(d.Fires) > 0 && d.Fires[0].CatchUp
}

// startSlowTimer sets how long a starting execution may run until it is slow, if that is known and wanted.
// An execution that starts again after its attempt was withdrawn is not reported twice.
func (c *transaction) startSlowTimer(x *execution) {
	if !c.Has(feature.Alerts) || x.Watch.GetSlow() {
		return
	}
	notify := x.def.Job.Notify
	own, members := notify.Receivers(c.notifies(x.Scope), orrery.Occasion{News: orrery.NewsSlow})
	if !own && members == orrery.AudienceNone {
		return
	}
	if after, usual := notify.Slow(usualMaximum(c.job(x.Uid).JobState)); after > 0 {
		x.Watch = &orrerypb.Watch{SetNs: c.At, Term: c.s.term, ForNs: int64(after), Usual: usual}
		c.emitExecution(x, &orrerypb.Event{Kind: EventWatched, ForNs: x.Watch.ForNs})
	}
}

// minSamples is the number of successes needed to estimate a job's usual duration.
const minSamples = 5

// usualMaximum returns the 95th percentile of the durations of a job's recent successful attempts, or 0
// if there were too few.
func usualMaximum(j *orrerypb.JobState) time.Duration {
	if succeeded, _ := Ran(j); succeeded < minSamples {
		return 0
	}
	return Quantile(j.Succeeded, 95)
}

var slowCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Slow]{
	Since:     feature.Alerts,
	AdminOnly: true,
	Apply:     (*transaction).reportSlow,
	NoAudit:   apply.Internal,
})

// reportSlow handles the leader's report that an execution takes too long.
func (c *transaction) reportSlow(command *orrerypb.Slow) *orrerypb.Answer {
	x := c.execution(command.Execution)
	if x == nil || x.closed() || x.Watch == nil || x.Watch.Slow {
		return apply.Unchanged()
	}
	x.Watch.Slow = true
	c.save(x)
	c.addTrouble(c.job(x.Uid), orrery.NewsSlow)
	c.emitExecution(x, &orrerypb.Event{Kind: EventSlow, ForNs: x.Watch.ForNs})
	c.notifyOccasion(x, NotificationSlow, "", orrery.Occasion{News: orrery.NewsSlow})
	return apply.Changed()
}

// notifyOccasion adds a row to the outbox for each receiver of an occasion, and reports whether there is one.
func (c *transaction) notifyOccasion(x *execution, kind string, reason orrery.Reason, o orrery.Occasion) bool {
	own, members := x.def.Job.Notify.Receivers(c.notifies(x.Scope), o)
	if c.Has(feature.MissedAlerts) {
		own, members = x.def.Job.Receivers(c.notifies(x.Scope), o)
	}
	if own {
		c.queueNotice(x, &orrerypb.Notification{
			Kind:     kind,
			Reason:   string(reason),
			Webhook:  x.def.Record.Job.Notify.After,
			Recovers: uint32(o.Recovers &^ jobs.NewsStuck),
		})
	}
	if members != orrery.AudienceNone {
		c.queueNotice(x, &orrerypb.Notification{
			Kind:     kind,
			Reason:   string(reason),
			Audience: uint32(members),
			Recovers: uint32(o.Recovers),
		})
	}
	return own || members != orrery.AudienceNone
}
