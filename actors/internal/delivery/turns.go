package delivery

import (
	"cmp"
	"container/heap"
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/message"
)

// Lines take turns at their receiver, receivers at their host, and hosts at the port. Each is put into the queue for its turn
// when it may have something to send, and is checked again when the turn comes.

const (
	// MaxSent bounds the messages under way. A host gets no more of them than remain free, so slow hosts leave room for others.
	MaxSent = 64

	// MaxPerReceiver bounds the unrecorded messages of a program that works.
	MaxPerReceiver = 16

	// InOrder is how many of the newest deliveries of a line are sent one at a time. Older ones may be sent side by side, or a
	// busy job would fill the outbox. A receiver still gets the newest last.
	InOrder = 100
)

// line is a queue of one receiver. It has one job's deliveries, which are sent in order, or those that become one summary.
type line struct {
	receiver *receiver
	name     string
	waiting  []*delivery // by the ids of their rows; also those that are under way

	failures int          // in a row
	err      string       // the latest of them
	from     actor.Uptime // nothing is sent earlier
	alarm    actor.Uptime // for which its alarm is set
	isQueued bool         // for its turn
	busy     int          // its messages that are not recorded yet
}

// next returns the delivery that a line may send now, or nil. A line that waits for a start is
// reviewed when that is closed.
func (l *line) next() *delivery {
	candidates := 0
	if l.busy == 0 {
		candidates = 1
	}
	if l.failures == 0 && l.receiver.id != toPort.Receiver { // rows are routed in order
		candidates = max(candidates, min(len(l.waiting)-InOrder, MaxSent))
	}
	for _, d := range l.waiting[:min(candidates, len(l.waiting))] {
		if !d.isSent && d.start == nil {
			return d
		}
	}
	return nil
}

// isFailing reports whether the latest request for the line, or to its receiver, has failed.
func (l *line) isFailing() bool { return l.failures > 0 || l.receiver.failures > 0 }

func (l *line) find(d *delivery) int {
	at, _ := slices.BinarySearchFunc(l.waiting, d, byRow)
	return at
}

func byRow(a, b *delivery) int { return cmp.Compare(a.id(), b.id()) }

func (l *line) insert(d *delivery) { l.waiting = slices.Insert(l.waiting, l.find(d), d) }

func (l *line) remove(d *delivery) {
	if at := l.find(d); at > 0 {
		l.waiting = slices.Delete(l.waiting, at, at+1)
		return
	}
	l.waiting[0] = nil // release it
	l.waiting = l.waiting[1:]
	if l.failures > 0 { // the next delivery has not earned the delay
		l.failures = 0
		l.from = 0
	}
}

// receiver is one address, while it has lines.
type receiver struct {
	id       string
	host     *host
	isPeople bool
	lines    map[string]*line

	untried, failed []*line // that wait for their turn
	busy            int     // its messages that are not recorded yet
	isQueued        bool    // for its turn

	failures int          // in a row
	err      string       // the latest of them
	from     actor.Uptime // the end of its pause
}

// room returns how many more messages the receiver may get at once.
func (r *receiver) room() int {
	if r.isPeople || r.failures >= FailuresUntilPause {
		return 1 - r.busy
	}
	return MaxPerReceiver - r.busy
}

// nextLine removes and returns the line whose turn it is, or nil. While the receiver fails, untried lines go first: it may
// only refuse the others.
func (r *receiver) nextLine() *line {
	queue := &r.failed
	if len(r.untried) > 0 && (r.failures > 0 || len(r.failed) == 0) {
		queue = &r.untried
	}
	if len(*queue) == 0 {
		return nil
	}
	l := (*queue)[0]
	*queue = (*queue)[1:]
	l.isQueued = false
	return l
}

// host is a server of receivers, while it has some.
type host struct {
	name      string
	receivers int
	sent      int
	queued    []*receiver // that wait for their turn
}

// line returns a line of a receiver, and creates what is missing.
func (q *Queues) line(route message.Route, name string) *line {
	r := q.receivers[route.Receiver]
	if r == nil {
		if q.hosts[route.Host] == nil {
			q.hosts[route.Host] = &host{name: route.Host}
		}
		r = &receiver{id: route.Receiver, host: q.hosts[route.Host], isPeople: route.Cause != "", lines: map[string]*line{}}
		r.host.receivers++
		q.receivers[r.id] = r
	}
	if r.lines[name] == nil {
		r.lines[name] = &line{receiver: r, name: name}
	}
	return r.lines[name]
}

