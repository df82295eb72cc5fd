package reference

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// dueAfter returns the first due time of a job after a time.
func (s *Scheduler) dueAfter(j *Job, after time.Duration) time.Duration {
	if j.Disabled || j.over {
		return Never
	}
	due := s.scheduledAfter(j, after)
	for slices.Contains(j.claimed, due) {
		due = s.scheduledAfter(j, due)
	}
	return due
}

// scheduledAfter is like dueAfter, but ignores whether the job is enabled.
func (s *Scheduler) scheduledAfter(j *Job, after time.Duration) time.Duration {
	if j.StartsAt != 0 {
		after = max(after, j.StartsAt-1)
	}
	if due := s.bySchedule(j, after); due < j.Expires {
		return due
	}
	return Never
}

// collectDue notes the due times that have come.
func (s *Scheduler) collectDue(j *Job) {
	for j.next <= s.Now && !s.recalling {
		j.overdue, j.next = append(j.overdue, j.next), s.dueAfter(j, j.next)
	}
}

// fireStep says when the oldest undecided due time is decided.
func (s *Scheduler) fireStep(j *Job) Step {
	if s.paused {
		return step(Subject{Kind: Fire, Job: j}, Never)
	}
	return step(Subject{Kind: Fire, Job: j}, s.freeAt(j))
}

// freeAt returns when the oldest undecided due time has come, and no named pause holds it. One does if the due time
// falls into it, or was missed before.
func (s *Scheduler) freeAt(j *Job) time.Duration {
	due := j.undecided()
	at := due
	if w, held := s.pauseOfJob(j, due); held {
		at = w.until
	}
	missed := s.Now-due >= min(s.misfireAfter(), cmp.Or(j.StartDeadline, Never))
	if w, held := s.pauseOfJob(j, s.Now); held && at <= s.Now && (at > due || missed) {
		at = w.until
	}
	return at
}

// Fire decides the due times of a job that have come, as far as no pause holds them. Those after a given time are left
// for a later call.
func (s *Scheduler) Fire(j *Job, through time.Duration) {
	s.collectDue(j)
	for causes := s.sortOut(j); len(j.overdue) > 0 && j.overdue[0] <= through && s.fireStep(j).At <= s.Now; {
		skipped := 0
		for skipped < countThrough(j.overdue, through) && causes[skipped] == "" {
			skipped++
		}
		if skipped == 0 {
			s.fire(j, causes[0])
		} else {
			madeUp := j.Misfire == scenario.MisfireOnce && skipped < len(causes) &&
				causes[skipped] == CatchUp && !s.held(j, j.overdue[skipped])
			s.skipDue(j, skipped, s.held(j, j.overdue[0]), madeUp)
		}
		causes = causes[max(skipped, 1):]
	}
	s.settle(j)
}

// sortOut returns the cause of each overdue time's run, or "" if it is skipped. One is missed if it is too old or was
// in a pause. Of those that follow the same policy, the latest are caught up.
func (s *Scheduler) sortOut(j *Job) []Cause {
	causes, later := make([]Cause, len(j.overdue)), map[scenario.Misfire]int{}
	for i, due := range slices.Backward(j.overdue) {
		w, paused := s.pauseOfJob(j, due)
		policy, age := cmp.Or(w.missed, j.Misfire), s.Now-due
		switch {
		case j.StartDeadline > 0 && age > j.StartDeadline:
		case !paused && age < s.misfireAfter():
			causes[i] = Scheduled
		case age <= j.MisfireWindow && later[policy] < j.makesUp(policy):
			causes[i] = CatchUp
			later[policy]++
		}
	}
	return causes
}

// window returns how long a missed due time may be made up for.
func (v *Version) window() time.Duration { return min(v.MisfireWindow, cmp.Or(v.StartDeadline, Never)) }

// makesUp returns how many missed due times run under a policy: the latest ones.
func (v *Version) makesUp(policy scenario.Misfire) int {
	switch policy {
	case scenario.MisfireOnce:
		return 1
	case scenario.MisfireAll:
		return v.MisfireMax
	}
	return 0
}

func countThrough(sorted []time.Duration, last time.Duration) int {
	n, _ := slices.BinarySearch(sorted, last+1)
	return n
}

