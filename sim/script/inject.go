package script

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Executor applies concrete faults to one kind of cluster: the simulated world, or real processes.
type Executor interface {
	Cluster

	Now() time.Duration
	After(d time.Duration, f func())

	// Announce reports that a fault begins; Log reports what follows from it.
	Announce(f scenario.Fault)
	Log(text string)
	// Record adds a fault to the history. The returned function records its end.
	Record(f scenario.Fault, members []string) (end func())

	// TakeDown pauses, crashes, powers off, removes or upgrades the targets of f. It records a fault for
	// each, which ends when the member is back.
	TakeDown(f scenario.Fault)
	// BringUp resumes members, or starts their agents, as the verb says.
	BringUp(v scenario.Verb, members []string)
	// Shutdown stops an agent gracefully.
	Shutdown(member string)
	// Start starts an agent. ready reports whether it has caught up with the cluster.
	Start(member string) (ready func() bool)
	TransferLeader()

	// Rekey changes the secret for the agents that start from now on. Outdated reports whether a
	// running agent has an older one.
	Rekey()
	Outdated(member string) bool

	// Cut and Disturb begin a network fault, which Restore ends.
	Cut(name string, v scenario.Verb, links []netsim.Link)
	Disturb(name string, noise netsim.Noise)
	Restore(name string)

	// Heal ends all faults. HealCore ends those within core, and calls [Injector.Stop].
	Heal()
	HealCore(core []string)

	// Inject applies the faults that each engine implements in its own way: namesakes, restores, and faults of
	// clocks, disks, memory, speed and remote workers.
	Inject(f scenario.Fault)
}

// Injector schedules the faults and steps of a scenario, and ends the faults when their time is up.
// It is not safe for concurrent use, but the methods of its executor may call it.
type Injector struct {
	*Script
	Injected []scenario.Fault // with all random values drawn; valid lines of a scenario

	StopTakes time.Duration // how long an agent needs to exit after TakeDown or Shutdown has returned
	PollEvery time.Duration // how often a rolling restart checks whether a member is ready

	exec    Executor
	lasts   time.Duration
	serial  int // numbers faults; the names of network faults in a trace contain it
	heals   int // each heal cancels all pending ends of faults
	stopped bool

	striking *Line // whose fault is being injected
	taken    map[stepKey]bool
	omitted  omissions
}

// NewInjector returns an injector for s without any lines; see AddFault and AddStep.
func NewInjector(s *scenario.Scenario, exec Executor) *Injector {
	return &Injector{Script: New(s, exec), PollEvery: time.Second, exec: exec, lasts: s.Lasts, taken: map[stepKey]bool{}}
}

// AddFault schedules a fault, which draws its random values from chance.
func (in *Injector) AddFault(f scenario.Fault, chance *rand.Rand) {
	line := in.Add(f, chance)
	in.schedule(f.When, chance, func() { in.Strike(line) })
}

// AddStep schedules take for the times of a step.
func (in *Injector) AddStep(s scenario.Step, chance *rand.Rand, take func(scenario.Step)) {
	taken := 0
	in.schedule(s.When, chance, func() {
		taken++
		in.take(s.Numbered(taken), take)
	})
}

func (in *Injector) take(s scenario.Step, take func(scenario.Step)) {
	in.taken[stepKey{s.Line, s.When}] = true
	take(s)
}

func (in *Injector) schedule(when scenario.When, chance *rand.Rand, act func()) {
	for _, at := range Moments(when, in.lasts, chance) {
		in.exec.After(at-in.exec.Now(), in.UnlessStopped(act))
	}
}

// Stop prevents further faults and steps.
func (in *Injector) Stop() { in.stopped = true }

// Stopped reports whether Stop was called.
func (in *Injector) Stopped() bool { return in.stopped }

// UnlessStopped returns a function that calls act, unless Stop was called before.
func (in *Injector) UnlessStopped(act func()) func() {
	return func() {
		if !in.stopped {
			act()
		}
	}
}

// Strike draws a concrete fault from a line and injects it.
func (in *Injector) Strike(line *Line) { in.strike(line, "") }

// strike is Strike after an event about a member. If an aimed fault misses, the log says so: otherwise a run would
// seem to have survived it.
func (in *Injector) strike(line *Line, member string) {
	f, ok := in.drawAbout(line, in.exec.Now(), member)
	if in.stopped {
		return
	}
	if ok && line.missed != nil {
		in.omitFault(line, "it hits the other targets, but finds no member for "+strings.Join(line.missed, ", "))
	} else if !ok {
		in.omitFault(line, "it finds no member")
	}
	switch {
	case ok:
		in.striking = line
		in.Injected = append(in.Injected, f)
		in.inject(f)
	case slices.ContainsFunc(slices.Concat(line.Fault.Targets, line.Fault.Others), scenario.Target.Aimed):
		in.exec.Log("skipped: " + Text(line.Fault) + " finds no member")
	}
}

// RestartTakes is how long a service manager takes to restart an agent.
const RestartTakes = time.Second

