package blackbox

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// This file judges time limits and order: nothing starts too late or out of turn, is ended before its limit, or
// outlives it.

// slack is by how much a limit may be off without a fault: the clocks of leaders differ by up to two seconds, and
// orders, signals and starts take a moment. A broken clock also runs up to a tenth too fast or too slow.
const slack = 5 * time.Second

func least(limit time.Duration) time.Duration { return limit - limit/10 - slack }
func most(limit time.Duration) time.Duration  { return limit + limit/10 + slack }

// none is a limit that no run reaches.
const none = 1000 * 24 * time.Hour

func (j *judge) limits(job *job) {
	timeout, deadline, grace := cmp.Or(job.Timeout, none), cmp.Or(job.Deadline, none), cmp.Or(job.KillGrace, 10*time.Second)
	begun := map[uint64]time.Duration{} // by execution
	for _, p := range job.processes {
		id, end := uint64(p.Attempt.Execution), p.Ended
		if _, known := begun[id]; !known {
			begun[id] = p.Started
			j.tooLate(job, p)
		}
		if end < 0 {
			end = j.history.End
		}
		latest := j.works.within(j.reachable[p.Member]).clock(begun[id]+most(deadline), grace+settle) // by then its member knows
		switch ran, open := end-p.Started, end-min(j.created(p), begun[id]); {                        // a clock that is ahead fires before the due time
		case p.Result.Reason == "timeout" && ran < least(timeout):
			j.breach(end, "%s: attempt %v was ended by its timeout after %v, but that is %v", job.name, p.Attempt, ran, timeout)
		case p.Result.Reason == "deadline" && open < least(deadline) && j.created(p) < end && !j.timeWrong(end-max(open, ran), end):
			j.breach(end, "%s: attempt %v was ended by its deadline after %v, but that is %v", job.name, p.Attempt, open, deadline)
		case ran > most(timeout)+grace:
			j.breach(end, "%s: attempt %v ran for %v, but its timeout is %v", job.name, p.Attempt, ran, timeout)
		case p.Result.Reason == "cut_off" && job.Delivery == scenario.AtLeastOnce:
			j.breach(end, "%s: attempt %v was ended with the lease of its member, but its delivery is at least once", job.name, p.Attempt)
		case job.off && len(p.Parents) > 0:
			j.breach(p.Started, "%s: attempt %v followed after a parent, but the job is disabled", job.name, p.Attempt)
		case j.moved(job, p):
			j.breach(p.Started, "%s: attempt %v began on %s, but its retries run on the %s member", job.name, p.Attempt, p.Member, job.RetryOn)
		case end > latest:
			j.breach(end, "%s: attempt %v ran until %s, but its execution had begun at %s, and the deadline is %v",
				job.name, p.Attempt, promise.Moment(end), promise.Moment(begun[id]), deadline)
		}
	}
}

// timeWrong reports whether the cluster's time may be wrong in a period: most clocks are wrong, or were
// during an upgrade. A step of the time needs the new release on all servers.
func (j *judge) timeWrong(from, to time.Duration) bool {
	return j.timeless.touch(from, to) || j.former && j.timeless.touch(0, to)
}

// created returns the earliest time at which the execution of a process can have been created.
func (j *judge) created(p *promise.Process) time.Duration {
	for _, r := range j.history.Requests {
		if manual(&r) != "" && r.Response.GetAnswer().GetExecution() == uint64(p.Attempt.Execution) {
			return r.Sent
		}
	}
	return p.Due
}

