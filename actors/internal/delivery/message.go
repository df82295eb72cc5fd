package delivery

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// Timeout is how long an answer may take, unless the route says otherwise.
	Timeout = 10 * time.Second

	// FirstPause is the delay after a failure. It is doubled for each further one, up to MaxPause.
	FirstPause, MaxPause = time.Second, time.Minute

	// FailuresUntilPause is how many failures in a row pause all lines of a receiver. So one that is gone costs one request
	// a minute, however much waits for it.
	FailuresUntilPause = 3

	// MaxWait is the longest pause that a receiver may ask for.
	MaxWait = time.Hour

	// SummaryWindow is how long people get no further message with the same cause.
	SummaryWindow = time.Minute
)

// Message is one try to give a receiver some rows.
type Message struct {
	Query uint64 // the Notifier's read of the row, for which the message waits; 0: none

	try        uint64
	line       *line
	deliveries []*delivery // the first is what it is about; a summary has more
	deadline   actor.Uptime
}

// ID returns the id of the row that the message is about.
func (m *Message) ID() uint64 { return m.deliveries[0].id() }

// UID returns that of the job that the message is about.
func (m *Message) UID() uint64 { return m.deliveries[0].row.stored.GetUid() }

// Try returns the number of the message, which no other try has.
func (m *Message) Try() uint64 { return m.try }

// Row returns a copy of the row that the message is about, with its Delivery set.
func (m *Message) Row() *orrerypb.Notification {
	first, r := m.deliveries[0], m.line.receiver
	row := proto.CloneOf(first.row.stored)
	row.Delivery = &orrerypb.Delivery{Try: m.try}
	if row.GetWebhook() == nil {
		row.Delivery.Receiver = r.id
	}
	for _, d := range m.deliveries[1:] {
		row.Delivery.Others = append(row.Delivery.Others, d.row.stored)
	}
	if r.failures >= FailuresUntilPause {
		row.Delivery.Waiting = r.oldestOfEachJob()
	}
	return row
}

// deliveries returns all that wait for a receiver, by the ids of their rows.
func (r *receiver) deliveries() (all []*delivery) {
	for _, name := range slices.Sorted(maps.Keys(r.lines)) {
		all = append(all, r.lines[name].waiting...)
	}
	slices.SortFunc(all, byRow)
	return all
}

func (r *receiver) oldestOfEachJob() (rows []*orrerypb.Notification) {
	seen := map[uint64]bool{}
	for _, d := range r.deliveries() {
		if uid := d.row.stored.GetUid(); !seen[uid] {
			seen[uid] = true
			rows = append(rows, d.row.stored)
		}
	}
	return rows
}

// compose returns the next message of a line whose turn has come, or nil if it has none now.
func (q *Queues) compose(l *line) *Message {
	for len(l.waiting) > 0 && !l.waiting[0].isSent && q.isHopeless(l.waiting[0]) {
		q.drop(l.waiting[0], cmp.Or(l.err, l.receiver.err))
	}
	if len(l.waiting) == 0 || l.from > q.now() {
		q.review(l)
		return nil
	}
	first := l.next()
	if first == nil {
		return nil
	}
	deliveries := []*delivery{first}
	if l.receiver.isPeople {
		deliveries = l.summary()
	}
	if len(deliveries) == 0 { // a problem goes first
		l.from = q.now().Add(FirstPause)
		q.review(l)
		return nil
	}
	q.tries++
	m := &Message{try: q.tries, line: l, deliveries: deliveries, deadline: q.now().Add(cmp.Or(first.route.Timeout, Timeout))}
	for _, d := range deliveries {
		d.isSent = true
	}
	l.busy++
	l.receiver.busy++
	l.receiver.host.sent++
	q.sent = append(q.sent, m)
	q.review(l)
	return m
}

// summary returns what the next message of a line for people has, or nil. It takes along the earlier rows of the same jobs,
// so that each job's rows stay in order. But good news would hide a problem, and so waits for it. A question is no news of
// its job, and has no place in that order.
func (l *line) summary() []*delivery {
	tone := l.waiting[0].route.Tone
	if tone == message.Question {
		return []*delivery{l.waiting[0]}
	}
	var own, earlier []*delivery
	passed := map[uint64][]*delivery{} // of other lines, by job
	hasProblem := map[uint64]bool{}
	for _, d := range l.receiver.deliveries() {
		switch uid := d.row.stored.GetUid(); {
		case d.route.Tone == message.Question, hasProblem[uid]:
		case d.line == l:
			own = append(own, d)
			earlier = append(earlier, passed[uid]...)
			delete(passed, uid)
		case tone == message.GoodNews && d.route.Tone == message.Problem:
			hasProblem[uid] = true
		default:
			passed[uid] = append(passed[uid], d)
		}
	}
	if len(own) == 0 {
		return nil
	}
	all := append(own, earlier...)
	slices.SortFunc(all[1:], byRow)
	return all
}

