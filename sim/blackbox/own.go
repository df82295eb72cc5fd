package blackbox

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Own judges the promises that a scenario makes about its jobs. No fault excuses a broken one: "etl starts within 3m"
// holds whatever the scenario does to the cluster. Nothing is expected to start only while the scheduler is paused or
// an earlier run is still in progress. A name stands for each job that has had it, also before and after a rename.
//
// A run that was stopped, perhaps during a fault, is judged only by what must never happen.
func Own(s *scenario.Scenario, h *promise.History, zone func(string) *time.Location) promise.Verdict {
	o := newOwner(h)
	for _, p := range s.Promises {
		if p.Name != scenario.OwnPromises {
			continue
		}
		if p.Claim.Kind == scenario.ClaimWithin && o.expected == nil {
			o.expected = expectedWork(s, h, o.jobs, zone)
		}
		o.judge(s, p)
	}
	v := promise.Conclude(string(scenario.OwnPromises), o.judged, o.found)
	v.Notes = o.notes
	return v
}

// judge judges one promise. If it holds only because there was nothing to check, a note says so.
func (o *owner) judge(s *scenario.Scenario, p scenario.Promise) {
	o.said = scenario.PromiseText(p)
	judged, found := o.judged, len(o.found)
	idle := o.check(s, p)
	absent := o.absent(s, p)
	switch {
	case len(o.found) > found:
	case len(absent) > 0:
		o.judged = judged
		o.notes = append(o.notes, fmt.Sprintf("%s: %s never existed", o.said, firstOf(absent)))
	case len(idle) > 0:
		o.notes = append(o.notes, fmt.Sprintf("%s: %s had no run to check", o.said, firstOf(idle)))
	}
}

// check looks for breaches of a promise, and returns the jobs for which it had nothing to check.
func (o *owner) check(s *scenario.Scenario, p scenario.Promise) (idle []string) {
	jobs, c := o.named(s, p.Jobs), p.Claim
	checkEach := func(check func(string, scenario.Claim)) {
		each(jobs, func(job string) {
			before := o.judged
			check(job, c)
			if o.judged == before {
				idle = append(idle, job)
			}
		})
	}
	switch c.Kind {
	case scenario.ClaimOn:
		checkEach(o.on)
	case scenario.ClaimAtOnce:
		o.together(jobs, jobs, c.Times)
		return o.neverRan(jobs)
	case scenario.ClaimBeside:
		o.together(jobs, o.named(s, c.Others), 1)
		return o.neverRan(o.named(s, slices.Concat(p.Jobs, c.Others)))
	case scenario.ClaimAtLeast, scenario.ClaimAtMost:
		checkEach(o.count)
	case scenario.ClaimEvery:
		checkEach(o.gaps)
	case scenario.ClaimWithin:
		checkEach(o.within)
	}
	return idle
}

// neverRan returns those of some jobs that had no process.
func (o *owner) neverRan(jobs jobNames) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(jobs)), o.ran)
}

func (o *owner) ran(job string) bool {
	return slices.ContainsFunc(o.runs, func(r *run) bool { return r.job.called(job) })
}

// absent returns the jobs that a promise is about, and that the cluster never had.
func (o *owner) absent(s *scenario.Scenario, p scenario.Promise) []string {
	jobs := o.named(s, slices.Concat(p.Jobs, p.Claim.Others))
	if p.Claim.Chain {
		jobs.addFollowers(s)
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(jobs)), o.jobs.has)
}

// firstOf names the first of some jobs, and counts the others.
func firstOf(jobs []string) string {
	if len(jobs) == 1 {
		return jobs[0]
	}
	return fmt.Sprintf("%s and %d more", jobs[0], len(jobs)-1)
}

// owner judges own promises.
type owner struct {
	history   *promise.History
	processes []*promise.Process // by start
	runs      []*run
	jobs      *roster
	expected  map[*ownJob][]work // what has to start; nil until needed
	said      string             // the promise that is judged

	judged int
	found  []promise.Evidence
	notes  []string
}

