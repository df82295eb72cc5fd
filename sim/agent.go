package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/netsim"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/disk"
	"github.com/orrery-scheduler/orrery/sim/gossip"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// modelAgent is one incarnation of an agent: an actor system with the production actors, and the
// models behind their ports.
type modelAgent struct {
	member      *member
	disk        *disk.Disk
	incarnation uint64
	lineage     []uint64 // the incarnations on its disk
	lane        *lane
	host        *host
	raft        *raft.Node        // servers only
	replica     *replicaPort      // servers only
	gossip      *gossip.Node      // not on remote workers
	dialled     *workerLinks      // remote workers only
	accepted    *serverLinks      // servers only
	links       *links            // of either; nil on other workers
	state       *store.State      // servers only
	clock       actors.Clock      // of the leader's actors, while it leads
	newest      map[string]uint64 // the latest known incarnation of each member
	stalled     map[string]*lane  // see streamStalled
	strayAt     uint64            // the entry that has made its state diverge; 0: none
	chosen      bool              // by the operator, and not all servers have had its state since
	diskHealth  health.State      // the latest state of the disk
	stopProbe   func()            // cancels the report of diskHealth; nil if there was none
}

func newModelAgent(m *member, d *disk.Disk, p *Process, incarnation uint64) *modelAgent {
	l := &modelAgent{
		member:      m,
		disk:        d,
		incarnation: incarnation,
		lane:        p.lane,
		stalled:     map[string]*lane{},
	}
	l.lane.onPanic = func(p panicked) { l.fail("agent", p) }
	l.host = newHost(l)
	l.lane.stepActor = l.host.stepAny
	return l
}

// start builds the ports and starts the actors on them.
func (l *modelAgent) start(model model) {
	m, w := l.member, l.member.world
	ports := actors.Ports{
		Server:     m.server,
		Supervisor: m.supervisor, Membership: nil, Notify: notifyPort{l},
		Executor: actors.ExecutorBoot{
			Processes:  m.supervisor.Found(),
			Former:     m.supervisor.Former(l.incarnation),
			Slots:      m.slots,
			DenseCalls: m.hasSpare,
			Executors:  []string{"shell", "http"},
			Server:     m.server,
			Resources:  m.resources,
			RunAs:      m.runAs,
			Start:      m.bootID(),
		},
		Roster: actors.RosterBoot{Member: l.gossipMember()},
	}
	ports.Executor.Lineage = l.lineage
	join := l.openMembership(&ports)
	if w.scenario.UsesTriggers() {
		ports.Sources = sourcesPort{l, map[uint64]*subscription{}}
	}
	if m.server {
		l.openServer(&ports)
	}
	if m.server && w.scenario.UsesArchive() {
		ports.Archive = archivePort{l}
	}
	all := ports.Actors
	if model.watch != nil {
		all = func() []actors.Named { return model.watch(m.identity(), l.incarnation, ports) }
	}
	for _, a := range all() {
		l.host.spawn(a)
		l.host.post(a.Name, actors.Start{})
	}
	join()
	if m.server {
		l.raft.Start()
	}
}

// openMembership prepares the gossip, or the links of a remote worker. join starts them.
func (l *modelAgent) openMembership(ports *actors.Ports) (join func()) {
	m, w := l.member, l.member.world
	if m.remote != nil {
		l.dialled = newWorkerLinks(l)
		if l.dialled.machine.dir.moved {
			ports.Executor.Former = nil
		}
		ports.Membership = l.dialled
		l.links = &l.dialled.links
		return l.dialled.start
	}
	l.gossip = gossip.New(gossipHost{l}, w.stream("gossip/"+m.name), gossip.Config{
		Self:        m.identity(),
		Incarnation: l.incarnation,
		Server:      m.server,
		Tags:        m.gossipTags(),
		Join:        w.scenario.Gossiping(),
	})
	ports.Membership = l.gossip
	return l.gossip.Start
}