// UnderWay returns the message with a number, or nil if it has been answered or has timed out.
func (q *Queues) UnderWay(try uint64) *Message {
	return q.firstSent(func(m *Message) bool { return m.try == try })
}

// UnderWayWith returns the first message under way that is about a row, or nil.
func (q *Queues) UnderWayWith(id uint64) *Message {
	return q.firstSent(func(m *Message) bool { return m.ID() == id })
}

// Awaiting returns the message under way that waits for a query, or nil.
func (q *Queues) Awaiting(query uint64) *Message {
	return q.firstSent(func(m *Message) bool { return m.Query == query })
}

// Overdue returns a message whose answer has not come in time, or nil. The caller must give it a result.
func (q *Queues) Overdue() *Message {
	return q.firstSent(func(m *Message) bool { return m.deadline <= q.now() })
}

func (q *Queues) firstSent(matches func(*Message) bool) *Message {
	if at := slices.IndexFunc(q.sent, matches); at >= 0 {
		return q.sent[at]
	}
	return nil
}

// land takes a message from those under way. Its line stays busy.
func (q *Queues) land(m *Message) {
	q.sent = slices.DeleteFunc(q.sent, func(other *Message) bool { return other == m })
	m.line.receiver.host.sent--
	for _, d := range m.deliveries {
		d.isSent = false
	}
}

// release lets the line of a message go on.
func (q *Queues) release(m *Message) {
	m.line.busy--
	m.line.receiver.busy--
	q.review(m.line)
}

// Delivered takes note that the receiver has accepted a message.
func (q *Queues) Delivered(m *Message) { q.finish(m) }

// Refused takes note that the receiver will never accept a message.
func (q *Queues) Refused(m *Message, err string) {
	for _, d := range m.deliveries {
		q.dropped = append(q.dropped, Dropped{d.row.stored, err})
	}
	q.finish(m)
}

// finish settles the deliveries of a message to which the receiver has given its final answer.
func (q *Queues) finish(m *Message) {
	q.land(m)
	for _, d := range m.deliveries {
		l := d.line
		q.settle(d)
		q.review(l)
	}
	m.line.failures = 0
	m.line.receiver.failures = 0
	if m.line.receiver.isPeople {
		m.line.from = q.now().Add(SummaryWindow)
	}
	q.unrecorded.messages = append(q.unrecorded.messages, m)
}

// Failed takes note that a message may not have arrived, and reports whether it will be tried again. wait is the pause that
// the receiver has asked for, or 0.
func (q *Queues) Failed(m *Message, err string, wait time.Duration) (isRetried bool) {
	q.land(m)
	l := m.line
	l.err = err
	if l.from <= q.now() { // messages that fail together count once
		l.failures++
		l.from = q.now().Add(cmp.Or(min(wait, MaxWait), backoff(l.failures)))
	}
	q.pause(l.receiver, err, wait)
	for _, d := range m.deliveries {
		if d.row.isEvicted || q.isHopeless(d) {
			from := d.line
			q.drop(d, err)
			q.review(from)
		} else {
			isRetried = true
		}
	}
	q.release(m)
	return isRetried
}

// pause counts a failure of a receiver, and pauses it if that is due. Messages that were under way when a pause began do not
// count.
func (q *Queues) pause(r *receiver, err string, wait time.Duration) {
	r.err = err
	switch {
	case wait > 0:
		r.failures = max(r.failures+1, FailuresUntilPause)
		wait = min(wait, MaxWait)
	case r.from > q.now():
		return
	default:
		r.failures++
		if r.failures < FailuresUntilPause {
			return
		}
		wait = backoff(r.failures - FailuresUntilPause + 1)
	}
	r.from = max(r.from, q.now().Add(wait))
	q.alarms.set(alarm{at: r.from, receiver: r})
}

// backoff returns the delay after one or more failures.
func backoff(failures int) time.Duration { return min(FirstPause<<min(failures-1, 20), MaxPause) }
