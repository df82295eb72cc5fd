package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// janitorEvery is how often retention is checked. It concerns data that is at least an hour
	// old, so a minute more does not matter.
	janitorEvery = time.Minute

	// janitorEveryWhenFilling replaces janitorEvery while the history is near its limit in bytes. A busy cluster can
	// add the default limit within a minute.
	janitorEveryWhenFilling = time.Second

	// janitorPause is the time between two batches, in which the entries that start jobs have the log to themselves.
	janitorPause = 5 * time.Millisecond

	// janitorFirst is the delay on a new leader, which is busy at first.
	janitorFirst = 10 * time.Second
)

// janitorWake is the Janitor's timer. turn is the Janitor's ref when the timer was set.
type janitorWake struct{ turn uint64 }

// Janitor runs on the leader and deletes records past their retention, in small entries.
//
//	idle ──LeadershipGained──▶ waiting ──wake──▶ reading ──Forget──▶ proposing
//	                              ▲                 │  ▲                │  │
//	                              ├──nothing to do──┘  └───last batch───┘  │
//	                              └───more to do, or refused, or unknown───┘
type Janitor struct {
	env Env

	term  uint64
	clock actor.LeaderClock
	ref   uint64 // grows with each step; other answers and timers are stale
	stop  func() // the timer; only while waiting

	filling bool // as last read; see [RetentionRead]
}

// NewJanitor returns the Janitor of a server.
func NewJanitor(env Env) *Janitor { return &Janitor{env: env} }

// Receive handles one message.
func (j *Janitor) Receive(msg any) {
	if j.stale(msg) {
		return
	}
	switch m := msg.(type) {
	case Start:
	case LeadershipGained:
		j.term, j.clock = m.Term, actor.NewLeaderClock(j.env, m)
		j.wait(janitorFirst)
	case LeadershipLost:
		j.nextStep()
		j.term = 0
	case ClockSet:
		j.clock.Clock = m.Clock
	case janitorWake:
		j.read()
	case RetentionRead:
		j.filling = m.Filling
		j.propose(m.Forget)
	case Proposed:
		j.proposed(m)
	default:
		actor.Unexpected(JanitorName, msg)
	}
}

// stale reports whether the message belongs to a past step or leadership.
func (j *Janitor) stale(msg any) bool {
	switch m := msg.(type) {
	case janitorWake:
		return m.turn != j.ref
	case RetentionRead:
		return m.Ref != j.ref
	case Proposed:
		return m.Ref != j.ref
	case LeadershipLost:
		return m.Term != j.term
	}
	return false
}

// nextStep begins a new step; pending answers and timers become stale.
func (j *Janitor) nextStep() {
	if j.stop != nil {
		j.stop()
		j.stop = nil
	}
	j.ref++
}

func (j *Janitor) wait(d time.Duration) {
	j.nextStep()
	j.stop = j.env.After(d, janitorWake{j.ref})
}

// rest waits for the next regular check.
func (j *Janitor) rest() {
	if j.filling {
		j.wait(janitorEveryWhenFilling)
		return
	}
	j.wait(janitorEvery)
}

func (j *Janitor) read() {
	j.nextStep()
	j.env.Send(Address{Actor: StoreName}, ReadRetention{ReplyTo: JanitorName, Ref: j.ref, Now: j.clock.Now()})
}

func (j *Janitor) propose(forget *orrerypb.Forget) {
	if forget == nil || j.env.Knob(KnobNeverForget) {
		j.rest()
		return
	}
	j.nextStep()
	j.env.Send(Address{Actor: ProposerName}, Propose{
		ReplyTo: JanitorName, Ref: j.ref, Term: j.term,
		Command: &orrerypb.Command{AtNs: wire.Nanos(j.clock.Now()), Body: &orrerypb.Command_Forget{Forget: forget}},
	})
}

func (j *Janitor) proposed(m Proposed) {
	switch {
	case m.Fate != FateApplied:
		j.env.Emit(ProbeForgetLost)
	case m.Answer.GetMore() > 0:
		j.env.Emit(ProbeMoreToForget)
	case m.Answer.GetChanged():
		j.env.Emit(ProbeForgot)
	}
	switch {
	case m.Fate != FateApplied || !m.Answer.GetChanged():
		j.rest()
	case m.Answer.GetMore() > 0:
		j.wait(janitorPause)
	case j.filling: // new executions have ended meanwhile, and are not worth an entry yet
		j.rest()
	default:
		j.read()
	}
}
