package promise

import (
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store"
)

// notificationKey identifies a notification, which may be tried several times.
type notificationKey struct {
	execution orrery.ExecutionID
	kind      string
	own       bool
}

// notified compares the outbox with the notifications that were received. Each requested notification
// must be received at least once, those of one execution in order, and may leave the outbox only after
// that. While a receiver fails, it is retried with exponential back-off. If a start, or a report that
// an execution is slow, cannot be delivered, it is dropped a while after the next notification is due.
func notified(t *checker) {
	n := deliveries{
		checker:   t,
		delivered: map[uint64]*Effect{},
		tries:     map[notificationKey][]*Effect{},
		former:    map[notificationKey]notificationKey{},
		followed:  map[notificationKey]time.Duration{},
		displaced: map[uint64]bool{},
	}
	of := map[uint64]notificationKey{} // by the row in the outbox
	for i := range t.Effects {
		e := &t.Effects[i]
		if e.Had && n.delivered[e.ID] == nil {
			n.delivered[e.ID] = e
		}
		of[e.ID] = e.key()
		n.tries[of[e.ID]] = append(n.tries[of[e.ID]], e)
	}
	subjects := slices.Concat(t.ledger().executions, t.ledger().gaps)
	for _, x := range subjects {
		n.order(x)
	}
	for i := range t.Commits {
		if c := &t.Commits[i]; admitted(c) {
			n.checkDrained(c, of)
		}
	}
	for _, x := range subjects {
		for _, owed := range x.notifications {
			if !x.outboxFull {
				n.checkDelivered(x, owed)
			}
		}
		n.checkSlowReported(x)
		n.checkUnwanted(x)
		n.checkUnasked(x)
	}
}

// deliveries has the notifications that were received.
type deliveries struct {
	*checker
	delivered map[uint64]*Effect // first, by the row in the outbox
	tries     map[notificationKey][]*Effect
	former    map[notificationKey]notificationKey // the one that the same receiver must get before it
	followed  map[notificationKey]time.Duration   // since when the next one to the same receiver is required
	displaced map[uint64]bool                     // rows that a full outbox has dropped
}

// order determines the order of an execution's notifications.
func (n deliveries) order(x *execution) {
	last := map[bool]notificationKey{}
	for _, owed := range x.notifications {
		next := notificationKey{x.id, owed.kind, owed.own}
		if owed.kind == store.NotificationMissed {
			continue // it precedes the execution
		}
		if former, some := last[owed.own]; some && former != next { // one that is placed again may be slow again
			n.former[next] = former
			n.followed[former] = owed.since
		}
		last[owed.own] = next
	}
}

// startKept is how long the Notifier keeps trying to report that an execution has started, or is slow,
// when there is more to report about it.
const startKept = time.Minute

// givenUp reports whether an undelivered start may have been given up by a given time.
func (n deliveries) givenUp(former notificationKey, by time.Duration) bool {
	since, followed := n.followed[former]
	return followed && len(n.tries[former]) > 0 && by >= since+startKept
}

// checkDrained checks that a notification removed from the outbox had been received by then.
func (n deliveries) checkDrained(c *Commit, of map[uint64]notificationKey) {
	for _, e := range c.Events {
		if e.GetKind() == store.EventNotificationDropped {
			n.displaced[e.GetNotification()] = true
		}
	}
	for _, command := range c.Entry.GetCommands() {
		for _, id := range command.GetDrained().GetNotification() {
			n.checks++
			if e := n.delivered[id]; (e == nil || e.At > c.At) && !n.displaced[id] && !n.givenUp(of[id], c.At) {
				n.violation(c.At, "notification %d left the outbox at %s, before it was received", id, moment(c.At))
			}
		}
	}
}

// answerWithin is how long the Notifier waits for an answer, and firstPause its first pause after a
// failure. leaderWithin is how soon after the last fault there is a leader that has given up unresponsive
// receivers and read the outbox.
const (
	answerWithin = 10 * time.Second
	firstPause   = time.Second
	leaderWithin = 20*time.Second + answerWithin
)

