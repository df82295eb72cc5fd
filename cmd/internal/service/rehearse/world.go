package rehearse

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store"
)

// world is a simulated day: a clock that jumps from timer to timer, and one queue of messages.
// Only processes, elections and the actors' timers take time.
type world struct {
	day    *Rehearsal
	seed   uint64
	script Script // nil: results are as drawn

	start  time.Time     // of the day
	now    time.Duration // since start
	timers timers
	queue  queue
	ticks  []envelope // the Dispatcher's, held back; see rareHeartbeat

	members []*member // in the order of their names
	byName  map[string]*member
	leader  *member // nil: there is none
	state   *store.State
	term    uint64
	index   uint64 // of the last proposed entry

	jobs  map[job.UID]*jobStats
	stats *stats
}

func newWorld(day *Rehearsal, seed uint64, start time.Time) *world {
	w := &world{
		day:    day,
		seed:   seed,
		start:  start,
		state:  store.OpenBare(),
		term:   1,
		jobs:   make(map[job.UID]*jobStats),
		byName: make(map[string]*member),
	}
	for _, m := range sorted(day.Members) {
		w.byName[m.Name] = &member{Member: m, world: w, since: day.From}
		w.members = append(w.members, w.byName[m.Name])
	}
	w.stats = newStats(w)
	return w
}

func (w *world) clock() time.Time { return w.start.Add(w.now) }

// begin starts the members, and plans the faults.
func (w *world) begin() {
	for _, m := range w.members {
		joins := slices.ContainsFunc(w.day.Faults, func(f Fault) bool { return f.Kind == Join && f.Member == m.Name })
		if joins {
			m.presence = gone
		} else {
			m.boot()
		}
	}
	w.elect()
	for _, f := range w.day.Faults {
		w.at(f.At, func() { w.inject(f) })
	}
}

// run runs the day.
func (w *world) run(progress func(part float64) bool) *Report {
	w.begin()
	length, nextProgress := w.day.To.Sub(w.start), time.Duration(0)
	for w.step() {
		if w.now > length && (w.stats.waiting == 0 || w.now > length+overtime) {
			break
		}
		if w.now >= nextProgress {
			nextProgress = w.now + 5*time.Minute
			if progress != nil && !progress(min(1, float64(w.now)/float64(length))) {
				break
			}
		}
	}
	return w.stats.report()
}

// step delivers a message, or advances to the next timer.
func (w *world) step() bool {
	if l, ok := w.queue.pop(); ok {
		switch m := l.to.member; {
		case l.to.stopped:
		case m.presence == paused:
			m.held = append(m.held, l)
		default:
			l.to.actor.Receive(l.msg)
		}
		return true
	}
	if len(w.stats.unplaced) > 0 {
		every := min(max(time.Duration(len(w.members))*time.Second, minTick), maxTick)
		for _, tick := range w.ticks {
			w.after(every-w.now%every, func() { w.queue.push(tick) })
		}
		w.ticks = nil
	}
	at, fire, ok := w.timers.pop()
	if !ok {
		return false
	}
	w.now = max(w.now, at)
	w.stats.sample()
	fire()
	for w.timers.due(w.now) { // simultaneous events share log entries
		_, fire, _ := w.timers.pop()
		fire()
	}
	return true
}

// after calls f after a delay, unless stopped.
func (w *world) after(d time.Duration, f func()) (stop func()) {
	return w.timers.push(w.now+max(d, 0), f)
}

// at calls f at a time of the day, or in the next step if that has passed.
func (w *world) at(t time.Time, f func()) { w.after(t.Sub(w.clock()), f) }

// post queues msg for an actor of a member. It is dropped if the actor does not exist.
func (w *world) post(m *member, name string, msg any) {
	if box := m.actors[name]; box != nil {
		w.queue.push(envelope{box, msg})
	}
}

// mailbox is an actor, and whether it has stopped.
type mailbox struct {
	actor   actors.Actor
	member  *member
	stopped bool
}

type envelope struct {
	to  *mailbox
	msg any
}

// queue is a queue of messages that reuses its memory.
type queue struct {
	envelopes []envelope
	head      int
}

func (m *queue) push(l envelope) { m.envelopes = append(m.envelopes, l) }

func (m *queue) pop() (l envelope, ok bool) {
	if m.head == len(m.envelopes) {
		m.envelopes = m.envelopes[:0]
		m.head = 0
		return l, false
	}
	l = m.envelopes[m.head]
	m.envelopes[m.head] = envelope{}
	m.head++
	return l, true
}

// timers is a heap by time; simultaneous ones fire in the order in which they were set.
type timers struct {
	heap []*timer
	set  uint64
}

type timer struct {
	at   time.Duration
	nth  uint64
	fire func() // nil: stopped
}

func (t *timer) before(other *timer) bool {
	return t.at < other.at || (t.at == other.at && t.nth < other.nth)
}

func (t *timers) push(at time.Duration, fire func()) (stop func()) {
	t.set++
	one := &timer{at, t.set, fire}
	t.heap = append(t.heap, one)
	for i := len(t.heap) - 1; i > 0; {
		parent := (i - 1) / 2
		if !t.heap[i].before(t.heap[parent]) {
			break
		}
		t.heap[i], t.heap[parent] = t.heap[parent], t.heap[i]
		i = parent
	}
	return func() { one.fire = nil }
}

// pop removes and returns the next timer that was not stopped.
func (t *timers) pop() (at time.Duration, fire func(), ok bool) {
	for len(t.heap) > 0 {
		if first := t.drop(); first.fire != nil {
			return first.at, first.fire, true
		}
	}
	return 0, nil, false
}

// drop removes the first timer.
func (t *timers) drop() *timer {
	first, last := t.heap[0], len(t.heap)-1
	t.heap[0] = t.heap[last]
	t.heap[last] = nil
	t.heap = t.heap[:last]
	t.siftDown()
	return first
}

// due reports whether another timer fires by now.
func (t *timers) due(now time.Duration) bool {
	for len(t.heap) > 0 && t.heap[0].fire == nil {
		t.drop()
	}
	return len(t.heap) > 0 && t.heap[0].at <= now
}

func (t *timers) siftDown() {
	for i := 0; ; {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(t.heap); child++ {
			if t.heap[child].before(t.heap[least]) {
				least = child
			}
		}
		if least == i {
			return
		}
		t.heap[i], t.heap[least] = t.heap[least], t.heap[i]
		i = least
	}
}
