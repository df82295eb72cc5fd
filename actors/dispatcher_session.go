package actors

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// member is what the Dispatcher knows about a member: the Roster's information, and its session
// with this leader.
type member struct {
	name    string
	known   bool // to the Roster
	roster  Member
	absence absence // of a remote worker

	appearedAt time.Duration // by Boot; when this leader learned of the incarnation in roster
	returnedAt time.Duration // by Boot; when this leader last saw the link of a remote worker come up; 0: never

	incarnation uint64        // latest one heard
	session     uint64        // 0: none
	confirmed   bool          // it has used the session, so it received our messages
	grantSeenAt time.Duration // when it last received a grant, according to its heartbeats
	seq         uint64        // of the latest heartbeat
	heardAt     time.Duration // time of the last heartbeat
	deadline    time.Duration // no lease lasts longer; after that it counts as silent

	lineage        []uint64      // the incarnations that ran on its machine; none: not reported
	formerDeadline time.Duration // no lease of an earlier incarnation lasts longer

	refused   bool          // it has refused an attempt
	refusedAt time.Duration // by Boot; when it last did

	offers memberOffers
	link   link
	lags   bool // by its heartbeats

	// Of a server, as a successor.
	reached     map[string]time.Duration // by Boot; when a check of its route to a worker last came back
	askedToLead int                      // how often in this term

	checking, next renewal // heartbeats that wait for the current quorum check, and for the next one

	denseCalls    bool // see denseCallCost
	preparesCalls bool // its release accepts ExpectCalls

	capacity     int // 0: no limit
	executors    []string
	runAs        string
	resources    map[string]int64
	missing      orrery.Features // what its release cannot run
	server       bool            // by its heartbeats
	applyVersion uint32          // version of Apply, for servers
	clock        memberClock

	watches  *orrerypb.Watches // nil: none were handed out to it yet
	problems map[string]string // of its Watcher

	bootID         string // its machine's boot id; "": not reported
	recordedBootID string // the boot id recorded in the state
	bootIDRemoved  bool   // it has left, and the state has no boot id for it

	inventory    []*orrerypb.HeldAttempt
	unreconciled bool // its inventory waits until the state has been read
	strays       map[orrery.Fence]*stray
	claims       int // since the last tick; see mayClaim

	attempts map[orrery.Fence]*attempt
	unsent   []orrery.Fence // ascending; may include attempts that are gone
	load     int            // cost of all its attempts
	busy     int            // cost of those that were sent or are held
	reserved int            // cost reserved by pending proposals
}

// SessionOpened and SessionClosed are emitted by the leader when a member requests its session,
// and when it was silent for lost_after.
type (
	SessionOpened struct {
		Member               string
		Incarnation, Session uint64
	}
	SessionClosed struct {
		Member               string
		Incarnation, Session uint64
	}
)

// renewal is a heartbeat to grant. seq 0 means none.
type renewal struct {
	seq      uint64
	sentNs   int64
	received time.Duration
	check    uint64 // the quorum check that began after its arrival
}

// checks are the quorum checks that leases wait for: one at a time, for all heartbeats that
// arrived before it began.
type checks struct {
	begun   uint64 // number of the latest one
	waiting bool   // its answer is pending
	since   time.Duration
	planned bool // a renewalTurn is set
}

const (
	// freshBeats is how many heartbeats in a row may be lost, or their grants, before a member
	// gets no new work: one lost frame is common, three are not.
	freshBeats = 3

	// checkTimeoutBeats is the number of heartbeats after which an unanswered quorum check is
	// repeated.
	checkTimeoutBeats = 3
)

func (d *Dispatcher) member(name string) *member {
	m := d.members[name]
	if m == nil {
		m = &member{
			name: name, deadline: max(d.oldLeasesEnd, d.env.Boot()+d.lostAfter()),
			attempts: make(map[orrery.Fence]*attempt), strays: make(map[orrery.Fence]*stray),
		}
		d.members[name] = m
		d.sorted = nil
	}
	return m
}

func (d *Dispatcher) lostAfter() time.Duration {
	if d.env.Knob(KnobLostAtOnce) {
		return d.config.HeartbeatEvery * 3 / 2
	}
	return d.config.LostAfter
}

func (d *Dispatcher) rosterRead(m RosterRead) {
	for _, about := range m.Members {
		d.memberChanged(about)
	}
	d.haveRoster = true
	d.prevLeader = m.Led
	d.announce()
	d.advance()
}

