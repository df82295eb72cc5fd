// Package observe converts events of the actors into log lines, metrics and a stream of events. It never
// blocks the actors: slow readers lose events and are notified.
package observe

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Observer receives the events of a member's actors.
type Observer struct {
	Metrics   *Metrics
	Stream    *Stream
	log       *slog.Logger
	past      func() (index uint64, known bool)
	clock     atomic.Int64 // see ClockAhead
	bugs      bugs
	unwatched atomic.Pointer[[]string]
	reportsMu sync.Mutex // for those who replace reports
	reports   atomic.Pointer[map[string]actors.MemberReported]
}

// Server gives an observer access to the log and the state of a server.
type Server struct {
	// StartIndex returns the log index up to which events are old. While it is unknown, all are.
	StartIndex func() (index uint64, known bool)

	Jobs      Jobs
	JobsShown int // maximum number of jobs with their own metrics
}

// New returns an observer with its own metrics.
func New(log *slog.Logger) *Observer {
	o := &Observer{Metrics: newMetrics(), Stream: newStream(), log: log}
	o.Metrics.Gauge(
		"orrery_clock_ahead_seconds",
		"How far this machine's clock is ahead of the cluster's time.",
		func() float64 { return o.ClockAhead().Seconds() },
	)
	return o
}

// ClockAhead returns how far this machine's clock is ahead of the cluster's time, as of the last heartbeat.
// It is negative if the clock is behind.
func (o *Observer) ClockAhead() time.Duration { return time.Duration(o.clock.Load()) }

// Reports returns what each member last reported while this one was the leader. It must not be modified.
func (o *Observer) Reports() map[string]actors.MemberReported {
	return *cmp.Or(o.reports.Load(), new(map[string]actors.MemberReported))
}

// setReport replaces the report of a member. An empty one is not kept, so that names do not pile up.
func (o *Observer) setReport(r actors.MemberReported) {
	o.reportsMu.Lock()
	defer o.reportsMu.Unlock()
	all := map[string]actors.MemberReported{}
	maps.Copy(all, o.Reports())
	all[r.Member] = r
	if reflect.DeepEqual(r, actors.MemberReported{Member: r.Member}) {
		delete(all, r.Member)
	}
	o.reports.Store(&all)
}

// Unwatched returns the jobs whose triggers had no member when this one last was the leader. It must not be modified.
func (o *Observer) Unwatched() []string { return *cmp.Or(o.unwatched.Load(), new([]string)) }

// clockCompared logs when the machine's clock becomes wrong, and when it is correct again.
func (o *Observer) clockCompared(ahead time.Duration) {
	was := time.Duration(o.clock.Swap(int64(ahead)))
	switch tolerated := (job.ClusterConfig{}).WithDefaults().MaxClockSkew; {
	case ahead.Abs() > tolerated:
		o.log.Warn("this machine's clock is wrong; jobs follow the cluster's time",
			"ahead", ahead.Round(time.Millisecond))
	case was.Abs() > tolerated:
		o.log.Info("this machine's clock is correct again")
	}
}

// Serve adds the metrics and events of a server. It must be called before the first event.
func (o *Observer) Serve(s Server) {
	o.past = s.StartIndex
	o.Metrics.addServer(s.JobsShown, s.Jobs)
	o.Metrics.Collect(o.bugs.collect)
}

// IsLive reports whether an event happened while this server was running. Events replayed at startup or
// received after an absence must not be reported as current.
func (o *Observer) IsLive(e *orrerypb.Event) bool {
	past, known := o.past()
	return known && e.GetIndex() > past
}

