package reference

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// A restore takes the definitions back to a snapshot. It does not take back what has happened: the cluster that took
// the snapshot keeps its bookings, its undone work and its running processes.

// Restore says how a snapshot is restored.
type Restore struct {
	Own       bool // the cluster has taken the snapshot, or was built from it
	SawAll    bool // it has taken the snapshot, so nothing can have run elsewhere
	RunMissed bool

	VersionFloor uint64 // new versions of restored jobs are above it; the cluster chooses it
	Open         []Survivor
}

// Survivor is a run that is open after a restore. The reference recalls which those are.
type Survivor struct {
	Run      *Run
	Phase    Phase
	Version  uint64 // the number that its definition has from now on
	Stopping string

	InBackfill bool
}

// LoseCluster leaves an empty cluster, whose scheduler only recalls.
func (s *Scheduler) LoseCluster() {
	s.leaveRuns(nil)
	s.replaceDefinitions(New(s.Cluster).definitions())
}

// Restore restores a snapshot at the time Now. The scheduler then only recalls, until [Scheduler.TakeOver]. A survivor
// that the rules cannot follow is left closed. Restore fails if they do not cover the snapshot, and the scheduler is of
// no further use then.
func (s *Scheduler) Restore(saved *Snapshot, how Restore) error {
	former := s.definitions()
	wasOpen := slices.Clone(s.open)
	s.leaveRuns(&how)
	s.replaceDefinitions(saved.state.definitions())
	s.keep(&former, how)
	s.versionFloor = how.VersionFloor
	for _, j := range s.jobs {
		s.restoreJob(j, saved.jobs[j].clone(), how, slices.Contains(former.jobs, j))
		if err := j.checkRestorable(how); err != nil {
			return err
		}
	}
	if len(s.tokens) > 0 && !how.Own {
		return errors.New("tokens, whose revocation the archive may know")
	}
	var lost []*tree
	for _, o := range how.Open {
		exists := slices.Contains(wasOpen, o.Run) || saved.bringBack(o.Run)
		if exists && s.canCarry(o) {
			s.carryOver(o)
		} else {
			o.Run.abandon()
			lost = append(lost, o.Run.tree)
		}
	}
	for _, t := range lost {
		s.ForgetChain(t.root)
	}
	return nil
}

// abandon ends a run without consequences.
func (r *Run) abandon() {
	r.Phase = Closed
	r.Outcome = Cancelled
	r.Reason = restored
	r.Recalled = true
	r.PredatesRestore = true
}

// ForgetChain abandons the open runs in the chain of r, which may be nil, and returns them.
func (s *Scheduler) ForgetChain(r *Run) []*Run {
	open := where(s.open, func(o *Run) bool { return r != nil && o.tree == r.tree })
	for _, o := range open {
		o.abandon()
		s.open = without(s.open, o)
		o.Job.open = without(o.Job.open, o)
	}
	return open
}

// DependsOnEnds reports whether later decisions depend on how the runs of a job have ended, outside of their chains.
func (s *Scheduler) DependsOnEnds(j *Job) bool {
	return j.PauseAfter > 0 || j.Ephemeral || slices.ContainsFunc(s.jobs, func(other *Job) bool {
		return names(other.WaitsFor, j) || (other.FinishBy != "" && s.runsAfter(other, j))
	})
}

// RecallLesson notes that the cluster has read its archive only now, which may have changed any run that has ended.
func (s *Scheduler) RecallLesson() {
	for _, r := range s.Closed {
		if r.Phase == Closed {
			r.Recalled = true
			r.PredatesRestore = true
		}
	}
}

// RecallVerdict notes what the ends that a restore knows have made of a job: how many failures in a row it has, and
// whether it is ephemeral and has succeeded.
func (s *Scheduler) RecallVerdict(j *Job, failures int, isOver bool) {
	j.failures = failures
	if isOver && j.Ephemeral && !j.over {
		s.spend(j)
	}
}

