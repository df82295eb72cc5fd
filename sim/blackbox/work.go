package blackbox

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// scheduled lists what the job's schedule makes due.
func (j *job) scheduled(h *promise.History) (all []work) {
	for _, due := range j.dues {
		w := work{what: "due at " + promise.Moment(due), at: due, on: j.on, scheduled: true, is: func(p *promise.Process) bool { return p.Due == due && onSchedule(p) }}
		if len(j.WaitsFor) > 0 {
			w.date = j.dateOf(h.Start.Add(due))
		}
		if !j.Everywhere {
			all = append(all, w)
			continue
		}
		for _, m := range j.on {
			w.what, w.on = "due at "+promise.Moment(due)+" on "+m, []string{m}
			w.is = func(p *promise.Process) bool { return p.Due == due && onSchedule(p) && p.Member == m }
			all = append(all, w)
		}
	}
	return all
}

// calendar returns the due times of the job's schedule.
func (j *job) calendar(h *promise.History, es editions) (all []time.Duration) {
	end := h.End
	if j.Expires > 0 {
		end = min(end, j.Expires)
	}
	switch j.Schedule.Kind {
	case scenario.AtOnce:
		all = []time.Duration{j.Schedule.At}
	case scenario.Every:
		exact := j.StartsAt > 0 || slices.ContainsFunc(j.processes, onSchedule)
		for due := j.anchor(h); due < end; due += j.Schedule.Every {
			from, to := due-(j.written.to-j.written.from)-spare, due+spare // without a process, it is only known roughly
			if exact || j.valid.cover(from, to) && !j.held.touch(from, to) {
				all = append(all, due)
			}
		}
	case scenario.Cron:
		if c, ok := readCron(j.Schedule.Cron); ok {
			for _, due := range c.between(h.Start.Add(j.StartsAt), h.Start.Add(end), j.zone, false, func(t time.Time) bool {
				runs, known := es.runs(&c, j.Days, j.ForDate, t, t.Sub(h.Start))
				return runs && known
			}) {
				all = append(all, due.Sub(h.Start))
			}
		}
	}
	return slices.DeleteFunc(all, func(due time.Duration) bool {
		return !j.valid.cover(due-mildOffset, due+1) || due < j.StartsAt || due >= end
	})
}

// anchor returns the first due time of an interval. The interval counts from the job's creation by the leader's
// clock, which the first due time of a process reveals. If that clock may have been wrong, earlier due times are unknown.
func (j *job) anchor(h *promise.History) time.Duration {
	if j.StartsAt > 0 {
		return j.StartsAt
	}
	if len(j.valid) == 0 {
		return forever
	}
	created := j.written.to
	unknown := slices.ContainsFunc(h.Clocks, func(c promise.Clock) bool { return c.At <= created && wrongClocks(h, c.At) })
	for _, p := range j.processes {
		if !onSchedule(p) {
			continue
		}
		if p.Due > 0 && unknown {
			return p.Due
		}
		if p.Due > 0 {
			later := (p.Due - created - j.Schedule.Every + time.Second) / j.Schedule.Every // due times are whole seconds
			return p.Due - max(0, later)*j.Schedule.Every
		}
	}
	if unknown {
		return forever
	}
	return created + j.Schedule.Every
}

// manual returns the job that a request runs by hand, or "".
func manual(r *promise.Request) string {
	return r.Request.GetRun().GetName() + r.Request.GetRunForDate().GetName()
}

// requested lists what clients ran by hand.
func (j *job) requested(h *promise.History) (all []work) {
	for i := range h.Requests {
		r := &h.Requests[i]
		if manual(r) != j.name || !done(r) || j.Everywhere {
			continue
		}
		id := r.Response.GetAnswer().GetExecution()
		all = append(all, work{
			what: fmt.Sprintf("execution %d, which %s ran at %s,", id, r.Client, promise.Moment(r.Answered)), at: r.Answered, on: j.on,
			is: func(p *promise.Process) bool { return uint64(p.Attempt.Execution) == id },
		})
	}
	return all
}

