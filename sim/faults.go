package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// This file carries out faults. All their random values have been drawn.

// strikeMembers carries out a fault that hits members.
func (n *nemesis) strikeMembers(f scenario.Fault) {
	hit := n.named(f.Targets)
	n.say("%s", script.Text(f))
	switch f.Verb {
	case scenario.Restart, scenario.Rejoin:
		each(hit, (*member).start)
	case scenario.Resume:
		each(hit, (*member).resume)
	case scenario.Pause:
		n.downFor(f, hit, (*member).pause, "resume", (*member).resume)
	case scenario.Crash:
		n.downFor(f, hit, (*member).crash, "restart", (*member).start)
	case scenario.PowerLoss:
		n.downFor(f, hit, (*member).losePower, "restart", (*member).start)
	case scenario.Leave:
		n.downFor(f, hit, (*member).leave, "join", (*member).start)
	case scenario.Tear:
		n.tear(f, hit)
	case scenario.Upgrade:
		f.For.Hi = max(f.For.Hi, restartTakes)
		n.downFor(f, hit, (*member).upgrade, "restart", (*member).start)
	case scenario.Namesake:
		n.name(f, hit)
	case scenario.OutOfMemory:
		n.starve(f, hit)
	default:
		n.ail(f, hit)
	}
}

// starve has the kernel kill a process of a job on each member, or the agent if none runs. The service manager restarts an agent.
func (n *nemesis) starve(f scenario.Fault, hit []*member) {
	for _, m := range hit {
		mended := n.world.endured(f, []string{m.name})
		if m.supervisor.Kill() {
			n.world.note(Noted, m.name, "", nil, "out of memory: a job's process was killed")
			mended()
			continue
		}
		m.onStart = append(m.onStart, mended)
		if m.up() {
			m.crash()
			m.again()
		}
	}
}

// name starts another agent under the name of each member.
func (n *nemesis) name(f scenario.Fault, hit []*member) {
	for _, m := range hit {
		if n.world.nameIsFree(m.name) {
			continue
		}
		mended := n.world.endured(f, []string{m.name})
		other := n.world.namesake(m)
		other.start()
		n.forAWhile(f.For, func() {
			n.note("end of namesake " + m.name)
			other.vanish()
			mended()
		})
	}
}

// named returns the members that a concrete fault hits.
func (n *nemesis) named(targets []scenario.Target) []*member {
	list := make([]*member, len(targets))
	for i, t := range targets {
		list[i] = n.world.named[string(t)]
	}
	return list
}

func nameList(members []*member) []string {
	list := make([]string, len(members))
	for i, m := range members {
		list[i] = m.name
	}
	return list
}

func each(members []*member, do func(*member)) {
	for _, m := range members {
		do(m)
	}
}

// downFor stops members in some way and brings them back after a while.
func (n *nemesis) downFor(f scenario.Fault, hit []*member, down func(*member), word string, up func(*member)) {
	for _, m := range hit {
		mended := n.world.endured(f, []string{m.name})
		if f.Verb == scenario.Pause {
			m.onResume = append(m.onResume, mended)
		} else {
			m.onStart = append(m.onStart, mended)
		}
		down(m)
	}
	lasts := f.For
	if lasts.Hi > 0 && (f.Verb == scenario.Leave || f.Verb == scenario.Upgrade) {
		lasts.Hi += stopTakes // the time starts when they are down
	}
	n.forAWhile(lasts, func() {
		n.say("%s %s", word, strings.Join(nameList(hit), ", "))
		each(hit, up)
	})
}

// tear cuts the power during the next write.
func (n *nemesis) tear(f scenario.Fault, hit []*member) {
	for _, m := range hit {
		mended := n.world.endured(f, []string{m.name})
		m.onStart = append(m.onStart, mended)
		m.armed++
		armed := m.armed
		m.machine.DuringNextSync(n.unlessOver(func() {
			if m.armed != armed {
				return
			}
			n.world.probe(probeTorn)
			m.losePower()
			n.forAWhile(f.For, func() {
				n.say("restart %s", m.name)
				m.start()
			})
		}))
	}
}

// ail applies a fault of clocks, disk or speed to members.
func (n *nemesis) ail(f scenario.Fault, hit []*member) {
	text := script.Text(f)
	for _, m := range hit {
		mended := n.world.endured(f, []string{m.name})
		cure := m.suffer(f)
		n.forAWhile(f.For, func() {
			n.note("end of " + text)
			cure()
			mended()
		})
	}
}

