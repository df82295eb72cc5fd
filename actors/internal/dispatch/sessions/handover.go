package sessions

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A new leader must assume that each member got a lease just before the election, and so waits lost_after for a silent
// member. If leaders changed more often than that, the attempts of a dead member would never be lost. So a server
// remembers how much of that wait was left when its leadership ended, and the next leader asks for it.
//
// Only the leader of the very next term may use the answer: in any term between the two, another leader may have
// granted leases. The answer holds durations, so no clocks are compared.

// NoteListening records that the leader has had the chance to hear its members until now. The time after the last call,
// in which the server may have been frozen or deposed, does not count as a member's silence.
func (r *Registry) NoteListening() { r.listenedAt = r.lead.Uptime() }

// End records for the next leader how long the leases of silent members may still last. No lease may be granted
// afterwards.
func (r *Registry) End() {
	if r.lead.Term == 0 {
		return
	}
	r.history.endedTerm = r.lead.Term
	r.history.leasesLeftNs = make(map[string]int64)
	for _, m := range r.members.All() {
		if r.attempts.Table.HasAny(m) && !r.members.IsSelf(m) {
			r.history.leasesLeftNs[m.Name] = int64(m.Session.Deadline.Sub(max(r.listenedAt, r.lead.BeganAt)))
		}
	}
}

// AskPredecessor asks the previous leader about its leases, if a member with attempts has not been heard in this term.
func (r *Registry) AskPredecessor() {
	if r.inherited || !r.attempts.Table.IsComplete() || !slices.ContainsFunc(r.members.All(), r.awaitsOldLease) {
		return
	}
	if r.history.endedTerm+1 == r.lead.Term { // this server is its own predecessor
		r.Inherit(r.history.leasesLeftNs)
	} else if m := r.members.Find(r.members.PreviousLeader()); m != nil && r.members.InTouch(m) {
		to := actor.AddressOn(r.lead.Env, m.Name, actor.DispatcherName)
		r.lead.Env.Send(to, &orrerypb.AskLeases{Term: r.lead.Term, Leader: r.lead.Env.Self()})
	}
}

// AnswerSuccessor answers a new leader. A server that still believes that it leads stays silent, and is asked again.
func (r *Registry) AnswerSuccessor(ask *orrerypb.AskLeases) {
	if r.lead.Term != 0 {
		return
	}
	answer := &orrerypb.LeasesLeft{Term: ask.GetTerm()}
	if r.history.endedTerm+1 == ask.GetTerm() {
		answer.LeftNs = r.history.leasesLeftNs
	}
	r.lead.Env.Send(actor.AddressOn(r.lead.Env, ask.GetLeader(), actor.DispatcherName), answer)
}

// Inherit shortens the wait for the members that this leader has never heard to what the previous leader had left of
// it. Each member still gets a few heartbeat intervals to find this leader.
func (r *Registry) Inherit(leftNs map[string]int64) {
	r.inherited = true
	earliest := r.lead.BeganAt.Add(r.lead.Beats(members.FreshBeats))
	for _, m := range r.members.All() {
		left, known := leftNs[m.Name]
		deadline := max(earliest, r.lead.Uptime().Add(time.Duration(left)))
		if known && r.awaitsOldLease(m) && deadline < m.Session.Deadline {
			r.lead.Env.Emit(actor.ProbeSilenceInherited)
			m.Session.Deadline = deadline
		}
	}
}

// awaitsOldLease reports whether only a lease from an earlier leader keeps a member's attempts from being lost.
func (r *Registry) awaitsOldLease(m *members.Member) bool {
	return m.Session.HeardAt == 0 && r.lead.Uptime() < m.Session.Deadline && r.attempts.Table.HasAny(m)
}
