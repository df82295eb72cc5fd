// Package delivery decides which notification goes to which receiver next. It is the Notifier's memory of the outbox,
// and sends nothing itself.
//
// A row of the outbox becomes one delivery for each of its receivers. Each delivery waits in a line of its receiver:
//
//   - A program has a line for each job, and gets one message of a line at a time, in order, unless the line is very long.
//   - People have a line for each cause, and get one message at a time. It sums up the line, at most once a minute.
//
// A line goes on when the state has recorded its last message. So a new leader repeats at most the messages that were under
// way, and no old message follows a newer one. A failure delays its line. Several failures in a row pause the receiver, but
// never another one.
//
// Only the code that sends, the port actors.Notify, knows the configured receivers. So a row without a webhook of its own is
// routed first: it goes to the port as if that were the receiver "". The port answers with the row's receivers. A simple port
// may instead send the row to all of them at once.
package delivery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// Kept is how long a notification is retried. After that it is stale, and the outbox must not grow forever because a
	// receiver is gone.
	Kept = 24 * time.Hour

	// SupersededKept is how long the start of an execution is retried while its end, or other news of it, waits.
	SupersededKept = time.Minute
)

// Queues has the rows that the Notifier has read in one leadership. No operation costs more because rows wait for another
// receiver.
type Queues struct {
	env actor.Env

	rows      map[uint64]*row // until the state no longer has them
	jobs      map[uint64]*job // by uid, while they have rows
	receivers map[string]*receiver
	starts    map[subject]*delivery // that are open

	hosts  map[string]*host
	turns  []*host // those with receivers that wait for their turn
	alarms alarms
	sent   []*Message // under way
	tries  uint64     // the number of the latest message

	unrecorded, recording batch
	dropped               []Dropped
}

// Dropped is a notification that one of its receivers will not get.
type Dropped struct {
	Row *orrerypb.Notification
	Err string // the last error, or else the reason
}

// row is a row of the outbox.
type row struct {
	stored    *orrerypb.Notification
	asRead    *orrerypb.Notification // from the state; stored may have a corrected webhook
	until     actor.Uptime           // when it is stale; a step of the cluster's time does not move this
	open      []*delivery
	settled   []string // the receivers that have it, or will never get it
	isEvicted bool     // the state has dropped it
}

// job has the rows of one job.
type job struct {
	rows    map[uint64]*row
	version uint32 // of the receivers to which they were routed; 0: none was

	before, after *orrerypb.Webhook // of its latest rows with an own webhook
}

// delivery is one row on its way to one receiver.
type delivery struct {
	row    *row
	route  message.Route
	line   *line        // nil: it is closed
	until  actor.Uptime // from then on it is dropped, if its receiver fails
	isSent bool         // it is in a message that is under way

	start     *delivery   // of its execution, for which it waits; nil: none
	followers []*delivery // that wait for this start
}

func (d *delivery) id() uint64 { return d.row.stored.GetId() }

// subject is an execution, as one receiver or one pair of receivers hears of it.
type subject struct {
	execution uint64
	receiver  string
}

func (d *delivery) subject() subject {
	return subject{d.row.stored.GetExecution(), cmp.Or(d.route.Pair, d.route.Receiver)}
}

// New returns empty queues. lastTry is the number of the latest message of earlier queues, whose answers may still come.
func New(env actor.Env, lastTry uint64) *Queues {
	return &Queues{
		env:       env,
		rows:      map[uint64]*row{},
		jobs:      map[uint64]*job{},
		receivers: map[string]*receiver{},
		starts:    map[subject]*delivery{},
		hosts:     map[string]*host{},
		tries:     lastTry,
	}
}

// LastTry returns the number of the latest message.
func (q *Queues) LastTry() uint64 { return q.tries }

// IsEmpty reports whether the queues remember no row, receiver or host.
func (q *Queues) IsEmpty() bool {
	return len(q.rows)+len(q.jobs)+len(q.receivers)+len(q.starts)+len(q.hosts) == 0
}

func (q *Queues) now() actor.Uptime { return actor.UptimeOf(q.env) }

// Add adds a row of some age. Rows must be added in the order of their ids.
func (q *Queues) Add(stored *orrerypb.Notification, age time.Duration) {
	r := &row{stored: stored, asRead: stored, until: q.now().Add(Kept - age), settled: slices.Clone(stored.GetSettled())}
	q.rows[stored.GetId()] = r
	if q.jobs[stored.GetUid()] == nil {
		q.jobs[stored.GetUid()] = &job{rows: map[uint64]*row{}}
	}
	q.jobs[stored.GetUid()].rows[stored.GetId()] = r
	if stored.GetWebhook() == nil {
		q.open(r, toPort)
	} else {
		q.correctBy(stored)
		q.open(r, ownRoute(stored))
	}
}

// toPort is the route by which the Notifier asks who gets a row.
var toPort = message.Route{Monitors: true}

// lineOf returns the name of the line in which a row waits for a receiver.
func (q *Queues) lineOf(stored *orrerypb.Notification, route message.Route) string {
	url := stored.GetWebhook().GetUrl()
	switch {
	case route.Cause != "":
		return route.Cause
	case q.env.Knob(actor.KnobTellEndEarly):
		return fmt.Sprint("row ", stored.GetId())
	case strings.Contains(url, ".Value"), strings.Contains(url, ".Execution"): // each execution may have another address
		return fmt.Sprint("execution ", stored.GetExecution())
	case route.Monitors:
		return fmt.Sprint("job ", stored.GetUid())
	}
	return fmt.Sprint("job ", stored.GetUid(), " ", stored.GetRecord().GetBooking()) // bookings are independent work
}

