package promise

import (
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store"
)

// notificationKey identifies a notification, which may be tried several times.
type notificationKey struct {
	execution execution.ID
	kind      string
	own       bool
}

// notified compares the outbox with the notifications that were received. Each requested notification must reach each of its
// receivers at least once, those of one execution in order, and may leave the outbox only after that. A monitor gets all ends
// of a job in order. While a receiver fails, it is retried with exponential back-off. If a start cannot be
// delivered, it is dropped a while after the next notification is due.
func notified(t *checker) {
	subjects := slices.Concat(t.ledger().executions, t.ledger().gaps)
	newDeliveries(t, false).check(subjects)
	if t.Monitored {
		n := newDeliveries(t, true)
		n.check(subjects)
		n.checkEndsInOrder(subjects)
	}
}

// deliveries has the notifications that were sent to the webhooks, or to the monitor.
type deliveries struct {
	*checker
	isMonitor bool
	delivered map[uint64]*Effect         // first, by the row in the outbox
	of        map[uint64]notificationKey // likewise
	tries     map[notificationKey][]*Effect
	failures  map[bool][]time.Duration            // of all tries, by whether they went to a job's own webhook
	former    map[notificationKey]notificationKey // the one that the same receiver must get before it
	followed  map[notificationKey]time.Duration   // since when the next one to the same receiver is required
	displaced map[uint64]bool                     // rows that a full outbox has dropped
}

func newDeliveries(t *checker, isMonitor bool) deliveries {
	n := deliveries{
		checker:   t,
		isMonitor: isMonitor,
		delivered: map[uint64]*Effect{},
		of:        map[uint64]notificationKey{},
		tries:     map[notificationKey][]*Effect{},
		failures:  map[bool][]time.Duration{},
		former:    map[notificationKey]notificationKey{},
		followed:  map[notificationKey]time.Duration{},
		displaced: map[uint64]bool{},
	}
	for i := range t.Effects {
		e := &t.Effects[i]
		n.of[e.ID] = e.key()
		if e.Monitor != isMonitor {
			continue
		}
		if e.Had && n.delivered[e.ID] == nil {
			n.delivered[e.ID] = e
		}
		if e.Failed || !e.Had {
			n.failures[e.Own] = append(n.failures[e.Own], e.At)
		}
		n.tries[e.key()] = append(n.tries[e.key()], e)
	}
	return n
}

func (n deliveries) check(subjects []*executionFacts) {
	for _, x := range subjects {
		n.order(x)
	}
	if n.Opening != nil {
		n.orderEarlier()
	}
	for i := range n.Commits {
		if c := &n.Commits[i]; admitted(c) {
			n.checkDrained(c)
		}
	}
	for _, x := range subjects {
		for _, owed := range x.notifications {
			if !x.outboxFull && !(owed.own && n.isMonitor) {
				n.checkDelivered(x, owed)
			}
		}
		if !n.isMonitor {
			n.checkSlowReported(x)
			n.checkUnwanted(x)
			n.checkUnasked(x)
			n.checkNotRestated(x)
		}
	}
}

// checkEndsInOrder checks that a monitor does not first hear of an end when it has heard of a later one of the job,
// unless the job has many newer notifications.
func (n deliveries) checkEndsInOrder(subjects []*executionFacts) {
	byID := map[execution.ID]*executionFacts{}
	for _, x := range subjects {
		byID[x.id] = x
	}
	newest := map[*jobFacts]*Effect{}
	for i := range n.Effects {
		e := &n.Effects[i]
		x := byID[e.Execution]
		if n.delivered[e.ID] != e || e.key().kind != store.NotificationAfter || x == nil || n.displaced[e.ID] {
			continue
		}
		j := x.job
		n.checks++
		switch later := newest[j]; {
		case later == nil || later.ID < e.ID:
			newest[j] = e
		case followers(subjects, x, e.At) < inOrder:
			n.violation(e.At, "the monitor heard at %s that execution %d of %s had ended, after the later end of execution %d",
				moment(e.At), e.Execution, j.name, later.Execution)
		}
	}
}

// inOrder is how many of a job's newest notifications must arrive in order.
const inOrder = 100

// followers counts the members' notifications about an execution's job, from the end of that execution until a time.
func followers(subjects []*executionFacts, ended *executionFacts, until time.Duration) (count int) {
	for _, x := range subjects {
		for _, owed := range x.notifications {
			if x.job == ended.job && !owed.own && ended.closed.at <= owed.since && owed.since <= until {
				count++
			}
		}
	}
	return count
}

