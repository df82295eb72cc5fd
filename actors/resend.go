package actors

import "github.com/orrery-scheduler/orrery"

// Orders and results are repeated with each heartbeat, so one lost frame would cost up to a second. A few of them are
// also repeated early, like offers. If many are unanswered, the receiver is busy, and copies would only add to that.

const (
	earlyTries = 3 // how often a message is repeated early, every offerEvery
	maxEarly   = 8 // how many messages of an actor are, at a time
)

// resend is a timer of the Dispatcher for a RunAttempt, and of the Executor for an AttemptDone: repeat it unless it
// was answered.
type resend struct {
	fence orrery.Fence
	try   int
}

// resends has the next try of each message that is repeated early.
type resends map[orrery.Fence]int

// begin is called when a message is first sent.
func (r resends) begin(env Env, fence orrery.Fence) {
	if len(r) < maxEarly {
		r.arm(env, resend{fence, 1})
	}
}

func (r resends) arm(env Env, t resend) {
	r[t.fence] = t.try
	env.After(offerEvery, t)
}

func (r resends) stale(t resend) bool { return r[t.fence] != t.try }

// fired sets the timer for the next try, if there is one.
func (r resends) fired(env Env, t resend, answered bool) {
	if answered || t.try == earlyTries {
		delete(r, t.fence)
	} else {
		r.arm(env, resend{t.fence, t.try + 1})
	}
}

func (d *Dispatcher) resendOrder(t resend) {
	a := d.attempts[t.fence]
	answered := a == nil || a.held
	d.resends.fired(d.env, t, answered)
	if !answered {
		d.advanceAttempt(a)
	}
}

func (x *Executor) resendResult(t resend) {
	h := x.attempts[t.fence]
	answered := h == nil || !h.ended
	x.resends.fired(x.env, t, answered)
	if !answered {
		x.reportDone(h)
	}
}
