package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A link that loses or delays frames keeps a session alive, but makes work late. The leader judges its link to each
// member by the heartbeats and grants that cross it anyway. A member behind a poor link gets work last, and no other
// member waits for it. If nearly all links are poor, the fault is not the members', and the leader hands over.
//
// A link that works is forgiven a few losses. In a new session, it counts as poor until its first prompt round trip.

const (
	// slowTrip is a round trip that counts as a loss. A start takes up to three, and should take less than a second.
	slowTrip = 250 * time.Millisecond

	// A loss adds lossWeight to a link's score, and a prompt round trip subtracts 1. So the score rises if more than
	// one in seven fails. The link is poor from poorScore, which takes three losses, until the score is 0 again.
	lossWeight   = 6
	poorScore    = 3 * lossWeight
	maxLinkScore = 4 * lossWeight

	// cleanTrips is how many prompt round trips in a row make a link good. One that is neither may just be lucky.
	cleanTrips = 15
)

// link is what the leader knows about its link to another member. Times are by Boot.
type link struct {
	measured bool // the member's release reports round trips
	proven   bool // a round trip was prompt since the member last asked for a session
	score    int
	poor     bool
	doubt    int // how many prompt round trips it needs to be good

	// The latest grant, until a heartbeat shows what became of it.
	grantFor  int64 // sent_ns of its heartbeat; 0: none
	grantedAt time.Duration
	heldFor   time.Duration // how long that heartbeat waited for the quorum check
}

// granted records that a heartbeat is granted now.
func (l *link) granted(r renewal, now time.Duration) {
	l.grantFor = r.sentNs
	l.grantedAt = now
	l.heldFor = now - r.received
}

// heard judges a heartbeat that follows the one numbered prev in its session. An outage counts once, however long.
func (l *link) heard(h *orrerypb.Heartbeat, prev uint64, now time.Duration) {
	l.measured = h.GetRoundTripNs() != 0
	if !l.measured {
		*l = link{}
		return
	}
	if time.Duration(h.GetRoundTripNs()) < slowTrip { // of any grant, as a session may open with several
		l.proven = true
	}
	if h.GetSeq() > prev+1 {
		l.count(true)
	}
	switch {
	case l.grantFor == 0:
	case h.GetGrantedNs() == l.grantFor:
		l.count(time.Duration(h.GetRoundTripNs())-l.heldFor >= slowTrip)
		l.grantFor = 0
	case now-l.grantedAt >= slowTrip: // otherwise the two may just have crossed
		l.count(true)
		l.grantFor = 0
	}
}

func (l *link) count(lost bool) {
	if lost {
		l.score = min(l.score+lossWeight, maxLinkScore)
		l.doubt = cleanTrips
	} else {
		l.proven = true
		l.score = max(l.score-1, 0)
		l.doubt = max(l.doubt-1, 0)
	}
	l.poor = l.score >= poorScore || (l.poor && l.score > 0)
}

// ownLinksPoor reports whether the links to three in four members are poor, and to no server good. Then the fault is
// the leader's, or the whole network's. Members that are silent, remote or of an older release do not count, and
// without any other the answer is no.
// toMajority reports whether the servers behind such links could elect another leader.
func (d *Dispatcher) ownLinksPoor() (yes, toMajority bool) {
	heard := 0
	poor := 0
	poorServers := 0
	for _, m := range d.membersByName() {
		if !m.link.measured || m.remote() || d.env.Boot()-m.heardAt >= silentBeats*d.config.HeartbeatEvery {
			continue
		}
		heard++
		if m.link.poor {
			poor++
		}
		switch {
		case m.server && (m.link.poor || m.link.doubt > 0):
			poorServers++
		case m.server:
			return false, false
		}
	}
	return poor > 0 && 4*poor >= 3*heard, 2*poorServers > len(d.log.Servers())
}

// silentBeats is how many heartbeats in a row even a poor link hardly ever loses.
const silentBeats = 2 * freshBeats

// behindPoorLink reports whether a member's link is poor while the leader has good ones.
func (d *Dispatcher) behindPoorLink(m *member) bool {
	if m.link.poor {
		return !d.fitness.linksPoor
	}
	return m.link.measured && !m.link.proven && d.fitness.anyLinkProven
}
