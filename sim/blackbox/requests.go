package blackbox

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// bookings lists what clients booked. A key that several requests name is left to the promise booked.
func (j *judge) bookings(job *job) (all []work) {
	for i := range j.history.Requests {
		r := &j.history.Requests[i]
		b := r.Request.GetBook()
		if b.GetName() != job.name || !done(r) || job.Everywhere || slices.ContainsFunc(j.history.Requests, func(o promise.Request) bool {
			key := o.Request.GetBook().GetKey() + o.Request.GetCancelBooking().GetKey()
			return key != "" && key == b.GetKey() && o.Request != r.Request
		}) {
			continue
		}
		due := span{r.Sent - spare, r.Answered + spare}
		if at := time.Unix(0, b.GetAtNs()).Sub(j.history.Start); b.GetAtNs() != 0 {
			due = span{at, at}
		}
		if at := max(r.Answered, due.to); !j.timeWrong(r.Sent-settle, at) {
			all = append(all, work{
				what: fmt.Sprintf("the booking %q", b.GetKey()), at: at, since: r.Sent, on: job.on, booked: true,
				ready: spans{{0, min(due.from+cmp.Or(job.StartDeadline, none), cmp.Or(job.Expires, forever))}},
				is:    func(p *promise.Process) bool { return !onSchedule(p) && due.from <= p.Due && p.Due <= due.to },
			})
		}
	}
	return all
}

// repairs lists what clients asked to run again, for a job that runs on any one member.
func (j *judge) repairs(job *job) (all []work) {
	for i := range j.history.Requests {
		r := &j.history.Requests[i]
		repair, id := r.Request.GetRepair(), r.Response.GetAnswer().GetExecution()
		ran := slices.ContainsFunc(job.processes, func(p *promise.Process) bool { return uint64(p.Attempt.Execution) == repair.GetExecution() })
		won := slices.ContainsFunc(job.processes, func(p *promise.Process) bool {
			return uint64(p.Attempt.Execution) == repair.GetExecution() && p.Result.Succeeded
		})
		if ran && !won && done(r) && !repair.GetDone() && !job.Everywhere && job.places() == 1 {
			all = append(all, work{
				what: fmt.Sprintf("the repair of execution %d", repair.GetExecution()), at: r.Answered, on: job.on, serial: true,
				is: func(p *promise.Process) bool { return uint64(p.Attempt.Execution) == id },
			})
		}
	}
	return all
}

// failing returns when pause_after may have paused a job: from so many failed processes in a row until a success. Once a member
// was away, or if parameters or a deadline can fail it, there may be failures without a process.
func (j *judge) failing(job *job) (paused spans) {
	if job.PauseAfter == 0 {
		return nil
	}
	unseen := forever
	for _, m := range job.on {
		unseen = min(unseen, always.without(j.reachable[m]).clock(0, 0))
	}
	if job.Deadline > 0 || job.Everywhere || job.places() > 1 || slices.ContainsFunc(job.Params, func(p scenario.Param) bool { return p.Default == "" }) {
		unseen = 0
	}
	ended := slices.DeleteFunc(slices.Clone(job.processes), func(p *promise.Process) bool { return p.Ended < 0 })
	slices.SortFunc(ended, func(a, b *promise.Process) int { return cmp.Compare(a.Ended, b.Ended) })
	failures, from := 0, forever
	for _, p := range ended {
		if failures++; p.Result.Succeeded {
			paused, failures, from = append(paused, span{from, j.reported(p)}), 0, forever
		} else if failures >= job.PauseAfter {
			from = min(from, p.Ended)
		}
	}
	return join(append(paused, span{min(from, unseen), forever}))
}

// resolves reports whether each parameter of a job certainly has a value after a process of its only parent.
func (j *job) resolves(parent *promise.Process) bool {
	return !slices.ContainsFunc(j.Params, func(p scenario.Param) bool {
		_, result := parent.Result.Results[strings.TrimPrefix(cmp.Or(p.From, p.Name), parent.Job+".")]
		_, inherited := parent.Params[p.Name]
		return p.Default == "" && !result && !(inherited && parent.Parents == nil)
	})
}