func newOwner(h *promise.History) *owner {
	o := &owner{history: h, jobs: rosterOf(h)}
	for i := range h.Processes {
		o.processes = append(o.processes, &h.Processes[i])
	}
	// Real clusters report them only roughly in order.
	slices.SortStableFunc(o.processes, func(a, b *promise.Process) int { return cmp.Compare(a.Started, b.Started) })
	o.runs = runsOf(h, o.jobs, o.processes)
	return o
}

func (o *owner) breach(at time.Duration, format string, args ...any) {
	o.found = append(o.found, promise.Evidence{
		At:   at,
		Text: fmt.Sprintf(format, args...) + "; promised was: " + o.said,
	})
}

// jobNames is a set of jobs.
type jobNames map[string]bool

// each calls f for all names in their order.
func each(jobs jobNames, f func(string)) {
	for _, name := range slices.Sorted(maps.Keys(jobs)) {
		f(name)
	}
}

// named returns the jobs of some names, which may be those of families. Jobs that only a step writes
// have no definition.
func (o *owner) named(s *scenario.Scenario, names []string) jobNames {
	jobs := jobNames{}
	for _, name := range names {
		jobs[name] = true
		for _, j := range s.Jobs {
			if j.Name == name && j.Times > 0 {
				delete(jobs, name)
				for _, member := range j.Names() {
					jobs[member] = true
				}
			}
		}
	}
	return jobs
}

// run is an execution as it is seen from outside: its processes.
type run struct {
	id        uint64
	job       *ownJob
	since     time.Duration // when it was due; < 0: unknown
	processes []*promise.Process
	children  []*run
}

func runsOf(h *promise.History, jobs *roster, processes []*promise.Process) (runs []*run) {
	byID := map[uint64]*run{}
	for _, p := range processes {
		id := uint64(p.Attempt.Execution)
		r := byID[id]
		if r == nil {
			r = &run{id: id, job: jobs.of(p), since: -1}
			byID[r.id] = r
			runs = append(runs, r)
			if p.Due > 0 && slices.Contains([]string{"scheduled", "catch_up", "booking"}, p.Cause.String()) {
				r.since = p.Due
			}
			for _, parent := range p.Parents {
				if known := byID[uint64(parent)]; known != nil {
					r.since = max(r.since, known.ends())
					known.children = append(known.children, r)
				}
			}
		}
		r.processes = append(r.processes, p)
	}
	for _, r := range h.Requests {
		if run := byID[r.Response.GetAnswer().GetExecution()]; run != nil && ranByHand(&r) {
			run.since = r.Answered
		}
	}
	return runs
}

// ranByHand reports whether a request has certainly started a run.
func ranByHand(r *promise.Request) bool {
	return cmp.Or(r.Request.GetRun(), r.Request.GetRunForDate(), r.Request.GetRunItems()) != nil &&
		r.Answered >= 0 && !r.Doubtful && r.Response.GetAnswer().GetCode() == ""
}

const forever = reference.Never

// starts returns when the last of its members began.
func (r *run) starts() (at time.Duration) {
	begun := map[int]bool{}
	for _, p := range r.processes {
		if !begun[p.Attempt.Slot] {
			begun[p.Attempt.Slot] = true
			at = p.Started
		}
	}
	return at
}

// ends returns when its last process ended.
func (r *run) ends() (at time.Duration) {
	for _, p := range r.processes {
		at = max(at, end(p))
	}
	return at
}

// end returns when a process ended, or forever.
func end(p *promise.Process) time.Duration {
	if p.Ended < 0 {
		return forever
	}
	return p.Ended
}

// succeeds returns when it had succeeded on all its members, or forever.
func (r *run) succeeds() (at time.Duration) {
	slots := map[int]time.Duration{}
	for _, p := range r.processes {
		before, known := slots[p.Attempt.Slot]
		if !known {
			before = forever
		}
		if p.Result.Succeeded {
			before = min(before, end(p))
		}
		slots[p.Attempt.Slot] = before
	}
	for _, t := range slots {
		at = max(at, t)
	}
	return at
}

// does returns when it did what a verb says, or forever.
func (r *run) does(verb scenario.ClaimVerb) time.Duration {
	switch verb {
	case scenario.Ends:
		return r.ends()
	case scenario.Succeeds:
		return r.succeeds()
	case scenario.Fails:
		if r.succeeds() < forever {
			return forever
		}
		return r.ends()
	}
	return r.starts()
}

