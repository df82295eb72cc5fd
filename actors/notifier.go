package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/delivery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/message"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// noticePage is how many rows one query reads.
	noticePage = 256

	// The Notifier repeats an unconfirmed Drained after firstDrainPause, which is short because receivers wait for it. The
	// pause is doubled up to drainPause.
	firstDrainPause, drainPause = 20 * time.Millisecond, time.Second
)

// Notify is the interface for sending notifications, such as webhooks and mail. It answers with
// NotifyDone to the Notifier.
//
// It may take any time, never answer, or report a failure although the notification was
// delivered.
type Notify interface {
	// Notify sends a notification, which is shared and must not be modified; it contains the
	// sealed values of the secrets in its webhook.
	Notify(n *orrerypb.Notification)
}

// NotifyDone reports that a notification was delivered, or why not.
type NotifyDone struct {
	ID    uint64
	Try   uint64 // from the notification's Delivery; 0: the try of that ID which is under way
	Err   string // "": it was
	Final bool   // with Err: retrying is pointless

	// Wait, with Err, is how long the receiver must be left alone; 0: the Notifier chooses the delay.
	Wait time.Duration
}

// NotificationDropped is emitted when a notification is given up for one of its receivers.
type NotificationDropped struct {
	Notification *orrerypb.Notification
	Err          string // of the last try
}

// notifierWake is the Notifier's timer. An extra one is harmless.
type notifierWake struct{}

// Notifier runs on the leader and sends the notifications in the outbox, each at least once to each of its receivers. The
// state records a delivery after it has happened, so if the leader fails in between, the next one sends it again.
//
//	row read ──▶ routed ──▶ waiting ──its turn──▶ sent ──NotifyDone ok──▶ settled ──Drained applied──▶ recorded
//
//	sent ──error, timeout──▶ waiting (after a backoff), or settled if too old or final
//
// Each receiver gets a job's notifications in order, and none waits for another receiver. Package delivery has those rules.
//
// Each leadership reads every row once, by id: the cost of a new row does not depend on how many
// wait for a receiver that is gone.
type Notifier struct {
	env  Env
	port Notify

	term   uint64 // 0: idle
	clock  actor.LeaderClock
	queues *delivery.Queues
	fresh  bool   // nothing was read in this leadership yet
	last   uint64 // id of the last row read

	reading   uint64        // pending query of rows; 0: none
	draining  uint64        // pending Drained; 0: none
	pause     time.Duration // after the latest Drained, if that was not confirmed
	drainFrom actor.Uptime  // the end of that pause
	ref       uint64        // of the latest query or command
	stop      func()
}

// NewNotifier returns the Notifier of a server.
func NewNotifier(env Env, port Notify) *Notifier {
	return &Notifier{env: env, port: port, queues: delivery.New(env, 0)}
}

// Receive handles one message.
func (n *Notifier) Receive(msg any) {
	if n.stale(msg) {
		return
	}
	switch m := msg.(type) {
	case Start:
	case LeadershipGained:
		n.reset()
		n.term = m.Term
		n.clock = actor.NewLeaderClock(n.env, m)
		n.fresh = true
		n.read()
	case LeadershipLost:
		n.reset()
	case ClockSet:
		n.clock.Clock = m.Clock
	case Happened:
		n.happened(m.Events)
	case NotificationsRead:
		if m.Ref == n.reading {
			n.rowsRead(m.Notifications)
		} else {
			n.rowReread(m)
		}
	case SecretsRead:
		n.secretsRead(m)
	case JobRead:
		n.jobRead(m)
	case message.Routed:
		n.routed(m)
	case NotifyDone:
		n.answered(n.sentFor(m), m)
		n.work()
	case Proposed:
		n.drained(m.Fate == FateApplied)
	case notifierWake:
		n.work()
	default:
		actor.Unexpected(NotifierName, msg)
	}
}

