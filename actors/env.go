// Package actors implements a member's decisions. Each actor is a plain struct that handles one
// message at a time, in files named after it. Its only access to the world is its Env and the
// ports it was given.
//
// On the leader, the Scheduler, Dispatcher, Chain, Janitor, Notifier and Archiver derive commands from
// the state; the Proposer submits them to the log; the Store applies committed entries and
// reports events. On every member, the Gateway serves clients, the Executor runs processes, and
// the Roster follows gossip.
//
// The leader's actors keep only derived state: they discard it on LeadershipLost, and rebuild it
// from the replicated state on LeadershipGained. Nothing acts on uncommitted data.
//
// The package starts no goroutines, reads no clocks, opens no files and sends only through Env:
// the same actors run in the simulator and over real networks. Only props.go depends on the
// actor library.
package actors

import (
	"fmt"
	"time"
)

// unexpected panics: no network fault could have delivered this message to the actor, so it is
// a bug of the sender. It ends the member.
func unexpected(actor string, msg any) {
	panic(fmt.Sprintf("actors: %s was sent %T", actor, msg))
}

// Address identifies an actor of a member. An empty Member means this member.
type Address struct {
	Member string
	Actor  string
}

// The actors of a member. Gateway, Executor and Roster run on every member, the others on
// servers.
const (
	GatewayName    = "gateway"
	ProposerName   = "proposer"
	StoreName      = "store"
	SchedulerName  = "scheduler"
	DispatcherName = "dispatcher"
	ChainName      = "chain"
	ExecutorName   = "executor"
	RosterName     = "roster"
	JanitorName    = "janitor"
	WatcherName    = "watcher"
	NotifierName   = "notifier"
	ComparerName   = "comparer"
	ArchiverName   = "archiver"
)

// Env is an actor's interface to the world. All effects go through it, and only during Receive.
// Package envtest tests this contract.
//
// Messages within a member are delivered once, in the order of their sender, until the agent
// ends. Those between members may be lost, delayed, duplicated or reordered without notice to
// the sender; they must be protobuf messages of package orrerypb.
type Env interface {
	// Self returns the member's name; Incarnation grows with each start of its agent.
	Self() string
	Incarnation() uint64

	// Now returns the member's wall clock, without a monotonic reading. It may be wrong, jump or
	// stand still: use it only for stamps and to compare clocks.
	Now() time.Time

	// Boot returns the time since the machine's boot, including suspension. It never decreases,
	// but may run slightly fast or slow. A restart of the agent does not reset it, a power loss
	// does.
	Boot() time.Duration

	// Send sends msg to an actor. If the member or actor does not exist, it is dropped.
	Send(to Address, msg any)

	// After sends msg to this actor after d, measured by Boot, and never earlier. It may arrive
	// late, after that of a timer that was due soon after, and even after stop if it was already
	// sent: so every timer message identifies what it is for.
	After(d time.Duration, msg any) (stop func())

	// Emit reports an event to the log, metrics, event stream and trace.
	Emit(event any)

	// Chance is randomly true in simulations, to make rare choices common, and always false in
	// production. Components must work with either result.
	Chance(what string) bool

	// Knob is true if a simulation breaks the rule of that name, to check that a promise
	// detects it. It is always false in production. See Knobs.
	Knob(name string) bool
}

// Actor handles one message at a time.
type Actor interface{ Receive(msg any) }
