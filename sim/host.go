package sim

import (
	"io"
	"log/slog"
	"slices"
	"sync"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/eventstream"
	cmap "github.com/orcaman/concurrent-map"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/hosting"
	"github.com/orrery-scheduler/orrery/netsim"
)

// This file makes protoactor deterministic without a fork. It uses all available hooks so that
// messages are processed on the world's goroutine, exactly when the world decides. host_test.go
// checks each part that had to be replaced.

// template is copied for each member's actor system. Building one from scratch costs
// milliseconds and megabytes, mostly for a registry that the copy replaces.
var template = sync.OnceValue(func() *actor.ActorSystem {
	return actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelError + 1}))
	}))
})

// host runs the actors of one agent under protoactor, with mailboxes scheduled by the world.
type host struct {
	agent  *modelAgent
	system *actor.ActorSystem
	pids   map[string]*actor.PID
	remote map[actors.Address]*actor.PID
	boxes  []*mailbox
}

func newHost(l *modelAgent) *host {
	h := &host{agent: l, pids: map[string]*actor.PID{}, remote: map[actors.Address]*actor.PID{}}
	h.system = newSystem(l.member.name, l.incarnation, &failFast{l.fail}, h.resolve)
	return h
}

// spawn starts an actor.
func (h *host) spawn(a actors.Named) {
	w := h.agent.member.world
	props := hosting.Props(func() actors.Actor { return a.New(&env{agent: h.agent, actor: a.Name}) },
		actor.WithDispatcher(&w.runs),
		actor.WithMailbox(func() actor.Mailbox {
			box := &mailbox{
				lane:      h.agent.lane,
				runs:      &w.runs,
				member:    h.agent.member.name,
				actor:     a.Name,
				delivered: h.agent.delivered,
			}
			h.boxes = append(h.boxes, box)
			return box
		}))
	pid, err := h.system.Root.SpawnNamed(props, a.Name)
	if err != nil {
		panic("sim: spawn " + a.Name + " on " + h.agent.member.name + ": " + err.Error())
	}
	h.pids[a.Name] = pid
}

// post puts msg into the mailbox of an actor of this member. It is dropped if there is no such
// actor.
func (h *host) post(name string, msg any) {
	if pid, ok := h.pids[name]; ok && !h.agent.lane.dead {
		h.system.Root.Send(pid, msg)
	}
}

// stepAny lets a random actor that has messages handle one.
func (h *host) stepAny() {
	waiting := slices.DeleteFunc(slices.Clone(h.boxes), func(m *mailbox) bool { return !m.hasWork() })
	if len(waiting) > 0 {
		waiting[netsim.Below(h.agent.lane.chance, uint64(len(waiting)))].step()
	}
}

// send sends msg to another member through protoactor's remote address resolver.
func (h *host) send(to actors.Address, msg any) {
	pid, ok := h.remote[to]
	if !ok {
		pid = actor.NewPID(to.Member, to.Actor)
		h.remote[to] = pid
	}
	h.system.Root.Send(pid, msg)
}

// resolve returns the process that protoactor uses for an actor of another member.
func (h *host) resolve(pid *actor.PID) (actor.Process, bool) {
	return &remoteActor{agent: h.agent, to: actors.Address{Member: pid.Address, Actor: pid.Id}}, true
}

// remoteActor sends its messages over the network.
type remoteActor struct {
	agent *modelAgent
	to    actors.Address
}

func (r *remoteActor) SendUserMessage(_ *actor.PID, message any) {
	_, msg, _ := actor.UnwrapEnvelope(message)
	r.agent.send(r.to, msg)
}

func (r *remoteActor) SendSystemMessage(*actor.PID, any) {}
func (r *remoteActor) Stop(*actor.PID)                   {}

// newSystem returns an actor system for one incarnation of a member. Its event stream has no
// subscribers, so that a dead letter starts no ticker. Its process ids begin at the
// incarnation, so that a late reply to the previous one is dropped.
func newSystem(
	member string, incarnation uint64, fail actor.SupervisorStrategy, remote actor.AddressResolver,
) *actor.ActorSystem {
	s := *template()
	s.ID = member
	s.ProcessRegistry = &actor.ProcessRegistryValue{
		SequenceID:     incarnation << 32,
		ActorSystem:    &s,
		Address:        member,
		LocalPIDs:      &actor.SliceMap{LocalPIDs: []cmap.ConcurrentMap{cmap.New()}},
		RemoteHandlers: []actor.AddressResolver{remote},
	}
	s.Root = actor.NewRootContext(&s, actor.EmptyMessageHeader).WithGuardian(fail)
	s.Guardians = actor.NewGuardians(&s)
	s.EventStream = eventstream.NewEventStream()
	s.DeadLetter = actor.NewDeadLetter(&s)
	s.EventStream = eventstream.NewEventStream() // without the subscription of DeadLetter
	return &s
}