// tooLate judges the first process of a scheduled execution. It must not start after start_deadline. A missed due
// time is caught up only if few enough later ones were missed too; then it waits for a member like any other.
func (j *judge) tooLate(job *job, p *promise.Process) {
	if !onSchedule(p) || p.Attempt.N > 1 || j.absence(job.on, p.Due, p.Started) > 0 || j.timeWrong(p.Due, p.Started) {
		return // the order may have been on its way to a member that was away, or nobody knew the time
	}
	if job.StartDeadline > 0 && p.Started-p.Due > job.StartDeadline+slack {
		j.breach(p.Started, "%s: attempt %v began %v after it was due, but its start deadline is %v", job.name, p.Attempt, p.Started-p.Due, job.StartDeadline)
	}
	if job.Everywhere && j.full[p.Member].touch(p.Due, p.Started) || len(job.WaitsFor) > 0 || job.lacking.touch(p.Due, p.Started) {
		return // it may have been fired in time, and waited for a slot of its member, for other jobs or for resources
	}
	if job.StartDeadline > 0 && !j.free(job.on, job.places(), job.lackingOn).cover(p.Due, p.Started) {
		return // the misfire policy does not apply while it waits for a member
	}
	made := 1
	switch {
	case job.Misfire == scenario.MisfireAll, job.all.touch(p.Due, p.Started):
		made = cmp.Or(job.MisfireMax, 100)
	case job.Misfire == scenario.MisfireSkip && !job.held.touch(p.Due, p.Due):
		made = 0
	}
	missed, paused := 0, join(slices.Concat(job.held, j.paused))
	for _, due := range job.dues {
		late, undecided := due+2*j.misfireAfter()+3*time.Second, due > p.Due && paused.cover(due, p.Started)
		together := job.held.cover(p.Due, due) || !job.held.touch(p.Due, due) // each pause has its own catch-ups
		if due >= p.Due && p.Started > late && together && !job.begunBy(due, late) && !job.dropped.touch(due, due) && !undecided {
			missed++
		}
	}
	if job.atOnce() == 0 && missed > made && !j.former && j.works.cover(p.Due, p.Started) && // a new leader counts from its election
		!j.catchingUp(job, p.Due).touch(p.Started-settle, p.Started) {
		j.breach(p.Started, "%s: attempt %v began %v after it was due, when %d due times had been missed; %d of them may be made up for",
			job.name, p.Attempt, p.Started-p.Due, missed, made)
	}
}

// begunBy reports whether a due time had a process by some time.
func (j *job) begunBy(due, by time.Duration) bool {
	return slices.ContainsFunc(j.processes, func(p *promise.Process) bool { return p.Due == due && p.Started <= by })
}

// turns judges priorities: while an execution waits for a member, none of a lower priority begins there.
func (j *judge) turns(high, low *job) {
	if high.Priority <= low.Priority || high.atOnce() > 0 || high.places() > 1 || high.Everywhere || low.Everywhere {
		return
	}
	unfit := high.barredOn
	if high.Uses != nil {
		unfit = high.lackingOn
	}
	for _, w := range high.processes {
		from, to := w.Due+slack, w.Started-spare
		for _, need := range high.WaitsFor {
			from = max(from, j.satisfied(need, j.named(need.Job), work{date: w.Date.String()}).clock(w.Due, slack))
		}
		if !onSchedule(w) || w.Attempt.N > 1 || from >= to || !j.works.cover(w.Due, w.Started) || j.absence(high.on, w.Due, w.Started) > 0 {
			continue
		}
		waited := spans{{from, to}}.without(j.paused).without(high.held).without(high.lacking).without(j.catchingUp(high, w.Due))
		for _, p := range low.processes {
			fitted := !unfit[p.Member].touch(p.Started-spare, p.Started)
			if p.Attempt.N == 1 && waited.touch(p.Started, p.Started) && fitted && slices.Contains(high.on, p.Member) {
				j.breach(p.Started, "%s: attempt %v, with priority %d, began on %s while %s, with priority %d, waited for a member from %s to %s",
					low.name, p.Attempt, low.Priority, p.Member, high.name, high.Priority, promise.Moment(w.Due), promise.Moment(w.Started))
			}
		}
	}
}

// elections checks that a connected majority keeps its leader. Ten elections in a minute are a failure, even if work
// gets done in between.
func (j *judge) elections() {
	const many = 10
	for i := many; i < len(j.history.Leaders); i++ {
		first, last := j.history.Leaders[i-many].From, j.history.Leaders[i].From
		if last-first < time.Minute && j.works.cover(first, last) {
			j.breach(last, "%d leaders were elected from %s to %s, though a majority of the servers was connected all the time",
				many+1, promise.Moment(first), promise.Moment(last))
			return
		}
	}
}

// moved reports whether an attempt runs elsewhere than retry-on says.
func (j *judge) moved(job *job, p *promise.Process) bool {
	return slices.ContainsFunc(job.processes, func(o *promise.Process) bool {
		if o.Attempt.Execution != p.Attempt.Execution || o.Attempt.Slot != p.Attempt.Slot || o.Attempt.N != p.Attempt.N-1 {
			return false
		}
		if job.RetryOn == scenario.RetryOnSame {
			there := j.reachable[o.Member].without(j.excluded(job, o.Member)).cover(o.Started, p.Started)
			return o.Member != p.Member && !j.divided && there && j.absence([]string{o.Member}, o.Started, p.Started) == 0
		}
		return job.RetryOn == scenario.RetryOnDifferent && o.Member == p.Member && !job.Everywhere && job.places() == 1 &&
			slices.ContainsFunc(job.on, func(m string) bool {
				return m != o.Member && j.reachable[m].after(settle).without(j.excluded(job, m)).cover(o.Started, p.Started)
			})
	})
}
