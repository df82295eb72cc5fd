package promise

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file derives from the log which notifications are required.

func (r *reader) requireStart(x *executionFacts) {
	if x.version == nil {
		return
	}
	own, members := x.version.def.Notify.NotifiesStart(r.config.Notify)
	r.require(x, store.NotificationBefore, own, members)
	if x.version.def.Notify.SlowAfter > 0 {
		own, members := x.version.def.Notify.Receivers(r.config.Notify, job.Occasion{News: job.NewsSlow})
		if own || members != job.AudienceNone {
			x.slowAfter = x.version.def.Notify.SlowAfter
		}
	}
}

func (r *reader) requireEnd(x *executionFacts) {
	switch {
	case x.outcome == execution.OutcomeSkipped:
	case x.version == nil:
	case x.cause == execution.CauseRepair && x.reason == execution.ReasonIncomplete && len(x.attempts) == 0:
		x.restatesFailure = true
		r.endOf(x)
	case x.formerEnds == nil:
		r.requireNews(x, store.NotificationAfter, r.endOf(x))
	case x.formerEnds[len(x.formerEnds)-1].outcome == x.outcome:
		r.endOf(x)
	default:
		r.requireNews(x, notificationCorrected, r.endOf(x))
	}
	if x.outcome != execution.OutcomeSkipped && !x.dropped && !x.outdated() {
		x.job.ended = x.outcome
	}
}

func (r *reader) require(x *executionFacts, kind string, own, members bool) {
	if own {
		x.notifications = append(x.notifications, requiredNotification{r.at, kind, true})
	}
	if members {
		x.notifications = append(x.notifications, requiredNotification{r.at, kind, false})
	}
}

func (r *reader) requireNews(x *executionFacts, kind string, o job.Occasion) bool {
	if x.version == nil {
		return false
	}
	notify, cluster := x.version.def.Notify, r.config.Notify
	if cluster.When == 0 {
		cluster.When = job.NewsFailure | job.NewsRecovery | job.NewsMissed
	}
	own, members := notify.Receivers(cluster, o)
	hasDeadline := x.version.def.StartDeadline > 0 || x.version.def.Elsewhere()
	if kind == store.NotificationMissed &&
		hasDeadline && notify.When == 0 && notify.On != job.NotifyNever {
		_, members = job.Notify{}.Receivers(cluster, o)
		own = notify.After.URL != ""
	}
	r.require(x, kind, own, members != job.AudienceNone)
	return own || members != job.AudienceNone
}

// endOf returns what to report about the end of an execution.
func (r *reader) endOf(x *executionFacts) job.Occasion {
	o := job.Occasion{Ended: x.outcome}
	if x.slow.happened() && x.formerEnds == nil {
		x.job.slow--
	}
	switch {
	case x.outdated() && isFailure(x.outcome):
		o.News = job.NewsFailure
	case x.outdated():
	case isFailure(x.outcome):
		o.News = job.NewsFailure
		if len(x.attempts) == 0 && !x.missed.happened() && x.reason != execution.ReasonIncomplete &&
			x.reason != execution.ReasonParameters && !(x.fansOut() && (x.assigned || x.pinned)) {
			o.News |= job.NewsMissed
		}
		r.trouble(x.job, o.News)
	case x.outcome == execution.OutcomeSucceeded:
		r.trouble(x.job, 0)
		x.mayRecover = x.job.backlog.partial
		if !x.mayRecover && r.recovers(x) {
			x.job.backlog.late = 0
			o.Recovers = x.job.trouble
			x.job.trouble = 0
			x.job.missed = 0
		}
	}
	return o
}

// recovers reports whether a success ends the problems of its job: it must leave nothing slow, undone or late. One of a
// backfill must have settled something itself.
func (r *reader) recovers(x *executionFacts) bool {
	if x.job.slow != 0 || (x.ofBackfill() && !x.settled) {
		return false
	}
	hasUndone := slices.ContainsFunc(x.job.backlog.undone, func(u *undone) bool { return !u.leftOut && !u.outdated })
	return !hasUndone && x.job.backlog.late == 0
}

// trouble adds a problem of a job. Problems from before version 5 count only as failures.
func (r *reader) trouble(j *jobFacts, news job.News) {
	if j.trouble == 0 && (j.ended == execution.OutcomeFailed || j.ended == execution.OutcomeLost) {
		j.trouble = job.NewsFailure
	}
	j.trouble |= news
}

// missed handles an execution that did not start, or a record of due times for which there was
// no execution.
func (r *reader) missed(e *orrerypb.Event) {
	var x *executionFacts
	if e.GetSkippedToNs() == 0 {
		x = r.execution(e)
	} else {
		j := r.job(e)
		x = &executionFacts{
			id:      execution.ID(e.GetExecution()),
			job:     j,
			version: j.version(e.GetVersion()),
			created: r.point,
		}
		r.gaps = append(r.gaps, x)
	}
	x.missed = r.point
	r.trouble(x.job, job.NewsMissed)
	if x.version != nil {
		list := cmp.Or(x.version.def.Notify.When, r.config.Notify.When)
		x.missedUnasked = list != 0 && list&job.NewsMissed == 0
	}
	reported := x.job.missed != 0 && r.stamp-x.job.missed < int64(store.MissedAgain)
	if reported {
		return
	}
	required := r.requireNews(x, store.NotificationMissed, job.Occasion{News: job.NewsMissed})
	if required || x.id <= r.former { // the notification of one from before the history is not followed
		x.job.missed = r.stamp
	}
}
