package actors

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Sources is the interface to a member's folders and to brokers. Answers are messages to the
// Watcher, with the ref of the call.
//
// It may:
//   - take any time, fail a scan in part or as a whole, and end a subscription at any moment;
//   - report a file that is still being written, or miss it in one scan and find it in the next;
//   - lose an Ack, and deliver a message again, here or on another member, even at the same time;
//   - answer after Close.
//
// It never:
//   - delivers the next message of a subscription before Ack;
//   - drops a message that was not acknowledged;
//   - changes the key of a message, unless the broker has no name for it.
type Sources interface {
	// Scan lists the files that match a pattern, as the user of a confinement, which may be nil. The answer is Scanned.
	Scan(ref uint64, pattern string, as *orrerypb.Confinement)
	// Listen subscribes to a broker. The answers are any number of Listening, ListenStalled and MessageArrived, and
	// ListenEnded, which may also come first. The trigger must not be modified.
	Listen(ref uint64, trigger *orrerypb.WatchedTrigger)
	// Ack tells the broker that the last message is booked.
	Ack(ref uint64)
	// Close ends a subscription, or a series of scans. A message without Ack returns to the broker.
	Close(ref uint64)
}

// WatchedSince returns the time from which files with a path, or messages with a subject, start a trigger's job.
func WatchedSince(t *orrerypb.WatchedTrigger, name string) time.Time {
	since := t.GetSinceNs()
	for _, f := range t.GetFormer() {
		if f.GetSinceNs() < since && wire.ToTrigger(f.GetTrigger()).Selects(name) {
			since = f.GetSinceNs()
		}
	}
	return wire.Time(since)
}

// Listening reports that a subscription works.
type Listening struct{ Ref uint64 }

// MessageArrived is a broker's message, with the values of its body.
type MessageArrived struct {
	Ref      uint64
	Key      string // of its booking
	OtherKey string // under which it may have been booked before; "": none
	Source   string // names it for users
	Given    job.Given
	Counted  bool           // it has come back before, and its broker drops what comes back too often
	Body     *orrerypb.Body // for a retry; nil: every parameter got a value

	// After a restore, a message that may have run in the former cluster is held. It cannot have if it reached
	// its broker after the restore, or if the broker knows that it was never delivered.
	Stored time.Time // by the broker; zero: unknown
	IsNew  bool
}

// ListenStalled reports why a subscription may miss messages, until Listening follows. It stays open.
type ListenStalled struct {
	Ref uint64
	Err string
}

// ListenEnded reports why a subscription has failed.
type ListenEnded struct {
	Ref uint64
	Err string
}

// watcherWake is the timer of a watch. turn is the watch's pendingRef when the timer was set.
type watcherWake struct{ turn uint64 }

// The knobs of the Watcher.
const (
	KnobAckBeforeBooking     = "ack-before-booking"
	KnobBookUnsettledFile    = "book-unsettled-file"
	KnobFileKeyOfIncarnation = "file-key-of-incarnation"
)

var watcherKnobs = instrument.Knobs{
	{
		Name:      KnobAckBeforeBooking,
		Component: "Watcher",
		Breaks:    "a message is acknowledged before its booking is committed",
	},
	{
		Name:      KnobBookUnsettledFile,
		Component: "Watcher",
		Breaks:    "a file starts its job while it is still being written",
	},
	{
		Name:      KnobFileKeyOfIncarnation,
		Component: "Watcher",
		Breaks:    "a file starts its job again after each restart of the agent",
	},
}

func watcherKinds() []any {
	return []any{
		watcherWake{}, Scanned{}, Listening{}, MessageArrived{}, ListenEnded{},
		ListenStalled{}, message.WatchesChanged{},
	}
}

// listenOverdue is when a subscription that has neither begun nor failed is reported.
const listenOverdue = time.Minute

// holdAtMost is how long a message waits for room before it is given back. Most short runs end in that time.
const holdAtMost = 5 * time.Second

var (
	// rebookDelay is short at first, as the run that leaves no room may be about to end.
	rebookDelay = job.Retry{Backoff: job.Backoff{Initial: 50 * time.Millisecond, Max: 5 * time.Second}}

	// relistenDelay spares a broker that is starting.
	relistenDelay = job.Retry{Backoff: job.Backoff{Initial: 500 * time.Millisecond, Max: 30 * time.Second}}
)

