package reference

import (
	"errors"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// promises is what a job with finish_by has promised.
type promises struct {
	since time.Duration // due times after this count
	next  promise       // the zero value until it is computed

	suspended time.Duration // the finish_by that was promised for a past due time when the job was last disabled
	doubted   time.Duration // when it was last seen that next may not be kept
}

// promise says by when a job must have succeeded for a date.
type promise struct {
	date string
	due  time.Duration // of the first job of its chain
	by   time.Duration

	triggered bool // files or messages start its chain, and due is the finish_by before
}

// promise returns the next promise of a job that has been neither kept nor reported.
func (s *Scheduler) promise(j *Job) promise {
	p := &j.promises
	for j.FinishBy != "" && !j.Disabled && !j.over {
		s.effort.spend(roundEffort)
		if p.next.by == 0 {
			p.next = s.promiseAfter(j, p.since)
		}
		if p.next.by == Never || (!slices.Contains(j.settled, p.next.date) && !s.kept(j, p.next)) {
			return p.next
		}
		p.since = p.next.by
		p.next = promise{}
	}
	return promise{by: Never}
}

// promiseAfter returns the first promise about due times after a time. If several of them precede finish_by, it is
// about the date of the last one.
func (s *Scheduler) promiseAfter(j *Job, after time.Duration) promise {
	root := s.rootOf(j)
	if root == nil {
		return promise{by: Never}
	}
	following := func(due time.Duration) time.Duration { // calendars may have changed since the past ones
		known := slices.Concat([]time.Duration{root.decided}, root.overdue, []time.Duration{root.next})
		if root.decided > s.Now && s.scheduledAfter(root, root.decided-1) != root.decided {
			// A ping has claimed it before an edit.
			known = known[1:]
		}
		if root.Disabled && !root.over && due >= root.decided { // that lets no later job off its promise
			return s.scheduledAfter(root, max(due, s.Now))
		}
		if i := slices.IndexFunc(known, func(d time.Duration) bool { return d > due }); i >= 0 {
			return known[i]
		}
		return s.dueAfter(root, due)
	}
	due := following(after)
	triggered := root.Watches+root.Listens != "" && root.Schedule.Kind == scenario.Manually
	if triggered {
		due = after
	}
	if due >= j.Expires || (root.Schedule.Kind == scenario.Manually && !triggered) {
		return promise{by: Never}
	}
	by := s.finishAfter(j, due)
	if by >= Never {
		return promise{by: Never}
	}
	if triggered {
		return promise{s.dateAt(j, by-1), s.finishAfter(j, by-day-2*time.Hour), by, true}
	}
	for next := following(due); next < by; next = following(due) {
		due = next
	}
	return promise{s.dateAt(root, due), due, by, false}
}

// finishAfter returns the first time after another at which a job's clock shows its finish_by, or Never if it has none.
func (s *Scheduler) finishAfter(j *Job, after time.Duration) time.Duration {
	at, err := time.Parse(time.TimeOnly, (j.FinishBy + ":00")[:min(len(j.FinishBy)+3, len(time.TimeOnly))])
	if err != nil {
		return Never
	}
	for year, month, day := s.Start.Add(after).In(j.zone).Date(); ; day++ {
		if by := time.Date(year, month, day, at.Hour(), at.Minute(), at.Second(), 0, j.zone).Sub(s.Start); by > after {
			return by
		}
	}
}

// rootOf returns the first job of a chain, or nil if the chain is not expected to run.
func (s *Scheduler) rootOf(j *Job) *Job {
	for j != nil && len(j.Schedule.Needs) > 0 {
		i := slices.IndexFunc(j.Schedule.Needs, func(n scenario.Need) bool { return !awaitsTrouble(n.On) })
		if i < 0 || (i > 0 && j.Schedule.Join != scenario.JoinAny) {
			return nil
		}
		j = s.named[j.Schedule.Needs[i].Job]
	}
	return j
}

// isFinal reports whether no edit of another job changes a promise any more, because its chain has been due for the
// last time before it. The run of that due time keeps its date.
func (s *Scheduler) isFinal(j *Job, p promise) bool {
	root := s.rootOf(j)
	if root == nil || root.undecided() == Never || p.triggered || p.by == Never {
		return false
	}
	return p.due <= root.decided && root.undecided() >= p.by
}

// kept reports whether a job has succeeded for the date of a promise, and nothing that is due before its time is left.
func (s *Scheduler) kept(j *Job, p promise) bool {
	if p.triggered {
		return j.succeeded != 0 && j.succeeded >= p.due
	}
	return j.succeededOn(p.date) && !s.unsettled(j, p)
}

// unsettled reports whether a run for the date of a promise is open or to come, in a job or before it in its chain.
func (s *Scheduler) unsettled(j *Job, p promise) bool {
	lastToCome := j.undecided() < p.due && s.dateAt(j, p.due) == p.date && s.dueAfter(j, p.due-1) == p.due
	return lastToCome || (j.undecided() < p.by && s.dateAt(j, j.undecided()) == p.date) ||
		slices.ContainsFunc(j.open, func(r *Run) bool {
			return r.Date == p.date && r.backfill == nil && (r.Due != 0 || r.parents != nil)
		}) ||
		slices.ContainsFunc(s.follows, func(f *Follow) bool { return f.Job == j }) ||
		slices.ContainsFunc(j.Schedule.Needs, func(n scenario.Need) bool {
			parent := s.named[n.Job]
			if parent == nil { // it was deleted after its ephemeral child was over
				return false
			}
			end := parent.ends[p.date]
			failed := end != nil && !end.endedAs(n.On) && j.Schedule.Join != scenario.JoinAny
			return !awaitsTrouble(n.On) && (failed || s.unsettled(parent, p))
		})
}

// keepPromises moves on from the promises that are kept now, and looks at the others. What happens later on the date of
// a kept promise no longer matters.
func (s *Scheduler) keepPromises() {
	for _, j := range s.promising {
		if !j.deleted && !s.writing {
			s.lateStep(j)
		}
	}
}

// lateStep says by when a promise is reported as broken: as soon as median run times say that it cannot be kept.
func (s *Scheduler) lateStep(j *Job) Step {
	p, seen := s.promise(j), &j.promises
	if p.by == Never {
		return step(Subject{Kind: Late, Job: j}, Never)
	}
	if s.mayBeLate(j, p) {
		seen.doubted = s.Now
	}
	best := forecast{Scheduler: s, promise: p}
	from := best.lateFrom(scenario.Need{Job: j.Name}, p.by)
	return step(Subject{Kind: Late, Job: j}, min(p.by, max(seen.since, from)))
}

// mayBeLate reports whether a promise cannot be kept, if all that is uncertain counts against it.
func (s *Scheduler) mayBeLate(j *Job, p promise) bool {
	worst := forecast{Scheduler: s, promise: p, isWorst: true}
	return min(p.by, worst.lateFrom(scenario.Need{Job: j.Name}, p.by)) <= s.Now+verdictSlack
}

// ReportLate reports that a job cannot succeed for a date by the time that it has promised. It fails if the job
// does not promise that time, if that time has been reported, or if the job could still finish.
func (s *Scheduler) ReportLate(j *Job, date string, by time.Duration) (err error) {
	if j.FinishBy == "" {
		return errors.New("it has no finish_by")
	}
	if by == j.reported {
		return errors.New("that was reported before")
	}
	j.reported = by
	p := s.promise(j)
	if p.by == by {
		j.settled = append(j.settled, p.date)
	} else {
		p = promise{date: date, due: by - 1, by: by, triggered: p.triggered} // an edit has just ended it
	}
	if s.finishAfter(j, by-1) != by {
		err = errors.New("it does not promise that time")
	} else if !s.mayBeLate(j, p) && s.Now-j.promises.doubted > verdictAge {
		err = errors.New("it could still finish in time")
	}
	j.settled = append(j.settled, date)
	j.trouble.any = true
	j.trouble.late = date
	wanted := j.NotifyOn != scenario.NotifyNever
	s.notify("late", j, nil, j.wantsAlerts() || (j.NotifyOn != "" && wanted), wanted)
	return err
}

// RepeatLate notes that a job is late for a date, if it has already been reported as late for that time.
func (j *Job) RepeatLate(date string, by time.Duration) {
	if by == j.reported {
		j.settled = append(j.settled, date)
	}
}

// awaitsTrouble reports whether a need is only met if something goes wrong.
func awaitsTrouble(on scenario.Condition) bool {
	return on == scenario.OnFailure || on == scenario.OnLoss
}
