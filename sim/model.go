package sim

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/lineage"
	"github.com/orrery-scheduler/orrery/netsim"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/disk"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// model is the engine of this package: production actors on models of everything else.
type model struct {
	watch func(member string, incarnation uint64, ports actors.Ports) []actors.Named // may be nil
}

func (model) Check(*scenario.Scenario) error { return nil }

func (m model) Open(site *Site) (Cluster, error) { return modelCluster{site.world, m}, nil }

type modelCluster struct {
	world *World
	model model
}

func (c modelCluster) Machine(at *Place) (Machine, error) {
	w := c.world
	w.net.Up(at.name)
	m := &modelMachine{
		model:  c.model,
		member: at.member,
		disk:   disk.New(diskHost{w}, w.stream("disk/"+at.name), w.diskConfig()),
	}
	if at.remote != nil {
		m.dir.home = m.unique()
		m.drawKey()
	}
	return m, nil
}

func (c modelCluster) Client(name string) { c.world.net.Up(name) }

func (modelCluster) RequestID(key string) string { return key }

// Ask sends the request in the same form as members use among themselves.
func (c modelCluster) Ask(client, member string, id uint64, r *orrerypb.Request) (giveUp func()) {
	body, err := wire.EncodeEnvelope(&orrerypb.Envelope{
		FromMember: client, FromActor: actors.ClientName, ToMember: member, ToActor: actors.GatewayName,
	}, &orrerypb.ClientRequest{Id: id, Member: client, Actor: actors.ClientName, Request: r})
	if err != nil {
		panic("sim: client " + client + ": " + err.Error())
	}
	c.world.transmit(client, member, frameActor, "ClientRequest", body, netsim.Frame{})
	return func() {}
}

func (c modelCluster) Receive(client, _ string, _ byte, body []byte) {
	_, msg, err := wire.DecodeEnvelope(body)
	if err != nil {
		return
	}
	if reply, ok := msg.(*orrerypb.ClientReply); ok {
		(&Site{c.world}).Answered(client, reply.GetId(), reply.GetResponse())
	}
}

func (c modelCluster) Close() {
	for _, m := range c.world.members {
		if l, ok := m.agent.(*modelAgent); ok && m.up() {
			l.close()
		}
	}
}

// modelMachine is a disk and the agents that ran on it.
type modelMachine struct {
	model       model
	member      *member
	disk        *disk.Disk
	incarnation uint64      // of the next agent
	lineage     []uint64    // the latest ones, with that one
	after       uint64      // the first incarnation is higher
	agent       *modelAgent // the last one; nil before the first
	dir         workerDir   // remote workers only
}

// incarnationKey is the disk key for a member's latest incarnations.
const incarnationKey = "agent/incarnation"

// Boot chooses the incarnation of the next agent. It is higher than the last one: the clock
// ensures that if the disk was wiped, and the disk if the clock was set back. The agent starts
// only after the disk has stored it.
//
// It does not start if the checksum of a record is wrong.
func (m *modelMachine) Boot(done func(err string)) {
	if key, found := m.disk.Rotten(); found {
		m.member.world.probe(probeRotten)
		done(key + " is damaged on the disk")
		return
	}
	var remembered []uint64
	for _, r := range m.disk.Records(incarnationKey) {
		_ = json.Unmarshal(r.Value, &remembered) // written below, and checked by the disk
	}
	incarnation := max(uint64(m.member.wall().Unix()), slices.Max(append([]uint64{m.after}, remembered...))+1)
	if m.member.remote != nil {
		incarnation = m.ownIncarnation(incarnation)
	}
	if m.dir.moved {
		remembered = nil
	}
	remembered = append(remembered[max(0, len(remembered)-lineage.MaxRemembered+1):], incarnation)
	value, _ := json.Marshal(remembered) // numbers cannot fail
	m.disk.Write([]disk.Record{{Key: incarnationKey, Value: value}}, func(err string) {
		m.incarnation = incarnation
		m.lineage = remembered
		done(err)
	})
}

