package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// nemesis applies the faults of the scenario to the simulated world. It is the [script.Executor] of its
// injector.
type nemesis struct {
	*script.Injector
	world *World
	user  *client // performs the steps
	open  []*openStep
}

func newNemesis(w *World) *nemesis {
	n := &nemesis{world: w, user: w.newClient("user", 2*time.Second)}
	n.Injector = script.NewInjector(w.scenario, executor{n, w})
	n.StopTakes = stopTakes
	// A stream is named after the text of its line, so that other lines can be added or removed.
	seen := map[string]int{}
	stream := func(name string) *rand.Rand {
		seen[name]++
		return w.stream(fmt.Sprintf("%s/%d", name, seen[name]))
	}
	for _, f := range w.scenario.Faults {
		n.AddFault(f, stream("nemesis/"+f.String()))
	}
	for _, s := range w.scenario.Steps {
		n.AddStep(s, stream(stepStream(s)), n.take)
	}
	return n
}

// stepStream names the random stream of a step. Another format would change the run of every seed.
func stepStream(s scenario.Step) string {
	w := s.When
	return fmt.Sprintf("step/{%s %v %v %s %s %d}%s%s", w.Kind, w.Span, w.Every, w.Event, w.Job, w.Nth, s.Verb, s.Job)
}

func (n *nemesis) take(s scenario.Step) { n.perform(s, nil) }

// trigger runs the faults and steps that wait for an event, before the next step of the world. job is ""
// for events of a member.
func (n *nemesis) trigger(e scenario.Event, job, member string) {
	if n != nil && !n.Stopped() {
		o := script.Occurrence{Event: e, Job: job, Member: member}
		n.world.urgent = append(n.world.urgent, n.Occurred(o, n.take)...)
	}
}

// stop records that the last fault is over. Clients stop too.
func (n *nemesis) stop() {
	n.Stop()
	n.world.history.Healed = n.world.now
}

// executor implements [script.Executor] for a world.
type executor struct {
	nemesis *nemesis
	*World
}

func (x executor) Members() []string       { return x.scenario.Members.Names() }
func (x executor) Server(name string) bool { return x.named[name].server }
func (x executor) Up(name string) bool     { return x.named[name].up() }
func (x executor) Paused(name string) bool { return x.named[name].lane.paused }
func (x executor) Leader() string          { return x.leaderName() }

func (x executor) JobsOn(name string) []string { return x.named[name].supervisor.Jobs() }

func (x executor) Now() time.Duration              { return x.now }
func (x executor) After(d time.Duration, f func()) { x.after(d, f) }

func (x executor) Announce(f scenario.Fault) { x.Log(script.Text(f)) }
func (x executor) Log(text string)           { x.note(Faulted, "", "", nil, "%s", text) }

func (x executor) Record(f scenario.Fault, members []string) (end func()) {
	i := x.history.BeginFault(script.HistoryFault(f, members), x.now)
	x.dismissNamesakes()
	return func() { x.history.EndFault(i, x.now) }
}

// actions maps verbs to what they do to a member.
var actions = map[scenario.Verb]func(*member){
	scenario.Pause: (*member).pause, scenario.Crash: (*member).crash, scenario.PowerLoss: (*member).losePower,
	scenario.Leave: (*member).leave, scenario.Upgrade: (*member).stop,
	scenario.Resume: (*member).resume, scenario.Restart: (*member).start, scenario.Rejoin: (*member).start,
}

func (x executor) TakeDown(f scenario.Fault) {
	for _, name := range script.Names(f.Targets) {
		m, end := x.named[name], x.Record(f, []string{name})
		if f.Verb == scenario.Pause {
			m.onResume = append(m.onResume, end)
		} else {
			m.onStart = append(m.onStart, end)
		}
		actions[f.Verb](m)
	}
}

func (x executor) BringUp(v scenario.Verb, members []string) {
	for _, name := range members {
		actions[v](x.named[name])
	}
}

func (x executor) Shutdown(name string) { x.named[name].stop() }

func (x executor) Start(name string) (ready func() bool) {
	m, goal := x.named[name], x.replica.Index()
	m.start()
	return func() bool { return m.up() && (!m.server || (m.agent.Applied() >= goal && x.leader() != nil)) }
}