// review lets a line that has changed wait for its time or its turn, or forgets it.
func (q *Queues) review(l *line) {
	r := l.receiver
	switch {
	case r.lines[l.name] != l, l.busy > 0 && (r.isPeople || l.next() == nil):
	case l.from > q.now():
		if l.alarm != l.from {
			l.alarm = l.from
			q.alarms.set(alarm{at: l.from, line: l})
		}
	case len(l.waiting) == 0:
		q.forgetLine(l)
	case l.isQueued:
	case l.failures > 0:
		l.isQueued = true
		r.failed = append(r.failed, l)
	default:
		l.isQueued = true
		r.untried = append(r.untried, l)
	}
	q.offer(r)
}

func (q *Queues) forgetLine(l *line) {
	r := l.receiver
	delete(r.lines, l.name)
	if len(r.lines) > 0 {
		return
	}
	delete(q.receivers, r.id)
	r.host.receivers--
	if r.host.receivers == 0 {
		delete(q.hosts, r.host.name)
	}
}

// canSend reports whether a receiver has a line that waits for its turn, and may get a message now.
func (q *Queues) canSend(r *receiver) bool {
	return len(r.untried)+len(r.failed) > 0 && r.room() > 0 && r.from <= q.now()
}

// offer queues a receiver for its turn, if it can use one.
func (q *Queues) offer(r *receiver) {
	if r.isQueued || !q.canSend(r) {
		return
	}
	r.isQueued = true
	r.host.queued = append(r.host.queued, r)
	if len(r.host.queued) == 1 {
		q.turns = append(q.turns, r.host)
	}
}

// nextReceiver removes and returns the receiver whose turn it is, or nil.
func (q *Queues) nextReceiver() *receiver {
	free := MaxSent - len(q.sent)
	if free == 0 {
		return nil
	}
	at := slices.IndexFunc(q.turns, func(h *host) bool { return h.sent < free })
	if at < 0 {
		return nil
	}
	h := q.turns[at]
	q.turns = slices.Delete(q.turns, at, at+1)
	r := h.queued[0]
	h.queued = h.queued[1:]
	if len(h.queued) > 0 {
		q.turns = append(q.turns, h)
	}
	r.isQueued = false
	return r
}

// IsFull reports whether receivers wait because [MaxSent] messages are under way.
func (q *Queues) IsFull() bool { return len(q.sent) == MaxSent && len(q.turns) > 0 }

// Next returns a message to send now, or nil. It is under way until the queues are told its result.
func (q *Queues) Next() *Message {
	q.ring()
	for r := q.nextReceiver(); r != nil; r = q.nextReceiver() {
		for q.canSend(r) {
			if m := q.compose(r.nextLine()); m != nil {
				q.offer(r)
				return m
			}
		}
	}
	return nil
}

// ring handles the alarms that are due.
func (q *Queues) ring() {
	for len(q.alarms) > 0 && q.alarms[0].at <= q.now() {
		switch a := heap.Pop(&q.alarms).(alarm); {
		case a.line != nil:
			q.review(a.line)
		case a.receiver != nil:
			q.offer(a.receiver)
		default:
			q.expire(a.superseded)
		}
	}
}

// expire drops the notification of a start if its receiver fails, so that the execution's end can be sent. Otherwise it sets
// an alarm to check again.
func (q *Queues) expire(d *delivery) {
	switch l := d.line; {
	case l == nil:
	case d.isSent || !q.isHopeless(d):
		q.alarms.set(alarm{at: q.now().Add(SupersededKept), superseded: d})
	default:
		q.drop(d, cmp.Or(l.err, l.receiver.err))
		q.review(l)
	}
}

// isHopeless reports whether to give a delivery up: its deadline has passed, and its requests still fail.
func (q *Queues) isHopeless(d *delivery) bool {
	return d.until <= q.now() && d.line.isFailing()
}

// Wake returns when [Queues.Overdue] or [Queues.Next] may have something without an answer coming first, or 0.
func (q *Queues) Wake() actor.Uptime {
	var times []actor.Uptime
	for _, m := range q.sent {
		times = append(times, m.deadline)
	}
	if len(q.alarms) > 0 {
		times = append(times, q.alarms[0].at)
	}
	if len(times) == 0 {
		return 0
	}
	return slices.Min(times)
}

// alarm is the time at which to look at one thing again. An alarm that is no longer needed is harmless.
type alarm struct {
	at         actor.Uptime
	line       *line
	receiver   *receiver
	superseded *delivery
}

// alarms is a heap by time.
type alarms []alarm

func (a *alarms) set(one alarm) { heap.Push(a, one) }

func (a alarms) Len() int           { return len(a) }
func (a alarms) Less(i, j int) bool { return a[i].at < a[j].at }
func (a alarms) Swap(i, j int)      { a[i], a[j] = a[j], a[i] }
func (a *alarms) Push(x any)        { *a = append(*a, x.(alarm)) }

func (a *alarms) Pop() any {
	last := len(*a) - 1
	top := (*a)[last]
	(*a)[last] = alarm{} // release it
	*a = (*a)[:last]
	return top
}
