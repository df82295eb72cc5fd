package actors

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// maxNotices bounds the concurrent notifications. A host gets no more notifications at once than
	// remain free overall, and an address no more than remain free for its host. So slow receivers
	// never block the others.
	maxNotices = 64

	// noticePage is how many rows one query reads.
	noticePage = 256

	// noticePause is the delay before the second try, doubled for each further one up to
	// noticePauseMax.
	noticePause    = time.Second
	noticePauseMax = 5 * time.Minute

	// noticeTimeout is the timeout for an answer. Without it, receivers that never answer
	// could hold up all others.
	noticeTimeout = 10 * time.Second

	// noticeKept is how long a notification is retried: after that it is stale, and the outbox
	// must not grow forever because a receiver is gone.
	noticeKept = 24 * time.Hour

	// supersededKept is how long a notification is retried while a newer one about the same execution waits
	// for it, as the end waits for the start. It allows six tries.
	supersededKept = time.Minute

	// drainPause is how long the Notifier waits to repeat an unconfirmed Drained.
	drainPause = time.Second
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
	Err   string // "": it was
	Final bool   // with Err: retrying is pointless

	// Wait, with Err, means that no request was made, and none will be before it has passed; 0:
	// one was made, and the Notifier chooses the delay.
	Wait time.Duration
}

// NotificationDropped is emitted when a notification is given up.
type NotificationDropped struct {
	Notification *orrerypb.Notification
	Err          string // of the last try
}

// notifierWake is the Notifier's timer. An extra one is harmless.
type notifierWake struct{}

// Notifier runs on the leader and sends the notifications in the outbox, each at least once: a
// row is deleted after delivery, so if the leader fails in between, the next one sends it
// again.
//
//	row read ──▶ waiting ──ready──▶ sent ──NotifyDone ok──▶ done ──Drained applied──▶ gone
//
//	row read ──earlier notice pending──▶ held ──that one done──▶ waiting
//	waiting ──lane full──▶ parked ──lane free──▶ waiting
//	sent ──error, timeout──▶ waiting (after a backoff), or done if too old or final
//
// Each receiver is notified of an execution in order: missed, started, slow, ended. A notification is
// held until the previous one is delivered or given up. Receivers do not wait for each other.
//
// Each leadership reads every row once, by id: the cost of a new row does not depend on how many
// wait for a receiver that is gone.
type Notifier struct {
	env  Env
	port Notify

	term  uint64 // 0: idle
	clock actor.LeaderClock
	fresh bool // nothing was read in this leadership yet

	notices  map[uint64]*notice // rows that were read and still exist, by id
	last     uint64             // id of the last row read
	waiting  waitingNotices     // a heap by time
	sent     []*notice          // at most maxNotices
	done     []uint64           // to be drained
	lanes    map[string]*noticeLane
	previous map[noticeAbout]*notice // the latest pending notice about an execution, which holds back the next

	reading  uint64   // pending query; 0: none
	draining uint64   // pending Drained; 0: none
	drained  []uint64 // the rows in it
	ref      uint64   // of the latest query or command
	stop     func()
}

// notice is a row of the outbox and its progress.
type notice struct {
	row   *orrerypb.Notification
	lanes [2]string // of its receiver: the host, and the address
	step  noticeStep
	tries int

	// from depends on the step. It is the earliest time to send a waiting notice, the timeout of a sent notice, and the
	// time since which a held notice has been held.
	from  actor.Uptime
	until actor.Uptime // when the notice is given up; a step of the cluster's time does not move this
	gone  bool         // the state has dropped it
	next  *notice      // the next one about the execution, held until this one is done
}

type noticeStep uint8

const (
	noticeWaiting noticeStep = iota
	noticeParked
	noticeHeld
	noticeSent
	noticeDone
)

// noticeLane holds the notices for one host, or for one address.
type noticeLane struct {
	sent   int
	parked []*notice // ready, but the lane is full
}

// noticeAbout identifies an execution and one of its two receivers: the job's own, or the
// members'.
type noticeAbout struct {
	execution uint64
	own       bool
}

func noticeAboutOf(row *orrerypb.Notification) noticeAbout {
	return noticeAbout{row.GetExecution(), row.GetWebhook() != nil}
}