// moments returns when runs of a job did what a verb says.
func (o *owner) moments(job string, verb scenario.ClaimVerb) (all []time.Duration) {
	for _, r := range o.runs {
		if at := r.does(verb); r.job.called(job) && at < forever {
			all = append(all, at)
		}
	}
	slices.Sort(all)
	return all
}

// past says what a verb means of what has not happened.
var past = map[scenario.ClaimVerb]string{
	scenario.Starts:   "started",
	scenario.Ends:     "ended",
	scenario.Succeeds: "succeeded",
	scenario.Fails:    "failed",
	scenario.Runs:     "started",
}

func (o *owner) count(job string, c scenario.Claim) {
	all := o.moments(job, c.Verb)
	n := len(all)
	switch {
	case c.Kind == scenario.ClaimAtMost && c.Verb == scenario.Fails && !o.ran(job): // nothing could have failed
	case c.Kind == scenario.ClaimAtMost:
		o.judged++
		if n > c.Times {
			o.breach(all[c.Times], "%s: %d of its runs %s, the first one too many at %s",
				job, n, past[c.Verb], promise.Moment(all[c.Times]))
		}
	case !o.history.Stopped:
		o.judged++
		if n < c.Times {
			o.breach(o.history.End, "%s: only %d of its runs %s", job, n, past[c.Verb])
		}
	}
}

func (o *owner) gaps(job string, c scenario.Claim) {
	last := time.Duration(0)
	for _, at := range append(o.moments(job, c.Verb), o.history.End) {
		o.judged++
		if at-last > c.Limit {
			o.breach(last+c.Limit, "%s: no run %s between %s and %s",
				job, past[c.Verb], promise.Moment(last), promise.Moment(at))
		}
		last = at
	}
}

func (o *owner) on(job string, c scenario.Claim) {
	fits := map[string]bool{}
	for _, m := range o.history.Members {
		fits[m.Name] = memberOf(m).HasTags(c.On)
	}
	for _, p := range o.processes {
		if o.jobs.of(p).called(job) {
			o.judged++
			if !fits[p.Member] {
				o.breach(p.Started, "%s: attempt %v began on %s", p.Job, p.Attempt, p.Member)
			}
		}
	}
}

// together judges which runs have processes at the same time. A run of some must not begin while as many others run,
// nor the other way round.
func (o *owner) together(some, others jobNames, most int) {
	var running []*promise.Process
	for _, p := range o.processes {
		job := o.jobs.of(p)
		if !job.among(some) && !job.among(others) {
			continue
		}
		o.judged++
		running = slices.DeleteFunc(running, func(q *promise.Process) bool { return end(q) <= p.Started })
		beside := map[uint64]*promise.Process{}
		for _, q := range running {
			other := o.jobs.of(q)
			if q.Attempt.Execution != p.Attempt.Execution &&
				((job.among(some) && other.among(others)) || (job.among(others) && other.among(some))) {
				beside[uint64(q.Attempt.Execution)] = q
			}
		}
		running = append(running, p)
		if len(beside) < most {
			continue
		}
		var names []string
		for _, id := range slices.Sorted(maps.Keys(beside)) {
			names = append(names, fmt.Sprintf("%s on %s", beside[id].Job, beside[id].Member))
		}
		o.breach(p.Started, "%s: attempt %v began on %s at %s beside %s",
			p.Job, p.Attempt, p.Member, promise.Moment(p.Started), strings.Join(names, ", "))
	}
}

func (o *owner) within(name string, c scenario.Claim) {
	for _, job := range o.jobs.all {
		if job.called(name) {
			o.jobWithin(job, name, c)
		}
	}
}

