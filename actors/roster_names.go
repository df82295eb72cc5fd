package actors

import (
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// claimOf returns a member's claim to its name. The zero Member has none.
func claimOf(m Member) placement.Claim {
	if m.Name == "" {
		return placement.NoClaim
	}
	return placement.ClaimOf(!m.Remote.IsZero(), m.Status == placement.MemberLeft)
}

// holder returns who has a name, or the zero Member.
func (r *Roster) holder(name string) Member {
	member, worker := r.members[name], r.workers[name]
	if claimOf(worker) > claimOf(member) {
		return worker
	}
	return member
}

// forgetMember frees the name of a member that gossip no longer lists. A remote worker that it has displaced gets
// the name back.
func (r *Roster) forgetMember(name string) {
	if _, known := r.members[name]; !known || name == r.self.Name {
		return
	}
	wasHolder := r.holder(name).Remote.IsZero()
	delete(r.members, name)
	if name == r.leader && !r.self.Server { // or it would never ask for the next one
		r.leaderReported(r.term, "", true)
	}
	if !wasHolder {
		return
	}
	r.publishForgotten(name)
	// A removed worker would make it seem that the member has left, and so has ended its attempts.
	if worker, listed := r.workers[name]; listed && worker.Status != placement.MemberLeft {
		r.publish(worker)
	}
}

// forgetWorker drops a removed worker that the state no longer lists.
func (r *Roster) forgetWorker(name string) {
	wasHolder := !r.holder(name).Remote.IsZero()
	delete(r.workers, name)
	if wasHolder {
		r.publishForgotten(name)
	}
}

func (r *Roster) publishForgotten(name string) {
	forgotten := message.MemberForgotten{Name: name}
	if r.self.Server {
		r.env.Send(Address{Actor: DispatcherName}, forgotten)
	}
	r.env.Send(Address{Actor: GatewayName}, forgotten)
	r.env.Emit(forgotten)
}
