package blackbox

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// dateOf returns the date that the run of a due time is for.
func (j *job) dateOf(due time.Time) string {
	return due.In(j.zone).AddDate(0, 0, shifts[j.ForDate]).Format(time.DateOnly)
}

// backfills lists the past due times that clients asked for.
func (j *judge) backfills(job *job) (all []work) {
	c, ok := readCron(job.Schedule.Cron)
	for i := range j.history.Requests {
		r, start := &j.history.Requests[i], j.history.Start
		b := r.Request.GetStartBackfill()
		if !ok || !done(r) || !slices.Contains(b.GetNames(), job.name) || job.Everywhere || j.timeWrong(r.Sent-settle, r.Answered) {
			continue
		}
		first := time.Time{}.AddDate(0, 0, int(b.GetFromDate())-1) // dates count from 0001-01-01
		from, to := first.Format(time.DateOnly), first.AddDate(0, 0, int(b.GetToDate()-b.GetFromDate())).Format(time.DateOnly)
		for _, due := range c.between(first.AddDate(0, 0, -2), start.Add(r.Sent-slack), job.zone, false, func(t time.Time) bool {
			if date := job.dateOf(t); date < from || date > to {
				return false
			}
			runs, known := j.editions.runs(&c, job.Days, job.ForDate, t, r.Sent)
			then, knownThen := j.editions.runs(&c, job.Days, job.ForDate, t, r.Answered)
			return runs && known && then && knownThen
		}) {
			if at := due.Sub(start); (job.StartsAt == 0 || at >= job.StartsAt) && at < cmp.Or(job.Expires, forever) {
				all = append(all, work{
					what: fmt.Sprintf("the backfill for %s", due.Format(time.DateTime)), at: r.Answered, on: job.on, date: job.dateOf(due), backfill: true,
					is: func(p *promise.Process) bool {
						return causedBy(p, "backfill") && p.Due == at && p.Started >= r.Sent
					},
				})
			}
		}
	}
	return all
}

// ofBackfill reports whether a process belongs to a backfill, or to a chain after one.
func (j *judge) ofBackfill(p *promise.Process) bool {
	return j.past[uint64(p.Attempt.Execution)]
}

// pastExecutions returns the executions of backfills and of the chains after them.
func pastExecutions(h *promise.History) map[uint64]bool {
	past := map[uint64]bool{}
	for _, p := range h.Processes {
		if causedBy(&p, "backfill") || len(p.Parents) > 0 && past[uint64(p.Parents[0])] {
			past[uint64(p.Attempt.Execution)] = true
		}
	}
	return past
}

// afterWaits postpones work until the jobs that it waits for have certainly ended as required on its date. It leaves
// out what may never be released. A later run for the same date will do, since it replaces one that waits.
func (j *judge) afterWaits(job *job, all []work) (released []work) {
	for _, w := range all {
		if len(job.WaitsFor) == 0 || w.date == "" {
			released = append(released, w)
			continue
		}
		ready, due, is := always, w.at, w.is
		for _, need := range job.WaitsFor {
			ready = ready.within(j.satisfied(need, j.named(need.Job), w))
		}
		if !w.backfill {
			ready = ready.within(spans{{0, cmp.Or(w.since, due) + cmp.Or(job.StartDeadline, 24*time.Hour)}})
		}
		w.at, w.since, w.ready = ready.clock(due, 0), cmp.Or(w.since, due), ready
		w.is = func(p *promise.Process) bool {
			return is(p) || !w.backfill && p.Date.String() == w.date && p.Started >= w.since && slices.Contains(w.on, p.Member)
		}
		firing := j.works.without(j.paused).without(job.held)
		fired := !w.scheduled || firing.cover(due-spare, due+j.limit)
		sameDate := fired || job.dateOf(j.history.Start.Add(min(firing.clock(due, j.limit), j.history.End))) == w.date // of the run that catches up
		if w.at == due && sameDate || w.at < forever && fired && !j.timeWrong(due-settle, w.at) {
			released = append(released, w)
		}
	}
	return released
}

// satisfied returns when the latest end of a job on the date of some work certainly was as a need requires. Ends
// without a process cannot be seen: they may come from a cancellation, or from a member that is away.
func (j *judge) satisfied(need scenario.Need, other *job, w work) spans {
	var all []span
	for _, p := range other.processes {
		if p.Date.String() != w.date || !j.endsAs(other, p, need.On) || w.backfill && (!j.ofBackfill(p) || p.Started < w.at) {
			continue
		}
		until := always.without(j.works).clock(p.Ended, 0)
		for _, m := range other.on {
			until = min(until, always.without(j.reachable[m]).clock(p.Ended-j.lostAfter(), 0))
		}
		for _, c := range j.cancels {
			if c.at >= p.Started {
				until = min(until, c.at)
			}
		}
		for _, q := range other.processes {
			if q.Date == p.Date && q.Ended >= 0 && j.reported(q) >= p.Ended && !j.endsAs(other, q, need.On) && q.Attempt.Execution != p.Attempt.Execution {
				until = min(until, q.Ended)
			}
		}
		if need.On == scenario.OnAlways {
			until = forever
		}
		all = append(all, span{j.reported(p), until})
	}
	return join(all)
}

// freed returns the earliest time at which the execution of a first process can have stopped waiting for other jobs,
// or for its turn.
func (j *judge) freed(job *job, first *promise.Process) time.Duration {
	if j.ofBackfill(first) || causedBy(first, "booking", "repair") {
		return first.Started
	}
	from := cmp.Or(j.created(first), first.Started)
	for _, need := range job.WaitsFor {
		others := j.named(need.Job).processes
		if i := slices.IndexFunc(others, func(p *promise.Process) bool { return p.Date == first.Date }); i >= 0 {
			from = max(from, min(others[i].Ended, first.Started))
		}
	}
	return from
}

func (j *judge) named(name string) *job {
	return j.jobs[slices.IndexFunc(j.jobs, func(o *job) bool { return o.name == name })]
}
