package members

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Member is what all parts of the Dispatcher may know about a member. Only this package writes its fields, unless the
// comment of a field names another package.
type Member struct {
	Name   string
	Listed bool         // the Roster currently lists the member
	Roster actor.Member // the Roster's latest update; zero if there was none
	Report Report

	AppearedAt actor.Uptime // when this leader learned of the incarnation in Roster
	ReturnedAt actor.Uptime // when this leader last saw the link of a remote worker come up; 0 if it never did

	Session Session // written by package sessions

	Load     int // the total cost of the attempts that are assigned to the member; written by package attempts
	Reserved int // the total cost that pending proposals reserve on the member; written by package placing

	Shares placement.Shares // Load and Reserved by job and by host; written by the same packages

	// FailedStartAt is when the member's machine last refused a start, or 0. Package attempts writes it.
	FailedStartAt actor.Uptime

	// RecordedBootID is the member's boot id that the state is known to have, or "". Package duties writes it.
	RecordedBootID string

	// Retiring says that the removal of this remote worker has been proposed, so the worker gets no new work. Package
	// duties writes it.
	Retiring bool

	link link
}

// Session is a member's registration with this leader. The member's heartbeats keep the session open, and the leader
// answers each heartbeat with a grant that renews the member's lease.
type Session struct {
	ID        uint64 // 0 if no session is open
	Confirmed bool   // a heartbeat has named ID, which proves that the member receives the leader's messages

	Incarnation uint64   // the latest incarnation that has sent a heartbeat; 0 if none has
	Lineage     []uint64 // the incarnations that have run on the member's machine

	HeardAt     actor.Uptime // when the latest heartbeat arrived
	ResumedAt   actor.Uptime // when a heartbeat last arrived while [Table.InTouch] had lapsed; 0 if none has
	GrantSeenAt actor.Uptime // when the member last received a grant, as estimated from its heartbeats

	Deadline       actor.Uptime // when all leases of the member have run out, and the member counts as silent
	FormerDeadline actor.Uptime // when all leases of the member's earlier incarnations have run out
}

// HasSession reports whether the member has an open session, confirmed or not.
func (m *Member) HasSession() bool { return m.Session.ID != 0 }

// IsRemote reports whether the member is a remote worker: it connects from outside the cluster, and is not trusted.
func (m *Member) IsRemote() bool { return !m.Roster.Remote.IsZero() }

// Admission returns the number that tells apart the remote workers that have had this name. Other members have 0.
func (m *Member) Admission() uint64 { return m.Roster.Remote.Admission }

// HasLeft reports whether the member has left the cluster or was deleted from it.
func (m *Member) HasLeft() bool { return m.Roster.Status == placement.MemberLeft }

// IsRemoved reports whether the member is a remote worker that was removed from the cluster.
func (m *Member) IsRemoved() bool { return m.IsRemote() && m.HasLeft() }

// SeemsAlive reports whether the Roster lists the member as alive or suspect.
func (m *Member) SeemsAlive() bool { return m.Listed && m.Roster.Status <= placement.MemberSuspect }

// IsHeldBy reports whether the member's name currently belongs to the machine with the given admission. m is nil for a
// name that the table lacks. Such a name may belong to a regular member, whose heartbeat can be faster than gossip.
func (m *Member) IsHeldBy(admission uint64) bool {
	if m == nil {
		return admission == 0
	}
	return m.Admission() == admission && !m.IsRemoved()
}

// TagsLost reports whether the Roster lacks the member's tags, as it may for a while after a restart.
func (m *Member) TagsLost() bool {
	return m.Roster.Tags == nil || (m.Report.Server && !m.Roster.Server)
}

// HasUnrecordedBoot reports whether the state may not know the latest boot of the member's machine yet.
func (m *Member) HasUnrecordedBoot() bool {
	return m.Report.BootID != "" && m.Report.BootID != m.RecordedBootID
}

// IsSelectedBy reports whether a placement's tags match the member and, for a remote worker, allow that worker. Load,
// executors and resources play no part.
func (m *Member) IsSelectedBy(p placement.Placement) bool {
	return p.Matches(m.Roster.Tags) && m.Roster.Remote.Takes(p)
}

// Drains reports whether the member takes no new work for any executor.
func (m *Member) Drains() bool { return slices.Equal(m.executors(), actor.NoExecutor) }

// executors returns the executors for which the member takes new work.
func (m *Member) executors() []string {
	if actor.LifeOf(&m.Roster).Drained() || m.Retiring || m.Report.Outdated {
		return actor.NoExecutor
	}
	return m.Report.executors
}

// Charge returns how much of this member's capacity an attempt of the given cost uses.
func (m *Member) Charge(cost int) int { return actor.ChargedCost(cost, m.Report.DefaultSlots) }

// Candidate describes the member in the form from which a placement chooses. Reserved capacity counts as used.
func (m *Member) Candidate() placement.Candidate {
	c := placement.Candidate{
		Member: m.Name, Tags: m.Roster.Tags, Running: m.Load + m.Reserved,
		Slots: m.Report.Capacity, Executors: m.executors(), Has: m.Report.resources,
		RunAs: m.Report.runAs, TagsLost: m.TagsLost(), Remote: m.Roster.Remote, Sick: m.Report.Sick,
		NoPods: m.Report.noPods,
	}
	if m.Report.DefaultSlots {
		return placement.WithShares(c, &m.Shares)
	}
	return c
}

// Place returns how a command names the member's current incarnation.
func (m *Member) Place() *orrerypb.Place {
	return &orrerypb.Place{Member: m.Name, Incarnation: m.Session.Incarnation, Admission: m.Admission()}
}

// Idle returns a copy of the candidates in which nothing runs on any of them.
func Idle(candidates []placement.Candidate) []placement.Candidate {
	idle := slices.Clone(candidates)
	for i := range idle {
		idle[i].Running = 0
	}
	return idle
}

// HaveCapacity reports whether at least one of the candidates is not full.
func HaveCapacity(candidates []placement.Candidate) bool {
	return slices.ContainsFunc(
		candidates, func(c placement.Candidate) bool { return c.Slots == 0 || c.Running < c.Slots },
	)
}

// HaveSpare reports whether at least one of the candidates could take a job that holds nothing there.
func HaveSpare(candidates []placement.Candidate) bool {
	return slices.ContainsFunc(candidates, func(c placement.Candidate) bool {
		return placement.HasSlotFor(c, placement.Holder{})
	})
}

// FromRemote reports whether a message comes from a remote worker. The link filter stamps each such message with the
// worker's admission.
func FromRemote(msg any) bool {
	m, stamped := msg.(interface{ GetAdmission() uint64 })
	return stamped && m.GetAdmission() != 0
}
