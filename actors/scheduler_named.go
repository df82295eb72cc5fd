package actors

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Calendars and pauses add no timers. A job that comes due in a pause is held: the state sorts it by
// the end of the pause, and its due time stays undecided. After an edit of a definition, each read
// brings one page of its jobs, which are moved or released while others fire. A job that comes due
// before its page is moved then.

// walkPage is how many jobs are examined between two decisions: about a millisecond's work, so that
// a due time is not delayed by 10 ms even while the garbage collector runs.
const walkPage = 64

// PauseUnreadable is emitted when this leader cannot read an accepted pause, because its zone data are
// older. The pause has no effect until another member leads or it is edited.
type PauseUnreadable struct{ Pause, Err string }

func (s *Scheduler) catalogChanged(catalog *store.Catalog) {
	for _, name := range slices.Sorted(maps.Keys(catalog.Unreadable())) {
		if err := catalog.Unreadable()[name]; err != s.catalog.Unreadable()[name] {
			s.env.Emit(PauseUnreadable{name, err})
		}
	}
	s.catalog = catalog
	clear(s.fired) // Apply refuses these decisions if they are still pending
	s.wake()
}

// timeline is [store.Catalog.Timeline] for a job that was read. state is nil if there is no catalog.
func (s *Scheduler) timeline(
	def *store.Definition, head time.Time, state *orrerypb.JobState,
) (*schedule.Schedule, time.Time) {
	if state == nil || s.env.Knob(KnobIgnoreCalendarEdit) {
		return def.Schedule.Reaching(head), head
	}
	return s.catalog.Timeline(def, state)
}

// movedTo returns the item that moves the head of a job. Even if the head does not change, the job is
// released from its pause and marked as up to date.
func movedTo(catalog *store.Catalog, def *store.Definition, head, next, now time.Time) *orrerypb.MovedDue {
	return &orrerypb.MovedDue{
		Uid:     def.Record.GetUid(),
		Version: def.Record.GetVersion(),
		DueNs:   wire.Nanos(head),
		NextNs:  wire.Nanos(next),
		Skip:    catalog.MovedSkip(def, &def.Job, now),
	}
}

// moveCommand returns the command for the moves of due jobs and for a page of a walk, or nil if there is
// neither.
func (s *Scheduler) moveCommand(moves []*orrerypb.MovedDue, page *store.Walk) *orrerypb.Command {
	if page == nil && moves == nil {
		return nil
	}
	command := s.catalog.Move()
	move := command.GetMoveDue()
	if page != nil {
		s.env.Emit(ProbeWalked)
		move.Walk = page.Ref
		move.Walked = page.Last
		for _, job := range page.Jobs {
			_, next := s.timeline(job.Definition, job.Head, job.State)
			move.Jobs = append(move.Jobs, movedTo(s.catalog, job.Definition, job.Head, next, s.clock.Now()))
		}
	}
	move.Jobs = append(move.Jobs, moves...) // last, as the page would undo a hold
	return command
}

// jobPauses returns the pauses of jobs that were in force at some time since the earliest of the due times.
func (s *Scheduler) jobPauses(jobs []store.DueJob, now time.Time) pause.Pauses {
	if s.catalog == nil || len(jobs) == 0 || s.env.Knob(KnobFireInPause) {
		return nil
	}
	return s.catalog.JobPauses(
		slices.MinFunc(jobs, func(a, b store.DueJob) int { return a.Head.Compare(b.Head) }).Head, now,
	)
}

// allPausedFor returns how much longer a pause of all jobs lasts, or 0. As in the pause of the whole
// scheduler, no job is examined meanwhile, except at first: earlier due times may still fire late.
func (s *Scheduler) allPausedFor(config job.ClusterConfig) time.Duration {
	if s.catalog == nil || s.env.Knob(KnobFireInPause) {
		return 0
	}
	now := s.now()
	since := now.Add(-config.MisfireAfter)
	all := slices.DeleteFunc(s.catalog.JobPauses(since, now), func(p *pause.Plan) bool {
		return !p.CoversAllJobs()
	})
	if window, ok := all.At(since); ok {
		return max(0, wire.Time(endOf(window)).Sub(now))
	}
	return 0
}

// heldBy makes an item hold its job for the pause in force that ends last. A later window is not
// included: the job must be released when its window changes, and only the pause that holds the job
// does that.
func heldBy(pauses pause.Pauses, now time.Time, item *orrerypb.MovedDue) *orrerypb.MovedDue {
	for _, pause := range pauses {
		if window, ok := pause.Window(now); ok && window.Contains(now) && endOf(window) > item.PausedUntilNs {
			item.PausedBy, item.PausedUntilNs = window.Pause, endOf(window)
		}
	}
	return item
}

// endOf returns the end of a window as the state stores it.
func endOf(window pause.Window) int64 {
	if window.Until.IsZero() {
		return math.MaxInt64
	}
	return wire.Nanos(window.Until)
}

// decideIn is [pause.DecideUnfired], with its knobs.
func (s *Scheduler) decideIn(
	job *orrerypb.JobState, pauses pause.Pauses, sched *schedule.Schedule, policy schedule.MisfirePolicy,
	head, now time.Time,
) (schedule.Decision, pause.Window) {
	passedFired := false
	decision, held := pause.DecideUnfired(pauses, sched, policy, head, now, func(due time.Time) bool {
		hasFired := store.HasFired(job, wire.Nanos(due))
		passedFired = passedFired || hasFired
		return hasFired
	})
	if passedFired {
		s.env.Emit(probeCatchUpUnfired)
	}
	if window, owed := pauses.At(head); owed && held.Pause == "" {
		s.env.Emit(ProbeOwedAfterPause)
		switch {
		case s.env.Knob(KnobPauseRunsAll):
			policy.Policy = schedule.MisfireAll
			decision = schedule.Decide(sched, policy, head, now)
		case s.env.Knob(KnobForgetOwedAfterPause):
			decision = schedule.Settle(sched, head, window.Until.Add(-1), execution.ReasonPaused)
			decision.Skipped.Pause = window.Pause
		}
	}
	return decision, held
}