// lanesOf returns the host and address of a row's receiver. For the members' own webhooks, only
// their kind and the scope are known.
func lanesOf(row *orrerypb.Notification) [2]string {
	host, address := row.GetKind()+row.GetScope(), ""
	if hook := row.GetWebhook(); hook != nil {
		host, address = wire.ToWebhook(hook).Receiver(), hook.GetUrl()
	}
	return [2]string{host, host + " " + address}
}

// NewNotifier returns the Notifier of a server.
func NewNotifier(env Env, port Notify) *Notifier { return &Notifier{env: env, port: port} }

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
		n.notices = make(map[uint64]*notice)
		n.fresh = true
		n.lanes, n.previous = make(map[string]*noticeLane), make(map[noticeAbout]*notice)
		n.read()
	case LeadershipLost:
		n.reset()
	case ClockSet:
		n.clock.Clock = m.Clock
	case Happened:
		n.happened(m.Events)
	case NotificationsRead:
		n.rowsRead(m.Notifications)
	case SecretsRead:
		n.secretsRead(m)
	case NotifyDone:
		n.answered(m)
	case Proposed:
		n.drain(m.Fate == FateApplied)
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
		return m.Ref != n.reading
	case Proposed:
		return m.Ref != n.draining
	case SecretsRead:
		return !n.isSent(m.Ref)
	case NotifyDone:
		return !n.isSent(m.ID)
	case LeadershipLost:
		return m.Term != n.term
	case Happened, notifierWake:
		return n.term == 0
	}
	return false
}

// isSent reports whether a notice is being sent.
func (n *Notifier) isSent(id uint64) bool {
	notice := n.notices[id]
	return notice != nil && notice.step == noticeSent
}

// reset discards everything: notifications that were sent but not drained are repeated by the
// next leader.
func (n *Notifier) reset() {
	n.stopTimer()
	*n = Notifier{env: n.env, port: n.port, ref: n.ref}
}

func (n *Notifier) stopTimer() {
	if n.stop != nil {
		n.stop()
		n.stop = nil
	}
}

// happened reads new rows, and forgets dropped ones.
func (n *Notifier) happened(events []*orrerypb.Event) {
	added := false
	for _, e := range events {
		switch e.GetKind() {
		case store.EventAttemptAssigned, store.EventExecutionClosed,
			store.EventMissed, store.EventSlow, store.EventLate, attention.EventStuck, gate.EventAsked:
			added = true
		case store.EventNotificationDropped:
			n.evicted(e.GetNotification())
		}
	}
	if added {
		n.read()
	}
}

// evicted abandons a row that the state dropped. If it is being sent, it is not retried.
func (n *Notifier) evicted(id uint64) {
	notice := n.notices[id]
	if notice == nil || notice.step == noticeDone {
		return
	}
	notice.gone = true // it is skipped wherever it waits
	if notice.step != noticeSent {
		n.env.Emit(NotificationDropped{Notification: notice.row, Err: "more notifications wait than are kept"})
		delete(n.notices, id)
		n.releaseNext(notice)
	}
}

// read requests the rows after those already read.
func (n *Notifier) read() {
	if n.reading != 0 {
		return
	}
	n.ref++
	n.reading = n.ref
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
		fresh := &notice{row: row, lanes: lanesOf(row), from: actor.UptimeOf(n.env)}
		age := max(0, n.clock.Now().Sub(wire.Time(row.GetAtNs())))
		fresh.until = fresh.from.Add(noticeKept - age)
		n.notices[row.GetId()] = fresh
		n.last = row.GetId()
		held := n.hold(fresh)
		switch row.GetKind() {
		case store.NotificationMissed, store.NotificationBefore, store.NotificationSlow, attention.EventStuck:
			n.previous[noticeAboutOf(row)] = fresh
		case store.NotificationAfter:
			outcome := orrery.Outcome(row.GetOutcome())
			if outcome == orrery.OutcomeLost || outcome == orrery.OutcomeFailed {
				n.previous[noticeAboutOf(row)] = fresh // a member that comes back may correct it
			}
		}
		if !held {
			heap.Push(&n.waiting, fresh)
		}
	}
	n.work()
	if len(rows) == noticePage {
		n.read()
	}
}

