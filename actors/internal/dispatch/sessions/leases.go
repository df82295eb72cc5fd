package sessions

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// checkTimeoutBeats is the number of heartbeat intervals after which an unanswered quorum check is replaced by a
	// new one.
	checkTimeoutBeats = 3

	// renewalsPerBeat is how many quorum checks the heartbeats of all remote workers together cause in one heartbeat
	// interval. There may be a thousand workers.
	renewalsPerBeat = 10
)

// RenewalTimer says that a quorum check is to begin for the heartbeats that remote workers have sent in the meantime.
type RenewalTimer = renewalTurn

// renewalTurn is the name under which traces and recordings know [RenewalTimer].
type renewalTurn struct{ term uint64 }

// Term returns the leadership that has set the timer.
func (t renewalTurn) Term() uint64 { return t.term }

// Leases answers heartbeats with grants. A leader that was deposed without noticing must not renew leases, because its
// successor counts on their end. So each grant waits for a quorum check, in which a majority of the servers confirms
// the leadership. The check must begin after the heartbeat has arrived. One check runs at a time, for all waiting
// heartbeats.
type Leases struct {
	lead     *leadership.State
	members  *members.Table
	clocks   *clocks.Keeper
	attempts *attempts.Table
	history  *History

	waiting      members.Map[renewals]
	granted      members.Map[lastGrants]
	checking     bool // the latest quorum check awaits its answer
	checkBeganAt actor.Uptime
	timerSet     bool // a RenewalTimer is set

	// normalSinceNs is when the only server's own member sent the first heartbeat that got a normal lease instead of a
	// long one. It is 0 while the lease may be long. See long_lease.go.
	normalSinceNs int64
}

// renewals holds the heartbeats of one member that wait for their grants.
type renewals struct {
	checking renewal // waits for the answer to a quorum check
	next     renewal // waits for a quorum check to begin
}

// renewal is a heartbeat that is to be granted. The zero value means that there is none.
type renewal struct {
	seq      uint64
	sentNs   int64 // when the member sent the heartbeat, on the member's boot-time clock
	received actor.Uptime
	check    uint64 // the number of the first quorum check that began after the heartbeat's arrival
}

// Renew has a member's latest heartbeat granted after the next quorum check. That check begins as soon as possible,
// except for a remote worker that already has a session: such workers share the check that a timer begins.
func (l *Leases) Renew(m *members.Member, h *orrerypb.Heartbeat) {
	l.checkLongLeaseEnded(m, h)
	r := renewal{seq: h.GetSeq(), sentNs: h.GetSentNs(), received: m.Session.HeardAt}
	l.waiting.Of(m).next = r
	if l.lead.Env.Knob(actor.KnobGrantWithoutQuorum) {
		l.grant(m, r)
	}
	if !m.IsRemote() || h.GetSession() == 0 {
		l.beginCheck()
	} else if !l.timerSet {
		l.timerSet = true
		l.lead.Env.After(l.lead.Config.HeartbeatEvery/renewalsPerBeat, RenewalTimer{l.lead.Term})
	}
}

// TimerFired handles a [RenewalTimer].
func (l *Leases) TimerFired() {
	l.timerSet = false
	l.beginCheck()
}

// beginCheck begins a quorum check if heartbeats wait for one, unless a check is running.
func (l *Leases) beginCheck() {
	if l.checking {
		return
	}
	check, needed := l.history.lastCheck+1, false
	for _, w := range l.waiting {
		if w.next.seq != 0 {
			w.checking = w.next
			w.checking.check = check
			w.next = renewal{}
			needed = true
		}
	}
	if !needed {
		return
	}
	l.history.lastCheck = check
	l.checking = true
	l.checkBeganAt = l.lead.Uptime()
	l.lead.Log.Verify(store.VerifySeq(store.VerifierDispatcher, check), l.lead.Term)
}

// Tick stops waiting for a quorum check that was not answered in time, so that the next check can begin. A late answer
// still counts for the heartbeats that arrived before the old check began.
func (l *Leases) Tick() {
	if l.checking && l.lead.Since(l.checkBeganAt) >= l.lead.Beats(checkTimeoutBeats) {
		l.lead.Env.Emit(actor.ProbeCheckOverdue)
		l.checking = false
		l.beginCheck()
	}
}

// Verified handles the answer to a quorum check. It grants the heartbeats that arrived before the check began, or drops
// them if the check has failed.
func (l *Leases) Verified(v store.Verified) {
	if !v.OK {
		l.lead.Env.Emit(actor.ProbeCheckFailed)
	}
	check := v.Seq - store.VerifySeq(store.VerifierDispatcher, 0)
	for _, m := range l.members.All() {
		if w := l.waiting[m]; w != nil && w.checking.seq != 0 && w.checking.check <= check {
			if v.OK {
				l.grant(m, w.checking)
			}
			w.checking = renewal{}
		}
	}
	if check == l.history.lastCheck {
		l.checking = false
		l.beginCheck()
	}
}

// grant renews the lease of a member. The member counts the lease from when it sent the heartbeat r.
func (l *Leases) grant(m *members.Member, r renewal) {
	if !m.HasSession() {
		return
	}
	m.Session.Deadline = max(m.Session.Deadline, r.received.Add(l.lead.LostAfter())) // lost_after may have been raised
	length := l.chooseLength(m, r)
	l.noteGranted(m, lease{m.Session.Incarnation, r.sentNs, int64(length)})
	l.members.NoteGrant(m, r.sentNs, r.received)
	l.members.Send(m, &orrerypb.HeartbeatGranted{
		Term:             l.lead.Term,
		Session:          m.Session.ID,
		Incarnation:      m.Session.Incarnation,
		Seq:              r.seq,
		SentNs:           r.sentNs,
		LostAfterNs:      int64(length),
		HeartbeatEveryNs: int64(l.lead.Config.HeartbeatEvery),
		Scoped:           l.lead.Catalog.Scoped() || l.lead.Converting, // a worker of 1.3.0 believes it
		Converting:       l.lead.Converting,
		FenceFloor:       uint64(l.attempts.FenceFloor(m)),
		TimeNs:           wire.Nanos(l.lead.Now()),
		ClockSet:         l.clocks.StepIndex(),
	})
}

// grantNothing answers a deaf member with a grant that contains no lease. By naming that grant in its next heartbeat,
// the member can show that it receives messages again. One that never had a grant gets no answer.
func (l *Leases) grantNothing(m *members.Member, h *orrerypb.Heartbeat) {
	if h.GetGrantedNs() != 0 {
		l.members.Send(m, &orrerypb.HeartbeatGranted{
			Term:        l.lead.Term,
			Session:     m.Session.ID,
			Incarnation: m.Session.Incarnation,
			SentNs:      h.GetSentNs(),
		})
	}
}

// forget drops the waiting heartbeats of a member.
func (l *Leases) forget(m *members.Member) { delete(l.waiting, m) }