// stale reports whether the message answers a past query.
func (n *Notifier) stale(msg any) bool {
	switch m := msg.(type) {
	case NotificationsRead:
		return m.Ref != n.reading && n.queues.Awaiting(m.Ref) == nil
	case Proposed:
		return m.Ref != n.draining
	case SecretsRead:
		return n.queues.UnderWay(m.Ref) == nil
	case message.Routed:
		return n.queues.UnderWay(m.Try) == nil
	case NotifyDone:
		return n.sentFor(m) == nil
	case LeadershipLost:
		return m.Term != n.term
	case Happened, JobRead, notifierWake:
		return n.term == 0
	}
	return false
}

// sentFor returns the message under way that a result is about, or nil.
func (n *Notifier) sentFor(m NotifyDone) *delivery.Message {
	if m.Try == 0 {
		return n.queues.UnderWayWith(m.ID)
	}
	return n.queues.UnderWay(m.Try)
}

// reset discards everything: notifications that were sent but not recorded are repeated by the
// next leader.
func (n *Notifier) reset() {
	n.stopTimer()
	*n = Notifier{env: n.env, port: n.port, ref: n.ref, queues: delivery.New(n.env, n.queues.LastTry())}
}

func (n *Notifier) stopTimer() {
	if n.stop != nil {
		n.stop()
		n.stop = nil
	}
}

func (n *Notifier) newRef() uint64 {
	n.ref++
	return n.ref
}

// happened reads new rows, and forgets dropped ones.
func (n *Notifier) happened(events []*orrerypb.Event) {
	added, evicted := false, false
	for _, e := range events {
		switch e.GetKind() {
		case store.EventAttemptAssigned, store.EventExecutionClosed,
			store.EventMissed, store.EventSlow, store.EventLate, attention.EventStuck, gate.EventAsked:
			added = true
		case store.EventNotificationDropped:
			evicted = true
			n.queues.Evict(e.GetNotification())
		}
	}
	if evicted {
		n.work()
	}
	if added {
		n.read()
	}
}

// read requests the rows after those already read.
func (n *Notifier) read() {
	if n.reading != 0 {
		return
	}
	n.reading = n.newRef()
	n.env.Send(Address{Actor: StoreName}, ReadNotifications{
		ReplyTo: NotifierName, Ref: n.reading, After: n.last, Limit: noticePage,
	})
}

func (n *Notifier) rowsRead(rows []*orrerypb.Notification) {
	n.reading = 0
	if n.fresh && len(rows) > 0 {
		n.env.Emit(ProbeNoticesLeft)
	}
	n.fresh = false
	for _, row := range rows {
		n.queues.Add(row, max(0, n.clock.Now().Sub(wire.Time(row.GetAtNs()))))
		n.last = row.GetId()
	}
	n.work()
	if len(rows) == noticePage {
		n.read()
	}
}

// routed queues a row for its receivers.
func (n *Notifier) routed(m message.Routed) {
	n.queues.Routed(n.queues.UnderWay(m.Try), m)
	n.work()
}

// work sends what is ready, records what is settled, and sets the timer for the rest.
func (n *Notifier) work() {
	for m := n.queues.Overdue(); m != nil; m = n.queues.Overdue() {
		n.env.Emit(ProbeNoticeSilent)
		n.answered(m, NotifyDone{Err: "no answer"})
	}
	n.drain() // what needs no command frees its line at once
	for m := n.queues.Next(); m != nil; m = n.queues.Next() {
		n.reportDropped()
		if n.queues.MayBeOutdated(m) {
			n.env.Send(Address{Actor: StoreName}, ReadJob{ReplyTo: NotifierName, Ref: m.Try(), UID: m.UID()})
		} else {
			n.send(m)
		}
	}
	n.reportDropped()
	n.drain()
	if n.queues.IsFull() {
		n.env.Emit(ProbeNoticesFull)
	}
	n.setTimer()
}

func (n *Notifier) reportDropped() {
	for _, dropped := range n.queues.TakeDropped() {
		n.env.Emit(NotificationDropped{Notification: dropped.Row, Err: dropped.Err})
		if dropped.Row.GetKind() == store.NotificationBefore {
			n.env.Emit(probeStartDropped)
		}
	}
}

func (n *Notifier) setTimer() {
	n.stopTimer()
	now, next := actor.UptimeOf(n.env), n.queues.Wake()
	if n.drainFrom > now {
		next = soonest(next, n.drainFrom)
	}
	if next != 0 {
		n.stop = n.env.After(next.Sub(now), notifierWake{})
	}
}

