package job

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// FinishAfter returns the time by which a run that is due at the given time is promised to end:
// the first FinishBy after it, in the job's zone. It is zero if the job has no valid FinishBy.
func (j Job) FinishAfter(due time.Time, cfg ClusterConfig) time.Time {
	clock, err := schedule.ParseTimeOfDay(j.FinishBy)
	if err != nil {
		return time.Time{}
	}
	zone := j.dateZone(cfg)
	for year, month, day := due.In(zone).Date(); ; day++ {
		if by := time.Date(year, month, day, 0, 0, int(clock/time.Second), 0, zone); by.After(due) {
			return by
		}
	}
}

// Progress is how far a job has come on one date. The zero value is a job that has not started,
// takes no time and waits for nothing.
type Progress struct {
	Needs   []Need // none if the job has due times of its own
	Join    Join
	WaitFor []Need

	Median time.Duration // of its run time; 0 if unknown
	Due    time.Time     // when it is next due for the date; zero: it is not

	Open bool // it has a run that no longer waits for other jobs

	// With Open: when the current attempt started, or the next may; zero: when there is a member.
	Start time.Time

	Runs  bool              // with Open: an attempt has started
	Ended execution.Outcome // of its latest end on the date
}

// Outlook says whether a job can still end by a promised time.
type Outlook struct {
	Done     bool      // it has succeeded; only Steps is set besides
	Late     bool      // it cannot, if all jobs take their median run time
	LateFrom time.Time // unless Late: when it becomes so if no job starts or ends until then
	Expected time.Time // its end; zero: a job has failed, and must be run again first
	Path     []string  // the critical path, from the first unfinished job to the last
	Steps    []Step    // each after those that it waits for
}

// Step is a job of a chain, with the latest start that keeps the promise.
type Step struct {
	Job         string
	LatestStart time.Time
}

// Forecast judges the promise that the job last succeeds by a given time. It follows the needs and
// waits that a success satisfies. progress is called once for each job; the jobs must not form a
// cycle. The cost is proportional to the jobs and edges above last.
//
// A due time in the future delays the expected end, but does not make the job late before a latest
// start is missed: until then, someone may still start the chain by hand.
func Forecast(last string, by, now time.Time, progress func(job string) Progress) Outlook {
	f := forecast{now: now, progress: progress, jobs: map[string]*estimate{}}
	end := f.estimate(last)
	o := Outlook{Done: end.Ended == execution.OutcomeSucceeded, Steps: f.steps(by)}
	if o.Done {
		return o
	}
	for e := end; e != nil; e = e.critical {
		o.Path = append(o.Path, e.name)
	}
	slices.Reverse(o.Path)
	o.Late = end.failed || end.earliest(now).After(by)
	if !o.Late {
		o.LateFrom = by.Add(1 - end.work)
	}
	if !end.failed {
		o.Expected = end.expected
	}
	return o
}

// forecast is one walk of a chain.
type forecast struct {
	now      time.Time
	progress func(job string) Progress
	jobs     map[string]*estimate
	order    []*estimate // parents first
}

// estimate says when a job ends, if it has not yet.
type estimate struct {
	Progress
	name     string
	parents  []*estimate
	critical *estimate // the unfinished parent that ends last; nil: none

	work     time.Duration // the longest path to its end through jobs that have not started
	bound    time.Time     // it does not end earlier, given the attempts that run or are planned
	expected time.Time     // its end, given the due times as well
	failed   bool          // it, or a job that it waits for, has ended and will not run again
}

// earliest returns the earliest end of a job.
func (e *estimate) earliest(now time.Time) time.Time { return laterOf(now.Add(e.work), e.bound) }

func laterOf(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func (f *forecast) estimate(name string) *estimate {
	if e := f.jobs[name]; e != nil {
		return e
	}
	e := &estimate{Progress: f.progress(name), name: name}
	f.jobs[name] = e
	awaited, _ := f.unfinished(e, e.WaitFor)
	needed, some := f.unfinished(e, e.Needs)
	f.order = append(f.order, e)
	switch {
	case e.Open:
		awaited = nil
	case e.Join == JoinAll:
		awaited = append(awaited, needed...)
	case !some && len(needed) > 0:
		awaited = append(awaited, slices.MinFunc(needed, f.compare))
	}
	if len(awaited) > 0 {
		e.critical = slices.MaxFunc(awaited, f.compare)
	}
	start := laterOf(f.now, e.Due)
	for _, parent := range awaited {
		e.work = max(e.work, parent.work)
		e.bound = laterOf(e.bound, parent.bound)
		e.failed = e.failed || parent.failed
		start = laterOf(start, parent.expected)
	}
	switch {
	case e.Open:
		e.bound, start = e.Start, laterOf(f.now, e.Start)
	case e.Ended != execution.OutcomeNone && e.Due.IsZero():
		// Only jobs that it does not satisfy ask.
		e.failed = true
		e.critical = nil
	case e.Ended != execution.OutcomeNone:
		e.bound = laterOf(e.bound, e.Due)
	}
	e.bound, e.expected = e.bound.Add(e.Median), start.Add(e.Median)
	if e.Runs {
		e.expected = laterOf(f.now, e.bound)
	} else {
		e.work += e.Median
	}
	return e
}

// unfinished adds parents to a job. It returns those that have not ended as required, and whether
// some have.
func (f *forecast) unfinished(e *estimate, needs []Need) (parents []*estimate, some bool) {
	for _, need := range needs {
		if !need.On.Matches(execution.OutcomeSucceeded) {
			continue
		}
		parent := f.estimate(need.Job)
		e.parents = append(e.parents, parent)
		if parent.Ended != execution.OutcomeNone && need.On.Matches(parent.Ended) {
			some = true
		} else {
			parents = append(parents, parent)
		}
	}
	return parents, some
}

// compare orders jobs by their earliest end. Failed ones come last.
func (f *forecast) compare(a, b *estimate) int {
	switch {
	case a.failed == b.failed:
		return a.earliest(f.now).Compare(b.earliest(f.now))
	case a.failed:
		return 1
	}
	return -1
}

// steps computes the latest starts, backwards from the last job.
func (f *forecast) steps(by time.Time) []Step {
	steps := make([]Step, len(f.order))
	after := make(map[*estimate]time.Duration, len(f.order)) // the longest path from a job's end to the last one's
	for i, e := range slices.Backward(f.order) {
		steps[i] = Step{Job: e.name, LatestStart: by.Add(-after[e] - e.Median)}
		for _, parent := range e.parents {
			after[parent] = max(after[parent], after[e]+e.Median)
		}
	}
	return steps
}