// retried lists the attempts that must follow after others.
func (j *judge) retried(job *job) (all []work) {
	for _, p := range job.processes {
		if !job.retries(p) || p.Ended < 0 || job.Overlap == scenario.OverlapReplace || j.cancelled(uint64(p.Attempt.Execution)) {
			continue
		}
		switch p.Result.Reason {
		case "user", "replaced", "deadline", "deleted":
			continue
		}
		if p.Ended < p.Abandoned {
			continue // it may have been reported
		}
		if lost(p) && job.OnLost != "" && job.OnLost != scenario.LostRetries {
			continue
		}
		if job.Deadline > 0 && j.reported(p)+job.backoff(p.Attempt.N)+j.limit >= cmp.Or(j.created(p), job.first(p).Started)+job.Deadline {
			continue // the execution ends before
		}
		w := work{what: fmt.Sprintf("the attempt after %v", p.Attempt), at: j.reported(p) + job.backoff(p.Attempt.N), since: p.Ended, on: job.on, backfill: j.ofBackfill(p)}
		others := slices.DeleteFunc(slices.Clone(job.on), func(m string) bool { return m == p.Member })
		if job.Everywhere || job.places() > 1 || job.RetryOn == scenario.RetryOnSame || job.Watches != "" || job.RetryOn == scenario.RetryOnDifferent && len(others) == 0 {
			w.on = []string{p.Member}
		} else if job.RetryOn == scenario.RetryOnDifferent {
			w.on = others
		}
		if len(w.on) == 1 && (j.excluded(job, w.on[0]).touch(p.Ended, w.at+j.limit) || j.divided && !j.reachable[p.Member].cover(p.Ended, w.at)) {
			continue // it waits only for a while for a member that is excluded, or has another secret
		}
		w.is = func(next *promise.Process) bool {
			return next.Attempt.Execution == p.Attempt.Execution && next.Attempt.Slot == p.Attempt.Slot && next.Attempt.N > p.Attempt.N
		}
		all = append(all, w)
	}
	return all
}

// chained lists what follows after the ends of a parent. Of jobs with several parents, and of parents that run on
// several members, it knows nothing.
func (j *judge) chained(child *job) (all []work) {
	if len(child.Schedule.Needs) != 1 || child.Everywhere {
		return nil
	}
	need := child.Schedule.Needs[0]
	parent := j.named(need.Job)
	for _, p := range parent.processes {
		if parent.Compat == scenario.CompatDkron && need.On == scenario.OnSuccess && p.Attempt.N > 1 {
			continue // for Dkron, a success after a retry is a partial failure
		}
		if !child.resolves(p) || causedBy(p, "repair") && need.On != scenario.OnSuccess {
			continue // it fails without a process, or has run before the repair
		}
		if child.atOnce() > 0 && p.Ended >= 0 && !j.reachable[p.Member].cover(p.Ended, p.Ended+settle) && slices.Contains(child.on, p.Member) {
			unseen := span{p.Ended, j.works.clock(p.Ended, j.limit+j.lostWithin(p.Member))} // what follows may have gone to that member
			child.occupied, child.today = join(append(child.occupied, unseen)), join(append(child.today, unseen))
		}
		if !j.endsAs(parent, p, need.On) || p.Ended < child.StartsAt+settle || child.Expires > 0 && p.Ended >= child.Expires-settle {
			continue
		}
		all = append(all, work{
			what: fmt.Sprintf("what follows after %s %v", parent.name, p.Attempt), at: j.reported(p), since: p.Ended, on: child.on,
			date: p.Date.String(), backfill: j.ofBackfill(p),
			is: func(next *promise.Process) bool {
				unsaid := len(next.Parents) == 0 && next.Started > p.Ended // the ledger of a real cluster does not have them
				return unsaid || slices.Contains(next.Parents, p.Attempt.Execution)
			},
		})
	}
	return all
}

// endsAs reports whether a process certainly ends its execution as a need requires.
func (j *judge) endsAs(job *job, p *promise.Process, on scenario.Condition) bool {
	how := scenario.OnFailure
	if p.Result.Succeeded {
		how = scenario.OnSuccess
	}
	final := p.Result.Succeeded || p.Result.Reason == "exit" && !job.retries(p)
	return final && !job.Everywhere && job.places() <= 1 && (on == how || on == scenario.OnAlways) && j.reachable[p.Member].cover(p.Ended, p.Ended+settle)
}

// workOf lists everything that a job has to start, apart from retries.
func (j *judge) workOf(job *job) []work {
	all := slices.Concat(job.scheduled(j.history), job.requested(j.history), j.backfills(job), j.bookings(job), j.repairs(job), j.chained(job))
	return j.afterWaits(job, all)
}
