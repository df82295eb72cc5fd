package members

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A link that loses or delays frames keeps a session alive, but makes work late. The leader judges its link to each
// member by the heartbeats and grants that cross the link anyway. A member behind a poor link gets work last, and no
// other member waits for it. If nearly all links are poor, the fault is probably the leader's, which then hands over.
//
// A link that has worked is forgiven a few losses. In a new session, a link counts as poor until its first prompt round
// trip.

const (
	// slowTrip is the duration from which a round trip counts as a loss. Starting an attempt takes up to three round
	// trips, and should take less than a second.
	slowTrip = 250 * time.Millisecond

	// A loss adds lossWeight to a link's score, and a prompt round trip subtracts 1. So the score rises if more than
	// one round trip in seven fails. A link becomes poor at poorScore, which takes three losses, and stays poor until
	// the score is 0 again.
	lossWeight   = 6
	poorScore    = 3 * lossWeight
	maxLinkScore = 4 * lossWeight

	// cleanTrips is how many prompt round trips in a row make a link good after a loss. A link that is neither good nor
	// poor may be a poor link that has been lucky.
	cleanTrips = 15
)

// link is what the leader knows about its link to another member.
type link struct {
	measured       bool // the member's release reports round trips
	proven         bool // a round trip was prompt since the member last asked for a session
	score          int
	poor           bool
	tripsUntilGood int // how many more prompt round trips the link needs to count as good

	// These fields describe the latest grant, until a heartbeat shows whether the grant has arrived.
	grantFor  int64 // sent_ns of the heartbeat that the grant answered; 0 if no grant is outstanding
	grantedAt actor.Uptime
	heldFor   time.Duration // how long that heartbeat waited for the quorum check, which is not the link's fault
}

// NoteGrant records that the leader now grants the heartbeat that the member sent at sentNs, by the member's clock, and
// that arrived at received.
func (t *Table) NoteGrant(m *Member, sentNs int64, received actor.Uptime) {
	now := t.lead.Uptime()
	m.link.grantFor = sentNs
	m.link.grantedAt = now
	m.link.heldFor = now.Sub(received)
}

// MeasureLink judges a member's link by a heartbeat. previousSeq is the number of the heartbeat that arrived before it.
func (t *Table) MeasureLink(m *Member, h *orrerypb.Heartbeat, previousSeq uint64) {
	m.link.measure(h, previousSeq, t.lead.Uptime())
	t.anyLinkProven = t.anyLinkProven || m.link.proven
}

// DoubtLink makes a member that asks for a session prove its link again. If the session is a new one, the grant that
// was sent in the old session is no longer expected to arrive.
func (m *Member) DoubtLink(newSession bool) {
	m.link.proven = false
	if newSession {
		m.link.grantFor = 0
	}
}

// ResetLink discards all measurements of the link, for a name that has passed to another machine.
func (m *Member) ResetLink() { m.link = link{} }

func (l *link) measure(h *orrerypb.Heartbeat, previousSeq uint64, now actor.Uptime) {
	l.measured = h.GetRoundTripNs() != 0
	if !l.measured {
		*l = link{}
		return
	}
	// Any grant can prove the link, not only the latest, because a session may open with several grants.
	if time.Duration(h.GetRoundTripNs()) < slowTrip {
		l.proven = true
	}
	if h.GetSeq() > previousSeq+1 { // an outage counts as one loss, however many heartbeats it has cost
		l.count(true)
	}
	switch {
	case l.grantFor == 0:
	case h.GetGrantedNs() == l.grantFor:
		l.count(time.Duration(h.GetRoundTripNs())-l.heldFor >= slowTrip)
		l.grantFor = 0
	case now.Sub(l.grantedAt) >= slowTrip: // a more recent grant may just have crossed this heartbeat on the way
		l.count(true)
		l.grantFor = 0
	}
}

// count adds one lost or prompt round trip to the link's score.
func (l *link) count(lost bool) {
	if lost {
		l.score = min(l.score+lossWeight, maxLinkScore)
		l.tripsUntilGood = cleanTrips
	} else {
		l.proven = true
		l.score = max(l.score-1, 0)
		l.tripsUntilGood = max(l.tripsUntilGood-1, 0)
	}
	l.poor = l.score >= poorScore || (l.poor && l.score > 0)
}

// JudgeOwnLinks decides whether poor links are the fault of the leader or of the whole network, instead of single
// members. That is assumed if the links to three in four members are poor, and no link to a server is good. Members
// that are silent or remote do not count. [Table.BehindPoorLink] uses the verdict until the next call.
//
// The result is true if, in addition, the servers behind such links are a majority, and so could elect another leader.
func (t *Table) JudgeOwnLinks() (poorToMajority bool) {
	var heard, poor, poorServers int
	for _, m := range t.All() {
		if !m.link.measured || m.IsRemote() || t.lead.Since(m.Session.HeardAt) >= t.lead.Beats(SilentBeats) {
			continue
		}
		heard++
		if m.link.poor {
			poor++
		}
		switch {
		case m.Report.Server && (m.link.poor || m.link.tripsUntilGood > 0):
			poorServers++
		case m.Report.Server:
			t.ownLinksPoor = false
			return false
		}
	}
	t.ownLinksPoor = poor > 0 && 4*poor >= 3*heard
	return 2*poorServers > len(t.lead.Log.Servers()) && t.ownLinksPoor
}

// BehindPoorLink reports whether the link to a member is poor or unproven, while the leader has better links to others.
func (t *Table) BehindPoorLink(m *Member) bool {
	if m.link.poor {
		return !t.ownLinksPoor
	}
	return m.link.measured && !m.link.proven && t.anyLinkProven
}

// IsSlow reports whether a member is sick, overloaded or behind a poor link. Such a member is the last choice, both for
// work and as the next leader.
func (t *Table) IsSlow(m *Member) bool { return m.Report.Sick || m.Report.Lags || t.BehindPoorLink(m) }
