package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery/store"
)

// Ports are the interfaces that a member's actors need from their host, the simulator or the
// agent.
type Ports struct {
	Server bool

	Log    store.Log    // servers only
	State  *store.State // servers only
	Notify Notify       // servers only

	Archive Archive // servers only; nil: while this server leads, rows wait in the outbox

	Replica  Replica // servers only; nil: the server does not compare its state
	Diverged uint64  // as last passed to Replica.SetDiverged, by any incarnation

	Supervisor Supervisor
	Membership Membership
	Sources    Sources // nil: the member watches nothing

	Executor ExecutorBoot
	Roster   RosterBoot
}

// Named is the name and constructor of an actor. The constructor is called once.
type Named struct {
	Name string
	New  func(Env) Actor
}

// Actors returns the actors of a member in the order to start them: receivers before their
// senders. Each gets Start first.
func (p Ports) Actors() []Named {
	p.Executor.Watcher = p.Sources != nil
	p.Executor.Tags = p.Roster.Member.Tags
	everywhere := []Named{
		{GatewayName, func(env Env) Actor { return NewGateway(env, p.Server, p.Log) }},
		{ExecutorName, func(env Env) Actor { return NewExecutor(env, p.Supervisor, p.Executor) }},
		{RosterName, func(env Env) Actor { return NewRoster(env, p.Membership, p.Roster) }},
	}
	if p.Sources != nil {
		everywhere = slices.Insert(everywhere, 1, Named{
			WatcherName, func(env Env) Actor { return NewWatcher(env, p.Sources) },
		})
	}
	if !p.Server {
		return everywhere
	}
	if p.Replica != nil {
		everywhere = slices.Insert(everywhere, 0, Named{
			ComparerName, func(env Env) Actor { return NewComparer(env, p.Log, p.Replica, p.Diverged) },
		})
	}
	servers := []Named{
		{ProposerName, func(env Env) Actor { return NewProposer(env, p.Log) }},
		{DispatcherName, func(env Env) Actor { return NewDispatcher(env, p.Log) }},
		{SchedulerName, func(env Env) Actor { return NewScheduler(env) }},
		{ChainName, func(env Env) Actor { return NewChain(env) }},
		{JanitorName, func(env Env) Actor { return NewJanitor(env) }},
		{NotifierName, func(env Env) Actor { return NewNotifier(env, p.Notify) }},
	}
	if p.Archive != nil {
		servers = append(servers, Named{ArchiverName, func(env Env) Actor { return NewArchiver(env, p.Archive) }})
	}
	servers = append(servers, Named{StoreName, func(env Env) Actor {
		return &Store{env: env, log: p.Log, state: p.State, diverged: p.Diverged != 0, hasArchiver: p.Archive != nil}
	}})
	return append(servers, everywhere...)
}
