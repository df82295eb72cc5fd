// Package host runs a member's actors in the real world, on protoactor and the machine's clocks
// and timers. It ends the process when an actor panics.
package host

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	cmap "github.com/orcaman/concurrent-map"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/hosting"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Config configures a host.
type Config struct {
	Self        string
	Incarnation uint64

	// Send sends a message to an actor of another member. It must not block.
	Send func(to actors.Address, msg proto.Message)

	// Actors creates the actors; nil: [actors.Ports.Actors]. Recorders use it to wrap them.
	Actors func(actors.Ports) []actors.Named

	// Emit receives the events that actors emit. It must not block.
	Emit func(actor string, event any)

	// Alarm wakes the process after d, when a job is due, replacing the previous time. It may be
	// nil. See [Alarm].
	Alarm func(d time.Duration)

	// Now is the wall clock of the actors; nil: the system's.
	Now func() time.Time

	// Boot is the boot clock of the actors; nil: [system.Boot].
	Boot func() time.Duration

	// Chance and Knob implement those of [actors.Env] in a simulation; nil means always false.
	// They must be safe for concurrent use.
	Chance func(what string) bool
	Knob   func(name string) bool

	// Failed is called once, with the first panic of an actor. No actor continues after it.
	Failed func(err error)
}

// Host runs the actors of one incarnation of an agent.
type Host struct {
	cfg    Config
	system *actor.ActorSystem
	root   *actor.RootContext
	pool   *pool

	mu      sync.RWMutex
	pids    map[string]*actor.PID
	stopped bool

	fail    sync.Once
	stop    sync.Once
	callers callers
	clock   atomic.Pointer[actors.Clock] // see ClusterTime
}

// New returns a host without actors. Messages posted before Start are dropped.
func New(cfg Config) *Host {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Boot == nil {
		cfg.Boot = system.Boot
	}
	h := &Host{
		cfg:     cfg,
		pool:    newPool(),
		pids:    map[string]*actor.PID{},
		callers: callers{waiting: map[uint64]chan *orrerypb.Response{}},
	}
	h.system = actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(slog.NewTextHandler(io.Discard, nil)) // Failed reports the errors
	}))
	mergeShards(h.system.ProcessRegistry.LocalPIDs)
	h.root = h.system.Root.WithGuardian(guardian{h})
	return h
}

// mergeShards merges protoactor's 32,000 registry shards into one. They take 5 MB, and a member has
// a dozen actors.
func mergeShards(actors *actor.SliceMap) {
	few := cmap.New()
	for _, m := range actors.LocalPIDs {
		m.IterCb(few.Set)
	}
	actors.LocalPIDs = []cmap.ConcurrentMap{few}
}

// Start starts the actors in the order of ports.
func (h *Host) Start(ports actors.Ports) error {
	all := h.cfg.Actors
	if all == nil {
		all = actors.Ports.Actors
	}
	for _, a := range all(ports) {
		e := &env{host: h, actor: a.Name}
		pid, err := h.root.SpawnNamed(
			hosting.Props(func() actors.Actor { return guarded{h, a.Name, a.New(e)} }, actor.WithDispatcher(h.pool)),
			a.Name,
		)
		if err != nil {
			return fmt.Errorf("start actor %s: %w", a.Name, err)
		}
		h.mu.Lock()
		h.pids[a.Name] = pid
		h.mu.Unlock()
		h.Post(a.Name, actors.Start{})
	}
	return nil
}

// Post sends msg to an actor of this member. It is dropped if the actor does not exist or the
// host has stopped. Messages from one caller arrive in order.
func (h *Host) Post(to string, msg any) {
	if answer, ok := msg.(actors.Answered); ok && to == replyAddress {
		h.callers.answered(answer)
		return
	}
	h.noteClock(msg)
	h.mu.RLock()
	pid := h.pids[to]
	if h.stopped {
		pid = nil
	}
	h.mu.RUnlock()
	if pid != nil {
		h.root.Send(pid, msg)
	}
}

// Ask sends a client's request to this member's Gateway and returns the answer. An error is
// ctx's: a read ends, and a write may still take effect. The request must not be modified afterwards.
func (h *Host) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	return h.AskInOrder(ctx, r, func() {})
}

// AskInOrder is like Ask, and calls sent once the request is queued. The Gateway and the leader
// process requests in that order.
func (h *Host) AskInOrder(ctx context.Context, r *orrerypb.Request, sent func()) (*orrerypb.Response, error) {
	ref, answer := h.callers.open()
	defer h.callers.close(ref)
	h.Post(actors.GatewayName, actors.Ask{ReplyTo: replyAddress, Ref: ref, Request: r})
	sent()
	select {
	case response := <-answer:
		return response, nil
	case <-ctx.Done():
		h.Post(actors.GatewayName, actors.Withdraw{ReplyTo: replyAddress, Ref: ref})
		return nil, ctx.Err()
	}
}