func (n *nemesis) cut(f scenario.Fault) {
	one, other := n.named(f.Targets), n.named(f.Others)
	links := netsim.Across(nameList(one), nameList(other))
	if f.Cut == scenario.CutBoth {
		links = append(links, netsim.Across(nameList(other), nameList(one))...)
	}
	name := n.say("%s", script.Text(f))
	mended := n.world.endured(f, slices.Concat(nameList(one), nameList(other)))
	switch f.Verb {
	case scenario.Clog:
		n.world.net.Clog(name, links...)
	case scenario.Narrow:
		n.world.net.Narrow(name, links...)
	default:
		n.world.net.Cut(name, links...)
	}
	n.mendAfter(f.For, name, mended)
}

func (n *nemesis) disturb(f scenario.Fault) {
	noise := netsim.Noise{}
	switch f.Verb {
	case scenario.Drop:
		noise.Drop = uint32(f.Chance)
	case scenario.Duplicate:
		noise.Duplicate = uint32(f.Chance)
	case scenario.Corrupt:
		noise.Corrupt = uint32(f.Chance)
	case scenario.Delay:
		noise.Delay = netsim.Range{Lo: f.Amount.Lo, Hi: f.Amount.Hi}
	}
	name := n.say("%s", script.Text(f))
	mended := n.world.endured(f, nil)
	n.world.net.Disturb(name, noise, netsim.Among(nameList(n.world.members)...)...)
	n.mendAfter(f.For, name, mended)
}

// mendAfter ends the network fault called name after a while.
func (n *nemesis) mendAfter(lasts scenario.Range, name string, mended func()) {
	n.forAWhile(lasts, func() {
		n.note("end of " + name)
		n.world.file(n.world.net.Mend(nil, n.world.now, name), clogged, 0)
		mended()
	})
}

const (
	// restartTakes is how long a service manager takes to restart an agent.
	restartTakes = time.Second
	// rollPatience is how long a rolling restart waits for a member to catch up before it
	// continues with the next one, as an operator would.
	rollPatience = 30 * time.Second
)

// rollingRestart restarts members one after the other, the leader last. It waits for each to
// catch up first, except for a new secret: then nobody can catch up before a majority has it.
func (n *nemesis) rollingRestart(f scenario.Fault) {
	n.say("%s", script.Text(f))
	n.numbers++
	todo := n.named(f.Targets)
	if f.Verb == scenario.Rekey {
		n.world.secret++
		todo = slices.Clone(n.world.members)
	}
	r := &rolling{
		nemesis: n, number: n.numbers, todo: todo, down: max(f.For.Hi, restartTakes), rekey: f.Verb == scenario.Rekey,
		mended: n.world.endured(f, nameList(todo)),
	}
	n.lasting[r.number] = func() {}
	r.next()
}

type rolling struct {
	nemesis *nemesis
	number  int // the restart continues while nemesis.lasting has it
	todo    []*member
	down    time.Duration
	rekey   bool
	mended  func()
}

// after calls f later, unless everything was healed in the meantime.
func (r *rolling) after(d time.Duration, f func()) {
	r.nemesis.world.after(d, func() {
		if _, on := r.nemesis.lasting[r.number]; on {
			f()
		}
	})
}

func (r *rolling) next() {
	if len(r.todo) == 0 {
		delete(r.nemesis.lasting, r.number)
		r.mended()
		return
	}
	i := slices.IndexFunc(r.todo, func(m *member) bool { return m != r.nemesis.world.leader() })
	i = max(i, 0)
	m := r.todo[i]
	r.todo = slices.Delete(r.todo, i, i+1)
	if r.rekey && (!m.up() || m.secret == r.nemesis.world.secret) {
		r.next() // for every agent that starts from now on
		return
	}
	r.nemesis.note(fmt.Sprintf("stop %s", m.name))
	m.stop()
	r.after(stopTakes+r.down, func() {
		r.nemesis.note(fmt.Sprintf("start %s", m.name))
		goal := r.nemesis.world.replica.Index()
		m.start()
		if r.rekey {
			r.next()
			return
		}
		r.wait(m, goal, rollPatience)
	})
}

// wait checks every second whether the member has caught up.
func (r *rolling) wait(m *member, goal uint64, patience time.Duration) {
	caughtUp := m.up() && (!m.server || m.agent.Applied() >= goal && r.nemesis.world.leader() != nil)
	if caughtUp || patience <= 0 {
		r.next()
		return
	}
	r.after(time.Second, func() { r.wait(m, goal, patience-time.Second) })
}

