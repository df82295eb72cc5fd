package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/sim/disk"
	"github.com/orrery-scheduler/orrery/sim/process"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// member is one machine of the cluster: its clock, disk and supervisor and, while it is up,
// its agent.
type member struct {
	world      *World
	name       string
	namesakeOf string // for a namesake or a copy: the member whose name its agent uses
	server     bool
	remote     *remote // nil unless it is a remote worker
	tags       map[string]string
	slots      int
	hasSpare   bool // slots is the agent's default
	resources  map[string]int64
	runAs      string // comma-separated

	clock         machineClock
	naturalOffset time.Duration     // offset of its wall clock without faults
	targetOffset  time.Duration     // intended offset now; a drift adds to it
	booted        time.Duration     // its clock at power-on; the start of Boot
	degradations  []*scenario.Fault // current faults of clocks, disk and speed, and lies
	ledAtHeal     bool              // it led outside the core when that was healed
	slow          scenario.Range    // delay after each action of its agent, from all of them
	tearGen       int               // counts tear faults; a change disarms the pending one
	onStart       []func()          // called when the agent has started
	onResume      []func()          // called when it resumes
	machine       Machine
	supervisor    *process.Supervisor
	processHost   *processHost // of the supervisor
	powerOns      int          // how often the machine was switched on
	replacements  int          // how often another machine has taken its name
	power         *lane        // of the supervisor; dies only with the power
	agent         Agent        // the last one if the member is down; nil before the first
	lane          *lane        // of the agent
	secret        int          // of the agent, counted like World.secret
	cluster       int          // that its attempts belong to, counted like operator.cluster
	chance        *rand.Rand
	startGen      int                     // counts starts and ends of agents; a change cancels a start in progress
	starting      bool                    // an agent is starting
	stopping      bool                    // the agent was asked to stop
	left          bool                    // and to leave the cluster permanently
	restartWanted bool                    // start another agent after the one that is stopping
	processIndex  map[execution.Fence]int // index of its processes in the history
}

// gossipTags returns the tags that the member gossips: the configured ones, and those that the agent adds.
func (m *member) gossipTags() map[string]string {
	tags := maps.Clone(m.tags)
	if m.server {
		tags["server"] = "true"
	}
	return tags
}

func (w *World) addMember(name string, server bool) error {
	m := w.newMember(name)
	m.server, m.remote = server, newRemote(w.scenario, name)
	for _, t := range w.scenario.Tags {
		if t.Member == name {
			m.tags[t.Key] = t.Value
		}
	}
	for _, s := range w.scenario.Slots {
		if s.Member == name {
			m.slots, m.resources = s.N, script.Amounts(s.Resources)
			m.hasSpare = s.Default
		}
	}
	for _, u := range w.scenario.Users {
		if u.Member == name {
			m.runAs = strings.TrimPrefix(m.runAs+","+strings.Join(u.Names, ","), ",")
		}
	}
	w.members = append(w.members, m)
	w.history.Members = append(w.history.Members, m.describe())
	m.recordClock()
	return m.setUp()
}

// newMember returns an empty machine that is connected to the network.
func (w *World) newMember(name string) *member {
	m := &member{
		world:        w,
		name:         name,
		tags:         map[string]string{},
		chance:       w.stream("member/" + name),
		processIndex: map[execution.Fence]int{},
	}
	w.named[name] = m
	m.clock = drawClock(m.chance)
	m.naturalOffset = m.clock.offset
	m.targetOffset = m.clock.offset
	return m
}

// setUp powers the machine on and prepares it for an agent.
func (m *member) setUp() (err error) {
	m.powerOn()
	m.machine, err = m.world.cluster.Machine(&Place{m})
	if err != nil {
		return fmt.Errorf("machine of %s: %w", m.name, err)
	}
	return nil
}

// diskConfig returns the configuration of a healthy disk.
func (w *World) diskConfig() disk.Config {
	c := disk.DefaultConfig()
	c.Lies = w.knobs[knobForgetSync]
	return c
}

// powerOn counts a start of the machine, and starts its supervisor.
func (m *member) powerOn() {
	m.powerOns++
	m.startSupervisor()
}

func (m *member) startSupervisor() {
	m.power = &lane{world: m.world, clock: &m.clock, onReady: func() {}}
	if m.supervisor == nil {
		m.processHost = &processHost{member: m}
		m.supervisor = process.New(m.processHost, m.world.stream("process/"+m.name), m.world.processPlan)
		m.supervisor.OnLease = func() { m.world.nemesis.trigger(scenario.Leasing, "", m.identity()) }
		m.supervisor.SetFaults(m.supervisorFaults())
	}
}

func (m *member) up() bool { return m.lane != nil && !m.lane.dead }

// outdated reports whether the agent runs with an old cluster secret.
func (m *member) outdated() bool { return m.up() && m.remote == nil && m.secret != m.world.secret }

// leader returns the leader in the highest term, or nil.
func (w *World) leader() *member {
	var best *member
	var highest uint64
	for _, m := range w.members {
		if m.server && m.up() {
			if term, ok := m.agent.Leading(); ok && term > highest {
				best, highest = m, term
			}
		}
	}
	return best
}

func (w *World) leaderName() string {
	if m := w.leader(); m != nil {
		return m.name
	}
	return ""
}

// boot returns the time since the machine booted, by its own clock.
func (m *member) boot() time.Duration { return m.clock.bootTime(m.world.now) - m.booted }

// bootID identifies the latest start of the machine.
func (m *member) bootID() string { return fmt.Sprintf("%s/%d", m.name, m.powerOns) }

