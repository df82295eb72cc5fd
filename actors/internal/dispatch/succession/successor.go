package succession

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/store"
)

// Left to itself, the log would hand over to the server that answers fastest. That is often the leader's neighbour,
// which has the same fault and hands back. So the leader names its successor. Servers that seem alike take turns.

const (
	// triesPerSuccessor is how many ticks a server has to take over before the next server is asked. That is time for
	// several elections.
	triesPerSuccessor = 3

	// slowHandicap is the penalty of a slow server. A prompt server is no better a choice once this many handovers to
	// it have not helped.
	slowHandicap = 3
)

// server is what the leader knows about a possible successor or, for comparison, about itself.
type server struct {
	reached     map[string]actor.Uptime // by worker: when the server last proved that it reaches that worker
	askedToLead int                     // how often the server was chosen as the successor in this term
}

// transfer asks the log to hand over. It names the same successor triesPerSuccessor times, and then chooses again.
func (s *Monitor) transfer() {
	h := s.history
	log, canName := s.lead.Log.(store.TargetedLog)
	if h.tries%triesPerSuccessor == 0 || h.successor == "" {
		h.successor = s.chooseSuccessor()
	}
	h.tries++
	if !canName || h.successor == "" || s.lead.Env.Knob(actor.KnobHandOverBlindly) {
		s.lead.Log.TransferLeadership()
		return
	}
	log.TransferLeadershipTo(h.successor)
}

// chooseSuccessor returns the server to ask next, and counts that choice. It returns "" if no follower is in touch.
func (s *Monitor) chooseSuccessor() string {
	servers := s.betterConnected()
	if len(servers) == 0 {
		servers = s.followersInTouch()
	}
	if len(servers) == 0 {
		return ""
	}
	best := slices.MinFunc(servers, func(a, b *members.Member) int {
		return cmp.Or(
			cmp.Compare(s.servers.Of(a).askedToLead, s.servers.Of(b).askedToLead),
			cmp.Compare(s.countReached(b, s.routes.workers), s.countReached(a, s.routes.workers)),
			cmp.Compare(s.handicap(a), s.handicap(b)),
		)
	})
	if s.history.chosen == nil {
		s.history.chosen = make(map[string]int)
	}
	s.history.chosen[best.Name]++
	s.servers.Of(best).askedToLead++
	return best.Name
}

// handicap returns a penalty for a server as the successor. The penalty grows with each handover to that server, so
// that every other server is eventually tried.
func (s *Monitor) handicap(m *members.Member) int {
	n := s.history.chosen[m.Name]
	if m.Name == s.members.PreviousLeader() {
		n++
	}
	if s.members.IsSlow(m) {
		n += slowHandicap
	}
	return n
}

// followersInTouch returns the other voters that are in touch, in the order of their names, beginning after this
// server's name: s2 gets s3, s1. If each leader chooses the first, the leadership visits all servers.
func (s *Monitor) followersInTouch() []*members.Member {
	var before, after []*members.Member
	for _, name := range slices.Sorted(slices.Values(s.lead.Log.Servers())) {
		switch m := s.members.Find(name); {
		case m == nil || !s.members.InTouch(m):
		case name < s.lead.Env.Self():
			before = append(before, m)
		case name > s.lead.Env.Self():
			after = append(after, m)
		}
	}
	return append(after, before...)
}