// order determines the order of an execution's notifications.
func (n deliveries) order(x *executionFacts) {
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

// orderEarlier notes since when more waits behind the starts of the executions from before a break, which the ledger
// does not follow. That is since the log has called one slow or ended, if it was still open at the break or has more in
// the outbox. The log may not show an end that a restore has written, so the break counts at the latest.
func (n deliveries) orderEarlier() {
	mayBeFollowed := map[notificationKey]bool{}
	for _, id := range n.Opening.Open {
		mayBeFollowed[notificationKey{id, store.NotificationBefore, false}] = true
		mayBeFollowed[notificationKey{id, store.NotificationBefore, true}] = true
	}
	starts := map[notificationKey]bool{}
	for _, about := range n.of {
		starts[about] = true
	}
	for _, row := range n.Opening.outbox {
		start := notificationKey{execution.ID(row.GetExecution()), store.NotificationBefore, row.GetWebhook() != nil}
		switch kind := row.GetKind(); {
		case kind == store.NotificationBefore:
			n.of[row.GetId()] = start
			starts[start] = true
		case kind != store.NotificationMissed && starts[start]:
			mayBeFollowed[start] = true
			n.followed[start] = n.Opening.At
		}
	}
	for _, c := range slices.Concat(n.earlier, n.Commits) {
		for _, e := range c.Events {
			if e.GetKind() != store.EventExecutionClosed && e.GetKind() != store.EventSlow {
				continue
			}
			for _, own := range []bool{false, true} {
				start := notificationKey{execution.ID(e.GetExecution()), store.NotificationBefore, own}
				since, isFollowed := n.followed[start]
				if starts[start] && mayBeFollowed[start] && (!isFollowed || c.At < since) {
					n.followed[start] = c.At
				}
			}
		}
	}
}

// startKept is how long the Notifier keeps trying to report that an execution has started,
// when there is more to report about it.
const startKept = time.Minute

// clockError is how much earlier that ends on a leader whose clock runs a tenth too fast.
const clockError = startKept / 10

// givenUp reports whether an undelivered start may have been given up by a given time. It must have been tried, or have waited
// for a receiver that failed.
func (n deliveries) givenUp(former notificationKey, by time.Duration) bool {
	since, followed := n.followed[former]
	hasFailed := func(at time.Duration) bool { return since-answerWithin <= at && at <= by }
	return followed && former.kind == store.NotificationBefore && by >= since+startKept-clockError &&
		(len(n.tries[former]) > 0 || slices.ContainsFunc(n.failures[former.own], hasFailed))
}

// checkDrained checks that a notification removed from the outbox had been received by then.
func (n deliveries) checkDrained(c *Commit) {
	for _, e := range c.Events {
		if e.GetKind() == store.EventNotificationDropped {
			n.displaced[e.GetNotification()] = true
		}
	}
	for _, command := range c.Entry.GetCommands() {
		for _, id := range command.GetDrained().GetNotification() {
			if n.isMonitor && n.of[id].own {
				continue
			}
			n.checks++
			if e := n.delivered[id]; (e == nil || e.At > c.At) && !n.displaced[id] && !n.mayBeGivenUp(id, c.At) {
				n.violation(c.At, "notification %d left the outbox at %s, before it was received", id, moment(c.At))
			}
		}
	}
}

// mayBeGivenUp reports whether a row of the outbox may have been dropped by a given time. If the row was never sent, the judge
// does not know what it is about. It then accepts the drop if any unsent notification of a start may have been dropped.
func (n deliveries) mayBeGivenUp(id uint64, by time.Duration) bool {
	if about, isKnown := n.of[id]; isKnown {
		return n.givenUp(about, by)
	}
	for about := range n.followed {
		if len(n.tries[about]) == 0 && n.givenUp(about, by) {
			return true
		}
	}
	return false
}

// answerWithin is how long the Notifier waits for an answer, and firstPause and lastPause bound its pauses after a
// failure. leaderWithin is how soon after the last fault there is a leader that has given up unresponsive
// receivers and read the outbox.
const (
	answerWithin = 10 * time.Second
	firstPause   = time.Second
	lastPause    = time.Minute
	leaderWithin = 20*time.Second + answerWithin
)

// checkDelivered checks that a notification was received in the right order, and as soon as the earlier
// tries allow.
func (n deliveries) checkDelivered(x *executionFacts, owed requiredNotification) {
	n.checks++
	about, who := notificationKey{x.id, owed.kind, owed.own}, "the members' webhook"
	if owed.own {
		who = "the job's webhook"
	} else if n.isMonitor {
		who = "the monitor"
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
	if n.deliveredAt(about) != math.MaxInt64 || n.givenUp(about, n.End) {
		return
	}
	last = max(last, n.Healed)
	if failures := n.failures[owed.own]; len(failures) > 0 { // it may wait behind another notification
		last = max(last, slices.Max(failures)+answerWithin+min(firstPause<<min(len(failures)-1, 20), lastPause))
	}
	if last+leaderWithin > n.requiredUntil() {
		return
	}
	n.violation(owed.since, "execution %d of %s %s at %s, but %s was never notified, in %d tries; the run ended at %s",
		x.id, x.job.name, notificationVerbs[owed.kind], moment(owed.since), who, len(tries), moment(n.End))
}

// checkUnwanted checks that no start or end is reported that the job's notify.on excludes.
func (n deliveries) checkUnwanted(x *executionFacts) {
	if x.version == nil || x.version.def.Notify.On == job.NotifyDefault {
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
func (n deliveries) checkUnasked(x *executionFacts) {
	if !x.missedUnasked {
		return
	}
	n.checks++
	if tries := n.tries[notificationKey{x.id, store.NotificationMissed, false}]; len(tries) > 0 {
		n.violation(tries[0].At, "a notification that execution %d of %s had missed its time was sent at %s, although the list of events excludes it",
			x.id, x.job.name, moment(tries[0].At))
	}
}

// checkNotRestated checks that marking some items as done does not report the failure of the others again.
func (n deliveries) checkNotRestated(x *executionFacts) {
	if !x.restatesFailure {
		return
	}
	n.checks++
	for _, own := range []bool{true, false} {
		if tries := n.tries[notificationKey{x.id, store.NotificationAfter, own}]; len(tries) > 0 {
			n.violation(tries[0].At, "a notification that execution %d of %s had failed was sent at %s, although that repair ran nothing",
				x.id, x.job.name, moment(tries[0].At))
		}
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
func (n deliveries) checkSlowReported(x *executionFacts) {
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
