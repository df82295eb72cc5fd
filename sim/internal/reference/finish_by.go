package reference

import (
	"errors"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/oracle"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// promises is what a job with finish_by has promised.
type promises struct {
	since time.Duration // due times after this count
	next  promise       // the zero value until it is computed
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
	root := j
	for len(root.Schedule.Needs) > 0 {
		need := root.Schedule.Needs[0]
		if awaitsTrouble(need.On) {
			return promise{by: Never} // it is not expected to run
		}
		root = s.named[need.Job]
	}
	following := func(due time.Duration) time.Duration { // calendars may have changed since the past ones
		known := slices.Concat([]time.Duration{root.decided}, root.overdue, []time.Duration{root.next})
		if root.decided > s.Now && s.scheduledAfter(root, root.decided-1) != root.decided {
			// A ping has claimed it before an edit.
			known = known[1:]
		}
		if i := slices.IndexFunc(known, func(d time.Duration) bool { return d > due }); i >= 0 {
			return known[i]
		}
		return s.dueAfter(root, due)
	}
	due := following(after)
	at, err := time.Parse(time.TimeOnly, (j.FinishBy + ":00")[:min(len(j.FinishBy)+3, len(time.TimeOnly))])
	triggered := root.Watches+root.Listens != "" && root.Schedule.Kind == scenario.Manually
	if triggered {
		due = after
	}
	if due >= j.Expires || err != nil || (root.Schedule.Kind == scenario.Manually && !triggered) {
		return promise{by: Never}
	}
	spec := oracle.Spec{Text: at.Format("5 4 15 * * *"), Zone: j.zone.String()}
	daily, _ := s.readCron(spec, s.End+3*day) // it has only numbers
	by := s.nextOf(daily, due)
	if triggered {
		return promise{s.dateAt(j, by-1), s.nextOf(daily, by-day-2*time.Hour), by, true}
	}
	for next := following(due); next < by; next = following(due) {
		due = next
	}
	return promise{s.dateAt(root, due), due, by, false}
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
			end := parent.ends[p.date]
			failed := end != nil && !end.endedAs(n.On) && j.Schedule.Join != scenario.JoinAny
			return !awaitsTrouble(n.On) && (failed || s.unsettled(parent, p))
		})
}

// keepPromises moves on from the promises that are kept now. What happens on their dates later no longer matters.
func (s *Scheduler) keepPromises() {
	for _, j := range s.promising {
		if !j.deleted && !s.writing {
			s.promise(j)
		}
	}
}

// lateStep says by when a promise is reported as broken. The product warns earlier, as soon as median run times say so.
func (s *Scheduler) lateStep(j *Job) Step {
	return step(Subject{Kind: Late, Job: j}, s.promise(j).by)
}

// ReportLate reports that a job cannot succeed for a date by the time that it has promised. It fails if the job
// promises nothing.
func (s *Scheduler) ReportLate(j *Job, date string, by time.Duration) error {
	if j.FinishBy == "" {
		return errors.New("it has no finish_by")
	}
	if p := s.promise(j); p.by == by {
		j.settled = append(j.settled, p.date)
	}
	j.settled = append(j.settled, date)
	j.trouble.any = true
	j.trouble.late = date
	wanted := j.NotifyOn != scenario.NotifyNever
	s.notify("late", j, nil, j.wantsAlerts() || (j.NotifyOn != "" && wanted), wanted)
	return nil
}

// awaitsTrouble reports whether a need is only met if something goes wrong.
func awaitsTrouble(on scenario.Condition) bool {
	return on == scenario.OnFailure || on == scenario.OnLoss || on == scenario.OnFailureOrLoss
}
