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
// a client, a booking or a parent has started.
func expectedWork(s *scenario.Scenario, h *promise.History, zone func(string) *time.Location) map[string][]work {
	all := map[string][]work{}
	ns := newNumberedScheduler(s, h, zone)
	listed := map[string]time.Duration{}
	ns.ref.Recall()
	var names []string
	list := func(through time.Duration) {
		for _, name := range names {
			if job := ns.ref.Job(name); job != nil && !job.Elsewhere {
				for _, due := range ns.ref.DueTimes(job, listed[name], through) {
					all[name] = append(all[name], work{
						"due at " + promise.Moment(due),
						due - epoch,
						func(p *promise.Process) bool { return p.Due == due-epoch },
					})
				}
			}
			listed[name] = max(listed[name], through)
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
			if name := command.GetPutJob().GetJob().GetName(); name != "" && listed[name] == 0 {
				names = append(names, name)
				listed[name] = max(c.At, ns.ref.Now)
			}
		}
		for _, e := range c.Events {
			id, cause := e.GetExecution(), causes[e.GetCause()]
			switch e.GetKind() {
			case "job_over", "job_deleted":
				list(c.At)
				ns.ref.Delete(ns.jobs[e.GetUid()])
			case "execution_ready":
				if e.GetBackfill() == 0 &&
					(cause == reference.Manual || cause == reference.Chained || cause == reference.Booked) {
					what := fmt.Sprintf("execution %d, ready at %s,", id, promise.Moment(c.At))
					all[e.GetJob()] = append(all[e.GetJob()], work{
						what, c.At, func(p *promise.Process) bool { return uint64(p.Attempt.Execution) == id },
					})
				}
			}
		}
	}
	list(h.End)
	return all
}
