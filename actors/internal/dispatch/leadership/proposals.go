package leadership

import (
	"iter"
	"maps"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MaxItems is the maximum number of items in one command. A command of this size fills a log entry.
const MaxItems = 512

// Proposal is what a part remembers about a command until the outcome is known. The Dispatcher routes the outcome by
// the type of this value. It is data instead of a function, because recordings serialize the Dispatcher. For the same
// reason each type must be listed in [dispatch.Kinds].
type Proposal any

// Propose stamps a command and sends it to the Proposer.
func (s *State) Propose(command *orrerypb.Command, p Proposal) {
	s.Submit(actor.Propose{Command: s.Stamp(command)}, p)
}

// Stamp writes into a command the cluster's time and the revision of the catalog that the command was computed from. It
// returns the same command.
func (s *State) Stamp(command *orrerypb.Command) *orrerypb.Command {
	command.AtNs = wire.Nanos(s.Now())
	command.Revision = s.Catalog.Revision()
	return command
}

// Submit sends a command to the Proposer without stamping it. The caller sets only m.Command and m.More.
func (s *State) Submit(m actor.Propose, p Proposal) {
	s.lastRef++
	s.proposals[s.lastRef] = p
	m.ReplyTo = actor.DispatcherName
	m.Ref = s.lastRef
	m.Term = s.Term
	s.Env.Send(actor.Address{Actor: actor.ProposerName}, m)
}

// IsPending reports whether the proposal with a reference awaits its outcome.
func (s *State) IsPending(ref uint64) bool { return s.proposals[ref] != nil }

// Proposal returns the pending proposal with a reference, or nil.
func (s *State) Proposal(ref uint64) Proposal { return s.proposals[ref] }

// Pending returns the proposals that await their outcome, in random order.
func (s *State) Pending() iter.Seq[Proposal] { return maps.Values(s.proposals) }

// TakeProposal removes and returns the pending proposal with a reference, or returns nil if there is none.
func (s *State) TakeProposal(ref uint64) Proposal {
	p := s.proposals[ref]
	delete(s.proposals, ref)
	return p
}

// BatchSize returns how many items the next command may carry. Simulations sometimes get 1, so that they exercise the
// splitting of batches. Each call draws from a simulation's randomness, so adding or removing a call changes traces.
func (s *State) BatchSize() int {
	if s.Env.Chance("dispatcher-batch-of-one") {
		return 1
	}
	return MaxItems
}
