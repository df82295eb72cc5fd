package actor

import (
	"fmt"
	"time"
)

// Address identifies an actor of a member. An empty Member means this member.
type Address struct {
	Member string
	Actor  string
}

// The names of the actors. Gateway, Executor, Roster and Watcher run on every member, the others on servers.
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
	// detects it. It is always false in production. See actors.Knobs.
	Knob(name string) bool
}

// AddressOn returns the address of an actor on a member, which may be the member of env.
func AddressOn(env Env, member, actor string) Address {
	if member == env.Self() {
		member = ""
	}
	return Address{Member: member, Actor: actor}
}

// Unexpected panics, which ends the member. An actor calls it for a message that no network fault could have delivered,
// so that the sender must have a bug.
func Unexpected(actor string, msg any) {
	panic(fmt.Sprintf("actors: %s was sent %T", actor, msg))
}