// Watcher runs on every member and turns files and messages into bookings, through the Gateway like
// any client. It stores nothing: after a crash it asks again, and the keys prevent second runs. Each
// trigger has one booking in flight, which keeps their order. A trigger of a broker:
//
//	waiting ──wake──▶ listening ──MessageArrived──▶ booking ──refused──▶ holding
//	   ▲                │    ▲                       │   ▲                  │
//	   └──ListenEnded───┘    └──────booked, Ack──────┘   └───────wake───────┘
//
// RabbitMQ takes back a message that is held, and counts that against it. So such a trigger gives the message back
// itself, once, and only listens after the leader has confirmed that the job has room.
//
// A trigger of files:
//
//	waiting ──wake──▶ scanning ──Scanned──▶ booking, each complete file
//	   ▲                                       │
//	   └────────none is left, or refused───────┘
type Watcher struct {
	env     Env
	sources Sources

	watches  []*watch
	byRef    map[uint64]*watch // by ref and by pendingRef; all other answers and timers are stale
	lastRef  uint64
	reported map[string]string // see WatchProblems
}

// watch is the state of one trigger.
type watch struct {
	spec          *orrerypb.WatchedTrigger
	ref           uint64 // for Sources; 0: no subscription
	pendingRef    uint64 // of its timer or its request; 0: neither
	stop          func() // the timer; nil: none
	failures      int    // in a row
	problem       string // of its bookings or its folder
	listenProblem string // why its subscription gets no messages, or not all

	message *orrerypb.BookRequest // not yet acknowledged
	arrived actor.Uptime          // when the message arrived
	counted bool                  // see MessageArrived
	unsure  bool                  // the message may be booked
	folder  *folder               // nil: it is a broker's
}

func (w *watch) trouble() string { return cmp.Or(w.problem, w.listenProblem) }

// NewWatcher returns the Watcher of a member.
func NewWatcher(env Env, sources Sources) *Watcher {
	return &Watcher{env: env, sources: sources, byRef: map[uint64]*watch{}}
}

// Receive handles one message.
func (a *Watcher) Receive(msg any) {
	switch m := msg.(type) {
	case Start:
	case WatchesHeard:
		a.follow(m.Watches)
	case watcherWake:
		a.with(m.turn, a.wake)
	case Scanned:
		a.with(m.Ref, func(w *watch) { a.scanned(w, m) })
	case Listening:
		a.with(m.Ref, func(w *watch) { a.listening(w, "") })
	case ListenStalled:
		a.with(m.Ref, func(w *watch) { a.listening(w, m.Err) })
	case MessageArrived:
		a.with(m.Ref, func(w *watch) { a.arrived(w, m) })
	case ListenEnded:
		a.with(m.Ref, func(w *watch) { a.listenEnded(w, m.Err) })
	case Answered:
		a.with(m.Ref, func(w *watch) { a.answered(w, m.Response.GetAnswer()) })
	default:
		actor.Unexpected(WatcherName, msg)
	}
}

// with continues the watch that awaits ref, if there is one.
func (a *Watcher) with(ref uint64, step func(*watch)) {
	w := a.byRef[ref]
	if w == nil {
		return
	}
	before := w.trouble()
	step(w)
	if w.trouble() != before {
		a.report()
	}
}

// follow starts and ends watches. One that has changed starts over.
func (a *Watcher) follow(triggers []*orrerypb.WatchedTrigger) {
	a.env.Emit(message.WatchesChanged{Triggers: triggers})
	former := a.watches
	a.watches = nil
	var added []*watch
	for _, t := range triggers {
		i := slices.IndexFunc(former, func(w *watch) bool {
			return w.spec.GetUid() == t.GetUid() && proto.Equal(w.spec, t)
		})
		if i >= 0 {
			a.watches = append(a.watches, former[i])
			former = slices.Delete(former, i, i+1)
		} else {
			w := &watch{spec: t, folder: newFolder(t.GetTrigger(), actor.UptimeOf(a.env))}
			a.watches = append(a.watches, w)
			added = append(added, w)
		}
	}
	for _, w := range former {
		a.close(w)
	}
	for _, w := range added {
		a.wake(w)
	}
	a.report()
}

// report sends the first problem of each job to the Executor, if they have changed.
func (a *Watcher) report() {
	problems := map[string]string{}
	for _, w := range a.watches {
		if w.trouble() != "" && problems[w.spec.GetJob()] == "" {
			name := job.Trigger{
				Kind:    w.spec.GetTrigger().GetKind(),
				Options: w.spec.GetTrigger().GetOptions(),
			}.String()
			problems[w.spec.GetJob()] = strings.ToValidUTF8(name+": "+w.trouble(), "?")
		}
	}
	if !maps.Equal(problems, a.reported) {
		a.reported = problems
		a.env.Send(Address{Actor: ExecutorName}, WatchProblems{ByJob: problems})
	}
}

func (a *Watcher) newRef(w *watch) uint64 {
	a.lastRef++
	a.byRef[a.lastRef] = w
	return a.lastRef
}

// dropPending makes the watch's timer or request stale.
func (a *Watcher) dropPending(w *watch) {
	if w.stop != nil {
		w.stop()
	}
	delete(a.byRef, w.pendingRef)
	w.pendingRef = 0
	w.stop = nil
}

