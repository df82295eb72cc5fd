package actors

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Once an order is sent, nobody can tell whether a silent member has started it, and the job pays
// with lost_after and an attempt. Heartbeats are too old to prevent that. So the Dispatcher sends
// an offer when it chooses a member, and the order only after the answer. The offer travels while
// the assignment is being committed, so a healthy member delays nothing.
//
//	chosen ──OfferAttempts──▶ offered ──OfferAccepted, and committed──▶ RunAttempt
//	                             └──no answer──▶ withdrawn, and placed again
//
// The attempts of one execution start together. If one of its members does not answer, all are
// withdrawn, and the execution is placed on the members that are there. Only a member behind a poor
// link is not waited for.

const (
	// offerEvery is how often an unanswered offer is repeated: TCP's shortest retransmission timeout.
	offerEvery = 200 * time.Millisecond

	// offerTries is the number of repetitions after which a member counts as absent. That takes at most
	// 1.4 s, which leaves time to start elsewhere within 2 s. Repetitions are counted instead of time,
	// so that a leader that stalls does not blame its members.
	offerTries = 6

	// askAllAt is the repetition at which all other members are asked too. Machines often fail
	// together, and the job would otherwise wait for one after another. Remote workers count apart, by scope.
	askAllAt = 2
)

// offerTimer is a timer of the Dispatcher: repeat unanswered offers.
type offerTimer struct{ term uint64 }

// offers is what the Dispatcher knows about its offers to all members.
type offers struct {
	queued     []*member                  // chosen in this Receive
	unanswered map[orrery.ExecutionID]int // how many attempts of an execution are awaited
	stop       func()                     // the timer; nil: it is not set
}

// memberOffers is what the Dispatcher knows about its offers to one member. An offer is identified by when it
// was sent, by Boot.
type memberOffers struct {
	supported bool          // its release answers them
	queued    bool          // it is in offers.queued
	latest    time.Duration // the last one that must be answered; 0: there was none
	accepted  time.Duration // the latest one that it has answered
	roundTrip time.Duration // of that one
	tries     int           // repetitions since its last answer
	absent    bool          // it missed too many, and gets no work until it answers
	waiting   []*attempt    // by their offer
}

func (o *memberOffers) pending() bool { return o.accepted < o.latest }

// offer makes an offer to a member at the end of this Receive. There is no offer to the leader's
// own member, which is certainly there, nor to a member whose release does not answer offers. Nor
// is there one while the state's version cannot withdraw an attempt, as a missing answer would
// change nothing.
func (d *Dispatcher) offer(m *member) {
	if d.env.Knob(KnobSendWithoutOffer) || d.env.Knob(KnobAssignWithoutSession) {
		return
	}
	if m.offers.supported && !m.offers.queued && m.name != d.env.Self() && feature.Has(d.version, feature.Withdrawals) {
		m.offers.queued = true
		d.offers.queued = append(d.offers.queued, m)
	}
}

// sendOffers sends one offer to each member that was chosen in this Receive.
func (d *Dispatcher) sendOffers() {
	for _, m := range d.offers.queued {
		m.offers.queued, m.offers.latest = false, d.sendOffer(m)
		d.armOffers()
	}
	d.offers.queued = d.offers.queued[:0]
}

func (d *Dispatcher) sendOffer(m *member) (sent time.Duration) {
	sent = d.env.Boot()
	d.send(m, &orrerypb.OfferAttempts{Term: d.term, Session: m.session, SentNs: int64(sent)})
	return sent
}

func (d *Dispatcher) armOffers() {
	if d.offers.stop == nil {
		d.offers.stop = d.env.After(offerEvery, offerTimer{d.term})
	}
}

// awaitOffer holds a new attempt back until its member has answered the latest offer.
func (d *Dispatcher) awaitOffer(a *attempt) {
	m := d.member(a.member)
	if !m.offers.pending() {
		return
	}
	a.offer, a.awaited = m.offers.latest, !a.alone && !d.behindPoorLink(m)
	m.offers.waiting = append(m.offers.waiting, a)
	if a.awaited {
		d.offers.unanswered[a.id.Execution]++
	}
}