func (in *Injector) inject(f scenario.Fault) {
	if f.Verb == scenario.Heal {
		in.Heal(Names(f.Targets))
		return
	}
	in.serial++
	in.exec.Announce(f)
	switch f.Verb {
	case scenario.Restart, scenario.Rejoin, scenario.Resume:
		in.exec.BringUp(f.Verb, Names(f.Targets))
	case scenario.Pause:
		in.outage(f, scenario.Resume, f.For.Hi)
	case scenario.Crash, scenario.PowerLoss:
		in.outage(f, scenario.Restart, f.For.Hi)
	case scenario.Leave:
		in.outage(f, scenario.Rejoin, in.afterExit(f.For.Hi))
	case scenario.Upgrade:
		f.For.Hi = max(f.For.Hi, RestartTakes)
		in.outage(f, scenario.Restart, in.afterExit(f.For.Hi))
	case scenario.TransferLeader:
		in.exec.Record(f, nil)()
		in.exec.TransferLeader()
	case scenario.RollingRestart, scenario.Rekey:
		in.rollingRestart(f)
	case scenario.Partition, scenario.Clog, scenario.Narrow:
		one, other := Names(f.Targets), Names(f.Others)
		links := netsim.Across(one, other)
		if f.Cut == scenario.CutBoth {
			links = append(links, netsim.Across(other, one)...)
		}
		in.network(f, slices.Concat(one, other), func(name string) { in.exec.Cut(name, f.Verb, links) })
	case scenario.Drop, scenario.Duplicate, scenario.Delay, scenario.Corrupt:
		in.network(f, nil, func(name string) { in.exec.Disturb(name, noiseOf(f)) })
	default:
		in.exec.Inject(f)
	}
}

// EndAfter calls undo after d, unless the cluster is healed first. If d is 0, only a heal ends the fault.
func (in *Injector) EndAfter(d time.Duration, undo func()) {
	if d > 0 {
		in.serial++
		in.unlessHealed(in.heals, d, undo)
	}
}

// unlessHealed calls f after d, if the number of heals is still the same.
func (in *Injector) unlessHealed(heals int, d time.Duration, f func()) {
	in.exec.After(d, func() {
		if in.heals == heals {
			f()
		}
	})
}

// afterExit extends a duration so that it counts from when the agent has exited. 0 stays 0.
func (in *Injector) afterExit(d time.Duration) time.Duration {
	if d == 0 {
		return 0
	}
	return d + in.StopTakes
}

// outage takes the targets of f down, and brings them back after d.
func (in *Injector) outage(f scenario.Fault, back scenario.Verb, d time.Duration) {
	in.exec.TakeDown(f)
	in.EndAfter(d, func() { in.Recover(back, Names(f.Targets)...) })
}

// Recover resumes members or starts their agents, as the verb says, and logs it.
func (in *Injector) Recover(v scenario.Verb, members ...string) {
	in.serial++
	in.exec.Log(fmt.Sprintf("%s %s", v, strings.Join(members, ", ")))
	in.exec.BringUp(v, members)
}

// network begins a network fault under a unique name, and ends it when its time is up.
func (in *Injector) network(f scenario.Fault, members []string, begin func(name string)) {
	name := fmt.Sprintf("%s (%d)", Text(f), in.serial)
	end := in.exec.Record(f, members)
	begin(name)
	in.EndAfter(f.For.Hi, func() {
		in.exec.Log("end of " + name)
		in.exec.Restore(name)
		end()
	})
}

func noiseOf(f scenario.Fault) netsim.Noise {
	switch f.Verb {
	case scenario.Drop:
		return netsim.Noise{Drop: uint32(f.Chance)}
	case scenario.Duplicate:
		return netsim.Noise{Duplicate: uint32(f.Chance)}
	case scenario.Corrupt:
		return netsim.Noise{Corrupt: uint32(f.Chance)}
	}
	return netsim.Noise{Delay: netsim.Range(f.Amount)}
}

// Heal ends all faults. With a core, it heals only those members and the links among them; the rest
// stays broken, and no more faults follow.
func (in *Injector) Heal(core []string) {
	in.serial++
	in.heals++
	if len(core) == 0 {
		in.exec.Log("heal")
		in.exec.Heal()
		return
	}
	in.exec.Log("heal core: " + strings.Join(core, ", "))
	in.exec.HealCore(core)
}

// readyTimeout is how long a rolling restart waits for a member before it continues with the next one,
// as an operator would.
const readyTimeout = 30 * time.Second

// rollingRestart restarts members one after the other, the leader last, and waits for each to catch up.
// A rekey does not wait: no member can catch up before a majority has the new secret.
func (in *Injector) rollingRestart(f scenario.Fault) {
	in.serial++
	todo := Names(f.Targets)
	exec := in.exec
	heals := in.heals
	rekey := f.Verb == scenario.Rekey
	if rekey {
		exec.Rekey()
		todo = slices.Clone(exec.Members())
	}
	end := exec.Record(f, slices.Clone(todo))

	var next func()
	var await func(ready func() bool, deadline time.Duration)
	next = func() {
		if len(todo) == 0 {
			end()
			return
		}
		leader := exec.Leader()
		i := max(0, slices.IndexFunc(todo, func(name string) bool { return name != leader }))
		member := todo[i]
		todo = slices.Delete(todo, i, i+1)
		if rekey && !exec.Outdated(member) {
			next() // an agent that is down gets the new secret when it starts
			return
		}
		exec.Log("stop " + member)
		exec.Shutdown(member)
		in.unlessHealed(heals, in.afterExit(max(f.For.Hi, RestartTakes)), func() {
			exec.Log("start " + member)
			await(exec.Start(member), exec.Now()+readyTimeout)
		})
	}
	await = func(ready func() bool, deadline time.Duration) {
		if rekey || ready() || exec.Now() >= deadline {
			next()
			return
		}
		in.unlessHealed(heals, in.PollEvery, func() { await(ready, deadline) })
	}
	next()
}
