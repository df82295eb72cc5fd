package sessions

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// While the agent of a cluster's only server is stopped, there is no leader that could start the server's attempts
// elsewhere. So that server grants its own member a long lease. A worker gets none, because a worker cannot tell a
// stopped leader from a broken network. Three rules keep the long lease safe:
//
//   - The only server never declares itself silent. See [Registry.Expire].
//   - A second server, which could lead later, enters the log only after a normal lease has replaced the long one.
//   - If the server's data directory moves to another machine, the attempts on the old machine stay open until a long
//     lease has run out. Package attempts does that.

// chooseLength returns the length of the lease that a member gets for the heartbeat r.
func (l *Leases) chooseLength(m *members.Member, r renewal) time.Duration {
	if !l.members.IsOnlyVoter(m) {
		return l.lead.Config.LostAfter
	}
	if !l.members.HasRoster() || l.seesOtherServer() {
		l.normalSinceNs = cmp.Or(l.normalSinceNs, r.sentNs)
		return l.lead.Config.LostAfter
	}
	l.normalSinceNs = 0
	l.setServersMayJoin(false)
	return max(members.LongLease, l.lead.Config.LostAfter)
}

// seesOtherServer reports whether gossip lists another server. A failed server counts, as it may return at any moment.
func (l *Leases) seesOtherServer() bool {
	return slices.ContainsFunc(l.members.All(), func(m *members.Member) bool {
		return m.Listed && m.Roster.Server && !m.HasLeft() && !l.members.IsSelf(m)
	})
}

// checkLongLeaseEnded lets other servers join if a heartbeat of the only server shows that its member has taken a
// normal lease, and no attempt may still run under a long lease on the server's former machine.
func (l *Leases) checkLongLeaseEnded(m *members.Member, h *orrerypb.Heartbeat) {
	hasNormalLease := l.members.IsSelf(m) && l.normalSinceNs != 0 && h.GetGrantedNs() >= l.normalSinceNs
	if hasNormalLease && !l.history.serversMayJoin && l.seesOtherServer() {
		l.setServersMayJoin(l.attempts.IsComplete() && !l.attempts.AwaitsLongLease(m))
	}
}

func (l *Leases) setServersMayJoin(allowed bool) {
	if allowed != l.history.serversMayJoin {
		l.history.serversMayJoin = allowed
		l.lead.Env.Emit(message.ServersMayJoin{Allowed: allowed})
	}
}