// Emit handles an event of an actor. It does not block.
func (o *Observer) Emit(actor string, event any) {
	switch e := event.(type) {
	case *orrerypb.Event:
		if e.GetKind() == store.EventCommandPanicked {
			o.panicked(e)
		}
		if o.IsLive(e) {
			o.Metrics.state.event(e)
			o.Stream.publish(e)
			o.logEvent(e)
		}
	case actors.StateHash:
		o.Metrics.state.index.Set(float64(e.Index))
		if e.Restored {
			o.log.Info("state restored from a snapshot", "index", e.Index)
			o.Stream.reset()
		}
	case actors.Probe,
		instrument.Probe, actors.Compared,
		actors.Rebuilt: // the agent itself reports Compared and Rebuilt
	case actors.ClockCompared:
		o.clockCompared(e.Ahead)
	case actors.MemberReported:
		o.setReport(e)
	case message.MemberForgotten:
		o.setReport(actors.MemberReported{Member: e.Name})
	case actors.Unwatched:
		o.unwatched.Store(&e.Jobs)
	case actors.SessionOpened:
		o.log.Info("member is ready to run jobs", "member", e.Member, "incarnation", e.Incarnation)
	case actors.SessionClosed:
		o.log.Warn("member does not respond", "member", e.Member, "incarnation", e.Incarnation)
	case actors.HandingOver:
		o.log.Warn("handing over leadership", "why", e.Why)
	case message.WatchesChanged:
		o.log.Debug("watching triggers", "count", len(e.Triggers))
	case actors.CallsExpected:
		o.log.Debug("connecting for a burst", "in", e.In, "servers", len(e.Calls))
	case actors.AttemptBegun:
		if o.debugs() {
			o.log.Debug("attempt started", "job", e.Job, "attempt", e.Attempt.String())
		}
	case actors.AttemptEnded:
		o.Metrics.attempt(e)
		if o.debugs() {
			o.log.Debug("attempt ended",
				"job", e.Job, "attempt", e.Attempt.String(), "succeeded", e.Result.Succeeded, "reason", e.Result.Reason)
		}
	case actors.ScheduleUnreadable:
		o.Metrics.state.unreadable.Inc()
		o.log.Error("the schedule of a job can no longer be parsed: the job is suspended until it is edited",
			"job", e.Job, "error", e.Err)
	case actors.PauseUnreadable:
		o.log.Error("a pause can no longer be parsed: it has no effect until it is edited",
			"pause", e.Pause, "error", e.Err)
	case actors.NotificationDropped:
		o.Metrics.state.notificationsDropped.Inc()
		o.log.Warn("notification dropped",
			"job", e.Notification.GetJob(), "execution", e.Notification.GetExecution(), "error", e.Err)
	case actors.SnapshotRefused:
		o.log.Error("cannot read a raft snapshot: the state is unchanged", "index", e.Index, "error", e.Err)
	default:
		o.log.Debug("event", "actor", actor, "event", event)
	}
}

// debugs reports whether debug lines are logged. Building one for each attempt is a cost worth avoiding.
func (o *Observer) debugs() bool { return o.log.Enabled(context.Background(), slog.LevelDebug) }

// logEvent logs an event of the state if it matters to operators.
func (o *Observer) logEvent(e *orrerypb.Event) {
	job := slog.String("job", e.GetJob())
	executionAttr := slog.Uint64("execution", e.GetExecution())
	switch e.GetKind() {
	case store.EventJobPut, store.EventJobDeleted, store.EventJobEnabled,
		store.EventJobDisabled, store.EventHistoryCleared:
		o.log.Info(logMessages[e.GetKind()], job, "version", e.GetVersion())
	case store.EventPaused, store.EventUnpaused, store.EventWritesPaused,
		store.EventWritesUnpaused, store.EventConfigSet, store.EventVersionRaised:
		o.log.Info(logMessages[e.GetKind()], "version", e.GetVersion())
	case store.EventCalendarPut, store.EventCalendarDeleted, store.EventPausePut,
		store.EventPauseDeleted, store.EventResourcePut, store.EventResourceDeleted:
		o.log.Info(logMessages[e.GetKind()], "name", e.GetName(), "version", e.GetVersion())
	case store.EventJobRenamed:
		o.log.Info(logMessages[e.GetKind()], job, "to", e.GetName())
	case store.EventClockSet:
		o.log.Warn(logMessages[e.GetKind()], "by", time.Duration(e.GetForNs()))
	case store.EventRanEarly:
		o.log.Warn(logMessages[e.GetKind()], job, "from", wire.Time(e.GetDueNs()), "to", wire.Time(e.GetSkippedToNs()))
	case store.EventAttemptOrphaned:
		o.log.Warn(logMessages[e.GetKind()], job, executionAttr, "member", e.GetMember())
	case store.EventAttemptResumed:
		o.log.Info("attempt no longer lost: its member is back", job, executionAttr, "member", e.GetMember())
	case store.EventDueMoved, store.EventDueAgain:
		o.log.Info(logMessages[e.GetKind()], job, "from", wire.Time(e.GetDueNs()), "to", wire.Time(e.GetNextNs()))
	case store.EventSkipped:
		o.log.Info(logMessages[e.GetKind()], job, executionAttr, "reason", e.GetReason())
	case store.EventAttemptLost:
		o.log.Warn(logMessages[e.GetKind()], job, executionAttr, "member", e.GetMember(), "reason", e.GetReason())
	case store.EventExecutionClosed:
		outcome := execution.Outcome(e.GetOutcome())
		level := slog.LevelDebug
		if outcome == execution.OutcomeFailed || outcome == execution.OutcomeLost {
			level = slog.LevelWarn
		}
		o.log.LogAttrs(
			context.Background(), level, logMessages[e.GetKind()], job, executionAttr,
			slog.String("outcome", outcome.String()), slog.String("reason", e.GetReason()),
		)
	default:
		o.log.LogAttrs(context.Background(), slog.LevelDebug, e.GetKind(), job, executionAttr)
	}
}