// soonest returns the earlier of two times; the first may be unset.
func soonest(a, b actor.Uptime) actor.Uptime {
	if a == 0 {
		return b
	}
	return min(a, b)
}

func (n *Notifier) send(m *delivery.Message) {
	row := m.Row()
	if n.env.Knob(KnobDrainBeforeEffect) {
		n.queues.Delivered(m)
	}
	names := wire.ToWebhook(row.GetWebhook()).SecretNames()
	if len(names) == 0 {
		n.port.Notify(row)
		return
	}
	n.env.Send(Address{Actor: StoreName}, ReadSecrets{
		ReplyTo: NotifierName, Ref: m.Try(), Names: names, Admin: row.GetAdmin(), Scope: row.GetScope(),
	})
}

// secretsRead sends a message whose webhook uses secrets. The stored row does not keep them, so
// each retry uses their current values.
func (n *Notifier) secretsRead(m SecretsRead) {
	row := n.queues.UnderWay(m.Ref).Row()
	row.Secrets = m.Sealed
	n.port.Notify(row)
}

// answered handles the result of a message.
func (n *Notifier) answered(m *delivery.Message, result NotifyDone) {
	switch {
	case result.Err == "":
		n.queues.Delivered(m)
	case result.Final:
		n.queues.Refused(m, result.Err)
	case n.queues.Failed(m, result.Err, result.Wait):
		n.env.Emit(ProbeNoticeFailed)
		for _, uid := range m.Suspects() {
			n.env.Send(Address{Actor: StoreName}, ReadJob{ReplyTo: NotifierName, UID: uid})
		}
	}
}

// jobRead gives the current webhooks of a job to its notifications that have had to wait. Its Ref is the try of the message
// that waits for it, if there is one.
func (n *Notifier) jobRead(read JobRead) {
	notify := read.Record.GetJob().GetNotify()
	current := delivery.Webhooks{
		Before: notify.GetBefore(), After: notify.GetAfter(),
		Admin: read.Record.GetAdmin(), Scope: read.State.GetScope(),
	}
	m := n.queues.UnderWay(read.Ref)
	switch {
	case m == nil:
		n.queues.Correct(read.Record.GetUid(), current)
	case read.Record.GetUid() != m.UID(): // the job is deleted
		m.Query = n.newRef()
		n.env.Send(Address{Actor: StoreName}, ReadNotifications{
			ReplyTo: NotifierName, Ref: m.Query, After: m.ID() - 1, Limit: 1,
		})
	case !n.queues.Recall(m, current):
		n.send(m)
	}
	n.work()
}

// rowReread gives the last webhook of a deleted job to its notifications that have had to wait.
func (n *Notifier) rowReread(read NotificationsRead) {
	m, rows := n.queues.Awaiting(read.Ref), read.Notifications
	m.Query = 0
	isStored := len(rows) > 0 && rows[0].GetId() == m.ID()
	if !isStored || !n.queues.RecallBy(m, rows[0]) {
		n.send(m)
	}
	n.work()
}

// drain has the state record what is settled, unless it must wait for an answer or a pause.
func (n *Notifier) drain() {
	if n.draining != 0 || n.drainFrom > actor.UptimeOf(n.env) {
		return
	}
	command := n.queues.Record()
	if command == nil {
		return
	}
	n.draining = n.newRef()
	n.env.Send(Address{Actor: ProposerName}, Propose{
		ReplyTo: NotifierName, Ref: n.draining, Term: n.term,
		Command: &orrerypb.Command{AtNs: wire.Nanos(n.clock.Now()), Body: &orrerypb.Command_Drained{Drained: command}},
	})
}

// drained handles the fate of a Drained. One that is not confirmed is repeated after a pause.
func (n *Notifier) drained(isApplied bool) {
	n.draining = 0
	n.queues.Recorded(isApplied)
	if isApplied {
		n.pause = 0
	} else {
		n.env.Emit(ProbeDrainLost)
		n.pause = min(max(2*n.pause, firstDrainPause), drainPause)
		n.drainFrom = actor.UptimeOf(n.env).Add(n.pause)
	}
	n.work()
}