// fire turns the oldest overdue time into a run.
func (s *Scheduler) fire(j *Job, cause Cause) *Run {
	due := j.overdue[0]
	j.overdue = j.overdue[1:]
	j.decided = due
	r := s.create(j, Run{Cause: cause, Due: due, Date: s.dateAt(j, due)})
	s.stopWaitingForPings(r)
	switch {
	case j.Elsewhere && cause == CatchUp:
		s.close(r, Skipped, "elsewhere")
	case j.Elsewhere: // it waits for a ping
	case cause == CatchUp && s.yieldToManual(r):
	default:
		s.admit(r)
	}
	return r
}

// skipDue skips the oldest n overdue times, and reports them as missed unless a pause has held them, or a later one
// or a person has made up for them. That is not an end of a run, so no job follows it.
func (s *Scheduler) skipDue(j *Job, n int, held, madeUp bool) {
	madeUp = madeUp || (!held && s.isDoneByHand(j, n))
	r := s.create(j, Run{Cause: Scheduled, Due: j.overdue[0], Through: j.overdue[n-1]})
	if !held {
		s.leaveDates(r, j.overdue[:n])
	}
	j.overdue = j.overdue[n:]
	j.decided = r.Through
	if !held && !madeUp && !j.Elsewhere {
		s.reportMissed(r)
	}
	s.close(r, Skipped, "")
}

// isDoneByHand reports whether a person has done the date of the nth overdue time since it was due, and no earlier date
// is owed. That never holds for a job with for_date whose due times are at most half a day apart.
func (s *Scheduler) isDoneByHand(j *Job, n int) bool {
	last, next := j.overdue[n-1], j.next
	if n < len(j.overdue) {
		next = j.overdue[n]
	}
	isFrequent := (n > 1 && last-j.overdue[0] <= day/2) || (next != Never && next-last <= day/2)
	if daysOf(j.ForDate) != 0 && isFrequent {
		return false
	}
	wanted := &Run{Date: s.dateAt(j, last)}
	isOwed := func(due time.Duration) bool {
		date := s.dateAt(j, due)
		return date != wanted.Date && (s.isDated(j) || s.owesReadDate(j, date)) && !j.hasDone(date)
	}
	for _, by := range slices.Backward(s.Runs) {
		if by.Created < last {
			break
		}
		if by.Job == j && by.isWholeByHand() && by.does(wanted) && by.hasDoneWork() {
			return !slices.ContainsFunc(j.overdue[:n], isOwed)
		}
	}
	return false
}

// decideAll leaves no due time undecided, before a job changes. Those that a pause holds are skipped, except for the
// latest kept ones. next is the job's next version, or nil. With one, the dates of those that would have been caught up
// stay owed, unless its first due time is for the same date.
func (s *Scheduler) decideAll(j *Job, kept int, next *Version) {
	s.Fire(j, s.Now)
	held := s.freeAt(j) > s.Now
	if !held && !s.paused {
		kept = 0
	}
	if len(j.overdue) <= kept {
		return
	}
	dues := j.overdue[:len(j.overdue)-kept]
	s.skipDue(j, len(dues), held, false)
	w, _ := s.pauseOfJob(j, dues[len(dues)-1])
	if held && next != nil && cmp.Or(w.missed, j.Misfire) != scenario.MisfireSkip {
		edited := *j
		edited.Version = next
		edited.next = s.dueAfter(&edited, s.Now)
		first := edited.undecided()
		isLost := func(due time.Duration) bool { return first == Never || s.dateAt(j, due) != s.dateAt(&edited, first) }
		s.leaveDates(s.Closed[len(s.Closed)-1], where(dues, isLost))
	}
}

// dateAt returns the date that a run is for, if it is due or requested at a time.
func (s *Scheduler) dateAt(j *Job, at time.Duration) string {
	return dateOf(s.Start.Add(at).In(j.zone)).AddDate(0, 0, daysOf(j.ForDate)).Format(time.DateOnly)
}

// DueTimes returns the due times of a job in a period, without its start, that no pause holds. It assumes that no
// definition changes.
func (s *Scheduler) DueTimes(j *Job, after, through time.Duration) (all []time.Duration) {
	for due := s.dueAfter(j, after); due <= through && !s.paused && !j.deleted; due = s.dueAfter(j, due) {
		if !s.held(j, due) {
			all = append(all, due)
		}
	}
	return all
}