func (l *modelAgent) openServer(ports *actors.Ports) {
	m, w := l.member, l.member.world
	state, err := store.Open()
	if err != nil {
		panic("sim: open the state of " + m.name + ": " + err.Error())
	}
	l.state, l.accepted = state, newServerLinks(l)
	l.links = &l.accepted.links
	cfg := raft.DefaultConfig()
	cfg.Self = m.name
	for _, other := range w.members {
		if other.server {
			cfg.Servers = append(cfg.Servers, other.name)
		}
	}
	w.applyKnobs(state)
	for _, k := range w.scenario.Knobs {
		cfg.Break(k.Name)
	}
	l.raft = raft.New(raftHost{l}, w.stream("raft/"+m.name+"/"+Clock(w.now)), cfg, l.disk.Records("raft/"))
	ports.Log = l.raft
	ports.State = state
	l.openReplica(ports)
}

// gossipMember returns the member's description of itself for gossip.
func (l *modelAgent) gossipMember() actors.Member {
	m := l.member
	return actors.Member{
		Name:        m.identity(),
		Incarnation: l.incarnation,
		Status:      placement.MemberAlive,
		Server:      m.server,
		Tags:        m.gossipTags(),
	}
}

// delivered adds a message to the trace just before it is processed. It returns false if a knob drops it.
func (l *modelAgent) delivered(box *mailbox, msg any, cause uint64) bool {
	w := l.member.world
	if l.knobDrops(box.actor, msg) {
		return false
	}
	msg = unwrap(msg)
	w.messages++
	w.current = w.trace.add(Record{
		Cause:  cause,
		At:     w.now,
		Kind:   Delivered,
		Member: l.member.name,
		Actor:  box.actor,
		Data:   msg,
	}, nil)
	if w.cover != nil {
		w.cover.begin(box.actor, w.trace.nameOf(msg))
	}
	return true
}

// unwrap returns the message in a letter, or the message itself.
func unwrap(msg any) any {
	if letter, ok := msg.(actors.Letter); ok {
		return letter.Message
	}
	return msg
}

// receive handles a frame from the network.
func (l *modelAgent) receive(from string, tag byte, body []byte) {
	switch tag {
	case frameActor:
		envelope, msg, err := wire.DecodeEnvelope(body)
		if err != nil {
			l.member.world.note(Dropped, l.member.name, from, nil, "refused: %s", stableText(err))
			return
		}
		if !l.accepts(from, envelope) {
			l.member.world.note(Dropped, l.member.name, from, nil, "refused: the name is not its own")
			return
		}
		l.host.post(envelope.GetToActor(), msg)
	case frameLink:
		l.links.receive(from, body)
	case frameRaft:
		if l.raft != nil {
			l.raft.Receive(from, body)
		}
	case frameState:
		if l.replica != nil {
			l.replica.receive(from, body)
		}
	case frameGossip:
		if l.isNamesake(from) {
			l.gossip.ReceiveOfNamesake(from, body)
			l.member.world.claimName(l.member.world.named[from])
			return
		}
		l.gossip.Receive(from, body)
	}
}

// Kill breaks all connections. If the machine has power, its kernel refuses new ones.
func (l *modelAgent) Kill(powerLost bool) {
	net := l.member.world.net
	net.Down(l.member.name)
	if !powerLost {
		net.Up(l.member.name)
	}
	if !powerLost && l.links != nil {
		l.links.reset()
	}
	if l.accepted != nil {
		for _, link := range l.accepted.all() {
			l.accepted.note(promise.LinkDown, link)
		}
	}
	l.close()
}

func (l *modelAgent) close() {
	if l.state != nil {
		l.state.Close()
	}
}

// Stop transfers leadership and informs the others before the agent ends.
func (l *modelAgent) Stop(leave bool, gone func()) {
	l.lane.run(func() { l.host.post(actors.ExecutorName, actors.Drain{}) })
	if l.dialled != nil && l.member.remote.ephemeral {
		l.dialled.stopForGood(gone)
		return
	}
	if l.raft != nil {
		l.lane.run(l.raft.TransferLeadership)
	}
	l.lane.after(stopTakes/2, func() {
		if leave && l.gossip != nil {
			l.gossip.Leave()
		}
	})
	l.member.world.after(stopTakes, gone)
}