func (o *owner) jobWithin(job *ownJob, name string, c scenario.Claim) {
	var mine []*promise.Process
	for _, r := range o.runs {
		if r.job != job {
			continue
		}
		mine = append(mine, r.processes...)
		if r.since < 0 {
			continue
		}
		at, what := r.does(c.Verb), fmt.Sprintf("%s: execution %d, due at %s,", name, r.id, promise.Moment(r.since))
		if c.Chain && at <= r.since+c.Limit {
			var last *ownJob
			last, at = chainOf(r).last(o.jobs, c)
			what += " leads to " + last.name() + ", which"
		}
		o.intime(c, r.since, at, what)
	}
	for _, w := range o.expected[job] {
		if slices.ContainsFunc(mine, func(p *promise.Process) bool {
			// An earlier run was under way, or a later one made up for it.
			return w.is(p) || (p.Started <= w.at+c.Limit && end(p) >= w.at)
		}) {
			continue
		}
		o.intime(c, w.at, forever, name+": "+w.what)
	}
}

// intime judges when something happened that may take as long as promised.
func (o *owner) intime(c scenario.Claim, since, at time.Duration, what string) {
	limit := since + c.Limit
	if at > limit && limit >= o.history.End {
		return // there was no time to see it
	}
	o.judged++
	if at > limit {
		o.breach(limit, "%s had not %s by %s", what, past[c.Verb], promise.Moment(limit))
	}
}

// Nearest expresses a failure found at h.End in the scenario language. It returns a promise about the jobs of s that
// held up to a given time and is broken now. ok is false if there is none, for example because the failure is not
// about when and where jobs run.
func Nearest(s *scenario.Scenario, h *promise.History, held time.Duration) (p scenario.Promise, ok bool) {
	for _, p := range newlyBroken(s, h) {
		alone := s.Clone()
		alone.Promises = []scenario.Promise{p}
		if v := Own(alone, h, nil); !v.Kept() && v.Evidence[0].At >= held {
			return p, true
		}
	}
	return scenario.Promise{}, false
}

// newlyBroken lists, for each form of promises, the strictest ones that may have held until shortly before the end of
// h. Those that say most come first.
func newlyBroken(s *scenario.Scenario, h *promise.History) (all []scenario.Promise) {
	say := func(job string, c scenario.Claim) {
		all = append(all, scenario.Promise{Name: scenario.OwnPromises, Jobs: []string{job}, Claim: c})
	}
	o := newOwner(h)
	running := map[string]map[uint64]bool{}
	for _, p := range h.Processes {
		if p.Ended < 0 {
			if running[p.Job] == nil {
				running[p.Job] = map[uint64]bool{}
			}
			running[p.Job][uint64(p.Attempt.Execution)] = true
		}
	}
	var jobs []scenario.Job // each under its own name
	for _, j := range s.Jobs {
		for _, name := range j.Names() {
			j.Name = name
			jobs = append(jobs, j)
		}
	}
	for _, j := range jobs {
		if n := len(running[j.Name]); n > 1 {
			say(j.Name, scenario.Claim{Verb: scenario.Runs, Kind: scenario.ClaimAtOnce, Times: n - 1})
		}
	}
	for i, j := range jobs {
		for _, other := range jobs[i+1:] {
			if len(running[j.Name]) > 0 && len(running[other.Name]) > 0 {
				say(j.Name, scenario.Claim{
					Verb:   scenario.Never,
					Kind:   scenario.ClaimBeside,
					Others: []string{other.Name},
				})
			}
		}
	}
	for _, verb := range []scenario.ClaimVerb{scenario.Fails, scenario.Runs, scenario.Succeeds} {
		for _, j := range jobs {
			moments := o.moments(j.Name, verb)
			if n := len(moments); n > 0 && verb != scenario.Succeeds && (verb != scenario.Fails || j.Retries == 0) {
				// A retry may still succeed.
				say(j.Name, scenario.Claim{Verb: verb, Kind: scenario.ClaimAtMost, Times: n - 1})
			}
			last := time.Duration(0)
			if len(moments) > 0 {
				last = moments[len(moments)-1]
			}
			if limit := (h.End - last).Truncate(round); limit > 0 && verb != scenario.Fails {
				say(j.Name, scenario.Claim{Verb: verb, Kind: scenario.ClaimEvery, Limit: limit})
			}
		}
	}
	return all
}

// round is the unit to which suggested limits are rounded.
const round = 10 * time.Second
