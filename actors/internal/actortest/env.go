// Package actortest provides a fake [actor.Env] for the unit tests of actors.
package actortest

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Env is a world for one actor: a clock that the test moves, timers that it fires
// in order, late, twice or after they were stopped, and a record of all that the actor
// did.
//
//	env := NewEnv("m1", actors.Knobs)
//	actor := NewRoster(env, …)
//	env.Actor = actor
//	env.Give(Start{})
//	env.Pass(time.Second)
//	for _, s := range env.Taken() { … }
type Env struct {
	Name   string
	Starts uint64 // the incarnation
	Wall   time.Time
	Uptime time.Duration
	Actor  interface{ Receive(msg any) } // receives what Give and Pass deliver

	Sent     []Message           // since the last Taken
	Emitted  []any               // since the last TakenEvents; without probes
	Probes   map[actor.Probe]int // how often each probe was emitted
	Armed    []*Timer            // the timers that were neither stopped nor fired, in the order of arming
	Spent    []*Timer            // the latest timers that were stopped or fired
	Knobs    map[string]bool
	OnChance func(what string) bool // answers Chance; nil answers false
	OnSend   func(Message)          // if set, gets each message instead of Sent

	listed instrument.Knobs
}

// Message is a message that the actor has sent.
type Message struct {
	To  actor.Address
	Msg any
}

// Timer is a timer of the actor. It can be fired at any time, also again and also
// after it was stopped.
type Timer struct {
	At  time.Duration // the Env.Uptime at which the timer is due
	Msg any
}

// maxSpent is how many timers that were stopped or fired stay at hand to be fired again.
const maxSpent = 32

// Epoch is the wall clock when a Env begins: a Monday without any meaning.
var Epoch = time.Date(2026, time.March, 2, 12, 0, 0, 0, time.UTC)

// NewEnv returns the world of a member whose machine has been up for an hour. Asking for a knob that is not in listed
// panics.
func NewEnv(self string, listed instrument.Knobs) *Env {
	return &Env{
		Name: self, Starts: 1, Wall: Epoch, Uptime: time.Hour,
		Knobs: make(map[string]bool), Probes: make(map[actor.Probe]int), listed: listed,
	}
}

func (e *Env) Self() string            { return e.Name }
func (e *Env) Incarnation() uint64     { return e.Starts }
func (e *Env) Now() time.Time          { return e.Wall }
func (e *Env) Boot() time.Duration     { return e.Uptime }
func (e *Env) Chance(what string) bool { return e.OnChance != nil && e.OnChance(what) }

// Emit keeps events for TakenEvents, and counts probes.
func (e *Env) Emit(event any) {
	if p, ok := event.(actor.Probe); ok {
		e.Probes[p]++
		return
	}
	e.Emitted = append(e.Emitted, event)
}

func (e *Env) Knob(name string) bool {
	if !e.listed.Has(name) {
		panic(fmt.Sprintf("knob %q stands in no table", name))
	}
	return e.Knobs[name]
}

// Send records the message. Messages for other members must be protobuf messages.
func (e *Env) Send(to actor.Address, msg any) {
	if _, travels := msg.(proto.Message); to.Member != "" && to.Member != e.Name && !travels {
		panic(fmt.Sprintf("%T was sent to %v, but is not a wire message", msg, to))
	}
	s := Message{To: to, Msg: msg}
	if e.OnSend != nil {
		e.OnSend(s)
		return
	}
	e.Sent = append(e.Sent, s)
}

func (e *Env) After(d time.Duration, msg any) (stop func()) {
	if d < 0 {
		panic(fmt.Sprintf("a timer of %v was armed", d))
	}
	t := &Timer{At: e.Uptime + d, Msg: msg}
	e.Armed = append(e.Armed, t)
	return func() { e.Spend(t) }
}

// Spend takes a timer off those armed, if it is one of them.
func (e *Env) Spend(t *Timer) {
	i := slices.Index(e.Armed, t)
	if i < 0 {
		return
	}
	e.Armed = slices.Delete(e.Armed, i, i+1)
	e.Spent = append(e.Spent, t)
	if len(e.Spent) > maxSpent {
		e.Spent = e.Spent[1:]
	}
}

// Give delivers messages to the actor, in order.
func (e *Env) Give(msgs ...any) {
	for _, msg := range msgs {
		e.Actor.Receive(msg)
	}
}

// Pass moves both clocks on by d and fires on the way what comes due, each at its time.
func (e *Env) Pass(d time.Duration) {
	end := e.Uptime + d
	for t := e.NextTimer(); t != nil && t.At <= end; t = e.NextTimer() {
		e.Sleep(max(0, t.At-e.Uptime))
		e.Fire(t)
	}
	e.Sleep(end - e.Uptime)
}

// Sleep moves both clocks on and fires nothing: the member was paused.
func (e *Env) Sleep(d time.Duration) {
	e.Uptime += d
	e.Wall = e.Wall.Add(d)
}

// Fire delivers a timer's message, whatever became of the timer: it may be early, late,
// again, or after it was stopped.
func (e *Env) Fire(t *Timer) {
	e.Spend(t)
	e.Give(t.Msg)
}

// NextTimer returns the next armed timer, the oldest among equals, or nil.
func (e *Env) NextTimer() *Timer {
	var next *Timer
	for _, t := range e.Armed {
		if next == nil || t.At < next.At {
			next = t
		}
	}
	return next
}

// Taken returns what was sent since the last call.
func (e *Env) Taken() []Message {
	sent := e.Sent
	e.Sent = nil
	return sent
}

// TakenEvents returns what was emitted since the last call.
func (e *Env) TakenEvents() []any {
	emitted := e.Emitted
	e.Emitted = nil
	return emitted
}

// Reboot restarts the agent: a new incarnation without timers. The clocks continue.
func (e *Env) Reboot() {
	e.Starts++
	e.Armed = nil
	e.Spent = nil
	e.Sent = nil
}

// OfType picks the messages of one type out of what was sent.
func OfType[M any](sent []Message) []M {
	var picked []M
	for _, s := range sent {
		if m, ok := s.Msg.(M); ok {
			picked = append(picked, m)
		}
	}
	return picked
}

// SentTo picks what was sent to one actor, of the own member ("") or another.
func SentTo(sent []Message, member, name string) []any {
	var picked []any
	for _, s := range sent {
		if s.To == (actor.Address{Member: member, Actor: name}) {
			picked = append(picked, s.Msg)
		}
	}
	return picked
}

// AttemptRef returns the first attempt of a made-up execution, for tests that care only about the fence.
func AttemptRef(fence uint64) *orrerypb.AttemptRef {
	return wire.FromAttempt(
		execution.AttemptID{Execution: execution.ID(fence + 1000), Slot: 0, N: 1}, execution.Fence(fence),
	)
}