// open puts a row into a line of a receiver.
func (q *Queues) open(r *row, route message.Route) {
	l := q.line(route, q.lineOf(r.stored, route))
	d := &delivery{row: r, route: route, line: l, until: r.until}
	r.open = append(r.open, d)
	l.insert(d)
	q.link(d)
	q.review(l)
}

// link makes a notification wait until the one that says that its execution has started is delivered, perhaps to another
// receiver. That one is then retried only for [SupersededKept].
func (q *Queues) link(d *delivery) {
	start := q.starts[d.subject()]
	switch {
	case q.env.Knob(actor.KnobTellEndEarly):
	case d.row.stored.GetKind() == store.NotificationMissed: // its attempt was withdrawn, and it may still start
	case d.row.stored.GetKind() == store.NotificationBefore:
		q.starts[d.subject()] = d
	case start != nil && start.id() < d.id():
		d.start = start
		start.followers = append(start.followers, d)
		start.until = min(start.until, q.now().Add(SupersededKept))
		q.alarms.set(alarm{at: start.until, superseded: start})
	}
}

// close takes a delivery out of its line and its row, and lets its followers go on. The caller reviews the line.
func (q *Queues) close(d *delivery) {
	d.line.remove(d)
	d.line = nil
	d.row.open = slices.DeleteFunc(d.row.open, func(other *delivery) bool { return other == d })
	if q.starts[d.subject()] == d {
		delete(q.starts, d.subject())
	}
	for _, follower := range d.followers {
		follower.start = nil
		if follower.line != nil {
			q.review(follower.line)
		}
	}
	d.followers = nil
}

// cancel closes the deliveries of a row that are not under way.
func (q *Queues) cancel(r *row) {
	for _, d := range slices.Clone(r.open) {
		if !d.isSent {
			l := d.line
			q.close(d)
			q.review(l)
		}
	}
}

// settle closes a delivery that has succeeded or is given up, and has that recorded. The caller reviews the line.
func (q *Queues) settle(d *delivery) {
	q.close(d)
	d.row.settled = append(d.row.settled, d.route.Receiver)
	q.unrecorded.settled = append(q.unrecorded.settled, d)
}

// drop gives a delivery up. The caller reviews the line.
func (q *Queues) drop(d *delivery, err string) {
	q.dropped = append(q.dropped, Dropped{d.row.stored, err})
	q.settle(d)
}

// TakeDropped returns the notifications that were given up since the last call.
func (q *Queues) TakeDropped() []Dropped {
	dropped := q.dropped
	q.dropped = nil
	return dropped
}

// Evict gives up a row that the state has dropped. A message with it that is under way may still succeed.
func (q *Queues) Evict(id uint64) {
	r := q.rows[id]
	if r == nil {
		return
	}
	if slices.ContainsFunc(r.open, func(d *delivery) bool { return !d.isSent }) {
		q.dropped = append(q.dropped, Dropped{r.stored, "more notifications wait than are kept"})
	}
	r.isEvicted = true
	q.cancel(r)
	q.forget(id)
}

// forget forgets a row that the state no longer has.
func (q *Queues) forget(id uint64) {
	r := q.rows[id]
	if r == nil {
		return
	}
	delete(q.rows, id)
	j := q.jobs[r.stored.GetUid()]
	delete(j.rows, id)
	if len(j.rows) == 0 {
		delete(q.jobs, r.stored.GetUid())
	}
}

// Routed takes the answer that says who gets the row of a message. If a job's receivers have changed, all of its rows
// are routed again, so that a new address gets the waiting ones first.
func (q *Queues) Routed(m *Message, answer message.Routed) {
	q.land(m)
	for _, d := range m.deliveries {
		switch {
		case d.line == nil: // it has been routed again with an earlier row of its job
		case d.row.isEvicted:
			q.cancel(d.row)
		case d.route.Receiver == toPort.Receiver:
			q.route(d, answer)
		default: // its receiver is gone
			q.reroute(q.jobs[d.row.stored.GetUid()])
		}
	}
	q.release(m)
}

// route queues a row for each receiver in the answer that does not have it yet. d is the request that asked for the receivers.
func (q *Queues) route(d *delivery, answer message.Routed) {
	r := d.row
	j := q.jobs[r.stored.GetUid()]
	if j.version != 0 && j.version != answer.Version {
		q.reroute(j)
		return
	}
	j.version = answer.Version
	if d.line.waiting[0] != d { // earlier rows have come back meanwhile
		return
	}
	for _, route := range answer.Routes {
		isOpen := slices.ContainsFunc(r.open, func(other *delivery) bool { return other.route.Receiver == route.Receiver })
		if !isOpen && !slices.Contains(r.settled, route.Receiver) {
			q.open(r, route)
		}
	}
	if len(r.open) == 1 {
		q.settle(d)
	} else {
		q.close(d)
	}
}

// reroute takes a job's undelivered rows out of their receivers' lines, and asks again who gets them.
func (q *Queues) reroute(j *job) {
	j.version = 0
	for _, id := range slices.Sorted(maps.Keys(j.rows)) {
		r := j.rows[id]
		if len(r.open) == 0 || r.stored.GetWebhook() != nil {
			continue
		}
		q.cancel(r)
		if !slices.ContainsFunc(r.open, func(d *delivery) bool { return d.route.Receiver == toPort.Receiver }) {
			q.open(r, toPort)
		}
	}
}