// hold holds a notice until the previous one about the execution is done, and shortens that one's
// retries.
func (n *Notifier) hold(next *notice) bool {
	previous := n.previous[noticeAboutOf(next.row)]
	if previous == nil || n.env.Knob(KnobTellEndEarly) {
		return false
	}
	previous.next = next
	next.step = noticeHeld
	if last := next.from.Add(supersededKept); previous.step == noticeWaiting && previous.from > last {
		previous.from = last
		heap.Init(&n.waiting)
	}
	return true
}

// releaseNext releases the notice that was held for one that is done.
func (n *Notifier) releaseNext(previous *notice) {
	if about := noticeAboutOf(previous.row); n.previous[about] == previous {
		delete(n.previous, about)
	}
	if next := previous.next; next != nil && !next.gone {
		n.wait(next, actor.UptimeOf(n.env))
	}
	previous.next = nil
}

// wait schedules a notice for sending.
func (n *Notifier) wait(notice *notice, from actor.Uptime) {
	notice.step = noticeWaiting
	notice.from = from
	heap.Push(&n.waiting, notice)
}

// work sends what is ready, drains what is done, and sets the timer for the rest.
func (n *Notifier) work() {
	now := actor.UptimeOf(n.env)
	for _, notice := range slices.Clone(n.sent) {
		if notice.from <= now {
			n.env.Emit(ProbeNoticeSilent)
			n.failed(notice, NotifyDone{Err: "no answer"})
		}
	}
	for len(n.waiting) > 0 && n.waiting[0].from <= now {
		if len(n.sent) == maxNotices {
			n.env.Emit(ProbeNoticesFull)
			break
		}
		if next := heap.Pop(&n.waiting).(*notice); next.gone {
			n.unpark(next, 1)
		} else {
			n.sendOrPark(next, now)
		}
	}
	n.startDrain()
	n.stopTimer()
	if next := n.next(); next != 0 {
		n.stop = n.env.After(next.Sub(now), notifierWake{})
	}
}

// sendOrPark sends a notice, unless its host or address already has its share of what is sent.
func (n *Notifier) sendOrPark(notice *notice, now actor.Uptime) {
	free := maxNotices - len(n.sent)
	for _, name := range notice.lanes {
		lane := n.lanes[name]
		if lane == nil {
			lane = &noticeLane{}
			n.lanes[name] = lane
		}
		if free -= lane.sent; free <= 0 {
			notice.step = noticeParked
			lane.parked = append(lane.parked, notice)
			return
		}
	}
	for _, name := range notice.lanes {
		n.lanes[name].sent++
	}
	n.send(notice, now)
}

func (n *Notifier) send(notice *notice, now actor.Uptime) {
	notice.step = noticeSent
	notice.from = now.Add(noticeTimeout)
	notice.tries++
	n.sent = append(n.sent, notice)
	if n.env.Knob(KnobDrainBeforeEffect) {
		n.end(notice)
	}
	if names := wire.ToWebhook(notice.row.GetWebhook()).SecretNames(); len(names) > 0 {
		n.env.Send(Address{Actor: StoreName}, ReadSecrets{
			ReplyTo: NotifierName,
			Ref:     notice.row.GetId(),
			Names:   names,
			Admin:   notice.row.GetAdmin(),
			Scope:   notice.row.GetScope(),
		})
		return
	}
	n.port.Notify(notice.row)
}

// secretsRead sends a notice whose webhook uses secrets. The stored row does not keep them, so
// each retry uses their current values.
func (n *Notifier) secretsRead(m SecretsRead) {
	row := proto.CloneOf(n.notices[m.Ref].row)
	row.Secrets = m.Sealed
	n.port.Notify(row)
}

// next returns when there is something to do again, or 0.
func (n *Notifier) next() (next actor.Uptime) {
	for _, notice := range n.sent {
		next = soonest(next, notice.from)
	}
	if len(n.waiting) > 0 && len(n.sent) < maxNotices {
		next = soonest(next, n.waiting[0].from)
	}
	return next
}

// answered handles the result of a notification.
func (n *Notifier) answered(m NotifyDone) {
	notice := n.notices[m.ID]
	if m.Err != "" {
		n.failed(notice, m)
	} else {
		n.end(notice)
	}
	n.work()
}