// RecallFailurePause ends the pause that pause_after has written for a job, if the job has succeeded since and the
// restored state lacks the pause. A restore repeats the successes that it knows, with their effect on that pause.
func (s *Scheduler) RecallFailurePause(j *Job, hasPause func(name string) bool) {
	if p := s.pause(j.failurePause()); p != nil && j.succeeded >= p.From && !hasPause(p.Name) {
		s.deletePause(p.Name)
	}
}

// RecallSpent makes the reference follow the cluster, whose restore has removed the ephemeral jobs that are known to
// have succeeded.
func (s *Scheduler) RecallSpent(isGone func(name string) bool) {
	for _, j := range where(s.jobs, func(j *Job) bool { return j.Ephemeral && isGone(j.Name) }) {
		s.remove(j)
	}
}

// leaveRuns ends the open runs without consequences, except those that survive a restore. A booking that has not
// started waits again. how is nil if the cluster is lost.
func (s *Scheduler) leaveRuns(how *Restore) {
	for _, r := range s.Runs {
		r.Recalled = true
		r.PredatesRestore = true
		r.tree.open = 0
	}
	for _, r := range s.open {
		r.Job.open = nil
		if how != nil && slices.ContainsFunc(how.Open, func(o Survivor) bool { return o.Run == r }) {
			continue
		}
		if r.file != "" && r.Phase < Started {
			r.Job.bookings.waitAgain(r)
		}
		r.abandon()
	}
	s.open = nil
	s.follows = nil
	s.backfills = nil
	s.recalling = true
}

// restored is the reason of the ends that a restore causes.
const restored = "restored"

// replaceDefinitions gives the scheduler the definitions of another. Its former jobs count as deleted.
func (s *Scheduler) replaceDefinitions(next Scheduler) {
	for _, j := range s.jobs {
		j.deleted = true
	}
	next.Now = s.Now
	next.Led = s.Now
	next.Runs = s.Runs
	next.Closed = s.Closed
	next.Notices = s.Notices
	next.recalling = true
	next.effort = s.effort
	next.crons = s.crons
	*s = next
}

// keep adds what a restore keeps of the former state: its pauses with their calendars, and its scopes, secrets and
// tokens if the snapshot comes from the same cluster.
func (s *Scheduler) keep(former *Scheduler, how Restore) {
	s.paused = s.paused || former.paused
	s.WritesPaused = s.WritesPaused || former.WritesPaused
	for _, p := range former.pauses {
		for name, dates := range former.calendars {
			if _, exists := s.calendars[name]; !exists && hasCalendar(p.Days, name) {
				s.calendars[name] = dates
			}
		}
		s.addPause(p)
	}
	if how.Own {
		maps.Copy(s.scopes, former.scopes)
		maps.Copy(s.secrets, former.secrets)
		s.tokens = former.tokens
	}
}

// restoreJob gives a job its saved state. exists says that the cluster had the job until now.
func (s *Scheduler) restoreJob(j *Job, saved Job, how Restore, exists bool) {
	former := *j
	*j = saved
	j.Recalled = true
	j.restored = true
	j.revived = how.Own && !exists
	j.settled = former.settled
	j.reported = 0 // the snapshot may be from before the report
	j.ends = former.ends
	j.succeeded = former.succeeded
	j.trouble = former.trouble
	j.cleared = former.cleared
	if !exists {
		j.cleared = len(s.Closed)
	}
	j.KeptBookings = how.SawAll && exists
	if j.KeptBookings {
		j.bookings = former.bookings
		j.bookings.doubtUntil = max(former.bookings.doubtUntil, saved.bookings.doubtUntil)
	} else if j.HasTriggers() {
		j.bookings.doubtUntil = s.Now
	}
	if how.RunMissed {
		j.bookings.doubtUntil = 0
		j.bookings.releaseAll(s.Now)
	}
	j.next = j.undecided()
	j.overdue = nil
	if j.next <= s.Now && !how.RunMissed {
		j.next = s.dueAfter(j, s.Now)
	}
}

