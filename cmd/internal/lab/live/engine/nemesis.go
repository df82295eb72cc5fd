//go:build linux

package engine

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// nemesis applies the faults of the scenario to real processes. It is the [script.Executor] of its
// injector.
//
// mu is held during every call of the injector. Methods that wait for a process release it meanwhile,
// so that faults can overlap.
type nemesis struct {
	*world
	user *client // performs the steps

	mu       sync.Mutex
	injector *script.Injector
}

func newNemesis(w *world) *nemesis {
	n := &nemesis{world: w, user: w.newClient("user", 2*time.Second)}
	n.injector = script.NewInjector(w.scenario, n)
	n.injector.PollEvery = 100 * time.Millisecond
	return n
}

// begin schedules the faults and steps.
func (n *nemesis) begin() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i, f := range n.scenario.Faults {
		n.injector.AddFault(f, netsim.Stream(n.seed, fmt.Sprintf("nemesis/%d", i)))
	}
	for i, s := range n.scenario.Steps {
		n.injector.AddStep(s, netsim.Stream(n.seed, fmt.Sprintf("step/%d", i)), n.take)
	}
}

// trigger runs the faults and steps that wait for an event.
func (n *nemesis) trigger(e scenario.Event, job, member string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, action := range n.injector.Occurred(script.Occurrence{Event: e, Job: job, Member: member}, n.take) {
		n.After(0, action)
	}
}

// JobsOn implements [script.Runners].
func (n *nemesis) JobsOn(member string) (jobs []string) {
	n.edit(func(h *promise.History) {
		for _, p := range h.Processes {
			if p.Member == member && p.Ended < 0 {
				jobs = append(jobs, p.Job)
			}
		}
	})
	return jobs
}

// finish is the last heal: there are no more faults, and clients stop.
func (n *nemesis) finish() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.injector.Stopped() {
		n.injector.Stop()
		n.injector.Heal(nil)
		n.markHealed()
	}
}

func (n *nemesis) unlocked(f func()) {
	n.mu.Unlock()
	defer n.mu.Lock()
	f()
}

// each calls do for the members in parallel, and waits for all.
func (n *nemesis) each(names []string, do func(*machine)) {
	var all sync.WaitGroup
	for _, name := range names {
		all.Go(func() { do(n.machines[name]) })
	}
	n.unlocked(all.Wait)
}

func (n *nemesis) take(s scenario.Step) { n.unlocked(func() { n.user.step(s) }) }

func (n *nemesis) Members() []string         { return n.cluster.Names() }
func (n *nemesis) Server(name string) bool   { return n.machines[name].Server }
func (n *nemesis) Up(name string) bool       { return n.machines[name].Up() }
func (n *nemesis) Paused(name string) bool   { return n.machines[name].Paused() }
func (n *nemesis) Outdated(name string) bool { return n.machines[name].Outdated() }

func (n *nemesis) Leader() (name string) {
	n.unlocked(func() { name = n.leaderName() })
	return name
}

func (n *nemesis) Now() time.Duration { return n.now() }

func (n *nemesis) After(d time.Duration, f func()) {
	n.background(func() {
		if n.sleep(d) {
			n.mu.Lock()
			defer n.mu.Unlock()
			f()
		}
	})
}

func (n *nemesis) Announce(f scenario.Fault) { n.say("✗ %s", f) }
func (n *nemesis) Log(text string)           { n.say("  %s", text) }

func (n *nemesis) Record(f scenario.Fault, members []string) (end func()) {
	var i int
	n.edit(func(h *promise.History) { i = h.BeginFault(script.HistoryFault(f, members), n.now()) })
	return func() { n.edit(func(h *promise.History) { h.EndFault(i, n.now()) }) }
}

// actions maps verbs to what they do to a member.
var actions = map[scenario.Verb]func(*machine){
	scenario.Pause: (*machine).pause, scenario.Crash: (*machine).crash, scenario.PowerLoss: (*machine).losePower,
	scenario.Leave: (*machine).leave, scenario.Upgrade: (*machine).upgrade,
	scenario.Resume: (*machine).resume, scenario.Restart: (*machine).start, scenario.Rejoin: (*machine).start,
}

func (n *nemesis) TakeDown(f scenario.Fault) {
	n.each(script.Names(f.Targets), func(m *machine) {
		m.whenBack(f.Verb, n.Record(f, []string{m.Name}))
		actions[f.Verb](m)
	})
}

func (n *nemesis) BringUp(v scenario.Verb, members []string) { n.each(members, actions[v]) }
func (n *nemesis) Shutdown(name string)                      { n.unlocked(n.machines[name].stop) }
func (n *nemesis) TransferLeader()                           { n.unlocked(n.transferLeader) }
func (n *nemesis) Rekey()                                    { n.cluster.Rekey() }

// Start takes a member for ready once it knows a leader.
func (n *nemesis) Start(name string) (ready func() bool) {
	m := n.machines[name]
	n.unlocked(m.start)
	return func() (known bool) {
		n.unlocked(func() {
			leader, err := m.LeaderSeen(n.ctx)
			known = err == nil && leader != ""
		})
		return known
	}
}

func (n *nemesis) Cut(name string, v scenario.Verb, links []netsim.Link) {
	var pairs []live.Pair
	for _, l := range links {
		pairs = append(pairs, live.Pair(l))
	}
	if v == scenario.Clog {
		n.cluster.Links.Clog(name, pairs...)
	} else {
		n.cluster.Links.Cut(name, pairs...)
	}
}

func (n *nemesis) Disturb(name string, noise netsim.Noise) {
	same := live.Noise{
		Drop:      noise.Drop,
		Duplicate: noise.Duplicate,
		Corrupt:   noise.Corrupt,
		Delay:     live.Span(noise.Delay),
	}
	n.cluster.Links.Disturb(name, same, live.Pairs(n.Members(), n.Members())...)
}

func (n *nemesis) Restore(name string) { n.cluster.Links.EndFault(name) }

func (n *nemesis) Heal() {
	n.cluster.Links.HealAll()
	n.healMembers(n.Members())
	n.edit(func(h *promise.History) { h.EndFaults(n.now(), func(string) bool { return true }) })
}

func (n *nemesis) HealCore(core []string) {
	n.injector.Stop()
	n.cluster.Links.Heal(live.Pairs(core, core)...)
	n.healMembers(core)
	working := slices.DeleteFunc(slices.Clone(n.Members()), func(name string) bool {
		return !n.Up(name) || n.Outdated(name)
	})
	n.edit(func(h *promise.History) {
		h.HealCore(n.now(), core, func(name string) bool { return !slices.Contains(working, name) })
	})
	n.markHealed()
}

func (n *nemesis) healMembers(names []string) {
	n.each(n.Members(), (*machine).endNamesake)
	n.each(names, (*machine).heal)
}

func (n *nemesis) Inject(f scenario.Fault) {
	begin, undo := (*machine).startNamesake, (*machine).endNamesake
	if f.Verb == scenario.DiskFull {
		begin, undo = (*machine).fillDisk, (*machine).freeDisk
	} else if f.Verb != scenario.Namesake {
		n.fail(fmt.Errorf("%s: not supported by the live engine", f))
		return
	}
	var ends []func()
	for _, name := range script.Names(f.Targets) {
		ends = append(ends, n.Record(f, []string{name}))
	}
	n.each(script.Names(f.Targets), begin)
	n.injector.EndAfter(f.For.Hi, func() {
		n.Log("end of " + script.Text(f))
		n.each(script.Names(f.Targets), undo)
		for _, end := range ends {
			end()
		}
	})
}
