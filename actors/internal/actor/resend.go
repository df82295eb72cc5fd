package actor

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// An unanswered RunAttempt or AttemptDone is repeated once per heartbeat interval, so one lost frame would cost up to a
// second. A few such messages are therefore also repeated early. If many are unanswered, the receiver is busy, and
// copies would only add to its load.

const (
	// ResendEvery is the interval of early repetitions: TCP's shortest retransmission timeout.
	ResendEvery = 200 * time.Millisecond

	EarlyTries = 3 // how many times one message is repeated early
	MaxEarly   = 8 // how many messages one actor repeats early at a time
)

// Resend is the timer for one early repetition: of a RunAttempt in the Dispatcher, or an AttemptDone in the Executor.
type Resend = resend

// resend is the name under which traces and recordings know [Resend].
type resend struct {
	fence execution.Fence
	try   int
}

// Fence identifies the attempt whose message is to be repeated.
func (t resend) Fence() execution.Fence { return t.fence }

// Resends holds the number of the next try for each attempt whose message is repeated early. It must not be nil.
type Resends map[execution.Fence]int

// Begin sets the timer for a message that is sent for the first time, unless too many messages have such a timer.
func (r Resends) Begin(env Env, fence execution.Fence) {
	if len(r) < MaxEarly {
		r.arm(env, resend{fence, 1})
	}
}

func (r Resends) arm(env Env, t Resend) {
	r[t.fence] = t.try
	env.After(ResendEvery, t)
}

// Stale reports whether a timer is for a try that is over.
func (r Resends) Stale(t Resend) bool { return r[t.fence] != t.try }

// Fired sets the timer for the next try, unless the message was answered or t was the last try.
func (r Resends) Fired(env Env, t Resend, answered bool) {
	if answered || t.try == EarlyTries {
		delete(r, t.fence)
	} else {
		r.arm(env, resend{t.fence, t.try + 1})
	}
}
