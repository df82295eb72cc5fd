package sessions

import (
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A machine is displaced when another machine takes its name, for example a member that is started by mistake under the
// name of a remote worker. The leader closes the displaced machine's session, but the machine does not know that. If it
// gets the name back, its heartbeats name the closed session and are dropped, until its lease has run out.
//
// So the leader repeats the machine's last grant without a session. Every release then asks for a new session. The
// repeated grant extends no lease, and so needs no quorum check.

// lastGrants holds the latest leases that were granted under one name.
type lastGrants struct {
	current   lease            // of the machine that has the name
	displaced map[uint64]lease // of the machines that had it before, by [members.Member.Admission]
}

// lease has the fields of a grant that decide when the lease ends. The zero value means that none was granted.
type lease struct {
	incarnation uint64
	sentNs      int64
	lengthNs    int64
}

// noteGranted records the latest lease of the machine that has a member's name.
func (l *Leases) noteGranted(m *members.Member, granted lease) {
	last := l.granted.Of(m)
	last.current = granted
	delete(last.displaced, m.Admission())
}

// noteDisplaced keeps the lease of a machine that is about to lose the member's name, unless it has left for good.
func (l *Leases) noteDisplaced(m *members.Member) {
	last := l.granted.Of(m)
	if last.current != (lease{}) && !m.HasLeft() {
		if last.displaced == nil {
			last.displaced = make(map[uint64]lease)
		}
		last.displaced[m.Admission()] = last.current
	}
	last.current = lease{}
}

// reportClosedSession tells a machine that has got its name back that it has no session.
func (l *Leases) reportClosedSession(m *members.Member) {
	last, wasDisplaced := l.granted.Of(m).displaced[m.Admission()]
	if !wasDisplaced {
		return
	}
	l.members.Send(m, &orrerypb.HeartbeatGranted{
		Term:        l.lead.Term,
		Incarnation: last.incarnation,
		SentNs:      last.sentNs,
		LostAfterNs: last.lengthNs,
		Scoped:      l.lead.Catalog.Scoped(),
	})
}
