package actors

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// chainPage is how many decisions are proposed together: as many as fill an entry.
	chainPage = maxBatch

	// chainPause is the delay after a round without progress.
	chainPause = time.Second
)

// chainWake is the Chain's timer. turn is the Chain's ref when the timer was set.
type chainWake struct{ turn uint64 }

// Chain runs on the leader and carries out the chain decisions in the outbox, with one Trigger
// per row. An applied Trigger deletes its row, so a duplicate, or one from another leader, has
// no effect.
//
//	idle ──LeadershipGained──▶ reading ──rows──▶ proposing ──all done──▶ reading
//	                            ▲ │                  │
//	               outbox_added │ │no rows           │no progress
//	                            │ ▼                  ▼
//	                           empty              pausing ──wake, outbox_added──▶ reading
type Chain struct {
	env Env

	step  chainStep
	term  uint64
	clock actor.LeaderClock
	ref   uint64 // grows with each step; other replies and timers are stale
	stop  func() // the timer; only while pausing
	fresh bool   // nothing was read in this leadership yet

	open     int  // Triggers without an outcome; only while proposing
	progress bool // a Trigger changed something, or a row was added
}

type chainStep uint8

const (
	chainIdle chainStep = iota
	chainReading
	chainProposing
	chainEmpty
	chainPausing
)

// NewChain returns the Chain of a server.
func NewChain(env Env) *Chain { return &Chain{env: env} }

// Receive handles one message.
func (c *Chain) Receive(msg any) {
	if c.stale(msg) {
		return
	}
	switch m := msg.(type) {
	case Start:
	case LeadershipGained:
		c.enter(chainIdle)
		c.clock = actor.NewLeaderClock(c.env, m)
		c.term = m.Term
		c.fresh = true
		c.read()
	case LeadershipLost:
		c.enter(chainIdle)
		c.term = 0
	case ClockSet:
		c.clock.Clock = m.Clock
	case Happened:
		c.progress = true
		if c.step == chainEmpty || c.step == chainPausing { // otherwise it reads again anyway
			c.read()
		}
	case OutboxRead:
		c.emitProbes(m.Rows)
		c.propose(m.Rows)
	case Proposed:
		c.proposed(m)
	case chainWake:
		c.read()
	default:
		actor.Unexpected(ChainName, msg)
	}
}

// stale reports whether the message belongs to a past step or leadership.
func (c *Chain) stale(msg any) bool {
	switch m := msg.(type) {
	case OutboxRead:
		return m.Ref != c.ref
	case Proposed:
		return m.Ref != c.ref
	case chainWake:
		return m.turn != c.ref
	case LeadershipLost:
		return m.Term != c.term
	}
	return false
}

// enter begins a step.
func (c *Chain) enter(step chainStep) {
	if c.stop != nil {
		c.stop()
		c.stop = nil
	}
	c.step = step
	c.ref++
}

func (c *Chain) read() {
	c.enter(chainReading)
	c.env.Send(Address{Actor: StoreName}, ReadOutbox{ReplyTo: ChainName, Ref: c.ref, Limit: chainPage})
}

// emitProbes emits probes for rare states of the outbox.
func (c *Chain) emitProbes(rows []*orrerypb.OutboxRow) {
	if c.fresh && len(rows) > 0 {
		c.env.Emit(ProbeOutboxLeft)
	}
	c.fresh = false
	if len(rows) == chainPage {
		c.env.Emit(ProbeOutboxFull)
	}
	if slices.ContainsFunc(rows, func(row *orrerypb.OutboxRow) bool { return len(row.GetParents()) > 1 }) {
		c.env.Emit(ProbeJoinDecided)
	}
}

func (c *Chain) propose(rows []*orrerypb.OutboxRow) {
	if len(rows) == 0 || c.env.Knob(KnobForgetOutbox) {
		c.enter(chainEmpty)
		return
	}
	c.enter(chainProposing)
	c.open = len(rows)
	c.progress = false
	at := wire.Nanos(c.clock.Now())
	for _, row := range rows {
		c.env.Send(Address{Actor: ProposerName}, Propose{
			ReplyTo: ChainName, Ref: c.ref, Term: c.term,
			Command: &orrerypb.Command{AtNs: at, Body: &orrerypb.Command_Trigger{Trigger: &orrerypb.Trigger{
				Cause: &orrerypb.Trigger_Chain{Chain: row.GetKey()},
			}}},
		})
	}
}

// proposed handles one outcome. After the last of a round, the outbox is read again.
func (c *Chain) proposed(m Proposed) {
	c.open--
	c.progress = c.progress || (m.Fate == FateApplied && m.Answer.GetChanged())
	switch {
	case m.Fate != FateApplied:
		c.env.Emit(ProbeTriggerLost)
	case !m.Answer.GetChanged():
		c.env.Emit(ProbeDecisionTaken)
	}
	switch {
	case c.open > 0:
	case c.progress:
		c.read()
	default:
		c.env.Emit(ProbeChainStalled)
		c.enter(chainPausing)
		c.stop = c.env.After(chainPause, chainWake{c.ref})
	}
}
