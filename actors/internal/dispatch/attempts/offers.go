package attempts

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// offerEvery is how often an unanswered offer is repeated.
	offerEvery = actor.ResendEvery

	// offerTries is the number of unanswered repetitions after which a member counts as absent. They take at most 1.4
	// s, which leaves time to start elsewhere within 2 s. Repetitions are counted instead of time, so that a leader
	// that stalls does not blame its members.
	offerTries = 6

	// rollCallAt is the repetition at which all other members get an offer too. Machines often fail together, and a job
	// would otherwise wait for one dead member after another. The remote workers of each scope form a separate group
	// for this roll call.
	rollCallAt = 2
)

// OfferTimer says that unanswered offers are to be repeated.
type OfferTimer = offerTimer

// offerTimer is the name under which traces and recordings know [OfferTimer].
type offerTimer struct{ term uint64 }

// Term returns the leadership that has set the timer.
func (t offerTimer) Term() uint64 { return t.term }

// Offers checks that a member is there before an attempt is sent to it.
//
// Once RunAttempt is sent, nobody can tell whether a silent member has started the attempt. The job then waits for
// lost_after and uses up an attempt. Heartbeats are too old to prevent that. So the leader sends an offer when it
// chooses a member, and RunAttempt only after the answer. The offer travels while the assignment is being committed, so
// a healthy member delays nothing.
//
//	chosen ──OfferAttempts──▶ offered ──OfferAccepted, and committed──▶ RunAttempt
//	                             └──no answer──▶ withdrawn, and placed again
//
// The attempts of one execution, called siblings, start together. If one of their members does not answer, all are
// withdrawn, and the execution is placed on the members that are there. Siblings do not wait for a member behind a poor
// link.
type Offers struct {
	lead        *leadership.State
	members     *members.Table
	table       *Table
	eligibility *Eligibility
	orders      *Orders

	byMember  members.Map[memberOffers]
	queued    []*members.Member // the members to which the next Send makes an offer
	stopTimer func()            // nil if the OfferTimer is not set
}

// memberOffers tracks the offers to one member. An offer is identified by the instant at which it was sent, and the
// answer to an offer also covers all earlier offers.
type memberOffers struct {
	queued    bool          // the member is in Offers.queued
	latest    actor.Uptime  // the latest offer that needs an answer, not counting repetitions; 0 if there was none
	accepted  actor.Uptime  // the latest offer that the member has answered
	roundTrip time.Duration // how long that answer took
	tries     int           // the number of repetitions since the member's last answer
	waiting   []*Attempt    // the attempts that wait for an answer, oldest offer first
}

func (o *memberOffers) unanswered() bool { return o.accepted < o.latest }

// Queue has the next Send make an offer to a member. There is no offer to the leader's own member, which is certainly
// there.
func (f *Offers) Queue(m *members.Member) {
	if f.lead.Env.Knob(actor.KnobSendWithoutOffer) || f.lead.Env.Knob(actor.KnobAssignWithoutSession) {
		return
	}
	o := f.byMember.Of(m)
	if !o.queued && !f.members.IsSelf(m) {
		o.queued = true
		f.queued = append(f.queued, m)
	}
}

// Send makes one offer to each queued member, however many attempts the member was chosen for.
func (f *Offers) Send() {
	for _, m := range f.queued {
		o := f.byMember.Of(m)
		o.queued = false
		o.latest = f.sendTo(m)
		f.setTimer()
	}
	f.queued = f.queued[:0]
}

func (f *Offers) sendTo(m *members.Member) (offer actor.Uptime) {
	offer = f.lead.Uptime()
	f.members.Send(m, &orrerypb.OfferAttempts{Term: f.lead.Term, Session: m.Session.ID, SentNs: int64(offer)})
	return offer
}

func (f *Offers) setTimer() {
	if f.stopTimer == nil {
		f.stopTimer = f.lead.Env.After(offerEvery, OfferTimer{f.lead.Term})
	}
}

// Stop stops the timer, at the end of the leadership.
func (f *Offers) Stop() {
	if f.stopTimer != nil {
		f.stopTimer()
	}
}

