package promise

import (
	"slices"
	"time"
)

// A receiver hears of each change once. A message with the key of an earlier one is a repeat, which is allowed only
// for a message that was under way. A message with a new key must not open an incident that is open.

// recordWithin is how long a healthy leader may take to store that a message was sent. It needs one commit.
const recordWithin = time.Second

// checkOnce checks the messages of one receiver.
func (t *checker) checkOnce(messages []IncidentMessage) {
	open := openIncidents{}
	latest := map[string]int{} // the index of the latest message, by key
	for i, m := range messages {
		t.checks++
		first, isRepeat := latest[m.Key]
		switch {
		case !isRepeat:
			t.checkNotOpen(m, open[m.Incident])
		case messages[first].Incident != m.Incident || messages[first].Event != m.Event:
			t.violation(m.At, "%s got \"%s %s\" at %s with the Idempotency-Key of \"%s %s\" from %s, so it looks like a repeat",
				m.Receiver, m.Event, m.Incident, moment(m.At),
				messages[first].Event, messages[first].Incident, moment(messages[first].At))
		case m.Event == "opened" && open[m.Incident] == nil && !needsRetryAfterEnd(messages[first]):
			t.violation(m.At, "%s was opened again at %s at %s, after its end, with the Idempotency-Key that it had at %s",
				m.Incident, m.Receiver, moment(m.At), moment(messages[first].At))
		case !t.mayRepeat(messages, first, i):
			t.violation(m.At, "%s got \"%s %s\" twice: from %s at %s, and from %s at %s, when it was no longer under way",
				m.Receiver, m.Event, m.Incident, messages[first].Sender, moment(messages[first].At), m.Sender, moment(m.At))
		}
		latest[m.Key] = i
		open.take(m)
	}
}

// checkNotOpen checks a message with a new key against those that have opened its incident. Servers that do not reach
// each other may each report that there is no leader.
func (t *checker) checkNotOpen(m IncidentMessage, openers []IncidentMessage) {
	i := slices.IndexFunc(openers, func(opener IncidentMessage) bool {
		return m.Incident != noLeaderIncident || opener.Sender == m.Sender
	})
	if m.Event == "opened" && i >= 0 {
		t.violation(m.At, "%s was opened twice at %s: by %s at %s, and by %s at %s with another Idempotency-Key",
			m.Incident, m.Receiver, openers[i].Sender, moment(openers[i].At), m.Sender, moment(m.At))
	}
}

// needsRetryAfterEnd reports whether a server must send a message again although another server may have ended its incident.
func needsRetryAfterEnd(first IncidentMessage) bool {
	return first.Incident == noLeaderIncident && !first.Confirmed
}

// mayRepeat reports whether two deliveries of one message are allowed, given by their indexes.
func (h *History) mayRepeat(messages []IncidentMessage, first, again int) bool {
	before, after := h.leadershipOf(messages[first]), h.leadershipOf(messages[again])
	switch {
	case !messages[first].Confirmed:
		return true
	case before == after:
		return h.mayMissAnswer(messages[first])
	case after.Term < before.Term: // the request of a former leader has arrived late
		return h.wasUnderWay(messages, again)
	}
	return h.wasUnderWay(messages, first)
}

// leadershipOf returns the latest leadership that a message's sender had begun. Its term is 0 if there is none, or if
// the message needs no leader.
func (h *History) leadershipOf(m IncidentMessage) Leadership {
	found := Leadership{Member: m.Sender}
	for _, l := range h.Leaders {
		if l.Member == m.Sender && l.From <= m.At && m.Incident != noLeaderIncident {
			found = l
		}
	}
	return found
}

// mayMissAnswer reports whether a fault of the sender itself may have kept it from reading or storing the answer to a
// message. Faults of links are only between members.
func (h *History) mayMissAnswer(m IncidentMessage) bool {
	return slices.ContainsFunc(h.Faults, func(f Fault) bool {
		return f.follows(m) && len(f.Others) == 0 && slices.Contains(f.Members, m.Sender)
	})
}

// wasUnderWay reports whether a message was the last one of a leadership, and may not have been stored.
func (h *History) wasUnderWay(messages []IncidentMessage, i int) bool {
	m, led := messages[i], h.leadershipOf(messages[i])
	isFollowed := slices.ContainsFunc(messages[i+1:], func(later IncidentMessage) bool {
		return later.Key != m.Key && h.leadershipOf(later) == led
	})
	isDeposed := led.To >= 0 && led.To <= m.At+recordWithin
	isDisturbed := slices.ContainsFunc(h.Faults, func(f Fault) bool { return f.follows(m) })
	return !isFollowed && (isDeposed || isDisturbed)
}

// follows reports whether the fault was in force at some time while a message had to be stored.
func (f *Fault) follows(m IncidentMessage) bool {
	return f.From <= m.At+recordWithin && (f.To < 0 || f.To >= m.At)
}
