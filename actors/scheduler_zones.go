package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The state stores next due times as instants, but governments change local time. So it also
// records the release of the zone data that they were computed with. A leader with another
// release first moves them, a page of jobs at a time, and fires nothing until then: a job could
// otherwise fire twice. The same happens when the cluster's time zone changes, and after its clock
// was ahead, which leaves future due times decided and the next ones too far away.

// maxMoved is how many jobs one message covers: some milliseconds.
const maxMoved = 256

func (s *Scheduler) readNext(after job.UID) {
	s.enter(schedulerFollowing)
	s.env.Send(Address{Actor: StoreName}, ReadNextDues{
		ReplyTo: SchedulerName,
		Ref:     s.ref,
		After:   after,
		Limit:   maxMoved,
	})
}

// follow updates the next due times of a page to our zone data. If none of them moves, nothing
// is proposed, except for the last page, which records that all are updated.
func (s *Scheduler) follow(m NextDuesRead) {
	var moved []*orrerypb.MovedDue
	now := s.clock.Now()
	for _, job := range m.Jobs {
		// Its pause may end at another time; Apply notes early runs.
		paused, early := job.State.GetPausedBy() != "", job.Last.Sub(now) > s.maxAhead
		if next := s.movedDue(job, now); !next.Equal(job.Head) || paused || early {
			item := movedTo(s.catalog, job.Definition, job.Head, next, now)
			s.passRepeat(job, item, now)
			moved = append(moved, item)
		}
	}
	s.updatingUID = m.Last
	if len(moved) == 0 && m.Last != 0 {
		s.readNext(m.Last)
		return
	}
	move := &orrerypb.MoveDue{Jobs: moved, ZoneSet: s.zoneSet}
	if m.Last == 0 {
		move.Zones = schedule.ZoneRelease()
	}
	s.proposeStep(&orrerypb.Command{
		Revision: s.catalog.Revision(),
		Body:     &orrerypb.Command_MoveDue{MoveDue: move},
	}, now)
}

// passRepeat changes an item that would move a job's head to the only due time for a date that has run: 08:00 has run in
// London, and comes again in Los Angeles. The head then moves beyond that due time. The item's Skip, without the name of
// a pause, asks Apply to skip the due time with a new pause instead, if it can.
func (s *Scheduler) passRepeat(job store.NextDue, item *orrerypb.MovedDue, now time.Time) {
	times, head := s.timeline(job.Definition, job.Head, job.State)
	next := wire.Time(item.NextNs)
	if job.LastDate == 0 || times == nil || next.IsZero() || next.Equal(head) || job.Job.Elsewhere() {
		return
	}
	if later(job.Last, s.catalog.LastEdit(job.Definition)).After(now) {
		return // the head moves because the time has stepped back
	}
	// The new head may already be beyond the repeat: a zone that differs by its own DST looks like newer zone data.
	repeat := schedule.OnlyDueAhead(times, job.LastDate, wire.Time(min(item.NextNs-1, wire.Nanos(now))))
	from := min(item.NextNs, wire.Nanos(repeat))
	isSkipped := item.Skip.GetFromNs() <= from && wire.Nanos(repeat) < item.Skip.GetUntilNs()
	if repeat.IsZero() || isSkipped {
		return
	}
	if item.Skip == nil {
		item.Skip = &orrerypb.MovedSkip{
			FromNs: from, UntilNs: wire.Nanos(repeat.Add(pause.SkipLength)), Timezone: times.Zone().String(),
		}
	}
	item.NextNs = max(item.NextNs, wire.Nanos(times.Next(repeat)))
}