// suffer applies a fault to the clocks, the disk or the speed of a machine until cure is
// called. Faults of one kind add up.
func (m *member) suffer(f scenario.Fault) (cure func()) {
	own := &f
	m.ailments = append(m.ailments, own)
	m.feel()
	return func() {
		m.ailments = slices.DeleteFunc(m.ailments, func(a *scenario.Fault) bool { return a == own })
		m.feel()
	}
}

// mend ends all faults of a member and brings it back.
func (m *member) mend() {
	m.ailments = nil
	m.feel()
	m.armed++
	m.wanted = true
	m.resume()
	if m.up() && m.secret != m.world.secret {
		m.crash()
	}
	m.start()
}

// feel sets clock, disk and speed to the sum of all faults.
func (m *member) feel() {
	config := m.world.diskConfig()
	ahead, drift := m.natural, int64(0)
	m.slow = scenario.Range{}
	drag := 1.0              // how many times as long everything takes
	var syncs scenario.Range // what faults of the disk add to each sync
	for _, f := range m.ailments {
		switch f.Verb {
		case scenario.Skew, scenario.Jump:
			ahead += signed(f.Way, f.Amount.Hi)
		case scenario.Drift:
			drift += int64(signed(f.Way, time.Duration(f.Chance)))
		case scenario.Slow:
			if f.Chance > 0 {
				drag *= float64(scenario.Always) / float64(f.Chance)
				continue
			}
			m.slow.Lo, m.slow.Hi = m.slow.Lo+f.Amount.Lo, m.slow.Hi+f.Amount.Hi
		case scenario.DiskFull:
			config.Full = true
		case scenario.DiskSlow:
			syncs.Lo, syncs.Hi = syncs.Lo+f.Amount.Lo, syncs.Hi+f.Amount.Hi
		case scenario.DiskRot:
			config.RotPPM = min(config.RotPPM+uint32(f.Chance), netsim.Million)
		case scenario.DiskError:
			config.FailPPM = min(config.FailPPM+uint32(f.Chance), netsim.Million)
		}
	}
	if drag > 1 { // a sync in progress keeps its duration, so what is slow already must not take minutes
		config.Sync = netsim.Range{Lo: stretched(config.Sync.Lo, drag), Hi: stretched(config.Sync.Hi, drag)}
		m.slow.Lo, m.slow.Hi = m.slow.Lo+stretched(quickest, drag), m.slow.Hi+stretched(slowest, drag)
	}
	config.Sync = netsim.Range{Lo: config.Sync.Lo + syncs.Lo, Hi: config.Sync.Hi + syncs.Hi}
	m.supervisor.Drag(drag)
	m.machine.Configure(config)
	if m.lane != nil {
		m.lane.slow = m.slow
	}
	m.setClock(ahead, drift)
}

// An agent takes this long to handle a message. That is too little to matter, but for a machine that works at a fraction of its speed.
const (
	quickest = 5 * time.Microsecond
	slowest  = 50 * time.Microsecond
)

func stretched(d time.Duration, drag float64) time.Duration { return time.Duration(float64(d) * drag) }

// signed returns how far a clock is ahead; negative if it is behind.
func signed(w scenario.Way, d time.Duration) time.Duration {
	if w == scenario.Behind || w == scenario.Slower {
		return -d
	}
	return d
}

// setClock sets how far the wall clock is ahead and how much both clocks drift. The error
// accumulated by a drift stays until the drift ends, when a time server corrects it.
func (m *member) setClock(ahead time.Duration, drift int64) {
	w, before := m.world, m.clock
	gained := before.ahead(w.now) - m.ahead
	m.ahead = ahead
	if drift != 0 {
		ahead += gained
	}
	if ahead == before.ahead(w.now) && drift == before.drift {
		return
	}
	switch off := ahead - before.ahead(w.now); {
	case m != w.leader():
	case off < 0:
		w.probe(probeClockBack)
	case off > 0:
		w.probe(probeClockAhead)
	}
	m.clock.turn(w.now, ahead, drift)
	if drift != before.drift {
		w.queue.retime(&m.clock, w.now, func(left time.Duration) time.Duration {
			return m.clock.takes(before.counted(w.now+left) - before.counted(w.now))
		})
	}
	m.clockSet()
}

// clockSet records the new state of the clocks in the history.
func (m *member) clockSet() {
	h := m.world.history
	h.Clocks = append(h.Clocks, promise.Clock{Member: m.name, At: m.world.now, Offset: m.clock.offset, PPM: m.clock.drift})
}
