package promise

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// pingedOrMissed checks that each due time of a job elsewhere is claimed by a ping or reported as missed, once, and
// that no ping counts twice. That each due time has an execution is every-due-decided-once.
func pingedOrMissed(t *checker) {
	reports := map[execution.ID]int{}
	for i := range t.Commits {
		for _, e := range t.Commits[i].Events {
			if e.GetKind() == store.EventMissed {
				reports[execution.ID(e.GetExecution())]++
			}
		}
	}
	for _, x := range t.ledger().executions {
		if !x.elsewhere() || !t.covers(x.job.name) {
			continue
		}
		t.checks++
		if fault := t.heardFault(x, reports[x.id]); fault != "" {
			t.violation(t.orEnd(x.closed).at, "execution %d of %s, created at %s, %s",
				x.id, x.job.name, moment(x.created.at), fault)
		}
	}
	t.checkRepeatedPings()
}

// heardFault says what is wrong with an execution of a job elsewhere, or returns "".
func (t *checker) heardFault(x *executionFacts, reports int) string {
	def, started := x.version.def, len(x.attempts) > 0
	limit, from := cmp.Or(def.StartDeadline, time.Hour), t.wall(x.due)
	if started {
		limit, from = cmp.Or(def.Deadline, 24*time.Hour), x.attempts[0].assigned.at
	}
	switch {
	case len(t.ledger().processes[x.id]) > 0:
		return "ran on a member"
	case len(x.attempts)+reports > 1:
		return "was claimed or reported more than once"
	case !x.closed.happened() &&
		max(max(from, x.created.at)+limit, t.Healed+CalmBound(t.Config, Params{})+limit) < t.requiredUntil():
		return "is still open, although its deadline has passed"
	case started || !x.closed.happened() || x.cause != execution.CauseScheduled ||
		x.outcome == execution.OutcomeCancelled:
		return ""
	case reports == 0:
		return "was neither claimed nor reported"
	case !t.tooLate(x, x.closed, limit) && !x.superseded():
		return "was reported as missed at " + Moment(x.closed.at) + ", before its start_deadline"
	}
	if r := t.pingWhileWaiting(x); r != nil {
		return "was reported as missed, although " + r.Client + " pinged at " + Moment(r.Sent)
	}
	return ""
}

// pingWhileWaiting returns a confirmed ping that must have claimed an execution, as it came while that waited:
// a start, or an end while no run was open. One with a run id may be a repetition.
func (t *checker) pingWhileWaiting(x *executionFacts) *Request {
	for i := range t.Requests {
		r, p := &t.Requests[i], t.Requests[i].Request.GetPing()
		if p.GetName() != x.job.name || p.GetLog() || p.GetRunId() != "" || r.Sent <= x.created.at ||
			r.Answered < 0 || r.Answered >= x.closed.at || r.Response.GetAnswer().GetCode() != "" {
			continue
		}
		if p.GetStart() || !slices.ContainsFunc(x.job.executions, func(y *executionFacts) bool {
			return y.assigned && y.created.at < r.Sent && r.Sent <= t.orEnd(y.closed).at
		}) {
			return r
		}
	}
	return nil
}

// checkRepeatedPings checks that a ping that equals the previous one, and follows within 30 s, makes no run of its own.
func (t *checker) checkRepeatedPings() {
	last := map[uint64]*orrerypb.Command{} // by uid: the last that was no repetition; nil: it had no effect
	done := map[string]bool{}              // by request id, as a gateway may send one twice
	for i := range t.Commits {
		c := &t.Commits[i]
		for n, command := range c.Entry.GetCommands() {
			if command.GetPing() == nil || !admitted(c) || done[command.GetRequestId()] {
				continue
			}
			done[command.GetRequestId()] = effective(c, n)
			uid := command.GetPing().GetBase().GetUid()
			since := time.Duration(command.GetAtNs() - last[uid].GetAtNs())
			repeats := since.Abs() < 30*time.Second &&
				proto.Equal(last[uid].GetPing().GetRequest(), command.GetPing().GetRequest())
			if !effective(c, n) {
				if !repeats {
					delete(last, uid)
				}
				continue
			}
			x := t.ledger().byID[execution.ID(c.Answers[n].GetExecution())]
			if repeats && x != nil && x.cause == execution.CausePing && !command.GetPing().GetRequest().GetLog() {
				t.violation(c.At, "a ping of %s was repeated after %v, and counted as execution %d",
					x.job.name, since, x.id)
			}
			last[uid] = command
		}
	}
}
