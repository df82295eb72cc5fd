package sim

import (
	"math/rand/v2"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/disk"
	"github.com/orrery-scheduler/orrery/sim/process"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// Engine provides the machines of a world and the agents on them. Everything else is the same
// for all engines: clock, randomness, network, faults, clients, job processes, history,
// promises and trace.
//
// An engine may serve several worlds at the same time, each on its own goroutine. Its behavior in one
// world must depend only on that world.
type Engine interface {
	// Check returns an error that lists the lines of s this engine does not support.
	Check(s *scenario.Scenario) error

	// Open starts a run.
	Open(site *Site) (Cluster, error)
}

// Cluster is the machines of one run.
type Cluster interface {
	// Machine creates the machine of a member, powered on and without an agent. It is called
	// once for each member, in order, before the run starts, and again for a namesake or a replacement.
	Machine(at *Place) (Machine, error)

	// Client connects an external client to the network.
	Client(name string)

	// Ask sends a request from a client to a member. The answer is passed to [Site.Answered]
	// with the same id, later and at most once, and never after giveUp was called.
	Ask(client, member string, id uint64, r *orrerypb.Request) (giveUp func())

	// RequestID returns the id that the log will have for a request with the client's key.
	RequestID(key string) string

	// Receive handles a frame for an endpoint that is not a machine, such as a client.
	Receive(to, from string, tag byte, body []byte)

	// Close releases the resources of all machines. No other method is called after it.
	Close()
}

// Machine is the part of a member that outlives its agent: the disk and the state of the
// operating system.
type Machine interface {
	// Boot prepares the machine for an agent. It calls done once, immediately or later, with ""
	// if an agent can start or with the reason why not.
	Boot(done func(err string))

	// Begin starts an agent in a new process.
	Begin(p *Process) Agent

	// Receive handles a frame from the network, with or without an agent.
	Receive(from string, tag byte, body []byte)

	// PowerLoss drops everything that is not on disk. The agent was killed just before.
	PowerLoss()

	// Configure changes the speed and reliability of the disk.
	Configure(disk.Config)

	// DuringNextSync calls f during the next sync of the disk. A later call replaces one that has
	// not happened yet.
	DuringNextSync(f func())

	// Measure reports the current sizes of everything that has a bound.
	Measure(peak func(what string, n int))
}

// NAT is implemented by the machines of an engine that supports remote workers.
type NAT interface {
	// DropLinks silently discards all further frames of the connections that the machine has now.
	DropLinks()
}

// Agent is a running agent process.
type Agent interface {
	// Stop asks the agent to shut down, or to leave the cluster permanently. gone is called once it
	// has exited, unless it is killed first.
	Stop(leave bool, gone func())

	// Kill ends the agent immediately. If powerLost is true, the operating system is gone too and
	// does not close connections.
	Kill(powerLost bool)

	// HandOver asks the agent to transfer leadership.
	HandOver()

	// Supervised delivers a message from the supervisor of the job processes.
	Supervised(msg any)

	// Awake is called when the agent can continue after a pause or slow work.
	Awake()

	// Leading reports whether the agent believes it is the leader, and in which term.
	Leading() (term uint64, leads bool)

	// Applied returns the index of the last applied entry, 0 for none.
	Applied() uint64

	// Waiting returns the number of messages that its actors have not processed.
	Waiting() int

	// Measure reports the current sizes of everything that has a bound.
	Measure(peak func(what string, n int))
}

// Site is the engine's view of a world.
type Site struct{ world *World }

// Scenario returns the running scenario. It must not be changed.
func (s *Site) Scenario() *scenario.Scenario { return s.world.scenario }

// Now returns the virtual time since the start.
func (s *Site) Now() time.Duration { return s.world.now }

// After calls f after d, whatever happens to the members.
func (s *Site) After(d time.Duration, f func()) (stop func()) { return s.world.after(d, f) }

// Stream returns a stream of random numbers that depends only on the seed and the name.
func (s *Site) Stream(name string) *rand.Rand { return s.world.stream(name) }

// Chance reports whether to take the named rare path. It is true with a small probability.
func (s *Site) Chance(what string) bool { return s.world.buggify(what) }

// Healed reports whether the last fault is over. Harmful rare choices must not be made after that.
func (s *Site) Healed() bool { return s.world.nemesis.Stopped() }

// Leader returns the name of the leader in the highest term, or "" if there is none.
func (s *Site) Leader() string { return s.world.leaderName() }

// Knob reports whether the scenario sets a knob, which breaks a rule on purpose.
func (s *Site) Knob(name string) bool { return s.world.knobs[name] }

// Disk returns the configuration of a healthy disk.
func (s *Site) Disk() disk.Config { return s.world.diskConfig() }

// Join connects an endpoint to the network after each start; Leave disconnects it.
func (s *Site) Join(endpoint string)  { s.world.net.Up(endpoint) }
func (s *Site) Leave(endpoint string) { s.world.net.Down(endpoint) }

// Send sends a frame. The receiver gets the tag; what names the frame in the trace. Only Bulk and
// Packet of f are used.
func (s *Site) Send(from, to string, tag byte, what string, payload []byte, f netsim.Frame) {
	s.world.transmit(from, to, tag, what, payload, f)
}

// Answered delivers an answer to a client. It is dropped if the client no longer waits for it.
func (s *Site) Answered(client string, id uint64, r *orrerypb.Response) {
	for _, c := range s.world.clients {
		if c.name == client {
			c.answered(id, r)
		}
	}
}

// OverAPI declares that clients use the HTTP API, which does not expose everything members know.
func (s *Site) OverAPI() { s.world.overAPI = true }

// Notified records an attempt to deliver a notification.
func (s *Site) Notified(e promise.Effect) {
	e.At = s.world.now
	s.world.history.Effects = append(s.world.history.Effects, e)
}

// AddReceiver declares a receiver of incidents. The engine must report its messages with [Site.Alerted], and from the
// last fault on the status with [Site.StatusRead].
func (s *Site) AddReceiver(r promise.Receiver) {
	all := &s.world.history.Incidents
	all.Receivers = append(all.Receivers, r)
}

// Alerted records a message that a receiver of incidents has taken now.
func (s *Site) Alerted(m promise.IncidentMessage) {
	all := &s.world.history.Incidents
	m.At = s.world.now
	all.Messages = append(all.Messages, m)
	s.world.note(Noted, m.Sender, "incidents", nil, "%s got: %s %s (%s)", m.Receiver, m.Event, m.Incident, m.Key)
}

// StatusRead records what the status lists now.
func (s *Site) StatusRead(r promise.StatusReading) {
	all := &s.world.history.Incidents
	r.At = s.world.now
	all.Readings = append(all.Readings, r)
	s.world.note(Noted, "", "incidents", nil, "the status lists the problems %v and the jobs %v", r.Problems, r.Jobs)
}

// Bug records a bug that did not crash a member.
func (s *Site) Bug(reason string) {
	w := s.world
	w.history.Panics = append(w.history.Panics, promise.Panic{
		At:     w.now,
		Member: "world",
		Actor:  "outside",
		Reason: reason,
	})
}

// Place is the engine's view of one member. It is unrelated to [orrerypb.Place].
type Place struct{ *member }

// Name returns the member's name, which is also its machine's name in the network.
func (p *Place) Name() string { return p.name }

// Identity returns the name that its agent is started with. That is another member's name if the
// machine is a namesake.
func (p *Place) Identity() string { return p.identity() }

// Secret returns the number of the cluster secret that the agent is started with, from 0.
func (p *Place) Secret() int { return p.secret }

// Server reports whether the member is a server.
func (p *Place) Server() bool { return p.server }

// Remote reports whether the member is a remote worker. Its agent starts only once its token exists.
func (p *Place) Remote() bool { return p.remote != nil }

// Tags returns its own tags. They must not be changed.
func (p *Place) Tags() map[string]string { return p.tags }

// Slots returns how many attempts it runs concurrently, 0 for the default.
func (p *Place) Slots() int { return p.slots }

// Resources returns what it has besides slots. They must not be changed.
func (p *Place) Resources() map[string]int64 { return p.resources }

// Wall returns the machine's wall clock.
func (p *Place) Wall() time.Time { return p.wall() }

// Boot returns the time since the machine booted, by its own clock.
func (p *Place) Boot() time.Duration { return p.boot() }

// Supervisor returns the supervisor of the machine's job processes.
func (p *Place) Supervisor() *process.Supervisor { return p.supervisor }

// Committed records an entry that the log delivered to the member. The first member to get an
// index adds it to the history.
func (p *Place) Committed(c store.Committed) { p.world.committed(p.member, c) }

// Logged records an entry that a server writes to its log, at index in term, after an entry of
// prevTerm.
func (p *Place) Logged(index, term, prevTerm uint64, data []byte) {
	p.world.logged(p.member, index, term, prevTerm, data)
}

// Emitted records an event emitted by an actor of the member.
func (p *Place) Emitted(actor string, event any) { p.world.emitted(p.member, actor, event) }

// Raft records an event of the member's raft.
func (p *Place) Raft(e raft.Event) { p.world.raftNoted(p.member, e) }

// Note adds a remark about the member to the trace.
func (p *Place) Note(what string) { p.world.note(Noted, p.name, "", nil, "%s", what) }

// Said records a line that the member's agent printed.
func (p *Place) Said(line string) { p.world.note(Said, p.name, "agent", nil, "%s", line) }

// Panicked records a panic and ends the agent.
func (p *Place) Panicked(actor, reason string) {
	p.world.panicked(p.member, actor, panicked{reason: reason})
}

// Process is the operating-system process of an agent.
type Process struct {
	*lane
	member *member
}

// After calls f in the process after d, by the clock of its machine, unless stop is called or the
// process ends first. If the process is paused, f is called late.
func (p *Process) After(d time.Duration, f func()) (stop func()) { return p.after(d, f) }

// Run calls f in the process: now, after a pause, or never if the process has ended.
func (p *Process) Run(f func()) { p.run(f) }

// Because returns a function that calls Run with f and records the current step as the cause.
func (p *Process) Because(f func()) func() {
	w := p.world
	cause := w.current
	return func() {
		p.run(func() {
			w.current = cause
			f()
		})
	}
}

// Ended reports that the agent exited without being asked to; why goes into the trace. A service
// manager restarts it.
func (p *Process) Ended(why string) {
	m := p.member
	if p.dead || m.lane != p.lane {
		return
	}
	m.world.probe(probeEndedItself)
	m.world.note(Noted, m.name, "", nil, "ended: %s", why)
	m.kill(false)
	m.restartLater()
}

// Model returns the engine of this package: production actors on models of the log, gossip, disk
// and client connections.
func Model() Engine { return model{} }

// Watched is Model, except that watch returns the actors to run on the ports of each agent that
// starts. It may wrap them to record what passes, but must not change the run. Messages may be
// wrapped in an [actors.Letter].
func Watched(watch func(member string, incarnation uint64, ports actors.Ports) []actors.Named) Engine {
	return model{watch}
}
