package reference

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// RunByHand runs a job now, even if it is disabled or paused. The date is today's if it is "".
func (s *Scheduler) RunByHand(j *Job, date string, values map[string]string) {
	s.admit(s.create(j, Run{Cause: Manual, Date: cmp.Or(date, s.dateAt(j, s.Now)), given: values}))
	s.settle(j)
}

// Boot runs an @reboot job on a member whose machine has started. What is left there of an earlier start ends.
func (s *Scheduler) Boot(j *Job, member string) {
	r := s.create(j, Run{Cause: Booted, Date: s.dateAt(j, s.Now), pinned: []string{member}})
	for _, earlier := range slices.Clone(j.open) {
		if earlier != r && earlier.Cause == Booted && slices.Equal(earlier.pinned, r.pinned) {
			earlier.superseded = true
			s.giveUpParts(earlier)
		}
	}
	s.makeReady(r)
	s.settle(j)
}

// Cancel stops a run at a user's request. One that has ended keeps its outcome, and its losses are final.
func (s *Scheduler) Cancel(r *Run) {
	if r.Phase == Closed {
		r.stopping = "user"
		return
	}
	s.stop(r, "user")
	s.settle(r.Job)
}

// Repair runs again what did not succeed: the run itself, or else the runs after it. With done, it succeeds without
// running, and hands on the values as results. Otherwise they replace the given ones, unless they are nil. A repair
// takes the place of the original in its chain, and uses today's definition.
func (s *Scheduler) Repair(r *Run, done bool, values map[string]string) {
	broken := []*Run{r}
	if r.Outcome == Succeeded {
		broken = where(r.tree.ended, func(o *Run) bool {
			return o.Outcome != Succeeded && o.Job != r.Job && s.runsAfter(o.Job, r.Job) &&
				!o.Job.Disabled && !o.Job.deleted && !o.Job.over
		})
		slices.SortFunc(broken, func(a, b *Run) int { return a.number - b.number })
	}
	var repairs []*Run
	var jobs []*Job
	for _, old := range broken {
		repairs, jobs = append(repairs, s.replace(old)), append(jobs, old.Job)
	}
	for i, repair := range repairs {
		if done {
			repair.marks = broken[i]
			repair.results = values
			repair.carried = nil
			s.close(repair, Succeeded, "")
		} else {
			if values != nil {
				repair.given = values
			}
			s.admit(repair)
		}
	}
	s.settle(jobs...) // no sooner: a repair that is not admitted yet would pass for one that waits
}

// replace creates the repair of a run. Of several members or items, only those that did not succeed run again.
func (s *Scheduler) replace(old *Run) *Run {
	r := s.create(old.Job, Run{
		Cause:    Repaired,
		Due:      old.Due,
		Date:     old.Date,
		work:     old.work,
		given:    old.given,
		file:     old.file,
		parents:  old.parents,
		tree:     old.tree,
		carried:  slices.Clone(old.carried),
		Recalled: old.Recalled,
	})
	r.inherited = old.inherited
	s.refreshValues(r)
	old.repairedBy, old.tree.ended = r, without(old.tree.ended, old)
	if len(old.Parts) == 0 {
		r.pinned = old.pinned
		r.again = old.again
	} else if len(old.Parts) > 1 || old.pinned != nil || r.byMember() || old.hasItems() {
		for _, p := range old.Parts {
			if p.outcome == Succeeded {
				r.carried = append(r.carried, p)
			} else {
				r.again = append(r.again, p.Item)
				if !old.hasItems() {
					r.pinned = append(r.pinned, p.Member)
				}
			}
		}
	}
	return r
}

// Backfill is a request to run past due times, with the runs that follow them.
type Backfill struct {
	parallel       int
	before         int // how many runs there were before it
	stopsOnFailure bool
	cancelled      bool
	stopped        bool   // it was cancelled with its running runs
	jobs           []*Job // those that it names
	values         map[string]string
	runs           []*Run
	ends           map[dated]*Run
}

type dated struct {
	job  *Job
	date string
}

// Backfill runs the due times of some jobs whose dates are in a range, by today's schedules and calendars.
func (s *Scheduler) Backfill(request scenario.Backfill, values map[string]string) *Backfill {
	b := &Backfill{
		parallel:       max(request.Parallel, 1),
		before:         len(s.Runs),
		stopsOnFailure: request.StopOnFailure,
		values:         values,
		ends:           map[dated]*Run{},
	}
	s.backfills = append(s.backfills, b)
	for _, name := range request.Jobs {
		b.jobs = append(b.jobs, s.named[name])
	}
	if s.recalling {
		return b
	}
	first, _ := time.Parse(time.DateOnly, request.From) // the caller has checked it
	for _, j := range b.jobs {
		var dues []time.Duration
		since, past := first.Sub(s.Start)-2*day, *j
		if request.From < s.dateAt(j, j.created) {
			past.reaches = since
		}
		for due := s.scheduledAfter(&past, since); due <= s.Now &&
			s.dateAt(j, due) <= request.To; due = s.scheduledAfter(&past, due) {
			if s.dateAt(j, due) >= request.From {
				dues = append(dues, due)
			}
		}
		if request.LatestFirst {
			slices.Reverse(dues)
		}
		for _, due := range dues {
			b.runs = append(b.runs, s.create(j, Run{
				Cause:    Backfilled,
				Due:      due,
				Date:     s.dateAt(j, due),
				given:    j.declared(values),
				backfill: b,
			}))
		}
	}
	for _, r := range slices.Clone(b.runs) {
		s.admit(r)
	}
	s.settle(b.jobs...)
	return b
}

// CancelBackfill cancels the runs of a backfill that have not started, and with running the others too.
func (s *Scheduler) CancelBackfill(b *Backfill, running bool) {
	s.cancelBackfill(b, running)
	s.settle()
}

func (s *Scheduler) cancelBackfill(b *Backfill, running bool) {
	b.cancelled = true
	b.stopped = b.stopped || running
	for _, r := range b.runs {
		if r.Phase < Started || (r.Phase == Started && running) {
			s.stop(r, "user")
		}
	}
}

// endBackfills ends the backfills in which nothing can happen any more. What still waits for other jobs is skipped.
func (s *Scheduler) endBackfills() {
	for _, b := range slices.Clone(s.backfills) {
		if s.recalling {
			return
		}
		open := where(b.runs, func(r *Run) bool { return r.Phase != Closed })
		busy := slices.ContainsFunc(open, func(r *Run) bool { return r.Phase != Waiting }) ||
			slices.ContainsFunc(s.follows, func(f *Follow) bool { return f.backfill == b })
		if len(open) == 0 && !busy {
			s.backfills = without(s.backfills, b)
			clear(b.ends)
		} else if !busy {
			for _, r := range open {
				s.close(r, Skipped, "unmet")
			}
		}
	}
}
