package sessions

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/duties"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// History is what a server remembers about sessions from one leadership to the next. The zero value is the history of a
// server that has just started.
type History struct {
	lastSession uint64 // the id of the latest session; ids are not reused
	lastCheck   uint64 // the number of the latest quorum check; numbers are not reused

	serversMayJoin bool // as last emitted; see long_lease.go

	// heardEarly has the members whose heartbeats for earlyTerm arrived before this server knew that it leads in that
	// term.
	heardEarly map[string]bool
	earlyTerm  uint64

	// leasesLeftNs says how long each member's lease could still last when this server stopped leading in endedTerm.
	// See handover.go.
	leasesLeftNs map[string]int64
	endedTerm    uint64
}

// Registry opens, confirms and closes the sessions of one leadership.
type Registry struct {
	lead     *leadership.State
	members  *members.Table
	clocks   *clocks.Keeper
	attempts attempts.Parts
	watches  *duties.Watches
	leases   *Leases
	history  *History

	lastSeq map[*members.Member]uint64 // the sequence number of each member's latest heartbeat

	listenedAt actor.Uptime // see [Registry.NoteListening]
	inherited  bool         // the previous leader has answered; see [Registry.Inherit]
}

// New returns the sessions and leases of a new leadership. Both read and update history.
func New(
	lead *leadership.State, table *members.Table, keeper *clocks.Keeper,
	open attempts.Parts, watches *duties.Watches, history *History,
) (*Registry, *Leases) {
	leases := &Leases{lead: lead, members: table, clocks: keeper, attempts: open.Table, history: history}
	registry := &Registry{
		lead: lead, members: table, clocks: keeper, attempts: open, watches: watches, leases: leases, history: history,
		lastSeq: make(map[*members.Member]uint64),
	}
	return registry, leases
}

// Screen reports whether a heartbeat is to be handled. It is not if it is for another leadership or session, or older
// than the sender's last heartbeat. If the sender is wrong about who leads, Screen tells it so.
func (r *Registry) Screen(h *orrerypb.Heartbeat) (current bool) {
	switch {
	case h.GetMember() == "":
		return false
	case r.lead.Term == 0, members.FromRemote(h) && !r.members.HasRoster(): // only the Roster knows admissions
		r.history.noteEarly(h)
		to := actor.AddressOn(r.lead.Env, h.GetMember(), actor.ExecutorName)
		r.lead.Env.Send(to, &orrerypb.NotLeader{Term: h.GetTerm()})
		return false
	case h.GetTerm() < r.lead.Term:
		r.announceTo(h.GetMember())
		return false
	case h.GetTerm() > r.lead.Term:
		return false
	}
	m, asksForSession := r.members.Find(h.GetMember()), h.GetSession() == 0
	switch {
	case !m.IsHeldBy(h.GetAdmission()):
		return false
	case m == nil:
		return asksForSession
	case h.GetIncarnation() != m.Session.Incarnation:
		return h.GetIncarnation() > m.Session.Incarnation && asksForSession
	}
	return h.GetSeq() > r.lastSeq[m] && (asksForSession || h.GetSession() == m.Session.ID)
}

// noteEarly remembers the sender of a heartbeat that this server cannot handle yet. Remote workers are not trusted to
// name a term.
func (y *History) noteEarly(h *orrerypb.Heartbeat) {
	if members.FromRemote(h) {
		return
	}
	if h.GetTerm() > y.earlyTerm {
		y.heardEarly = make(map[string]bool)
		y.earlyTerm = h.GetTerm()
	}
	if h.GetTerm() == y.earlyTerm && y.heardEarly != nil {
		y.heardEarly[h.GetMember()] = true
	}
}

// Verdict is what a heartbeat has shown about its sender.
type Verdict uint8

// The verdicts on a heartbeat.
const (
	Deaf           Verdict = iota // the member does not receive the leader's messages, and must not get a lease
	Alive                         // the member's lease is to be renewed
	NewlyConfirmed                // the lease is to be renewed, and this heartbeat has confirmed the member's session
)