// movedDue returns the next due time of a job by our zone data and clock. Schedules that we
// cannot read are reported when they come due.
func (s *Scheduler) movedDue(job store.NextDue, now time.Time) time.Time {
	schedule, head := s.timeline(job.Definition, job.Head, job.State)
	written := s.catalog.LastEdit(job.Definition)
	created := wire.Time(job.Definition.Record.GetCreatedNs()) // may be later, after a step back; @every counts from it
	switch {
	case schedule == nil:
		return head
	case job.Last.Sub(now) > s.maxAhead, s.dueAgain(job, head, now):
		s.env.Emit(ProbeClockBarredDues)
		return s.firstUnfired(job, now)
	case head.IsZero(), head.After(now) && later(written, created).Sub(now) > s.maxAhead: // by a clock that was ahead
		return job.Schedule.Reaching(now).Next(later(now, job.Last))
	}
	return schedule.Follow(head, job.Last, written, job.Moved)
}

// dueAgain reports whether a job's head is past a future due time that was skipped early, or whose early run was
// skipped. Unlike one that may have run, it is due again however near it is.
func (s *Scheduler) dueAgain(job store.NextDue, head, now time.Time) bool {
	decided := decidedEarly(job.State, now)
	if !decided && len(job.State.GetEarly()) == 0 {
		return false
	}
	first := s.firstUnfired(job, now)
	if decided && !first.IsZero() && !first.After(job.Last) {
		return true
	}
	return store.RanEarly(job.State, wire.Nanos(first)) && (head.IsZero() || first.Before(head))
}

// decidedEarly reports whether a step back has left decided due times of a job ahead, and it knows which have fired.
func decidedEarly(j *orrerypb.JobState, now time.Time) bool {
	last, at := j.GetLastDecidedNs(), wire.Nanos(now)
	return last > at && !schedule.Claimed(last, j.GetPingNs(), at)
}

// maxPassed is how many fired due times a head passes over at once. Apply passes over the rest as they come.
const maxPassed = 64

// firstUnfired returns a job's first due time after now that has not fired yet.
func (s *Scheduler) firstUnfired(job store.NextDue, now time.Time) time.Time {
	schedule := job.Schedule.Reaching(now)
	next := schedule.Next(now)
	for n := 0; n < maxPassed && store.HasFired(job.State, wire.Nanos(next)) && !s.env.Knob(KnobFireAgain); n++ {
		next = schedule.Next(next)
	}
	return next
}

// decideUnfired is [Scheduler.decideIn], but spends no catch-up on the due times that have run while the time was ahead.
// If the latest missed ones have, the decision ends before them, and the next one passes over them.
func (s *Scheduler) decideUnfired(
	job *orrerypb.JobState, pauses pause.Pauses, times *schedule.Schedule, policy schedule.MisfirePolicy, head, now time.Time,
) (schedule.Decision, pause.Window) {
	decide := func(times *schedule.Schedule) (schedule.Decision, pause.Window) {
		for raised := policy; ; { // with misfire: all, each one that has run is replaced by an earlier one
			decision, window := s.decideIn(job, pauses, times, raised, head, now)
			enough := policy.Max + countFired(job, decision)
			if enough <= raised.Max {
				return decision, window
			}
			raised.Max = enough
		}
	}
	decision, window := decide(times)
	var latest time.Time
	if !decision.Skipped.To.IsZero() { // perhaps in favor of a later one, which the next decision would catch up
		latest = times.Prev(now)
	}
	for _, fire := range decision.Fires {
		if fire.CatchUp {
			latest = fire.Due
		}
	}
	hasFired := func(due time.Time) bool { return !due.Before(head) && store.HasFired(job, wire.Nanos(due)) }
	unfired := latest
	for n := 0; n < pause.MaxFiredPassed && hasFired(unfired); n++ {
		unfired = times.Prev(unfired.Add(-1))
	}
	if unfired.Equal(latest) || unfired.Before(head) {
		return decision, window
	}
	s.env.Emit(probeCatchUpUnfired)
	decision, window = decide(schedule.EndingAt(times, unfired.Add(1)))
	if decision.Next.IsZero() {
		decision.Next = times.Next(unfired)
	}
	return decision, window
}

// countFired returns how many catch-ups of a decision the job has fired before.
func countFired(job *orrerypb.JobState, d schedule.Decision) (n int) {
	for _, fire := range d.Fires {
		if fire.CatchUp && store.HasFired(job, wire.Nanos(fire.Due)) {
			n++
		}
	}
	return n
}
