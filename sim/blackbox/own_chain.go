package blackbox

import (
	"slices"
	"time"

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

// last returns the job that was the last to do what a verb says, and when. That is forever if it never did, which
// includes a job that had to follow and never began.
func (c chainRuns) last(defined []scenario.Job, verb scenario.ClaimVerb) (job string, at time.Duration) {
	var names []string
	for _, r := range c {
		names = append(names, r.job)
	}
	for _, j := range defined {
		if c.mustStart(j) {
			names = append(names, j.Names()...)
		}
	}
	for _, name := range names {
		if done := c.does(name, verb); done > at {
			job, at = name, done
		}
	}
	return job, at
}

// does returns when a run of a job first did what a verb says, or forever.
func (c chainRuns) does(job string, verb scenario.ClaimVerb) time.Duration {
	at := forever
	for _, r := range c {
		if r.job == job {
			at = min(at, r.does(verb))
		}
	}
	return at
}

// mustStart reports whether the processes of the chain call for a run of j. They do not show whether a run counts as
// failed, lost or cancelled, so a job that depends on that is part of the chain only once it runs.
func (c chainRuns) mustStart(j scenario.Job) bool {
	met := 0
	for _, need := range j.Schedule.Needs {
		followsSuccess := need.On == scenario.OnSuccess || need.On == scenario.OnAlways
		if followsSuccess && c.does(need.Job, scenario.Succeeds) < forever {
			met++
		}
	}
	return !j.Disabled && met > 0 && (met == len(j.Schedule.Needs) || j.Schedule.Join == scenario.JoinAny)
}
