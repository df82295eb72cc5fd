package dispatch

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/placing"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/sessions"
	"github.com/orrery-scheduler/orrery/store"
)

// No part has to say that it has freed something. The Dispatcher serves the queue after every message that may bring
// news, such as each applied entry, and after every other message that changes its [opening].

// bringsNews reports false only for the frequent messages that free nothing by themselves, and for those after which a
// round would repeat itself in a tight loop. It must be called before the message is routed.
func (d *Dispatcher) bringsNews(msg any) bool {
	switch m := msg.(type) {
	case fromMember, store.Verified, sessions.RenewalTimer, actor.SecretsRead, actor.Resend, attempts.OfferTimer,
		attempts.FinishTimer, actor.BackoffElapsed:
		return false
	case actor.FireDue, actor.ReadyRead: // each has a round of its own
		return false
	case actor.Proposed:
		_, assigns := d.lead.Proposal(m.Ref).(placing.AssignProposal)
		return actor.TookEffect(m) && (m.Answer.GetChanged() || !assigns)
	}
	return true
}

// fromMember is a message that a member has sent.
type fromMember interface{ GetMember() string }

// opening is what decides whether the sender of a message can take work. Heartbeats are too many to serve the queue
// after each.
type opening struct {
	placing bool
	sender  attempts.Standing // zero unless a member has sent the message
}

func (d *Dispatcher) opening(msg any) opening {
	o := opening{placing: d.lead.Placing}
	if from, ok := msg.(fromMember); ok {
		o.sender = d.attempts.Eligibility.StandingOf(from.GetMember())
	}
	return o
}