func (x executor) TransferLeader() {
	if m := x.leader(); m != nil {
		m.agent.HandOver()
	}
}

func (x executor) Rekey()                    { x.secret++ }
func (x executor) Outdated(name string) bool { return x.named[name].outdated() }

func (x executor) Cut(name string, v scenario.Verb, links []netsim.Link) {
	switch v {
	case scenario.Clog:
		x.net.Clog(name, links...)
	case scenario.Narrow:
		x.net.Narrow(name, links...)
	default:
		x.net.Cut(name, links...)
	}
}

func (x executor) Disturb(name string, noise netsim.Noise) {
	x.net.Disturb(name, noise, netsim.Among(x.Members()...)...)
}

func (x executor) Restore(name string) {
	x.scheduleDeliveries(x.net.EndFault(nil, x.now, name), clogged, 0)
}

func (x executor) Heal() {
	x.scheduleDeliveries(x.net.HealAll(nil, x.now), clogged, 0)
	for _, m := range x.members {
		m.heal()
	}
	x.endNamesakes()
	x.history.EndFaults(x.now, func(string) bool { return true })
}

func (x executor) HealCore(core []string) {
	for _, name := range core {
		x.named[name].heal()
	}
	x.endNamesakes()
	reached := slices.Clone(core)
	for _, c := range x.clients {
		reached = append(reached, c.name)
	}
	x.scheduleDeliveries(x.net.Heal(nil, x.now, netsim.Among(reached...)...), clogged, 0)
	x.history.HealCore(x.now, core, func(name string) bool {
		m := x.named[name]
		return !m.up() || m.stopping || m.outdated()
	})
	x.failLeadersDisk()
	x.nemesis.stop()
}

func (x executor) Inject(f scenario.Fault) {
	if f.Verb == scenario.Lie && x.overAPI { // a swarm has drawn it
		x.nemesis.Skip("only the agents of the model can lie")
		return
	}
	if f.Verb == scenario.Restore || f.Verb == scenario.Rebuild {
		x.restoreSnapshot(f)
		return
	}
	for _, name := range script.Names(f.Targets) {
		if f.Verb == scenario.Namesake && x.nameIsFree(name) {
			continue
		}
		if f.Verb == scenario.Diverge {
			x.diverge(x.named[name], f)
			continue
		}
		if inject := remoteFaults[f.Verb]; inject != nil {
			inject(x, x.named[name], f.For.Hi)
			continue
		}
		m, end := x.named[name], x.Record(f, []string{name})
		switch f.Verb {
		case scenario.DropLinks:
			if nat, ok := m.machine.(NAT); ok {
				nat.DropLinks()
			}
			end()
		case scenario.Tear:
			m.onStart = append(m.onStart, end)
			x.tear(m, f.For.Hi)
		case scenario.OutOfMemory:
			x.killForMemory(m, end)
		case scenario.Namesake:
			other := x.namesake(m)
			other.start()
			x.undoAfter(f.For.Hi, "namesake "+name, other.removeNamesake, end)
		default:
			x.undoAfter(f.For.Hi, script.Text(f), m.degrade(f), end)
		}
	}
}

func (x executor) undoAfter(d time.Duration, what string, undo, end func()) {
	x.nemesis.EndAfter(d, func() {
		x.Log("end of " + what)
		undo()
		end()
	})
}

// tear cuts the power during the next write, and restores it after d.
func (x executor) tear(m *member, d time.Duration) {
	m.tearGen++
	armed := m.tearGen
	m.machine.DuringNextSync(x.nemesis.UnlessStopped(func() {
		if m.tearGen == armed {
			x.probe(probeTorn)
			m.losePower()
			x.nemesis.EndAfter(d, func() { x.nemesis.Recover(scenario.Restart, m.name) })
		}
	}))
}

// killForMemory kills a job's process or, if there is none, the agent, which its service manager restarts.
func (x executor) killForMemory(m *member, end func()) {
	if m.supervisor.Kill() {
		x.note(Noted, m.name, "", nil, "out of memory: a job's process was killed")
		end()
		return
	}
	m.onStart = append(m.onStart, end)
	if m.up() {
		m.crash()
		m.restartLater()
	}
}
