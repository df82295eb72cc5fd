package succession

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
)

const (
	// busyMessages is how many messages a second make a leader busy. A machine that needs milliseconds for each message
	// could not handle so many. A busy leader does not hand over for being slow, since the load would follow the
	// leadership.
	busyMessages = 200

	// A server that has handed over waits before it does so again, because the next leader may do no better. The wait
	// begins at minPatience and doubles each time. It starts over after patienceReset without a handover.
	minPatience   = time.Second
	patienceReset = 24 * time.Hour

	// linkGrowth is the factor by which the wait grows after a handover for poor links, instead of doubling. A leader
	// sees only its own links, so it cannot tell whether those of the other servers are better.
	linkGrowth = 4
)

// History records the handovers that this server has begun. It outlasts the server's leaderships. The zero value is the
// history of a server that has never handed over.
type History struct {
	term     uint64        // the term of the latest handover
	at       actor.Uptime  // when the latest handover began
	patience time.Duration // how long a reason must last before the next handover

	successor string         // the server that is being asked to lead; "" lets the log choose
	tries     int            // how many transfers were begun in term
	chosen    map[string]int // how often each server was chosen as the successor since patience last started over
}

// Monitor judges how well this server leads, during one leadership.
type Monitor struct {
	lead    *leadership.State
	members *members.Table
	history *History

	messages  int          // how many messages the Dispatcher has handled since checkedAt
	checkedAt actor.Uptime // the latest check
	fitAt     actor.Uptime // the latest check that found no reason to hand over

	servers members.Map[server]
	routes  routes
}

// NewMonitor returns a Monitor that reads and updates history.
func NewMonitor(lead *leadership.State, table *members.Table, history *History) *Monitor {
	return &Monitor{lead: lead, members: table, history: history}
}

// Begin makes the server count as fit at the start of its leadership.
func (s *Monitor) Begin() {
	s.checkedAt = s.lead.BeganAt
	s.fitAt = s.lead.BeganAt
}

// CountMessage counts a message toward the leader's load. Messages of remote workers do not count: by sending many, a
// worker could make an unfit leader seem busy, and keep it from handing over.
func (s *Monitor) CountMessage(msg any) {
	if !members.FromRemote(msg) {
		s.messages++
	}
}

// Forget discards what is known about a member.
func (s *Monitor) Forget(m *members.Member) { delete(s.servers, m) }

// Check hands over if a reason has lasted long enough. It is called at each tick, and then repeats the transfer of the
// leadership, because a transfer may have no effect.
func (s *Monitor) Check() {
	now, h := s.lead.Uptime(), s.history
	s.checkRoutes()
	linksPoor := s.members.JudgeOwnLinks()
	probe, why := s.reasonToHandOver(now, linksPoor)
	s.messages = 0
	s.checkedAt = now
	if why == "" {
		s.fitAt = now
		return
	}
	if s.fitAt.Sub(h.at) >= patienceReset {
		h.patience = 0
		h.chosen = nil
	}
	if h.term != s.lead.Term {
		if now.Sub(s.fitAt) < h.patience {
			return
		}
		*h = History{term: s.lead.Term, at: now, patience: max(2*h.patience, minPatience), chosen: h.chosen}
		if probe == actor.ProbeLeaderLinksPoor {
			h.patience *= linkGrowth / 2
		}
		s.lead.Env.Emit(probe)
		s.lead.Env.Emit(actor.HandingOver{Why: why})
	}
	s.transfer()
}

// reasonToHandOver returns why this server should not lead, as a probe and in words. Both are "" if the server is fit.
func (s *Monitor) reasonToHandOver(now actor.Uptime, linksPoor bool) (probe actor.Probe, why string) {
	self := s.members.Find(s.lead.Env.Self())
	busy := time.Duration(s.messages)*time.Second >= busyMessages*now.Sub(s.checkedAt)
	switch {
	case self != nil && self.Report.Lags && !busy && s.hasPromptMajority():
		return actor.ProbeLeaderLags, "this server is overloaded"
	case linksPoor && !busy:
		return actor.ProbeLeaderLinksPoor, "the links of this server lose or delay messages"
	case len(s.betterConnected()) > 0:
		return actor.ProbeLeaderCutOff, "another server reaches more workers than this one"
	case len(s.routes.rivals) == 0 && s.mostAreCutOff() && len(s.lead.Log.Servers()) > 1:
		return actor.ProbeLeaderCutOff, "most workers are alive, but this server cannot talk to them"
	}
	return "", ""
}

// hasPromptMajority reports whether a majority of the servers is in touch and not overloaded.
func (s *Monitor) hasPromptMajority() bool {
	servers, prompt := s.lead.Log.Servers(), 0
	for _, name := range servers {
		if m := s.members.Find(name); m != nil && s.members.InTouch(m) && !m.Report.Lags {
			prompt++
		}
	}
	return 2*prompt > len(servers)
}