// memberChanged handles an update from the Roster. Sessions, not gossip, determine which members
// are alive; gossip provides tags, and reports members that left.
func (d *Dispatcher) memberChanged(about Member) {
	m := d.member(about.Name)
	if about.Remote.Admission != m.admission() {
		d.changeHolder(m)
	}
	if about.Incarnation != m.roster.Incarnation {
		m.appearedAt = d.env.Boot()
	}
	d.trackAbsence(m, about)
	m.known = true
	m.roster = about
	if about.life.drained && d.env.Knob(knobIgnoreWorkerDrain) {
		m.roster.life.drained = false
	}
	d.capacityFreed = true
}

// announce announces this leader to members without a session.
func (d *Dispatcher) announce() {
	for _, m := range d.membersByName() {
		reachable := m.roster.Status == MemberAlive || (!m.remote() && m.roster.Status != MemberLeft)
		if m.known && m.session == 0 && reachable {
			d.announceTo(m.name)
		}
	}
}

// announceOnArrival announces this leader to a member as soon as it appears or reappears. It gets no work until
// it opens a session, and a new leader places nothing before that.
func (d *Dispatcher) announceOnArrival(about Member) {
	m := d.members[about.Name]
	if about.Status == MemberAlive && (m.session == 0 || m.incarnation < about.Incarnation) {
		d.announceTo(m.name)
	}
}

// announceTo sends LeaderKnown to a member. If it is lost, the next tick repeats it; duplicates are
// harmless.
func (d *Dispatcher) announceTo(member string) {
	d.env.Send(memberAddress(d.env, member, RosterName), &orrerypb.LeaderKnown{Term: d.term, Leader: d.env.Self()})
}

// staleHeartbeat reports whether a heartbeat is for another leadership or older than the last
// one, and corrects the sender's view of the leadership if necessary.
func (d *Dispatcher) staleHeartbeat(h *orrerypb.Heartbeat) bool {
	switch {
	case h.GetMember() == "":
		return true
	case d.term == 0, fromRemote(h) && !d.haveRoster:
		if h.GetTerm() > d.earlyTerm && !fromRemote(h) {
			d.heardEarly = make(map[string]bool)
			d.earlyTerm = h.GetTerm()
		}
		if h.GetTerm() == d.earlyTerm && d.heardEarly != nil && !fromRemote(h) {
			d.heardEarly[h.GetMember()] = true
		}
		d.env.Send(memberAddress(d.env, h.GetMember(), ExecutorName), &orrerypb.NotLeader{Term: h.GetTerm()})
		return true
	case h.GetTerm() < d.term:
		d.announceTo(h.GetMember())
		return true
	case h.GetTerm() > d.term:
		return true
	}
	m := d.members[h.GetMember()]
	switch {
	case !m.holds(h.GetAdmission()):
		return true
	case m == nil:
		return h.GetSession() != 0
	case h.GetIncarnation() != m.incarnation:
		return h.GetIncarnation() < m.incarnation || h.GetSession() != 0
	}
	return h.GetSeq() <= m.seq || (h.GetSession() != 0 && h.GetSession() != m.session)
}

// heartbeat opens or renews a session. The grant waits for a quorum check that begins later: a
// leader that was deposed or paused must not renew leases.
func (d *Dispatcher) heartbeat(h *orrerypb.Heartbeat) {
	m, now := d.member(h.GetMember()), d.env.Boot()
	m.heardAt = now
	if h.GetSession() == 0 {
		d.open(m, h)
	} else if m.name != d.env.Self() {
		m.link.heard(h, m.seq, now)
		d.fitness.anyLinkProven = d.fitness.anyLinkProven || m.link.proven
	}
	m.seq = h.GetSeq()
	if h.GetSession() != 0 || h.GetGrantedNs() != 0 {
		m.grantSeenAt = max(m.grantSeenAt, now-sinceGranted(h))
	}
	if d.missesMessages(m) {
		d.env.Emit(ProbeMemberDeaf)
		if h.GetGrantedNs() != 0 {
			// A grant without a lease lets the member show that it receives again; older releases cannot.
			d.send(m, &orrerypb.HeartbeatGranted{
				Term:        d.term,
				Session:     m.session,
				Incarnation: m.incarnation,
				SentNs:      h.GetSentNs(),
			})
		}
		return
	}
	m.deadline = max(m.deadline, now+d.lostAfter())
	m.capacity = int(h.GetSlots()) * processCost
	m.executors = h.GetExecutors()
	m.denseCalls = h.GetDenseCalls()
	m.preparesCalls = h.GetPreparesCalls()
	m.offers.supported = h.GetAcceptsOffers()
	m.lags = h.GetLags()
	m.server = h.GetServer()
	m.applyVersion = h.GetApplyVersion()
	m.bootID = h.GetBoot()
	d.handleReport(m, h)
	m.clock.observe(h, now, d.config.HeartbeatEvery)
	d.adoptTime(h)
	if h.GetSession() != 0 {
		d.confirm(m)
	}
	m.next = renewal{seq: h.GetSeq(), sentNs: h.GetSentNs(), received: now}
	if d.env.Knob(KnobGrantWithoutQuorum) {
		d.grant(m, m.next)
	}
	if m.remote() && h.GetSession() != 0 {
		d.checkSoon()
	} else {
		d.check()
	}
}