// endOffer ends the wait of an attempt for an answer. It reports whether its execution waits for no other.
func (d *Dispatcher) endOffer(a *attempt) (last bool) {
	if a.offer == 0 {
		return false
	}
	a.offer = 0
	id := a.id.Execution
	if a.awaited {
		d.offers.unanswered[id]--
	}
	if d.offers.unanswered[id] > 0 {
		return false
	}
	delete(d.offers.unanswered, id)
	return true
}

func (d *Dispatcher) offerAccepted(answer *orrerypb.OfferAccepted) {
	m, sent := d.members[answer.GetMember()], time.Duration(answer.GetSentNs())
	if m == nil || m.session == 0 || m.session != answer.GetSession() || sent <= m.offers.accepted {
		return
	}
	o := &m.offers
	d.capacityFreed = d.capacityFreed || o.absent
	o.accepted = sent
	o.roundTrip = d.env.Boot() - sent
	o.tries = 0
	o.absent = false
	for len(o.waiting) > 0 && o.waiting[0].offer <= sent {
		a := o.waiting[0]
		o.waiting = o.waiting[1:]
		if a.alone && a.offer != 0 {
			d.endOffer(a)
			d.advanceAttempt(a)
		} else if d.endOffer(a) {
			for _, sibling := range d.executions[a.id.Execution] {
				d.advanceAttempt(sibling)
			}
		}
	}
}

// repeatOffers repeats the unanswered offers, and gives up on members that have missed too many.
func (d *Dispatcher) repeatOffers() {
	d.offers.stop = nil
	members, rollCall := d.membersByName(), map[string]bool{} // by the scope of a remote worker; "": other members
	for _, m := range members {
		o := &m.offers
		if !o.pending() || o.absent || m.session == 0 {
			continue
		}
		o.tries++
		if o.tries > d.allowedMisses(o) {
			d.env.Emit(ProbeOfferUnanswered)
			o.absent = true
			d.advanceAttempts(m)
			continue
		}
		if o.tries == askAllAt {
			rollCall[m.roster.Remote.Scope] = true
		}
		if d.env.Boot()-o.latest >= offerEvery/2 || o.tries > 1 { // else the offer has only just left
			d.sendOffer(m)
		}
		d.armOffers()
	}
	for _, m := range members {
		if rollCall[m.roster.Remote.Scope] && !m.offers.pending() && d.eligible(m) {
			d.offer(m)
			if m.offers.queued {
				m.offers.tries = askAllAt
			}
		}
	}
}

// allowedMisses returns how many repetitions a member may miss. A member that has just answered over a
// slow link gets twice that round trip: otherwise it would never get work.
func (d *Dispatcher) allowedMisses(o *memberOffers) int {
	if d.env.Boot()-o.accepted > d.config.LostAfter {
		return offerTries
	}
	return max(offerTries, int(2*o.roundTrip/offerEvery))
}

// offerToAbsent asks an absent member again. It gets work once it answers.
func (d *Dispatcher) offerToAbsent(m *member) {
	if m.offers.absent && m.session != 0 {
		d.sendOffer(m)
	}
}

// withdrawOffered withdraws an attempt whose member is absent. It also withdraws the other attempts of
// the execution, if all are first attempts and none has started, unless it fans out.
func (d *Dispatcher) withdrawOffered(a *attempt) {
	d.markLost(a, orrery.ReasonSilent)
	siblings := d.executions[a.id.Execution]
	if a.execution.GetProgress() != nil ||
		slices.ContainsFunc(siblings, func(s *attempt) bool { return s.id.N > 1 || !s.unstarted() }) {
		return
	}
	for _, s := range siblings {
		d.markLost(s, orrery.ReasonSilent)
	}
}

// resetOffers forgets the offers of a member's earlier session. Its new heartbeat proves as much as an answer.
func (d *Dispatcher) resetOffers(m *member) {
	for _, a := range m.offers.waiting {
		d.endOffer(a)
	}
	m.offers = memberOffers{queued: m.offers.queued}
}
