package blackbox

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// chainRuns is a run and all that have followed it, parents first. A job has several after a repair.
type chainRuns []*run

func chainOf(root *run) chainRuns {
	c := chainRuns{root}
	for i := 0; i < len(c); i++ {
		for _, child := range c[i].children {
			if !slices.Contains(c, child) {
				c = append(c, child)
			}
		}
	}
	return c
}

// last returns the job that was the last to do what a claim says, and when. That is forever if it never did, which
// includes a job that had to follow and never began.
func (c chainRuns) last(all *roster, claim scenario.Claim) (job *ownJob, at time.Duration) {
	var jobs []*ownJob
	for _, r := range c {
		jobs = append(jobs, r.job)
	}
	for _, j := range all.all {
		if c.mustStart(j, c[0].since+claim.Limit) {
			jobs = append(jobs, j)
		}
	}
	for _, j := range jobs {
		if done := c.does(j, claim.Verb); job == nil || done > at {
			job, at = j, done
		}
	}
	return job, at
}

// does returns when a run of a job first did what a verb says, or forever.
func (c chainRuns) does(job *ownJob, verb scenario.ClaimVerb) time.Duration {
	at := forever
	for _, r := range c {
		if r.job == job {
			at = min(at, r.does(verb))
		}
	}
	return at
}

// link says which successes start a job, from some time on. Processes do not show whether a run counts as failed, lost
// or cancelled, so a job that depends on that is part of a chain only once it runs.
type link struct {
	since   time.Duration
	parents []*ownJob // none if the job is disabled or deleted
	needed  int       // how many must succeed
}

// relink records a new definition of a job, or nil if it can no longer start.
func (r *roster) relink(name string, at time.Duration, def *reference.Job) {
	l := link{since: at, needed: 1}
	if def != nil && !def.Disabled {
		for _, need := range def.Schedule.Needs {
			if need.On == scenario.OnSuccess || need.On == scenario.OnAlways {
				l.parents = append(l.parents, r.find(need.Job, at))
			}
		}
		if def.Schedule.Join != scenario.JoinAny {
			l.needed = max(1, len(def.Schedule.Needs))
		}
	}
	j := r.find(name, at)
	j.links = append(j.links, l)
}

// mustStart reports whether the chain calls for a run of j under each of its definitions, from the success of its
// parents until a deadline.
func (c chainRuns) mustStart(j *ownJob, deadline time.Duration) bool {
	for _, l := range slices.Backward(j.links) {
		switch {
		case l.since > deadline:
		case !c.meets(l, 0):
			return false
		case c.meets(l, l.since):
			return true
		}
	}
	return false
}

// meets reports whether enough parents have succeeded since a time.
func (c chainRuns) meets(l link, since time.Duration) bool {
	met := 0
	for _, parent := range l.parents {
		if at := c.does(parent, scenario.Succeeds); since <= at && at < forever {
			met++
		}
	}
	return met >= l.needed
}

// addFollowers adds the jobs whose lines follow one of the given ones, directly or not.
func (names jobNames) addFollowers(s *scenario.Scenario) {
	for before := 0; before < len(names); {
		before = len(names)
		for _, j := range s.Jobs {
			if slices.ContainsFunc(j.Schedule.Needs, func(n scenario.Need) bool { return names[n.Job] }) {
				for _, name := range j.Names() {
					names[name] = true
				}
			}
		}
	}
}