// logMessages maps events to log messages.
var logMessages = map[string]string{
	store.EventJobPut:          "job written",
	store.EventJobDeleted:      "job deleted",
	store.EventJobRenamed:      "job renamed",
	store.EventJobEnabled:      "job enabled",
	store.EventJobDisabled:     "job disabled",
	store.EventHistoryCleared:  "history cleared",
	store.EventCalendarPut:     "calendar written",
	store.EventCalendarDeleted: "calendar deleted",
	store.EventPausePut:        "pause written",
	store.EventPauseDeleted:    "pause deleted",
	store.EventResourcePut:     "resource written",
	store.EventResourceDeleted: "resource deleted",
	store.EventPaused:          "scheduling paused",
	store.EventUnpaused:        "scheduling resumed",
	store.EventWritesPaused:    "creating and changing jobs paused",
	store.EventWritesUnpaused:  "creating and changing jobs resumed",
	store.EventConfigSet:       "cluster configured",
	store.EventVersionRaised:   "state upgraded to the newest version that all servers support: they can no longer be downgraded to a release without it",
	store.EventClockSet:        "cluster time adjusted: it differed from the clocks of most members",
	store.EventDueMoved:        "next due time moved: a calendar, the time zone or its rules changed, or the cluster's time had been ahead",
	store.EventRanEarly:        "job ran early because the cluster's time was ahead: these due times do not fire again, unless you run orrery job rerun-early",
	store.EventDueAgain:        "next due time moved back to repeat early runs",
	store.EventAttemptOrphaned: "another machine has taken the name of a member that may still run an attempt",
	store.EventSkipped:         "execution skipped",
	store.EventAttemptLost:     "attempt lost",
	store.EventExecutionClosed: "execution ended",
}

// bugs counts the commands that panicked in Apply and had no effect. Unlike other events, those
// replayed at startup count too: the server may be applying them for the first time.
type bugs struct {
	mu       sync.Mutex
	count    int
	last     *orrerypb.Event
	loggedAt time.Time // when the last one was logged
}

// repeatEvery is how long repetitions of a panic are not logged.
const repeatEvery = time.Minute

// panicked counts, and logs, a command that panicked.
func (o *Observer) panicked(e *orrerypb.Event) {
	b := &o.bugs
	b.mu.Lock()
	defer b.mu.Unlock()
	repeated := b.last != nil && b.last.GetReason() == e.GetReason() &&
		b.last.GetJob() == e.GetJob() && time.Since(b.loggedAt) < repeatEvery
	b.count++
	b.last = e
	if !repeated {
		b.loggedAt = time.Now()
		o.log.Error("a command met a bug in this release and had no effect: please report it",
			"job", e.GetJob(), "execution", e.GetExecution(), "entry", e.GetIndex(), "reason", e.GetReason())
	}
}

// Bugs describes the commands that panicked since the start of this server in one sentence, or returns "".
func (o *Observer) Bugs() string {
	b := &o.bugs
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.last == nil {
		return ""
	}
	about := ""
	if b.last.GetJob() != "" {
		about = " for job " + b.last.GetJob()
	}
	return fmt.Sprintf(
		"commands panicked and had no effect because of a bug in this release: %d so far, the last%s: %s",
		b.count, about, b.last.GetReason(),
	)
}

// collect reports the number of commands that panicked.
func (b *bugs) collect(set Set) {
	b.mu.Lock()
	defer b.mu.Unlock()
	set(
		"orrery_commands_panicked_total",
		"Commands that panicked because of a bug in this release and had no effect.",
		true,
		float64(b.count),
	)
}