func (m *modelMachine) Begin(p *Process) Agent {
	w, name := m.member.world, m.member.name
	w.net.Down(name) // frames for the previous agent are not for this one
	w.net.Up(name)
	w.note(Noted, name, "", nil, "started, incarnation %d", m.incarnation)
	m.agent = newModelAgent(m.member, m.disk, p, m.incarnation)
	m.agent.lineage = m.lineage
	m.dir.enter(m.incarnation)
	if w.knobs[knobTrustCopy] {
		m.agent.lineage = m.dir.incarnations
	}
	m.member.agent = m.agent // starting actors need it
	m.agent.start(m.model)
	return m.agent
}

// Receive handles a frame from the network. A paused agent gets it when it resumes, because
// the kernel buffers it.
func (m *modelMachine) Receive(from string, tag byte, body []byte) {
	if sender := m.member.world.named[from]; sender != nil && tag != frameLink && sender.secret != m.member.secret {
		m.member.world.probe(probeOtherSecret)
		return
	}
	if l := m.agent; l != nil && !l.lane.dead {
		p := &Process{l.lane, m.member}
		p.Because(func() { l.receive(from, tag, body) })()
	} else if tag == frameLink {
		m.member.refuseLink(from, body)
	} else if _, member := m.member.world.named[from]; !member && tag == frameActor {
		m.refuse(from, body)
	}
}

// refuse answers a client while no agent is running: the machine has power, so its kernel
// refuses connections immediately. Frames from members are dropped silently.
func (m *modelMachine) refuse(client string, body []byte) {
	_, msg, err := wire.DecodeEnvelope(body)
	request, ok := msg.(*orrerypb.ClientRequest)
	if err != nil || !ok {
		return
	}
	answer := &orrerypb.Answer{Code: string(check.Unavailable), Text: "nobody is there"}
	body, err = wire.EncodeEnvelope(&orrerypb.Envelope{
		FromMember: m.member.name, FromActor: actors.GatewayName, ToMember: client, ToActor: actors.ClientName,
	}, &orrerypb.ClientReply{Id: request.GetId(), Response: &orrerypb.Response{Answer: answer}})
	if err != nil {
		panic("sim: " + m.member.name + " refuses " + client + ": " + err.Error())
	}
	m.member.world.transmit(m.member.name, client, frameActor, "ClientReply", body, netsim.Frame{})
}

func (m *modelMachine) PowerLoss() { m.disk.PowerLoss() }

func (m *modelMachine) Configure(c disk.Config) {
	m.disk.Configure(c)
	if m.agent != nil {
		m.agent.watchDisk(c)
	}
}

func (m *modelMachine) DuringNextSync(f func()) { m.disk.DuringNextSync(f) }

func (m *modelMachine) Measure(peak func(what string, n int)) { peak("disk records", m.disk.Len()) }

// diskHost gives a disk access to the world's time.
type diskHost struct{ world *World }

func (h diskHost) After(d time.Duration, f func()) func() { return h.world.after(d, f) }

// env is an actor's view of the world.
type env struct {
	agent *modelAgent
	actor string
}

func (e *env) Self() string        { return e.agent.member.identity() }
func (e *env) Incarnation() uint64 { return e.agent.incarnation }
func (e *env) Now() time.Time      { return e.agent.member.wall() }
func (e *env) Boot() time.Duration { return e.agent.member.boot() }

func (e *env) Send(to actors.Address, msg any) {
	w := e.agent.member.world
	if w.cover != nil {
		w.cover.add(to.Actor + "." + w.trace.nameOf(unwrap(msg)))
	}
	if to.Member == "" || to.Member == e.Self() {
		e.agent.noteClock(msg)
		e.agent.host.post(to.Actor, e.agent.withoutStrayAnswer(msg))
		return
	}
	e.agent.host.send(to, msg)
}

func (e *env) After(d time.Duration, msg any) (stop func()) {
	return e.agent.lane.after(d, func() { e.agent.host.post(e.actor, msg) })
}