// runQueue is protoactor's dispatcher for all mailboxes of a world. It runs nothing itself; it
// records which mailboxes have work, and the world randomly picks the next one.
type runQueue struct {
	ready []*mailbox
}

// Schedule is never called. Mailboxes add themselves, because a function value does not identify
// its mailbox.
func (*runQueue) Schedule(func()) { panic("sim: a foreign mailbox was scheduled") }

// Throughput is one message a step.
func (*runQueue) Throughput() int { return 1 }

// take removes and returns the i-th ready mailbox.
func (q *runQueue) take(i int) *mailbox {
	m, last := q.ready[i], len(q.ready)-1
	q.ready[i] = q.ready[last]
	q.ready[last] = nil
	q.ready = q.ready[:last]
	m.queued = false
	return m
}

// mailbox is a protoactor mailbox that processes one message each time the world picks it. User
// messages stay in order; system messages go first.
type mailbox struct {
	lane      *lane
	runs      *runQueue
	member    string
	actor     string
	user      fifo
	system    fifo
	suspended bool
	queued    bool // in runs.ready
	invoker   actor.MessageInvoker

	// Called before a user message is processed; false: it is lost.
	delivered func(m *mailbox, msg any, cause uint64) bool
}

func (m *mailbox) PostUserMessage(msg any) {
	m.user.push(queuedMessage{msg, m.lane.world.current})
	m.lane.world.recordMailbox(m.member, m.user.len())
	m.schedule()
}

func (m *mailbox) PostSystemMessage(msg any) {
	m.system.push(queuedMessage{msg: msg})
	m.schedule()
}

func (m *mailbox) RegisterHandlers(invoker actor.MessageInvoker, _ actor.Dispatcher) {
	m.invoker = invoker
}

func (m *mailbox) Start() {}

func (m *mailbox) UserMessageCount() int { return m.user.len() }

func (m *mailbox) hasWork() bool {
	return m.system.len() > 0 || (!m.suspended && m.user.len() > 0)
}

func (m *mailbox) schedule() {
	if !m.queued && m.lane.ready() && m.hasWork() {
		m.queued = true
		m.runs.ready = append(m.runs.ready, m)
	}
}

// step processes one message and queues the mailbox again if there are more.
func (m *mailbox) step() {
	if !m.lane.ready() || !m.hasWork() {
		return
	}
	m.process()
	m.lane.stayBusy()
	m.schedule()
}

func (m *mailbox) process() {
	var msg any
	defer func() {
		if reason := recover(); reason != nil {
			m.invoker.EscalateFailure(panicked{reason, stack()}, msg)
		}
	}()
	if m.system.len() > 0 {
		msg = m.system.pop().msg
		switch msg.(type) {
		case *actor.SuspendMailbox:
			m.suspended = true
		case *actor.ResumeMailbox:
			m.suspended = false
		default:
			m.invoker.InvokeSystemMessage(msg)
		}
		return
	}
	l := m.user.pop()
	msg = l.msg
	if m.delivered(m, msg, l.cause) {
		m.invoker.InvokeUserMessage(msg)
	}
}

// queuedMessage is a message with the step that sent it.
type queuedMessage struct {
	msg   any
	cause uint64
}

// fifo is a queue that reuses its memory.
type fifo struct {
	items []queuedMessage
	head  int
}

func (f *fifo) len() int { return len(f.items) - f.head }

func (f *fifo) push(v queuedMessage) {
	if f.head > 0 && len(f.items) == cap(f.items) {
		n := copy(f.items, f.items[f.head:])
		clear(f.items[n:])
		f.items = f.items[:n]
		f.head = 0
	}
	f.items = append(f.items, v)
}

func (f *fifo) pop() queuedMessage {
	v := f.items[f.head]
	f.items[f.head] = queuedMessage{}
	f.head++
	if f.head == len(f.items) {
		f.items = f.items[:0]
		f.head = 0
	}
	return v
}

// panicked is a panic of an actor with its stack.
type panicked struct {
	reason any
	stack  string
}

// failFast ends the member when an actor panics. Restarting the actor with fresh state would
// hide the bug.
type failFast struct {
	failed func(actorName string, p panicked)
}

func (f *failFast) HandleFailure(
	_ *actor.ActorSystem, _ actor.Supervisor, child *actor.PID, _ *actor.RestartStatistics, reason, _ any,
) {
	p, ok := reason.(panicked)
	if !ok {
		p = panicked{reason: reason}
	}
	f.failed(child.Id, p)
}