func (a *Watcher) wait(w *watch, d time.Duration) {
	a.dropPending(w)
	w.pendingRef = a.newRef(w)
	w.stop = a.env.After(d, watcherWake{w.pendingRef})
}

func (a *Watcher) backOff(w *watch, r job.Retry) {
	w.failures++
	a.wait(w, r.Delay(w.failures, w.spec.GetUid()))
}

func (a *Watcher) close(w *watch) {
	a.dropPending(w)
	if w.ref != 0 {
		a.sources.Close(w.ref)
	}
	delete(a.byRef, w.ref)
	w.ref = 0
	w.message = nil
}

func (a *Watcher) wake(w *watch) {
	a.dropPending(w)
	switch {
	case w.folder != nil:
		a.scan(w)
	case w.message != nil:
		a.book(w, w.message)
	case w.ref != 0:
		w.listenProblem = "the broker has not answered for a minute"
	case w.spec.GetGivesBack():
		a.book(w, &orrerypb.BookRequest{
			Name:      w.spec.GetJob(),
			Uid:       w.spec.GetUid(),
			Unchecked: true,
			NeedsRoom: true,
			OnlyAsks:  true,
		})
	default:
		a.listen(w)
	}
}

func (a *Watcher) listen(w *watch) {
	w.ref = a.newRef(w)
	a.sources.Listen(w.ref, w.spec)
	a.wait(w, listenOverdue)
}

func (a *Watcher) listening(w *watch, problem string) {
	w.listenProblem = problem
	if w.message == nil {
		a.dropPending(w)
	}
}

func (a *Watcher) listenEnded(w *watch, problem string) {
	a.close(w)
	w.problem = ""
	w.listenProblem = problem
	a.backOff(w, relistenDelay)
}

func (a *Watcher) arrived(w *watch, m MessageArrived) {
	w.message = w.request(m.Key, m.Source, m.Given)
	w.failures = 0
	w.message.OtherKey = m.OtherKey
	w.message.Body = m.Body
	w.message.ArrivedNs = wire.Nanos(m.Stored)
	w.message.IsNew = m.IsNew
	w.arrived = actor.UptimeOf(a.env)
	w.counted = m.Counted
	w.unsure = false
	w.message.NeedsRoom = true // the broker is the better queue
	a.book(w, w.message)
	if a.env.Knob(KnobAckBeforeBooking) {
		a.sources.Ack(w.ref)
	}
}

// request returns a booking that is never refused for its values: its run fails instead.
func (w *watch) request(key, source string, given job.Given) *orrerypb.BookRequest {
	return &orrerypb.BookRequest{
		Name:      w.spec.GetJob(),
		Uid:       w.spec.GetUid(),
		Key:       key,
		Source:    source,
		Values:    wire.FromGiven(given),
		Unchecked: true,
	}
}

func (a *Watcher) book(w *watch, r *orrerypb.BookRequest) {
	a.dropPending(w)
	w.pendingRef = a.newRef(w)
	a.env.Send(Address{Actor: GatewayName}, Ask{
		ReplyTo: WatcherName,
		Ref:     w.pendingRef,
		Request: &orrerypb.Request{Body: &orrerypb.Request_Book{Book: r}},
	})
}

func (a *Watcher) answered(w *watch, answer *orrerypb.Answer) {
	a.dropPending(w)
	code, refusal := check.Code(answer.GetCode()), ""
	if code != "" && code != check.Unavailable && code != check.Unknown { // these codes are temporary
		refusal = answer.GetText()
	}
	if w.folder != nil {
		a.fileAnswered(w, code == "", refusal)
		return
	}
	w.problem = refusal
	switch {
	case code != "":
		a.refused(w, answer)
	case w.message == nil: // it has asked for room
		a.listen(w)
	default:
		w.message = nil
		w.failures = 0
		if !a.env.Knob(KnobAckBeforeBooking) {
			a.sources.Ack(w.ref)
		}
	}
}

// refused asks again later, with the message or without. A message that has come back before must not come back again,
// and becomes a booking that waits. One that may be booked is kept: without an id, it would run twice.
func (a *Watcher) refused(w *watch, answer *orrerypb.Answer) {
	w.unsure = !answer.GetNoRoom() && (w.unsure || check.Code(answer.GetCode()) == check.Unknown)
	switch {
	case w.message == nil && answer.GetNoRoom():
		w.listenProblem = "" // it will not try the broker for a while
	case w.message == nil || !w.spec.GetGivesBack() || w.unsure || actor.UptimeOf(a.env).Sub(w.arrived) < holdAtMost:
	case w.counted && answer.GetNoRoom():
		w.message = proto.CloneOf(w.message)
		w.message.NeedsRoom = false
		a.book(w, w.message)
		return
	default:
		a.close(w)
	}
	a.backOff(w, rebookDelay)
}