func (e *env) Emit(event any) {
	if change, ok := event.(actors.WorkersChanged); ok { // it is for the host; the trace has the events of the state
		e.agent.accepted.workersChanged(change)
		return
	}
	e.agent.member.world.emitted(e.agent.member, e.actor, event)
}

func (e *env) Chance(what string) bool { return e.agent.member.world.buggify(what) }
func (e *env) Knob(name string) bool   { return e.agent.member.world.knobs[name] }

// raftHost connects the model of raft to an agent.
type raftHost struct{ agent *modelAgent }

func (h raftHost) Now() time.Duration { return h.agent.member.boot() }

func (h raftHost) After(d time.Duration, f func()) func() { return h.agent.lane.after(d, f) }

func (h raftHost) Send(to string, frame []byte, bulk bool) {
	m := h.agent.member
	m.world.transmit(m.name, to, frameRaft, "raft frame", frame, netsim.Frame{Bulk: bulk})
}

func (h raftHost) Deliver(name string, msg any) {
	if c, ok := msg.(store.Committed); ok {
		h.agent.member.world.committed(h.agent.member, c)
		c.Entry = h.agent.member.world.withoutIgnoredKeys(c.Entry)
		c.Entry = h.agent.withStrayRecord(c)
		msg = c
	}
	if r, ok := msg.(store.Restore); ok {
		h.agent.member.world.stateDelivered(r.Index, r.Term)
	}
	h.agent.host.post(name, msg)
}

func (h raftHost) Write(records []disk.Record, done func(err string)) {
	l := h.agent
	for _, r := range records {
		if index, term, prevTerm, data, ok := raft.LogRecord(r); ok {
			l.member.world.logged(l.member, index, term, prevTerm, data)
		}
	}
	l.disk.Write(records, l.onLane(done))
}

func (h raftHost) Records() []disk.Record { return h.agent.disk.Records("raft/") }

func (h raftHost) Note(e raft.Event)       { h.agent.member.world.raftNoted(h.agent.member, e) }
func (h raftHost) Probe(name string)       { h.agent.member.world.probe(name) }
func (h raftHost) Chance(what string) bool { return h.agent.member.world.buggify(what) }

// gossipHost connects the model of gossip to an agent.
type gossipHost struct{ agent *modelAgent }

func (h gossipHost) Now() time.Duration { return h.agent.member.boot() }

func (h gossipHost) After(d time.Duration, f func()) func() { return h.agent.lane.after(d, f) }

func (h gossipHost) Send(to string, packet []byte) {
	m := h.agent.member
	m.world.transmit(m.name, to, frameGossip, "gossip packet", packet, netsim.Frame{Packet: true})
}

func (h gossipHost) Changed(m actors.Member) {
	h.agent.host.post(actors.RosterName, actors.MemberChanged{Member: m})
}

// measure samples the size of everything that has a bound. Mailboxes report their size
// with each message, since they can fill and drain within a second.
func (w *World) measure() {
	w.checkProbes()
	w.peak("timers", "", len(w.queue.timers))
	w.peak("held frames", "", w.net.Held())
	rows, requests := w.replica.Rows()
	w.peak("state rows", "", rows)
	w.peak("requests kept", "", requests)
	for _, m := range w.members {
		peak := func(what string, n int) { w.peak(what, m.name, n) }
		m.machine.Measure(peak)
		if m.up() {
			m.agent.Measure(peak)
		}
	}
}

// peak records the size of something if it is a new maximum.
func (w *World) peak(what, member string, n int) {
	for i := range w.history.Peaks {
		p := &w.history.Peaks[i]
		if p.What == what {
			if n > p.N {
				*p = promise.Peak{What: what, Member: member, At: w.now, N: n}
			}
			return
		}
	}
	w.history.Peaks = append(w.history.Peaks, promise.Peak{What: what, Member: member, At: w.now, N: n})
}

// recordMailbox records the length of a mailbox after a message was added.
func (w *World) recordMailbox(member string, n int) {
	if n > w.longestMailbox {
		w.longestMailbox = n
		w.peak("mailbox", member, n)
	}
}