// failed schedules a retry, or gives up.
func (n *Notifier) failed(notice *notice, m NotifyDone) {
	left := notice.until.Sub(actor.UptimeOf(n.env))
	if next := notice.next; next != nil {
		left = min(left, next.from.Add(supersededKept).Sub(actor.UptimeOf(n.env)))
	}
	if m.Final || notice.gone || left <= 0 {
		n.env.Emit(NotificationDropped{Notification: notice.row, Err: m.Err})
		n.end(notice)
		return
	}
	n.env.Emit(ProbeNoticeFailed)
	n.freeLanes(notice)
	pause := noticeBackoff(notice.tries)
	if m.Wait > 0 {
		notice.tries--
		pause = min(m.Wait, noticePauseMax)
	}
	n.wait(notice, actor.UptimeOf(n.env).Add(min(pause, left)))
}

// end schedules a row for deletion, after it was delivered or given up.
func (n *Notifier) end(notice *notice) {
	n.freeLanes(notice)
	notice.step = noticeDone
	n.done = append(n.done, notice.row.GetId())
	n.releaseNext(notice)
}

// freeLanes frees a notice's place in its lanes. It unparks two notices per lane, so that a receiver's
// share can grow again.
func (n *Notifier) freeLanes(notice *notice) {
	if i := slices.Index(n.sent, notice); i >= 0 {
		n.sent = slices.Delete(n.sent, i, i+1)
		for _, name := range notice.lanes {
			n.lanes[name].sent--
		}
		n.unpark(notice, 2)
	}
}

// unpark retries count notices that are parked in each lane of a notice that is gone. Dropped notices do not count.
func (n *Notifier) unpark(gone *notice, count int) {
	for _, name := range gone.lanes {
		lane := n.lanes[name]
		for i := 0; lane != nil && i < count && len(lane.parked) > 0; i++ {
			parked := lane.parked[0]
			lane.parked = lane.parked[1:]
			if parked.gone {
				n.unpark(parked, 1)
			} else {
				n.wait(parked, parked.from)
			}
		}
		if lane != nil && lane.sent == 0 && len(lane.parked) == 0 {
			delete(n.lanes, name)
		}
	}
}

// soonest returns the earlier of two times; the first may be unset.
func soonest(a, b actor.Uptime) actor.Uptime {
	if a == 0 {
		return b
	}
	return min(a, b)
}

// noticeBackoff returns the delay after the given number of tries.
func noticeBackoff(tries int) time.Duration {
	return min(noticePause<<min(tries-1, 20), noticePauseMax)
}

// startDrain deletes finished rows, unless a deletion is pending.
func (n *Notifier) startDrain() {
	if n.draining != 0 || len(n.done) == 0 {
		return
	}
	n.drained = n.done
	n.done = nil
	n.ref++
	n.draining = n.ref
	n.env.Send(Address{Actor: ProposerName}, Propose{
		ReplyTo: NotifierName, Ref: n.draining, Term: n.term,
		Command: &orrerypb.Command{
			AtNs: wire.Nanos(n.clock.Now()),
			Body: &orrerypb.Command_Drained{Drained: &orrerypb.Drained{Notification: n.drained}},
		},
	})
}

// drain handles the outcome of a Drained: the rows are deleted, or the command is repeated.
func (n *Notifier) drain(applied bool) {
	n.draining = 0
	drained := n.drained
	n.drained = nil
	if !applied {
		n.env.Emit(ProbeDrainLost)
		n.done = append(drained, n.done...)
		n.stopTimer()
		n.stop = n.env.After(drainPause, notifierWake{})
		return
	}
	for _, id := range drained {
		delete(n.notices, id)
	}
	n.work()
}

// waitingNotices is a heap by time, then by row id.
type waitingNotices []*notice

func (w waitingNotices) Len() int { return len(w) }
func (w waitingNotices) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(w[i].from, w[j].from), cmp.Compare(w[i].row.GetId(), w[j].row.GetId())) < 0
}
func (w waitingNotices) Swap(i, j int) { w[i], w[j] = w[j], w[i] }
func (w *waitingNotices) Push(x any)   { *w = append(*w, x.(*notice)) }

func (w *waitingNotices) Pop() any {
	last := len(*w) - 1
	top := (*w)[last]
	(*w)[last] = nil // release it
	*w = (*w)[:last]
	return top
}