// checkDelivered checks that a notification was received in the right order, and as soon as the earlier
// tries allow.
func (n deliveries) checkDelivered(x *execution, owed requiredNotification) {
	n.checks++
	about, who := notificationKey{x.id, owed.kind, owed.own}, "the members' webhook"
	if owed.own {
		who = "the job's webhook"
	}
	tries, last := n.tries[about], owed.since
	if former, some := n.former[about]; some {
		reported := n.deliveredAt(former)
		if len(tries) > 0 && tries[0].At < reported && !n.givenUp(former, tries[0].At) {
			n.violation(tries[0].At, "%s was notified at %s that execution %d of %s had %s, but not yet that it had %s",
				who, moment(tries[0].At), x.id, x.job.name,
				notificationVerbs[about.kind], notificationVerbs[former.kind])
		}
		last = max(last, min(reported, owed.since+startKept+answerWithin))
	}
	pause := time.Duration(0)
	for i, e := range tries {
		if e.Had {
			return
		}
		pause, last = answerWithin+firstPause<<min(i, 20), e.At
	}
	if n.givenUp(about, n.End) {
		return
	}
	if due := max(last, n.Healed) + pause + leaderWithin; due > n.requiredUntil() {
		return
	}
	n.violation(owed.since, "execution %d of %s %s at %s, but %s was never notified, in %d tries; the run ended at %s",
		x.id, x.job.name, notificationVerbs[owed.kind], moment(owed.since), who, len(tries), moment(n.End))
}

// checkUnwanted checks that no start or end is reported that the job's notify.on excludes.
func (n deliveries) checkUnwanted(x *execution) {
	if x.version == nil || x.version.def.Notify.On == orrery.NotifyDefault {
		return
	}
	n.checks++
	for _, kind := range []string{store.NotificationBefore, store.NotificationAfter} {
		for _, own := range []bool{true, false} {
			tries := n.tries[notificationKey{x.id, kind, own}]
			if len(tries) > 0 && !(x.mayRecover && kind == store.NotificationAfter) &&
				!slices.ContainsFunc(x.notifications, func(o requiredNotification) bool {
					return o.kind == kind && o.own == own
				}) {
				n.violation(tries[0].At,
					"a notification that execution %d of %s had %s was sent at %s, although notify.on excludes it",
					x.id, x.job.name, notificationVerbs[kind], moment(tries[0].At))
			}
		}
	}
}

// checkUnasked checks that a missed run is not reported against an explicit list of events.
func (n deliveries) checkUnasked(x *execution) {
	if !x.missedUnasked {
		return
	}
	n.checks++
	if tries := n.tries[notificationKey{x.id, store.NotificationMissed, false}]; len(tries) > 0 {
		n.violation(tries[0].At, "a notification that execution %d of %s had missed its time was sent at %s, although the list of events excludes it",
			x.id, x.job.name, moment(tries[0].At))
	}
}

// notificationStuck reports an execution that is not expected to end by itself.
const notificationStuck = "stuck"

// notificationVerbs describes what each kind of notification reports.
var notificationVerbs = map[string]string{
	store.NotificationBefore: "started", store.NotificationAfter: "ended",
	notificationCorrected: "ended again", notificationStuck: "got stuck",
	store.NotificationMissed: "missed its time", store.NotificationSlow: "run too long",
}

// checkSlowReported checks that an execution is reported as slow if it runs longer than its job allows. A
// leader that did not see it start counts from when it took over.
func (n deliveries) checkSlowReported(x *execution) {
	if x.slowAfter == 0 || x.slow.happened() {
		return
	}
	n.checks++
	until := n.requiredUntil()
	if x.closed.happened() {
		until = min(until, x.closed.at)
	}
	if len(x.attempts) == 0 {
		return // the only one was withdrawn
	}
	begun := x.attempts[0].assigned.at
	if due := max(begun, n.Healed) + x.slowAfter + leaderWithin; due < until {
		n.violation(due, "execution %d of %s has run since %s, longer than %s, but was not reported as slow",
			x.id, x.job.name, moment(begun), x.slowAfter)
	}
}

// deliveredAt returns when a notification was first received, or a time after the end of the run.
func (n deliveries) deliveredAt(about notificationKey) time.Duration {
	for _, e := range n.tries[about] {
		if e.Had {
			return e.At
		}
	}
	return math.MaxInt64
}