// checkRestorable fails for a job whose future depends on runs that the cluster may or may not remember.
func (j *Job) checkRestorable(how Restore) error {
	switch {
	case j.Elsewhere:
		return errors.New("a job that runs elsewhere")
	case j.WaitsFor != nil && !how.SawAll:
		return errors.New("a job with wait_for in another cluster")
	case j.countsWorkingDays && j.ForDate != "":
		return errors.New("a job that counts working days")
	}
	return nil
}

// bringBack gives a run the state that it had in the snapshot, and reports whether it was open there.
func (saved *Snapshot) bringBack(r *Run) bool {
	was, ok := saved.runs[r]
	if !ok {
		return false
	}
	*r = was.clone()
	open := r.tree.open
	*r.tree = saved.trees[r.tree].clone()
	r.tree.open = open
	for _, p := range r.Parts {
		*p = saved.parts[p]
		if p.State < Idle {
			p.State = Running // until the cluster finds that no member has it
		}
	}
	return true
}

// canCarry reports whether the reference knows how a run continues after a restore.
func (s *Scheduler) canCarry(o Survivor) bool {
	r, j := o.Run, o.Run.Job
	joins := func(other *Job) bool { return len(other.Schedule.Needs) > 1 && s.runsAfter(other, r.tree.root.Job) }
	switch {
	case o.InBackfill, (o.Phase == Started) != (r.Phase == Started), r.Def.Name != j.Name:
		return false
	case r.Phase < Started && (j.Approval.Required || r.Cause == Repaired):
		return false
	}
	return r == r.tree.root || !(slices.ContainsFunc(s.dependents, joins) || s.inPipeline(j))
}

// carryOver adds a run that is open after a restore.
func (s *Scheduler) carryOver(o Survivor) {
	r, j := o.Run, o.Run.Job
	r.Recalled = true
	r.PredatesRestore = true
	r.backfill = nil
	if r.Phase < Started && o.Version == j.Number {
		r.Def = j.Version
	} else {
		r.Def = new(*r.Def)
		r.Def.Number = o.Version
	}
	if o.Phase != r.Phase {
		s.RecallPhase(r, o.Phase)
	}
	if o.Stopping != r.stopping {
		s.RecallStop(r, o.Stopping)
	}
	if !r.completes {
		r.tree.open++
	}
	s.open = append(s.open, r)
	j.open = append(j.open, r)
}

// ResumeSchedule sets the first undecided due time that a job has after a restore; Never if it has none. It fails if
// that is the wrong one. Without run-missed, it is the first that has not passed. With it, due times count from the
// latest that is known to have run: the cluster knows those in its history, which has the runs from the position since
// on, and the archive may know others. Of a job that it has deleted, it knows the latest even without a history.
func (s *Scheduler) ResumeSchedule(j *Job, next time.Duration, how Restore, since int) error {
	first, last := j.next, j.next
	for i, r := range s.Runs {
		if !how.RunMissed || j.next > s.Now || (r.Job.Name != j.Name && r.Job != j) || !r.hasDueTime() {
			continue
		}
		after := s.dueAfter(j, min(max(r.Due, r.Through), s.Now))
		last = max(last, after)
		if i >= since && r.Job == j && r.hadAttempt() && (j.revived || !s.MayBeForgotten(r)) {
			first = max(first, after)
		}
	}
	if j.next <= s.Now && s.dueAfter(j, j.next) == Never {
		last = Never // a single due time that has passed is skipped
	}
	if first == Never && next > s.End+day { // the reference looks no further
		j.next = Never
		return nil
	}
	if next < first || next > last {
		return fmt.Errorf("it had to be %s", dueText(first))
	}
	j.next = next
	return nil
}

func dueText(due time.Duration) string {
	if due == Never {
		return "none"
	}
	return due.Round(time.Millisecond).String()
}

// nextNumber returns the number of a job's next version.
func (s *Scheduler) nextNumber(j *Job) uint64 {
	if j.restored {
		return max(j.Number, s.versionFloor) + 1
	}
	return j.Number + 1
}
