package actors

import (
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A serverHarness is a server's deciding actors around a real state, a log that does everything the port
// allows, and an agent's gateway across a bad network. Each step is random: which message is
// processed, what the log commits or loses, which server leads, what the network does, which timers
// are late. The harness records the answers to clients.
//
//	m1: store proposer scheduler chain janitor gateway, and a dispatcher that only passes on
//	m2: gateway
type serverHarness struct {
	draw   func(n int) int // 0 to n-1
	state  *store.State
	actors map[Address]*actortest.Env
	boxes  []*mailbox
	net    []actortest.Message // between members

	log *harnessLog

	answers   map[uint64][]*orrerypb.Response // by ref of the Ask, of both members
	asked     uint64
	effects   []*orrerypb.Event
	decisions []decided

	verdict
}

type mailbox struct {
	to   Address
	msgs []any
}

// decided is the decision about one due time, as committed.
type decided struct {
	uid  uint64
	from time.Time // a due time, or the first of a span
	to   time.Time
	fire bool
	at   time.Time
}

func newServerHarness(draw func(int) int, knobs ...string) *serverHarness {
	state, err := store.Open()
	if err != nil {
		panic(err)
	}
	c := &serverHarness{
		draw:    draw,
		state:   state,
		actors:  make(map[Address]*actortest.Env),
		answers: make(map[uint64][]*orrerypb.Response),
	}
	c.log = &harnessLog{serverHarness: c}
	server := func(name string, build func(Env) Actor) { c.spawn(Address{Member: "m1", Actor: name}, build, knobs) }
	server(StoreName, func(env Env) Actor { return NewStore(env, c.log, state) })
	server(ProposerName, func(env Env) Actor { return NewProposer(env, c.log) })
	server(SchedulerName, func(env Env) Actor { return NewScheduler(env) })
	server(ChainName, func(env Env) Actor { return NewChain(env) })
	server(JanitorName, func(env Env) Actor { return NewJanitor(env) })
	server(GatewayName, func(env Env) Actor { return NewGateway(env, true, c.log) })
	server(DispatcherName, func(env Env) Actor { return passOn{env} })
	c.spawn(
		Address{Member: "m2", Actor: GatewayName}, func(env Env) Actor { return NewGateway(env, false, nil) }, knobs,
	)
	c.post(Address{
		Member: "m2", Actor: GatewayName,
	}, MemberChanged{Member: Member{Name: "m1", Incarnation: 1, Server: true}})
	return c
}

// passOn stands in for the Dispatcher, and chooses no members.
type passOn struct{ env Env }

func (p passOn) Receive(msg any) {
	if m, ok := msg.(LeadershipGained); ok && m.Wall.IsZero() {
		p.env.Send(
			Address{Actor: StoreName}, SetClock{Term: m.Term, Clock: Clock{Wall: p.env.Now(), Boot: p.env.Boot()}},
		)
	}
	m, ok := msg.(FireDue)
	if !ok {
		return
	}
	fire := &orrerypb.Fire{}
	for _, item := range m.Items {
		fire.Items = append(fire.Items, item.Item)
	}
	p.env.Send(Address{Actor: ProposerName}, Propose{
		ReplyTo: SchedulerName, Ref: m.Ref, Term: m.Term,
		Command: &orrerypb.Command{
			AtNs:     m.At.UnixNano(),
			Revision: m.Revision,
			Body:     &orrerypb.Command_Fire{Fire: fire},
		},
	})
}

func (c *serverHarness) spawn(at Address, build func(Env) Actor, knobs []string) {
	env := newFakeEnv(at.Member)
	for _, k := range knobs {
		env.Knobs[k] = true
	}
	env.OnSend = func(s actortest.Message) { c.send(at.Member, s) }
	env.Actor = build(env)
	c.actors[at] = env
	c.boxes = append(c.boxes, &mailbox{to: at})
	c.post(at, Start{})
}

func (c *serverHarness) send(from string, s actortest.Message) {
	if s.To.Member == "" {
		s.To.Member = from
	}
	switch {
	case s.To.Actor == "client":
		m := s.Msg.(Answered)
		c.answers[m.Ref] = append(c.answers[m.Ref], m.Response)
	case s.To.Member != from:
		s.Msg = proto.Clone(s.Msg.(proto.Message))
		c.net = append(c.net, s)
	default:
		c.post(s.To, s.Msg)
	}
}

// post puts a message into a mailbox; an actor that is not in the harness swallows it.
func (c *serverHarness) post(to Address, msg any) {
	i := slices.IndexFunc(c.boxes, func(b *mailbox) bool { return b.to == to })
	if i >= 0 {
		c.boxes[i].msgs = append(c.boxes[i].msgs, msg)
	}
}

// step processes one message of an actor that has one.
func (c *serverHarness) step() bool {
	var busy []*mailbox
	for _, b := range c.boxes {
		if len(b.msgs) > 0 {
			busy = append(busy, b)
		}
	}
	if len(busy) == 0 {
		return false
	}
	b := busy[c.draw(len(busy))]
	msg := b.msgs[0]
	b.msgs = b.msgs[1:]
	env := c.actors[b.to]
	env.Give(msg)
	c.checkEvents(env.TakenEvents())
	return true
}

// checkEvents checks the Store's events for an entry.
func (c *serverHarness) checkEvents(emitted []any) {
	for _, e := range emitted {
		event, ok := e.(*orrerypb.Event)
		if !ok {
			continue
		}
		c.effects = append(c.effects, event)
		due, at := wire.Time(event.GetDueNs()), wire.Time(event.GetAtNs())
		cause := execution.CauseKind(event.GetCause())
		switch {
		case event.GetKind() == store.EventExecutionCreated &&
			(cause == execution.CauseScheduled || cause == execution.CauseCatchUp) && !due.IsZero():
			c.note(decided{event.GetUid(), due, due, true, c.now()})
		case event.GetKind() == store.EventDecided && event.GetSkippedToNs() != 0:
			c.note(decided{event.GetUid(), due, wire.Time(event.GetSkippedToNs()), false, at})
		}
	}
}

// note checks a decision against earlier ones: each due time is decided once, and never fires early.
func (c *serverHarness) note(d decided) {
	for _, before := range c.decisions {
		if before.uid == d.uid && !d.from.After(before.to) && !d.to.Before(before.from) {
			c.breach("job %d: due times %v to %v were decided, and %v to %v before",
				d.uid, d.from, d.to, before.from, before.to)
		}
	}
	if d.fire && d.from.After(c.now()) {
		c.breach("job %d: due time %v fired at %v", d.uid, d.from, c.now())
	}
	c.decisions = append(c.decisions, d)
}

func (c *serverHarness) now() time.Time {
	return c.actors[Address{Member: "m1", Actor: StoreName}].Wall
}

// pass moves all clocks on. Timers that come due are delivered; some are late, to be found
// by a later call.
func (c *serverHarness) pass(d time.Duration) { c.elapse(d, func() bool { return c.draw(8) > 0 }) }

func (c *serverHarness) elapse(d time.Duration, punctual func() bool) {
	for _, b := range c.boxes {
		env := c.actors[b.to]
		env.Sleep(d)
		for _, t := range slices.Clone(env.Armed) {
			if t.At <= env.Uptime && punctual() {
				env.Spend(t)
				c.post(b.to, t.Msg)
			}
		}
	}
}

// again delivers a timer that was fired or stopped already.
func (c *serverHarness) again() {
	b := c.boxes[c.draw(len(c.boxes))]
	if env := c.actors[b.to]; len(env.Spent) > 0 {
		c.post(b.to, env.Spent[c.draw(len(env.Spent))].Msg)
	}
}

// deliver takes one message off the network: it arrives, once or twice, or is lost.
func (c *serverHarness) deliver() {
	if len(c.net) == 0 {
		return
	}
	i := c.draw(len(c.net))
	s := c.net[i]
	switch c.draw(5) {
	case 0: // lost
	case 1: // doubled
		c.post(s.To, proto.Clone(s.Msg.(proto.Message)))
		return
	default:
		c.post(s.To, s.Msg)
	}
	c.net = slices.Delete(c.net, i, i+1)
}

// ask makes a client's request at one of the members; the number says what to look for
// in answers.
func (c *serverHarness) ask(member string, request *orrerypb.Request) uint64 {
	c.asked++
	c.post(Address{Member: member, Actor: GatewayName}, Ask{ReplyTo: "client", Ref: c.asked, Request: request})
	return c.asked
}

// settle runs until nothing is pending, with a leader and a working network.
func (c *serverHarness) settle(d time.Duration) {
	if c.log.term == 0 {
		c.log.lead()
	}
	for end := c.now().Add(d); c.now().Before(end); {
		for c.step() || c.log.commit() || c.log.verify(true) || c.arrive() {
		}
		c.elapse(250*time.Millisecond, func() bool { return true })
	}
}

func (c *serverHarness) arrive() bool {
	if len(c.net) == 0 {
		return false
	}
	c.post(c.net[0].To, c.net[0].Msg)
	c.net = c.net[1:]
	return true
}

// act takes one random step.
func (c *serverHarness) act() {
	switch c.draw(12) {
	case 0, 1, 2, 3, 4:
		for range 1 + c.draw(8) {
			c.step()
		}
	case 5, 6:
		c.log.commit()
	case 7:
		c.log.misbehave()
	case 8:
		c.pass(time.Duration(1+c.draw(3000)) * time.Millisecond)
	case 9:
		c.deliver()
	case 10:
		c.again()
	case 11:
		c.log.verify(c.draw(3) > 0)
	}
}

// harnessLog is the log of one server. A proposal with an unknown outcome may still be committed in its
// term, until another term begins.
type harnessLog struct {
	serverHarness *serverHarness
	term          uint64 // in which the server leads; 0: it does not
	last          uint64
	index         uint64
	pending       []harnessProposal
	checks        []uint64
}

type harnessProposal struct {
	seq, term uint64
	entry     []byte
}

func (l *harnessLog) to(actor string, msg any) {
	l.serverHarness.post(Address{Member: "m1", Actor: actor}, msg)
}

func (l *harnessLog) Propose(seq, term uint64, entry []byte) {
	if term != l.term {
		l.to(ProposerName, store.ProposalFailed{Seq: seq})
		return
	}
	l.pending = append(l.pending, harnessProposal{seq, term, entry})
}

func (l *harnessLog) Verify(seq, term uint64) {
	l.checks = append(l.checks, seq)
}

func (l *harnessLog) TransferLeadership()                        {}
func (l *harnessLog) Servers() []string                          { return nil }
func (l *harnessLog) Applied(uint64)                             {}
func (l *harnessLog) SnapshotChunk(uint64, uint64, []byte, bool) {}
func (l *harnessLog) Restored(uint64, error)                     {}
func (l *harnessLog) deliver(entry []byte, term uint64) {
	l.index++
	l.to(StoreName, store.Committed{Index: l.index, Term: term, Entry: entry})
}

// commit commits the oldest proposal.
func (l *harnessLog) commit() bool {
	if len(l.pending) == 0 {
		return false
	}
	p := l.pending[0]
	l.pending = l.pending[1:]
	l.deliver(p.entry, p.term)
	return true
}

func (l *harnessLog) verify(ok bool) bool {
	if len(l.checks) == 0 {
		return false
	}
	seq := l.checks[0]
	l.checks = l.checks[1:]
	l.to(GatewayName, store.Verified{Seq: seq, OK: ok && l.term != 0})
	return true
}

// misbehave does one of the bad things that the port allows.
func (l *harnessLog) misbehave() {
	switch l.serverHarness.draw(5) {
	case 0: // the newest was never appended
		if n := len(l.pending); n > 0 {
			l.to(ProposerName, store.ProposalFailed{Seq: l.pending[n-1].seq})
			l.pending = l.pending[:n-1]
		}
	case 1: // unknown, and committed later
		if len(l.pending) > 0 {
			l.to(ProposerName, store.ProposalFailed{Seq: l.pending[0].seq, Unknown: true})
		}
	case 2:
		l.lose()
	case 3:
		l.lead()
	case 4: // an entry of the log's own
		l.deliver(nil, max(l.last, 1))
	}
}

// lose ends the leadership. What is pending may still be committed.
func (l *harnessLog) lose() {
	if l.term == 0 {
		return
	}
	l.to(StoreName, store.LeadershipLost{Term: l.term})
	l.hear(0)
	l.term = 0
}

// lead begins a leadership: some of what was pending is committed under its old term,
// the rest is lost.
func (l *harnessLog) lead() {
	if l.term != 0 {
		return
	}
	for n := l.serverHarness.draw(len(l.pending) + 1); n > 0; n-- {
		l.commit()
	}
	l.pending = nil
	l.last++
	l.term = l.last
	l.deliver(nil, l.term)
	l.to(StoreName, store.LeadershipGained{Term: l.term})
	l.hear(l.term)
}

func (l *harnessLog) hear(term uint64) {
	heard := LeaderHeard{Term: term, Leader: "m1"}
	if term == 0 {
		heard = LeaderHeard{Term: l.last}
	}
	for _, member := range []string{"m1", "m2"} {
		l.serverHarness.post(Address{Member: member, Actor: GatewayName}, heard)
	}
}

// seeded draws from a seed, for tests that look for a run that breaks a promise.
func seeded(seed uint64) func(int) int {
	r := rand.New(rand.NewPCG(seed, 1))
	return r.IntN
}
