package blackbox

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// work is something that has to start.
type work struct {
	what string // for the evidence
	at   time.Duration
	is   func(*promise.Process) bool
}

// expectedWork lists by job what has to start, whatever the faults: the due times outside of pauses, and the runs that
// a client, a booking or a parent has started. It also gives the jobs their links.
func expectedWork(
	s *scenario.Scenario, h *promise.History, jobs *roster, zone func(string) *time.Location,
) map[*ownJob][]work {
	all := map[*ownJob][]work{}
	ns := newNumberedScheduler(s, h, zone)
	listed := map[string]time.Duration{}
	ns.ref.Recall()
	var names []string
	list := func(through time.Duration) {
		for _, name := range names {
			if job := ns.ref.Job(name); job != nil && !job.Elsewhere {
				for _, due := range ns.ref.DueTimes(job, listed[name], through) {
					j := jobs.find(name, due-epoch)
					all[j] = append(all[j], work{
						"due at " + promise.Moment(due),
						due - epoch,
						func(p *promise.Process) bool { return p.Due == due-epoch },
					})
				}
			}
			listed[name] = max(listed[name], through)
		}
	}
	watch := func(name string, from time.Duration) {
		if name != "" && listed[name] == 0 {
			names = append(names, name)
			listed[name] = max(from, ns.ref.Now)
		}
	}
	for i := range h.Commits {
		c := &h.Commits[i]
		ns.ref.LimitEffort()
		for k, command := range c.Entry.GetCommands() {
			if command.GetRequestId() == "" || c.Entry.GetTerm() != c.Term || !ns.accepted(command, c.Answers[k]) {
				continue
			}
			ns.ref.Now = ns.time(command.GetAtNs())
			list(c.At)
			if ns.define(c, command, c.Answers[k]) != nil {
				return all
			}
			watch(command.GetPutJob().GetJob().GetName(), c.At)
		}
		for _, e := range c.Events {
			id, cause := e.GetExecution(), causes[e.GetCause()]
			switch e.GetKind() {
			case "job_put", "job_enabled": // also by a batch or a rename
				watch(e.GetJob(), c.At)
				jobs.relink(e.GetJob(), c.At, ns.ref.Job(e.GetJob()))
			case "job_disabled":
				jobs.relink(e.GetJob(), c.At, nil)
			case "job_over", "job_deleted":
				jobs.relink(e.GetJob(), c.At, nil)
				list(c.At)
				ns.ref.Delete(ns.jobs[e.GetUid()])
			case "execution_ready":
				if e.GetBackfill() == 0 &&
					(cause == reference.Manual || cause == reference.Chained || cause == reference.Booked) {
					what := fmt.Sprintf("execution %d, ready at %s,", id, promise.Moment(c.At))
					j := jobs.find(e.GetJob(), c.At)
					all[j] = append(all[j], work{
						what, c.At, func(p *promise.Process) bool { return uint64(p.Attempt.Execution) == id },
					})
				}
			}
		}
	}
	list(h.End)
	return all
}