func (l *modelAgent) HandOver() { l.raft.TransferLeadership() }

func (l *modelAgent) Supervised(msg any) {
	l.lane.run(func() { l.host.post(actors.ExecutorName, msg) })
}

// probeEvery is how often a real agent makes a test write, and so the longest time until a write meets a hanging disk.
const probeEvery = time.Second

// watchDisk reports to the Executor when the disk is full or has hung for too long, and when it has recovered.
func (l *modelAgent) watchDisk(c disk.Config) {
	var state health.State
	var noticedAfter time.Duration
	switch {
	case c.Hangs:
		state.Trouble, noticedAfter = health.DiskHangs, probeEvery+health.Stall
	case c.Full:
		state.Trouble, noticedAfter = health.DiskFails, probeEvery
	}
	if state == l.diskHealth {
		return
	}
	l.diskHealth = state
	if l.stopProbe != nil {
		l.stopProbe()
	}
	l.stopProbe = l.lane.after(noticedAfter, func() {
		l.host.post(actors.ExecutorName, message.HealthObserved{Source: health.Disk, State: state})
	})
}

// Awake queues the mailboxes again.
func (l *modelAgent) Awake() {
	for _, box := range l.host.boxes {
		box.schedule()
	}
}

func (l *modelAgent) Leading() (term uint64, leads bool) {
	if l.raft == nil {
		return 0, false
	}
	return l.raft.Leading()
}

func (l *modelAgent) Applied() uint64 {
	if l.state == nil {
		return 0
	}
	return l.state.Index()
}

func (l *modelAgent) Waiting() int {
	n := 0
	for _, box := range l.host.boxes {
		n += box.user.len()
	}
	return n
}

func (l *modelAgent) Measure(peak func(what string, n int)) {
	if l.gossip != nil {
		peak("gossip members", l.gossip.Len())
	}
	if l.raft != nil {
		first, last := l.raft.Bounds()
		peak("log entries", int(last+1-first))
	}
}

// fail ends the member after an actor panicked.
func (l *modelAgent) fail(actorName string, p panicked) {
	l.member.world.panicked(l.member, actorName, p)
}

// send serializes a message for an actor of another member and sends it over the network.
func (l *modelAgent) send(to actors.Address, msg any) {
	if l.lane.dead {
		return
	}
	m, ok := msg.(proto.Message)
	if !ok {
		panic(fmt.Sprintf("sim: %T, sent to %v, is not a network message", msg, to))
	}
	switch receiver := l.member.world.named[to.Member]; {
	case l.dialled != nil:
		l.dialled.liar.send(to, m)
	case receiver == nil || receiver.remote == nil:
		l.deliver(to, m)
	case l.accepted != nil: // nobody can dial a remote worker
		l.accepted.deliver(to, m)
	}
}

func (l *modelAgent) envelope(to actors.Address, msg proto.Message) []byte {
	body, err := wire.EncodeEnvelope(&orrerypb.Envelope{
		FromMember: l.member.identity(), FromIncarnation: l.incarnation, ToMember: to.Member, ToActor: to.Actor,
	}, msg)
	if err != nil {
		panic(fmt.Sprintf("sim: %T to %v: %v", msg, to, err))
	}
	return body
}

// deliver sends a message to a client or a member of the gossip.
func (l *modelAgent) deliver(to actors.Address, msg proto.Message) {
	w, body := l.member.world, l.envelope(to, msg)
	if l.streamStalled(to.Member, frameOverhead+len(body)) {
		w.drop(
			netsim.Frame{From: l.member.name, To: to.Member},
			w.trace.nameOf(msg),
			"behind a frame that is too large",
			w.current,
		)
		return
	}
	w.transmit(l.member.name, to.Member, frameActor, w.trace.nameOf(msg), body, netsim.Frame{})
}

