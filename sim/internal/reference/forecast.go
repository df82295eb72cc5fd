package reference

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

const (
	medianOf      = 15 // of how many of its latest run times a job's median is
	leastMeasured = 5  // with fewer successes, a job counts as taking no time
)

// forecast finds out when a promise can no longer be kept, if every job takes its median run time.
type forecast struct {
	*Scheduler
	promise
	isWorst bool // what is uncertain counts against the promise, instead of for it
}

// either returns what an uncertain time is in the worst case or in the best.
func (f forecast) either(worst, best time.Duration) time.Duration {
	if f.isWorst {
		return worst
	}
	return best
}

// lateFrom returns from when on a need cannot be met by a time, unless something starts or ends. The result is 0 if it
// cannot be met now, and Never if it is met or does not count.
func (f forecast) lateFrom(need scenario.Need, by time.Duration) time.Duration {
	f.effort.spend(roundEffort)
	j := f.named[need.Job]
	if j == nil || awaitsTrouble(need.On) {
		return Never
	}
	if j.Recalled || f.triggered { // the run times are unknown, or any date counts
		return f.either(0, Never)
	}
	end := j.ends[f.date]
	if end != nil && end.endedAs(need.On) {
		if !f.isWorst || !f.unsettled(j, f.promise) {
			return Never
		}
		end = nil
	}
	latestStart := by - f.median(j)
	open := where(j.open, func(r *Run) bool { return r.Date == f.date })
	if begun := where(open, func(r *Run) bool { return r.Phase != Waiting }); begun != nil {
		times := mapped(begun, func(r *Run) time.Duration { return f.runLateFrom(r, latestStart, by) })
		return f.either(slices.Min(times), slices.Max(times))
	}
	if end != nil && open == nil && f.nextOnDate(j) > latestStart { // it has failed, and is not due again in time
		return 0
	}
	return min(latestStart, f.parentsLateFrom(j, latestStart))
}

// parentsLateFrom is lateFrom for all that a job needs or waits for.
func (f forecast) parentsLateFrom(j *Job, by time.Duration) time.Duration {
	lateFrom := func(n scenario.Need) time.Duration { return f.lateFrom(n, by) }
	needed := mapped(where(j.Schedule.Needs, func(n scenario.Need) bool { return !awaitsTrouble(n.On) }), lateFrom)
	if needed != nil && j.Schedule.Join == scenario.JoinAny {
		needed = []time.Duration{slices.Max(needed)}
	}
	return slices.Min(slices.Concat(needed, mapped(j.WaitsFor, lateFrom), []time.Duration{Never}))
}

// runLateFrom is lateFrom for a run that no longer waits for other jobs.
func (f forecast) runLateFrom(r *Run, latestStart, by time.Duration) time.Duration {
	var started, retried time.Duration
	if r.FansOut() {
		started = r.started
	}
	for _, p := range r.Parts {
		switch {
		case r.FansOut() && !f.isWorst: // the start of the whole run counts
		case p.State < Idle:
			started = max(started, p.assigned)
		case p.State == Idle:
			retried = max(retried, f.either(p.retryBy, p.retryAt))
		}
	}
	switch {
	case max(started, retried) > latestStart:
		return 0
	case started != 0 && (retried == 0 || !f.isWorst):
		return by
	}
	return latestStart
}

// nextOnDate returns the first undecided due time of a job for the promised date, or Never.
func (f forecast) nextOnDate(j *Job) time.Duration {
	due := j.undecided()
	for _, stride := range []time.Duration{time.Hour, time.Minute, 0} {
		for due < Never && f.dateAt(j, due+stride) < f.date {
			due = f.dueAfter(j, due+stride)
		}
	}
	if due >= Never || f.dateAt(j, due) != f.date {
		return Never
	}
	return due
}

// median returns the usual run time of a job. The cluster rounds it to milliseconds.
func (f forecast) median(j *Job) time.Duration {
	took := slices.Sorted(slices.Values(j.trouble.runTimes))
	if len(took) < leastMeasured {
		return 0
	}
	return max(0, took[(len(took)-1)/2]+f.either(time.Millisecond, -time.Millisecond))
}