// wall returns the machine's wall clock.
func (m *member) wall() time.Time { return m.world.wall().Add(m.clock.ahead(m.world.now)) }

// start starts the agent, after the previous one has stopped. A remote worker waits for its token.
func (m *member) start() {
	if m.up() {
		m.restartWanted = m.restartWanted || m.stopping
		return
	}
	if m.starting {
		return
	}
	if m.remote != nil && m.remote.token == 0 {
		m.restartLater()
		return
	}
	m.starting = true
	m.startGen++
	start := m.startGen
	m.machine.Boot(func(err string) {
		switch {
		case m.startGen != start:
		case err != "":
			m.world.probe(probeStartRefused)
			m.world.note(Noted, m.name, "", nil, "cannot start: %s", err)
			m.restartLater()
		default:
			m.launch()
		}
	})
}

// restartLater restarts the agent after a delay, as a service manager does, unless it is started or killed
// first.
func (m *member) restartLater() {
	start := m.startGen
	m.starting = true
	m.world.after(script.RestartTakes, func() {
		if m.startGen == start {
			m.starting = false
			m.start()
		}
	})
}

// launch starts the agent.
func (m *member) launch() {
	m.starting = false
	m.stopping = false
	m.left = false
	m.leaveFormerCluster()
	m.secret = m.world.secret
	if m.agent != nil && m.namesakeOf == "" {
		m.world.nemesis.trigger(scenario.Restarting, "", m.name)
	}
	m.agent = m.machine.Begin(m.newProcess())
	callAll(&m.onStart)
}

// newProcess returns the process for the next agent.
func (m *member) newProcess() *Process {
	m.lane = &lane{world: m.world, clock: &m.clock, slow: m.slow, chance: m.chance, onReady: func() { m.agent.Awake() }}
	return &Process{m.lane, m}
}

// callAll calls the functions in list and empties it.
func callAll(list *[]func()) {
	all := *list
	*list = nil
	for _, f := range all {
		f()
	}
}

// crash kills the agent. Its job processes keep running.
func (m *member) crash() {
	if m.up() {
		m.world.note(Noted, m.name, "", nil, "crashed")
	}
	m.kill(false)
}

// stopTakes is how long a stopping agent takes to transfer leadership.
const stopTakes = time.Second

// stop shuts the agent down; a leader transfers leadership first. Its job processes keep
// running.
func (m *member) stop() { m.shutDown("stopped", false) }

// leave makes the agent leave the cluster and end. No process outlives that.
func (m *member) leave() { m.shutDown("left", true) }

func (m *member) shutDown(word string, leave bool) {
	if !m.up() || m.stopping {
		return
	}
	m.stopping = true
	m.left = leave
	m.restartWanted = false
	l := m.lane
	m.agent.Stop(leave, func() {
		if m.lane != l || !m.up() {
			return
		}
		m.world.note(Noted, m.name, "", nil, "%s", word)
		m.kill(false)
		if leave {
			m.supervisor.ShutDown()
		}
		if m.restartWanted {
			m.start()
		}
	})
}

// losePower kills the agent, the supervisor and all processes, and drops unsynced data.
func (m *member) losePower() {
	m.world.note(Noted, m.name, "", nil, "lost power")
	m.kill(true)
	m.power.dead = true
	m.supervisor.PowerLoss()
	m.machine.PowerLoss()
	m.booted = m.clock.bootTime(m.world.now)
	m.powerOn()
}

func (m *member) kill(powerLost bool) {
	m.starting = false
	m.startGen++
	if m.namesakeOf == "" {
		m.world.history.Crashes = append(m.world.history.Crashes, promise.Crash{
			Member:    m.name,
			At:        m.world.now,
			PowerLost: powerLost,
		})
	}
	callAll(&m.onResume)
	if !m.up() {
		return
	}
	m.lane.dead = true
	m.world.endLeadership(m)
	m.agent.Kill(powerLost)
}

// pause stops the agent like SIGSTOP; its machine continues.
func (m *member) pause() {
	if m.up() && !m.lane.paused {
		m.world.note(Noted, m.name, "", nil, "paused")
		m.lane.paused = true
	}
}

func (m *member) resume() {
	if m.up() && m.lane.paused {
		m.world.note(Noted, m.name, "", nil, "resumed")
		m.lane.resume()
	}
	callAll(&m.onResume)
}

// processHost is the supervisor's access to its machine.
type processHost struct {
	*member
	abandoned *abandoned // nil: the machine is still the member's
}

func (h *processHost) Wall() time.Time { return h.wall() }

func (h *processHost) Boot() time.Duration {
	if h.abandoned != nil {
		return h.clock.bootTime(h.world.now) - h.abandoned.booted
	}
	return h.boot()
}

func (h *processHost) After(d time.Duration, f func()) func() {
	if h.abandoned != nil {
		return h.abandoned.power.after(d, f)
	}
	return h.power.after(d, f)
}

func (h *processHost) Deliver(msg any) {
	if h.up() && h.abandoned == nil {
		h.agent.Supervised(msg)
	}
}

func (h *processHost) Started(p *process.Process) {
	h.world.processStarted(h.member, p)
	all := h.world.history.Processes
	if h.abandoned != nil {
		all[len(all)-1].Abandoned = h.abandoned.at
	} else if h.remote != nil && (h.remote.removed || h.remote.released) { // the order was on its way
		all[len(all)-1].Abandoned = h.world.now
	}
}

func (h *processHost) Ended(p *process.Process) { h.world.processEnded(h.member, p) }
