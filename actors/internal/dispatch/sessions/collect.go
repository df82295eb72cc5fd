package sessions

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A member gets no work until it has a session, and it asks for one only when it knows the leader. So the leader
// announces itself, and a new leader waits briefly for the members before it places anything. Otherwise the first
// member to answer would get all waiting work.

// Announce tells all reachable members without a session who leads. Each tick repeats that, and duplicates are
// harmless.
func (r *Registry) Announce() {
	for _, m := range r.members.All() {
		// Gossip may be wrong about a failed member, but a remote worker that is not alive has no link to send on.
		reachable := m.Roster.Status == placement.MemberAlive || (!m.IsRemote() && !m.HasLeft())
		if m.Listed && !m.HasSession() && reachable {
			r.announceTo(m.Name)
			r.leases.reportClosedSession(m)
		}
	}
}

// Welcome tells a member who leads, without waiting for a tick, if the Roster shows that it has appeared or restarted.
func (r *Registry) Welcome(m *members.Member) {
	if m.Roster.Status == placement.MemberAlive && (!m.HasSession() || m.Session.Incarnation < m.Roster.Incarnation) {
		r.announceTo(m.Name)
		r.leases.reportClosedSession(m)
	}
}

func (r *Registry) announceTo(member string) {
	to := actor.AddressOn(r.lead.Env, member, actor.RosterName)
	r.lead.Env.Send(to, &orrerypb.LeaderKnown{Term: r.lead.Term, Leader: r.lead.Env.Self()})
}

// AllReady reports whether the leader's own member and all other expected members have confirmed sessions, and no stray
// attempt keeps a member from getting work.
func (r *Registry) AllReady() bool {
	self := r.members.Find(r.lead.Env.Self())
	return (self == nil || self.Session.Confirmed) && r.OthersConfirmed() &&
		!slices.ContainsFunc(r.members.All(), r.attempts.Strays.Block)
}

// OthersConfirmed reports whether all other members that gossip considers alive have confirmed sessions. Remote workers
// are not waited for. Nor is the previous leader, unless it has sent a heartbeat in this term: it has usually failed,
// and gossip takes seconds to notice.
func (r *Registry) OthersConfirmed() bool {
	for _, m := range r.members.All() {
		heard := m.HasSession() || (r.history.earlyTerm == r.lead.Term && r.history.heardEarly[m.Name])
		expected := m.SeemsAlive() && !m.IsRemote() && (m.Name != r.members.PreviousLeader() || heard)
		if expected && !m.Session.Confirmed && !r.members.IsSelf(m) {
			return false
		}
	}
	return r.members.HasRoster()
}