// Await keeps a newly assigned attempt from being sent until its member has answered the latest offer.
func (f *Offers) Await(a *Attempt) {
	o := f.byMember.Of(a.member)
	if !o.unanswered() {
		return
	}
	f.table.beginOfferWait(a, o.latest, !a.independent && !f.members.BehindPoorLink(a.member))
	o.waiting = append(o.waiting, a)
}

// Accepted handles a member's answer to an offer, and sends the attempts that have waited for the answer.
func (f *Offers) Accepted(answer *orrerypb.OfferAccepted) {
	m := f.members.Find(answer.GetMember())
	if m == nil || !m.HasSession() || m.Session.ID != answer.GetSession() {
		return
	}
	o, offer := f.byMember.Of(m), actor.Uptime(answer.GetSentNs())
	if offer <= o.accepted {
		return
	}
	f.eligibility.notePresent(m)
	o.accepted = offer
	o.roundTrip = f.lead.Since(offer)
	o.tries = 0
	for len(o.waiting) > 0 && o.waiting[0].offer <= offer {
		a := o.waiting[0]
		o.waiting = o.waiting[1:]
		if a.offer == 0 { // the attempt has ended in the meantime
			continue
		}
		unblocked := f.table.endOfferWait(a)
		if a.independent {
			f.orders.advance(a)
		} else if unblocked {
			for _, sibling := range f.table.OfExecution(a.id.Execution) {
				f.orders.advance(sibling)
			}
		}
	}
}

// Repeat handles an [OfferTimer]. It repeats the unanswered offers, and withdraws the unsent attempts of members that
// have missed too many.
func (f *Offers) Repeat() {
	f.stopTimer = nil
	rollCall := map[string]bool{} // by the scope of remote workers; "" stands for the regular members
	for _, m := range f.members.All() {
		o := f.byMember.Of(m)
		if !o.unanswered() || f.eligibility.isAbsent(m) || !m.HasSession() {
			continue
		}
		o.tries++
		if o.tries > f.allowedMisses(o) {
			f.lead.Env.Emit(actor.ProbeOfferUnanswered)
			f.eligibility.noteAbsent(m)
			f.orders.AdvanceAll(m)
			continue
		}
		if o.tries == rollCallAt {
			rollCall[m.Roster.Remote.Scope] = true
		}
		// All members share the timer, so it may fire when this member's offer has only just left.
		if f.lead.Since(o.latest) >= offerEvery/2 || o.tries > 1 {
			f.sendTo(m)
		}
		f.setTimer()
	}
	for _, m := range f.members.All() {
		if o := f.byMember.Of(m); rollCall[m.Roster.Remote.Scope] && !o.unanswered() && f.eligibility.Includes(m) {
			f.Queue(m)
			if o.queued {
				o.tries = rollCallAt // so that members that have failed together are found absent together
			}
		}
	}
}

// allowedMisses returns how many repetitions a member may leave unanswered. A member that has recently answered over a
// slow link gets twice that round trip, or it would never get work.
func (f *Offers) allowedMisses(o *memberOffers) int {
	if f.lead.Since(o.accepted) > f.lead.Config.LostAfter {
		return offerTries
	}
	return max(offerTries, int(2*o.roundTrip/offerEvery))
}

// RetryAbsent makes another offer to a member if it counts as absent. The member gets work again once it answers.
func (f *Offers) RetryAbsent(m *members.Member) {
	if f.eligibility.isAbsent(m) && m.HasSession() {
		f.sendTo(m)
	}
}

// Reset forgets the offers of a member's earlier session. The heartbeat that opens a new session proves the member's
// presence as well as an answer would.
func (f *Offers) Reset(m *members.Member) {
	o := f.byMember.Of(m)
	for _, a := range o.waiting {
		f.table.endOfferWait(a)
	}
	*o = memberOffers{queued: o.queued}
	f.eligibility.notePresent(m)
}

func (f *Offers) forget(m *members.Member) { delete(f.byMember, m) }
