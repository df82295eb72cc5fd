package blackbox

import (
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// notice identifies a notification.
type notice struct {
	job       string
	execution uint64 // 0 for late
	kind      string
	own       bool
}

func (n notice) receiver() string {
	if n.own {
		return "its own webhook"
	}
	return "the cluster's receivers"
}

// notifications requires that the cluster has sent the notifications of the reference, and no others. Only the model
// records them.
func (j *judge) notifications() {
	h := j.history
	if h.API {
		return
	}
	sent, due := map[notice]bool{}, map[notice]bool{}
	effects := h.Effects[j.restores.epochEffects:]
	for _, e := range effects {
		sent[noticeOf(e)] = true
	}
	dropped := map[uint64]bool{} // the executions whose notifications did not fit into the outbox
	for _, c := range h.Commits {
		for _, e := range c.Events {
			switch e.GetKind() {
			case "notification_dropped":
				dropped[e.GetExecution()] = true
			case "stuck": // real agents decide that outside the scheduler
				due[notice{e.GetJob(), e.GetExecution(), "stuck", false}] = true
			}
		}
	}
	for i, n := range j.ref.Notices {
		want := notice{n.Name, j.ids[n.Run], n.Kind, n.Own}
		due[want] = true
		owed := !dropped[want.execution] && !h.Stopped && n.At < h.Healed && n.Kind != "before"
		if owed && i >= j.restores.epochNotices && !sent[want] && j.knows(want) {
			j.now = n.At
			j.breach("%s: the notification %q about execution %d never went to %s",
				want.job, want.kind, want.execution, want.receiver())
		}
	}
	for _, e := range effects {
		if got := noticeOf(e); !due[got] && j.knows(got) {
			j.now = e.At
			j.breach("%s: the notification %q about execution %d went to %s without a reason",
				got.job, got.kind, got.execution, got.receiver())
		}
	}
}

// knows reports whether the reference can tell if a notification is due.
func (j *judge) knows(n notice) bool {
	r := j.runs[n.execution]
	if r == nil {
		return n.execution == 0 || (!j.isUnknown(n.execution) && j.restores.cluster == 0)
	}
	return r.KnowsNotice(n.kind, n.own)
}

func noticeOf(e promise.Effect) notice {
	n := notice{e.Job, uint64(e.Execution), e.Kind, e.Own}
	if e.Start {
		n.kind = "before"
	} else if e.Corrects {
		n.kind = "corrected"
	} else if n.kind == "" {
		n.kind = "after"
	}
	return n
}
