package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/store"
)

// Each log entry costs every server a sync and several wake-ups, however little it holds. So due times that are close
// together share one, and the more there are, the longer the Scheduler collects them.

const (
	// fireEvery is the shortest time between two FireDues, unless more is due than fits into one.
	// With an entry for each due time, the log would take twice the processor time. Due times that
	// are further apart are never delayed.
	fireEvery = 5 * time.Millisecond

	// busyDues is the rate per second above which that time grows in proportion. Below it, entries are affordable.
	busyDues = 1000

	// maxFireEvery bounds that time. It is below finishEvery, so that results need no entries of their own.
	maxFireEvery = 15 * time.Millisecond
)

// dueRate measures how many items the FireDues have, in periods of at least a second.
type dueRate struct {
	since     actor.Uptime // the start of this period
	items     int          // in this period
	perSecond int          // in the one before
}

// countFireDue records that a FireDue with some items is sent now.
func (s *Scheduler) countFireDue(items int) {
	s.firedAt = actor.UptimeOf(s.env)
	if period := s.firedAt.Sub(s.dues.since); period >= time.Second {
		s.dues = dueRate{since: s.firedAt, perSecond: int(time.Duration(s.dues.items) * time.Second / period)}
	}
	s.dues.items += items
}

// nextFireAt returns until when due times are collected for the next FireDue.
func (s *Scheduler) nextFireAt() actor.Uptime {
	every := fireEvery * time.Duration(s.dues.perSecond) / busyDues
	return s.firedAt.Add(min(max(every, fireEvery), maxFireEvery))
}

// inTurn cuts a decision after its first due time if the Scheduler is busy, and a call is late by several. A Fire has
// members only for the first. The others would wait for an Assign, and all calls behind them too: a cluster that has
// fallen behind would then slow down further. Missed due times, and those that cannot overlap, are decided together.
func (s *Scheduler) inTurn(j *job.Job, d schedule.Decision) schedule.Decision {
	if s.dues.perSecond < busyDues || len(d.Fires) < 2 || d.Fires[0].CatchUp || !d.Skipped.To.IsZero() {
		return d
	}
	if store.Yields(j.Executor, j.Priority) && actor.MayStart(j, 1) {
		d.Next = d.Fires[1].Due
		d.Fires = d.Fires[:1]
	}
	return d
}