// Stop ends the actors and waits for them. Messages in their mailboxes are dropped, as in a
// crash. It may be called twice.
func (h *Host) Stop() {
	h.mu.Lock()
	pids := h.pids
	h.stopped = true
	h.pids = nil
	h.mu.Unlock()
	for _, pid := range pids {
		_ = h.root.StopFuture(pid).Wait() // the error is a timeout: the actor hangs
	}
	h.stop.Do(func() {
		h.system.Shutdown()
		h.pool.close()
	})
}

// failed ends everything because of a bug.
func (h *Host) failed(err error) {
	h.fail.Do(func() {
		h.mu.Lock()
		h.stopped = true
		h.mu.Unlock()
		h.cfg.Failed(err)
	})
}

// guarded reports an actor's panic while its stack still exists.
type guarded struct {
	host  *Host
	name  string
	actor actors.Actor
}

func (g guarded) Receive(msg any) {
	defer func() {
		if bug := recover(); bug != nil {
			if old, ok := bug.(store.TooOld); ok {
				g.host.failed(old)
			} else {
				if letter, ok := msg.(actors.Letter); ok {
					msg = letter.Message
				}
				// Test harnesses search the log for "met a bug".
				g.host.failed(fmt.Errorf("actor %s met a bug on %T: %v\n%s", g.name, msg, bug, debug.Stack()))
			}
			panic(bug)
		}
	}()
	g.actor.Receive(msg)
}

// guardian leaves a failed actor suspended: a restart with fresh state would hide the bug.
type guardian struct{ host *Host }

func (g guardian) HandleFailure(
	_ *actor.ActorSystem, _ actor.Supervisor, child *actor.PID, _ *actor.RestartStatistics, reason, _ any,
) {
	g.host.failed(fmt.Errorf("actor %s failed: %v", child.GetId(), reason))
}

// env implements actors.Env for one actor.
type env struct {
	host  *Host
	actor string
}

func (e *env) Self() string        { return e.host.cfg.Self }
func (e *env) Incarnation() uint64 { return e.host.cfg.Incarnation }
func (e *env) Now() time.Time      { return e.host.cfg.Now().Round(0) }
func (e *env) Boot() time.Duration { return e.host.cfg.Boot() }

func (e *env) Send(to actors.Address, msg any) {
	if to.Member == "" || to.Member == e.host.cfg.Self {
		e.host.Post(to.Actor, msg)
		return
	}
	m, ok := msg.(proto.Message)
	if !ok {
		panic(fmt.Sprintf("%T, sent to %v, is not a network message", msg, to))
	}
	e.host.cfg.Send(to, m)
}

func (e *env) After(d time.Duration, msg any) (stop func()) {
	t := time.AfterFunc(max(d, 0), func() {
		if e.actor == actors.StoreName {
			runtime.Gosched() // the steps of a read wake one another, and Go would let them pass all others for 10 ms
		}
		e.host.Post(e.actor, msg)
	})
	if e.actor == actors.SchedulerName && e.host.cfg.Alarm != nil {
		e.host.cfg.Alarm(d)
	}
	return func() { t.Stop() }
}

func (e *env) Emit(event any) { e.host.cfg.Emit(e.actor, event) }

func (e *env) Chance(what string) bool {
	return e.host.cfg.Chance != nil && e.host.cfg.Chance(what)
}

func (e *env) Knob(name string) bool {
	return e.host.cfg.Knob != nil && e.host.cfg.Knob(name)
}

// replyAddress is the address for answers to callers that are not actors.
const replyAddress = "desk"

// callers holds the callers that wait for the Gateway's answer.
type callers struct {
	mu      sync.Mutex
	last    uint64
	waiting map[uint64]chan *orrerypb.Response
}

func (d *callers) open() (ref uint64, answer <-chan *orrerypb.Response) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last++
	c := make(chan *orrerypb.Response, 1)
	d.waiting[d.last] = c
	return d.last, c
}

func (d *callers) close(ref uint64) {
	d.mu.Lock()
	delete(d.waiting, ref)
	d.mu.Unlock()
}

// answered passes an answer to its caller, if that is still waiting.
func (d *callers) answered(m actors.Answered) {
	d.mu.Lock()
	c := d.waiting[m.Ref]
	delete(d.waiting, m.Ref)
	d.mu.Unlock()
	if c != nil {
		c <- m.Response
	}
}

// pool runs mailboxes on reused goroutines. Protoactor's own dispatcher starts a goroutine
// whenever a message finds an idle actor, and a busy agent spent a tenth of its time growing
// their stacks.
type pool struct {
	work chan func()   // to an idle goroutine
	done chan struct{} // closed: idle goroutines end
}

var _ actor.Dispatcher = (*pool)(nil)

func newPool() *pool { return &pool{work: make(chan func()), done: make(chan struct{})} }

// Schedule runs f soon. The pool grows to the peak number of busy actors.
func (p *pool) Schedule(f func()) {
	select {
	case p.work <- f:
	default:
		go p.run(f)
	}
}

func (p *pool) run(f func()) {
	for {
		f()
		select {
		case f = <-p.work:
		case <-p.done:
			return
		}
	}
}

// Throughput is how many messages an actor handles before others run: protoactor's default.
func (p *pool) Throughput() int { return 300 }

func (p *pool) close() { close(p.done) }
