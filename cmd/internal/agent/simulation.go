package agent

import (
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/store"
)

// Simulation observes an agent under test, makes rare choices common and breaks rules on
// purpose. Its methods are called concurrently from inside the agent: they must not block and
// must not call it.
type Simulation interface {
	// Chance and Knob answer the actors; see actors.Env.
	Chance(what string) bool
	Knob(name string) bool

	// Knobs returns the broken rules, including those of the state.
	Knobs() []string

	// SnapshotEvery returns the number of entries between snapshots; 0: the default.
	SnapshotEvery() uint64

	// Emitted receives everything that the actors emit.
	Emitted(actor string, event any)

	// Committed receives each entry that the log passes to the Store, in order.
	Committed(store.Committed)

	raftlog.Watch
}

// openState opens the state with the version and broken rules of a simulation.
func (m *clusterMember) openState() (*store.State, error) {
	s := m.opts.Simulation
	if s == nil {
		return store.Open()
	}
	state, err := store.Open()
	if err != nil {
		return nil, err
	}
	for _, knob := range s.Knobs() {
		if store.Knobs.Has(knob) {
			state.Mutate(knob)
		}
	}
	return state, nil
}

func (m *clusterMember) snapshotEvery() uint64 {
	if m.opts.Simulation == nil {
		return 0
	}
	return m.opts.Simulation.SnapshotEvery()
}

// raftWatch returns the observer of raft, or nil.
func (m *clusterMember) raftWatch() raftlog.Watch {
	if m.opts.Simulation == nil {
		return nil
	}
	return m.opts.Simulation
}

// knownServers returns the servers known to gossip. Before the bootstrap, a simulation may hide some,
// so that servers see different sets.
func (m *clusterMember) knownServers() []raftlog.Server {
	servers := m.servers()
	if s := m.opts.Simulation; s != nil && !m.raft.Bootstrapped() {
		servers = slices.DeleteFunc(servers, func(other raftlog.Server) bool {
			return other.Name != m.name && s.Chance("gossip-late/"+other.Name)
		})
	}
	return servers
}
