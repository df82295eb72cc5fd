package reference

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// RunByHand runs a job now, even if it is disabled or paused. The date is today's if it is "". If items or members are
// named, it runs only those.
func (s *Scheduler) RunByHand(j *Job, date string, values map[string]string, items ...string) {
	s.admit(s.create(j, Run{
		Cause: Manual, Date: cmp.Or(date, s.dateAt(j, s.Now)), given: values, only: items, pinned: items,
		starter: s.Author,
	}))
	s.settle(j)
}

// Boot runs an @reboot job on a member whose machine has started. What is left there of an earlier start ends. The
// run waits for its turn, whatever the overlap policy.
func (s *Scheduler) Boot(j *Job, member string) {
	defer s.settle(j)
	r := s.create(j, Run{Cause: Booted, Date: s.dateAt(j, s.Now), pinned: []string{member}})
	for _, earlier := range where(j.open, func(o *Run) bool { return o.queuedBoot && o.Phase == Queued }) {
		if slices.Equal(earlier.pinned, r.pinned) {
			s.close(earlier, Skipped, "replaced")
		}
	}
	for _, earlier := range slices.Clone(j.open) {
		if earlier != r && earlier.Cause == Booted && slices.Equal(earlier.pinned, r.pinned) {
			earlier.superseded = true
			s.giveUpParts(earlier)
			s.promote(j) // what is queued comes first
			if earlier.asks() {
				s.close(earlier, Skipped, "replaced")
			}
		}
	}
	if s.hold(r) {
		return
	}
	s.makeWay(r)
	if r.hasRoom() {
		s.makeReady(r)
	} else {
		r.queuedBoot = true
		r.Phase = Queued
		r.began = s.Now
	}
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

// Backfill is a request to run past due times, with the runs that follow them.
type Backfill struct {
	parallel       int
	before         int // how many runs there were before it
	stopsOnFailure bool
	owesRest       bool // a failure has cancelled it, so its cancelled runs are undone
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
	return s.backfill(request, values, func(j *Job) []time.Duration { return s.pastDues(j, request) })
}

// RerunEarly repeats the due times of a job that a wrong clock has fired. Those ahead fire again when they come. Those
// that have passed run now, as the backfill that it returns; nil if there are none.
func (s *Scheduler) RerunEarly(j *Job, passed []time.Duration) *Backfill {
	s.collectDue(j)
	j.early = 0
	for _, r := range where(s.Runs, func(r *Run) bool { return r.Job == j && r.Due > s.Now }) {
		r.dueAgain = true
	}
	j.claimed = where(j.claimed, func(due time.Duration) bool { return due <= s.Now })
	j.decided = min(j.decided, s.Now)
	j.next = min(j.next, s.dueAfter(j, s.Now))
	if passed == nil {
		return nil
	}
	return s.backfill(scenario.Backfill{Jobs: []string{j.Name}}, nil, func(*Job) []time.Duration { return passed })
}

func (s *Scheduler) backfill(
	request scenario.Backfill, values map[string]string, duesOf func(*Job) []time.Duration,
) *Backfill {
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
	for _, j := range b.jobs {
		dues := duesOf(j)
		if request.LatestFirst {
			slices.Reverse(dues)
		}
		duesOn := map[string]int{}
		for _, due := range dues {
			duesOn[s.dateAt(j, due)]++
		}
		for _, due := range dues {
			var own work
			if duesOn[s.dateAt(j, due)] > 1 {
				own.due = due
			}
			b.runs = append(b.runs, s.create(j, Run{
				work:     own,
				Cause:    Backfilled,
				Due:      due,
				Date:     s.dateAt(j, due),
				given:    j.declared(values),
				backfill: b,
				starter:  s.Author,
			}))
		}
	}
	for _, r := range slices.Clone(b.runs) {
		s.admit(r)
	}
	s.settle(b.jobs...)
	return b
}

// pastDues returns the due times of a job that a backfill asks for. It stops once they are too many.
func (s *Scheduler) pastDues(j *Job, request scenario.Backfill) (dues []time.Duration) {
	first, _ := time.Parse(time.DateOnly, request.From) // the caller has checked it
	midnight := time.Date(first.Year(), first.Month(), first.Day()-daysOf(j.ForDate), 0, 0, 0, 0, j.zone)
	since, past := midnight.Sub(s.Start)-3*time.Hour, *j // DST may skip or repeat midnight
	if request.From < s.dateAt(j, j.created) {
		past.reaches = since
	}
	due := s.scheduledAfter(&past, since)
	for due <= s.Now && s.dateAt(j, due) <= request.To && len(dues) <= maxBackfilled {
		if s.dateAt(j, due) >= request.From {
			dues = append(dues, due)
		}
		due = s.scheduledAfter(&past, due)
	}
	return dues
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