// open gives a member without a session a new one. A member that lost its lease or missed the
// grant gets the same session again; a new incarnation gets its own. Its inventory is compared
// with the state.
func (d *Dispatcher) open(m *member, h *orrerypb.Heartbeat) {
	if m.session == 0 || m.incarnation != h.GetIncarnation() {
		d.sessions++
		m.session = d.sessions
		m.grantSeenAt = d.env.Boot()
		m.clock = memberClock{}
		// It belongs to another incarnation, with another clock.
		m.checking = renewal{}
		m.next = renewal{}
		m.link.grantFor = 0
		d.resetOffers(m)
		d.env.Emit(SessionOpened{m.name, h.GetIncarnation(), m.session})
	}
	if m.incarnation != h.GetIncarnation() {
		m.formerDeadline = m.deadline
	}
	m.incarnation = h.GetIncarnation()
	m.lineage = h.GetLineage()
	m.confirmed = false
	m.link.proven = false
	m.inventory = h.GetHeld()
	m.unreconciled = true
	if d.mirrored {
		d.reconcile(m)
	}
}

// sinceGranted returns the age of the latest grant that a member received, by its own clock.
func sinceGranted(h *orrerypb.Heartbeat) time.Duration {
	if h.GetGrantedNs() == 0 {
		return 0 // an older release does not report it
	}
	return time.Duration(h.GetSentNs() - h.GetGrantedNs())
}

// confirm records that the member receives our messages, so it can be given attempts.
func (d *Dispatcher) confirm(m *member) {
	if m.confirmed {
		return
	}
	m.confirmed = true
	d.advanceAttempts(m)
	d.capacityFreed = true
	d.advance()
}

// missesMessages reports whether a member is heard but has not received our messages for lost_after,
// while attempts wait for it. It then counts as silent and gets no lease, so these attempts can
// be declared lost before they ever start.
func (d *Dispatcher) missesMessages(m *member) bool {
	if d.env.Boot()-m.grantSeenAt < d.lostAfter() {
		return false
	}
	for _, a := range m.attempts {
		if !a.held && !a.orphan {
			return true
		}
	}
	return false
}

// allConfirmed reports whether all members that gossip considers alive have a session. Gossip
// takes seconds to notice a dead member, and the previous leader usually is one.
func (d *Dispatcher) allConfirmed() bool {
	self := d.members[d.env.Self()]
	return (self == nil || self.confirmed) && d.othersConfirmed() &&
		!slices.ContainsFunc(d.membersByName(), d.awaitsReport)
}

func (d *Dispatcher) othersConfirmed() bool {
	for _, m := range d.members {
		heard := m.session != 0 || (d.earlyTerm == d.term && d.heardEarly[m.name])
		present := m.known && !m.remote() && m.roster.Status <= MemberSuspect
		awaited := present && (m.name != d.prevLeader || heard)
		if awaited && !m.confirmed && m.name != d.env.Self() {
			return false
		}
	}
	return d.haveRoster
}

// check starts a quorum check for waiting heartbeats, unless one is pending.
func (d *Dispatcher) check() {
	if d.checks.waiting || !d.renewing() {
		return
	}
	d.checks.begun++
	d.checks.waiting = true
	d.checks.since = d.env.Boot()
	for _, m := range d.members {
		if m.next.seq != 0 {
			m.checking = m.next
			m.next = renewal{}
			m.checking.check = d.checks.begun
		}
	}
	d.log.Verify(store.VerifySeq(store.VerifierDispatcher, d.checks.begun), d.term)
}

func (d *Dispatcher) renewing() bool {
	for _, m := range d.members {
		if m.next.seq != 0 {
			return true
		}
	}
	return false
}