// streamStalled reports whether a frame for another member must be dropped because an earlier one was too large for a
// narrow link. All messages between two agents share one TCP stream, so not even heartbeats pass until the link is
// repaired or one of the agents restarts.
func (l *modelAgent) streamStalled(to string, size int) bool {
	w := l.member.world
	if !w.net.Narrowed(l.member.name, to) || w.named[to] == nil {
		delete(l.stalled, to)
		return false
	}
	receiver := w.named[to].lane
	if stalled, ok := l.stalled[to]; ok && stalled == receiver {
		return true
	}
	if size > netsim.MaxThin {
		l.stalled[to] = receiver
		w.history.Stalls = append(w.history.Stalls, promise.Stall{At: w.now, From: l.member.name, To: to})
	}
	return false
}

// onLane returns done to be called on the lane, with the current step as the cause.
func (l *modelAgent) onLane(done func(err string)) func(err string) {
	w := l.member.world
	cause := w.current
	return func(err string) {
		l.lane.run(func() {
			w.current = cause
			done(err)
		})
	}
}

// lane is an operating-system process: a member's agent or its supervisor. All its work is scheduled on
// its lane, so a crash cancels that work, and a pause delays it without reordering.
type lane struct {
	world   *World
	clock   *machineClock // for its timers
	dead    bool
	paused  bool
	backlog []func() // calls that became due while it was paused or busy

	// A slow process is busy for a while after each action.
	slow    scenario.Range
	chance  *rand.Rand // for the durations
	busy    bool
	onReady func()         // called when it can continue
	onPanic func(panicked) // called for a panic; nil: the panic is a bug in the simulator

	// The actors of a slow agent alternate with its backlog, as goroutines do. Otherwise a steady stream of frames
	// would keep its raft alive and starve them.
	stepActor  func() // lets an actor handle a message, if one has any; may be nil
	actorsNext bool
}

// after runs f on the lane after d, by its machine's clock, unless the lane died or stop was called first.
func (l *lane) after(d time.Duration, f func()) (stop func()) {
	t := l.world.queue.add(l.clock.due(l.world.now, d), l, f)
	t.cause = l.world.current
	return t.stop
}

// ready reports whether the lane can act now.
func (l *lane) ready() bool { return !l.dead && !l.paused && !l.busy }

// run calls f now, or when the lane continues, or never if it is dead.
func (l *lane) run(f func()) {
	switch {
	case l.dead:
	case !l.ready():
		l.backlog = append(l.backlog, f)
	default:
		l.call(f)
		l.actorsNext = true
		l.stayBusy()
	}
}

// call calls f. A panic ends the process, if the lane has a failed function.
func (l *lane) call(f func()) {
	if l.onPanic != nil {
		defer func() {
			if bug := recover(); bug != nil {
				l.onPanic(panicked{bug, stack()})
			}
		}()
	}
	f()
}

// stayBusy keeps a slow lane busy after an action.
func (l *lane) stayBusy() {
	if l.slow.Hi == 0 || !l.ready() {
		return
	}
	l.busy = true
	l.world.after(netsim.Between(l.chance, l.slow.Lo, l.slow.Hi), func() {
		l.busy = false
		l.drain()
	})
}

// resume ends a pause. The lane first catches up with what it missed, in order.
func (l *lane) resume() {
	l.paused = false
	l.drain()
}

// drain runs what was held back, as long as the lane is ready.
func (l *lane) drain() {
	for len(l.backlog) > 0 && l.ready() {
		if l.actorsNext && l.slow.Hi > 0 && l.stepActor != nil {
			l.actorsNext = false
			l.stepActor()
			continue
		}
		f := l.backlog[0]
		l.backlog[0] = nil
		l.backlog = l.backlog[1:]
		l.run(f)
	}
	if len(l.backlog) == 0 {
		l.backlog = nil
	}
	if l.ready() {
		l.onReady()
	}
}
