package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file is the Store's part in the comparison of states; see Comparer.

// maxAsked bounds the questions that wait for an entry. There is one for each server.
const maxAsked = 64

// readHash answers a question about the hash, or keeps it until its entry is applied.
func (s *Store) readHash(asked *orrerypb.AskHash) {
	if asked.GetIndex() <= s.state.Index() {
		s.sendHash(asked)
		return
	}
	s.hashQuestions = slices.DeleteFunc(s.hashQuestions, func(a *orrerypb.AskHash) bool {
		return a.GetMember() == asked.GetMember()
	})
	s.hashQuestions = append(s.hashQuestions, asked)
	if len(s.hashQuestions) > maxAsked {
		s.hashQuestions = slices.Delete(s.hashQuestions, 0, 1)
	}
}

// noteHash remembers the hash of a new state, and answers the questions that waited for it.
func (s *Store) noteHash() {
	s.state.NoteHash()
	s.hashQuestions = slices.DeleteFunc(s.hashQuestions, func(a *orrerypb.AskHash) bool {
		reached := a.GetIndex() <= s.state.Index()
		if reached {
			s.sendHash(a)
		}
		return reached
	})
}

func (s *Store) sendHash(asked *orrerypb.AskHash) {
	read := HashRead{
		Asked: asked, Index: s.state.Index(), Term: s.state.Term(), Hash: s.state.Hash(), Known: true,
		Jobs: s.state.JobCount(), Leader: s.leader, Idle: s.declined != 0,
	}
	if asked != nil {
		read.Index = asked.GetIndex()
		read.Term = asked.GetTerm()
		read.Hash, read.Known = s.state.HashAt(read.Index, read.Term)
	}
	s.env.Send(Address{Actor: ComparerName}, read)
}

// setDiverged ends or resumes the use of the state. Actors are never active twice in one term. So a
// server that has declined a term hands the leadership over even if its state agrees again, unless
// there is no other server.
func (s *Store) setDiverged(diverged bool) {
	s.diverged = diverged
	switch term := s.term; {
	case diverged && term != 0:
		s.stepDown()
		s.decline(term)
	case !diverged && s.declined != 0 && len(s.log.Servers()) == 1:
		s.lead(store.LeadershipGained{Term: s.declined})
	}
}

// decline hands over the leadership of the log. A server that has diverged still votes and may be
// elected: its log is sound, and may be the only one that is complete.
func (s *Store) decline(term uint64) {
	s.declined = term
	s.log.TransferLeadership()
}

// withPlantedBug returns an entry as this server applies it: unchanged, except with KnobSkipWrite.
func (s *Store) withPlantedBug(e *orrerypb.Entry) *orrerypb.Entry {
	skips := func(c *orrerypb.Command) bool {
		name := c.GetPutJob().GetJob().GetName()
		if name == "" {
			return false
		}
		namesThisServer := name == "skipped-by-"+s.env.Self() || (name == "skipped-by-leader" && s.term != 0)
		return namesThisServer && s.env.Knob(KnobSkipWrite)
	}
	i := slices.IndexFunc(e.GetCommands(), skips)
	if i < 0 {
		return e
	}
	commands := slices.Clone(e.Commands)
	// It has no effect in any version.
	commands[i] = &orrerypb.Command{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{}}}
	return &orrerypb.Entry{NeedsVersion: e.NeedsVersion, Term: e.Term, Ticket: e.Ticket, Commands: commands}
}