// Heartbeat handles a heartbeat of m that has passed Screen. It opens or confirms the session, and records what the
// member reports. Unless the verdict is Deaf, the caller must then call [Leases.Renew].
func (r *Registry) Heartbeat(m *members.Member, h *orrerypb.Heartbeat) Verdict {
	s, now := &m.Session, r.lead.Uptime()
	if s.Confirmed && !r.members.InTouch(m) {
		s.ResumedAt = now
	}
	s.HeardAt = now
	if h.GetSession() == 0 {
		r.open(m, h)
	} else if !r.members.IsSelf(m) {
		r.members.MeasureLink(m, h, r.lastSeq[m])
	}
	r.lastSeq[m] = h.GetSeq()
	if h.GetSession() != 0 || h.GetGrantedNs() != 0 {
		s.GrantSeenAt = max(s.GrantSeenAt, now.Add(-members.GrantAge(h)))
	}
	if r.isDeaf(m) {
		r.lead.Env.Emit(actor.ProbeMemberDeaf)
		r.leases.grantNothing(m, h)
		return Deaf
	}
	s.Deadline = max(s.Deadline, now.Add(r.lead.LostAfter()))

	r.members.TakeReport(m, h, r.watches.CredibleProblems(m, h.GetWatchProblems()))
	r.watches.Sync(m, h.GetWatching())
	r.clocks.Observe(m, h)
	if h.GetSession() == 0 || s.Confirmed {
		return Alive
	}

	// Confirming comes last, because sending the waiting attempts needs the member's capacity, features and clock.
	s.Confirmed = true
	r.attempts.Orders.AdvanceAll(m)
	return NewlyConfirmed
}

// open handles a heartbeat that asks for a session. A member whose session is still open has only lost its lease or
// missed the grant, and keeps that session. A new incarnation gets a new session. In both cases the session must be
// confirmed again, and the heartbeat's inventory of attempts is compared with the state.
func (r *Registry) open(m *members.Member, h *orrerypb.Heartbeat) {
	s := &m.Session
	restarted := s.Incarnation != h.GetIncarnation()
	isNew := !m.HasSession() || restarted
	if isNew {
		r.history.lastSession++
		s.ID = r.history.lastSession
		s.GrantSeenAt = r.lead.Uptime()
		// Earlier heartbeats may be from before a reboot, and their times would then be on another boot-time clock.
		r.clocks.Forget(m)
		r.leases.forget(m)
		r.attempts.Offers.Reset(m)
		r.lead.Env.Emit(actor.SessionOpened{Member: m.Name, Incarnation: h.GetIncarnation(), Session: s.ID})
	}
	if restarted {
		s.FormerDeadline = s.Deadline
	}
	s.Incarnation = h.GetIncarnation()
	s.Lineage = h.GetLineage()
	s.Confirmed = false
	m.DoubtLink(isNew)
	r.attempts.Mirror.TakeInventory(m, h.GetHeld())
}

// isDeaf reports whether a member has received no grant for lost_after, while attempts wait to be delivered to it. Its
// heartbeats then no longer extend its deadline, so that those attempts can be declared lost and run elsewhere.
func (r *Registry) isDeaf(m *members.Member) bool {
	return r.lead.Since(m.Session.GrantSeenAt) >= r.lead.LostAfter() && r.attempts.Table.HasUndelivered(m)
}

// Expire closes the session of a member whose deadline has passed, and declares its attempts lost. By its own clock,
// the member has already stopped everything that must not run twice. The only server's own member is exempt, because
// its lease outlasts the deadline.
func (r *Registry) Expire(m *members.Member, now actor.Uptime) {
	if r.members.IsOnlyVoter(m) {
		return
	}
	heard := now.Sub(m.Session.HeardAt) < r.lead.LostAfter()
	r.close(m)
	r.attempts.Losses.DeclareSilent(m, heard)
}

// Reset closes the session of a member whose name passes to or from a remote worker, and forgets the previous machine's
// incarnation and link. That machine's attempts become orphans, or are lost when its deadline passes.
func (r *Registry) Reset(m *members.Member) {
	r.leases.noteDisplaced(m)
	r.close(m)
	m.Session.Incarnation = 0
	m.ResetLink()
	delete(r.lastSeq, m)
}

func (r *Registry) close(m *members.Member) {
	s := &m.Session
	if m.HasSession() {
		r.lead.Env.Emit(actor.SessionClosed{Member: m.Name, Incarnation: s.Incarnation, Session: s.ID})
	}
	s.ID = 0
	s.Confirmed = false
	r.leases.forget(m)
	r.attempts.Mirror.DiscardInventory(m)
}

// Forget discards what is known about a member that has no session.
func (r *Registry) Forget(m *members.Member) {
	delete(r.lastSeq, m)
	delete(r.leases.granted, m)
}