// checkOverdue repeats a quorum check that was not answered in time. A late answer still counts
// for the heartbeats that arrived before that check began.
func (d *Dispatcher) checkOverdue() {
	if d.checks.waiting && d.env.Boot()-d.checks.since >= checkTimeoutBeats*d.config.HeartbeatEvery {
		d.env.Emit(ProbeCheckOverdue)
		d.checks.waiting = false
		d.check()
	}
}

func (d *Dispatcher) verified(v store.Verified) {
	if !v.OK {
		d.env.Emit(ProbeCheckFailed)
	}
	n := v.Seq - store.VerifySeq(store.VerifierDispatcher, 0)
	for _, m := range d.membersByName() {
		if m.checking.seq != 0 && m.checking.check <= n {
			if v.OK {
				d.grant(m, m.checking)
			}
			m.checking = renewal{}
		}
	}
	if n == d.checks.begun {
		d.checks.waiting = false
		d.check()
	}
}

// grant renews the lease of a member, counted from when it sent its heartbeat.
func (d *Dispatcher) grant(m *member, r renewal) {
	if m.session == 0 {
		return
	}
	m.deadline = max(m.deadline, r.received+d.lostAfter())
	m.link.granted(r, d.env.Boot())
	d.send(m, &orrerypb.HeartbeatGranted{
		Term:             d.term,
		Session:          m.session,
		Incarnation:      m.incarnation,
		Seq:              r.seq,
		SentNs:           r.sentNs,
		LostAfterNs:      int64(d.config.LostAfter),
		HeartbeatEveryNs: int64(d.config.HeartbeatEvery),
		Scoped:           d.catalog.Scoped(),
		FenceFloor:       uint64(d.floor(m)),
		TimeNs:           wire.Nanos(d.clock.now()),
		ClockSet:         d.clockSet,
	})
}

// floor returns the fence below which the member need not remember anything: attempts below it
// that it did not report are over. It is unknown until the state has been read.
func (d *Dispatcher) floor(m *member) orrery.Fence {
	if !d.mirrored {
		return 0
	}
	floor := d.highestFence + 1
	if d.env.Knob(KnobRaiseFloorEarly) {
		return floor
	}
	for fence, a := range m.attempts {
		if !a.held && !a.orphan {
			floor = min(floor, fence)
		}
	}
	return floor
}

// expireSessions closes the sessions of members that were silent for lost_after, and declares their attempts
// lost. By its own clock, such a member has already stopped everything that must not run twice.
func (d *Dispatcher) expireSessions() {
	now := d.env.Boot()
	for _, m := range d.membersByName() {
		if now < m.deadline {
			continue
		}
		if m.session == 0 && len(m.attempts) == 0 {
			d.dropIfGone(m)
			continue
		}
		d.closeSession(m, now-m.heardAt < d.lostAfter())
	}
}

// closeSession ends a session. If the member is heard but cannot hear, only attempts that it never started are
// lost: the others continue, and their results arrive. Jobs with OnLostWait wait until the member
// leaves or is deleted. Orphans are left alone, as they run on another machine.
func (d *Dispatcher) closeSession(m *member, heard bool) {
	reason, left := orrery.ReasonSilent, m.roster.Status == MemberLeft
	if left {
		reason = orrery.ReasonShutdown
	}
	// An earlier state would retry the attempt beside its process, so it waits until all servers are upgraded.
	endsWaits := left && (!m.isGivenUp() || feature.Has(d.version, feature.Abandoned))
	d.endSession(m)
	for _, a := range m.byFence() {
		if a.job == nil {
			continue
		}
		waits := a.job.OnLost == orrery.OnLostWait
		stillHeld := heard && a.held
		if !a.orphan && !stillHeld && (endsWaits || !waits) {
			d.env.Emit(ProbeMemberSilent)
			d.markLost(a, reason)
		} else if waits && !heard {
			d.env.Emit(ProbeMemberAwaited)
		}
	}
}

func (d *Dispatcher) endSession(m *member) {
	if m.session != 0 {
		d.env.Emit(SessionClosed{m.name, m.incarnation, m.session})
	}
	m.session = 0
	m.confirmed = false
	m.unreconciled = false
	m.checking = renewal{}
	m.next = renewal{}
	clear(m.strays)
}

// byFence returns the attempts of a member, oldest first.
func (m *member) byFence() []*attempt {
	attempts := make([]*attempt, 0, len(m.attempts))
	for _, fence := range slices.Sorted(maps.Keys(m.attempts)) {
		attempts = append(attempts, m.attempts[fence])
	}
	return attempts
}
