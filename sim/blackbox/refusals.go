package blackbox

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// A request that the log decides must get the reference's answer at that point of the log. One that a Gateway refuses
// by itself has no such point, so the reference must refuse it at some time while its client waits.

// clientRequests are the requests of a history whose answers are still to be compared.
type clientRequests struct {
	undecided map[string]*promise.Request // by id, until the log decides them
	early     []*promise.Request          // refused without a decision of the log, by the time of their first try
}

func clientRequestsOf(h *promise.History) clientRequests {
	logged := map[string]bool{}
	for _, c := range h.Commits {
		for i, command := range c.Entry.GetCommands() {
			if decides(c.Answers[i]) {
				logged[command.GetRequestId()] = true
			}
		}
	}
	all := clientRequests{undecided: map[string]*promise.Request{}}
	for i := range h.Requests {
		r := &h.Requests[i]
		if id := r.Request.GetRequestId(); logged[id] {
			all.undecided[id] = r
		} else if r.Response.GetAnswer().GetCode() != "" && !h.API { // the HTTP API has checks of its own
			all.early = append(all.early, r)
		}
	}
	return all
}

// decides reports whether an answer is final, instead of asking for another try.
func decides(a *orrerypb.Answer) bool {
	return a.GetCode() != "unavailable" && a.GetCode() != "unknown"
}

// compareAnswer requires that the log first decides a request as the reference does. It must be called before the
// command is carried out.
func (j *judge) compareAnswer(c *orrerypb.Command, got *orrerypb.Answer) {
	r := j.clients.undecided[c.GetRequestId()]
	if r == nil || !decides(got) {
		return
	}
	delete(j.clients.undecided, c.GetRequestId())
	if j.recall.on {
		return
	}
	want := j.answerTo(r.Request)
	if j.editedSinceChecked(c, r.Sent) {
		want.mayAccept = true
		id, computed := c.GetRequestId(), dateOf(c.GetTrigger().GetManual().GetDate())
		j.askedDate[id] = cmp.Or(j.askedDate[id], computed)
	}
	if !j.allows(want, got.GetCode()) {
		j.wrongAnswer(want, got)
	}
}

// editedSinceChecked reports whether a run or a backfill may have been checked against an earlier version of a job.
func (j *judge) editedSinceChecked(c *orrerypb.Command, sent time.Duration) bool {
	edited := func(name string) bool {
		at, ok := j.edited[j.ref.Job(name)]
		return ok && at >= sent
	}
	return edited(c.GetTrigger().GetManual().GetJob()) || edited(c.GetBook().GetRequest().GetName()) ||
		slices.ContainsFunc(c.GetStartBackfill().GetRequest().GetNames(), edited)
}

// compareEarlyRefusals looks for the reasons of the Gateways' refusals in the current state, which lasts until a given
// time. A Gateway may lag behind the log by the limit.
func (j *judge) compareEarlyRefusals(until time.Duration) {
	for i := 0; i < len(j.clients.early) && j.clients.early[i].Sent-j.limit <= until; {
		r := j.clients.early[i]
		if j.explainsRefusal(r, until) {
			j.clients.early = slices.Delete(j.clients.early, i, i+1)
			continue
		}
		if r.Answered < until {
			j.now = r.Answered
			j.wrongAnswer(j.answerTo(r.Request), r.Response.GetAnswer())
			return
		}
		i++
	}
}

// explainsRefusal reports whether a Gateway may refuse a request between now and a given time. While faults come and
// go, it may be that of a former leader, whose state has any age.
func (j *judge) explainsRefusal(r *promise.Request, until time.Duration) bool {
	got := r.Response.GetAnswer()
	switch {
	case !j.steady || j.recall.on:
		return true
	case got.GetWritesPaused():
		return j.ref.WritesPaused
	case !decides(got):
		return len(j.periods[0].faulty) > 0 || j.answerTo(r.Request).asked == ""
	}
	defer func(now time.Duration) { j.ref.Now = now }(j.ref.Now)
	for _, at := range []time.Duration{max(j.now, r.Sent-j.limit), min(until, r.Answered) + j.limit} {
		j.ref.Now = at - j.clock.behind()
		if j.allows(j.answerTo(r.Request), got.GetCode()) {
			return true
		}
	}
	return false
}

func (j *judge) wrongAnswer(want answer, got *orrerypb.Answer) {
	if got.GetCode() == "" {
		j.breach("the request to %s was accepted, but %v", want.asked, want.refusal)
	} else {
		j.breach("the request to %s had to be accepted, but was refused (%s): %s", want.asked, got.Code, got.Text)
	}
}
