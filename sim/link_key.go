package sim

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/lineage"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// This file is what the agent of a remote worker does with its key: it presents it, obeys the servers' refusals, and
// gives it up.

// workerDir is what a remote worker has in its data directory besides its lineage. Changes are durable at once.
type workerDir struct {
	keyHash      [sha256.Size]byte
	accepted     bool // a server has accepted that key
	home         string
	moved        bool     // see [lineage.Origin]
	incarnations []uint64 // the latest ones in any home
	drawn        int      // counts keys and homes
}

// unique returns a text that no other call on any machine does.
func (m *modelMachine) unique() string {
	m.dir.drawn++
	return fmt.Sprintf("%s/%d/%d", m.member.name, m.member.replacements, m.dir.drawn)
}

func (m *modelMachine) drawKey() {
	m.dir.keyHash = sha256.Sum256([]byte(m.unique()))
	m.dir.accepted = false
}

// disown does what an agent does when it finds that its data directory has been on another machine.
func (m *modelMachine) disown() {
	m.dir.home = m.unique()
	m.dir.moved = true
}

func (m *modelMachine) copyFrom(original *modelMachine) {
	m.dir = original.dir
	m.dir.incarnations = slices.Clone(m.dir.incarnations)
	m.after = original.incarnation
	m.disown()
}

// ownIncarnation returns the first incarnation from least on that a remote worker may use.
func (m *modelMachine) ownIncarnation(least uint64) uint64 {
	if m.member.world.knobs[knobShareIncarnations] {
		return least
	}
	return lineage.Incarnation(m.dir.home+m.member.bootID(), least)
}

// enter adds the incarnation of an agent that starts.
func (d *workerDir) enter(incarnation uint64) {
	d.incarnations = append(d.incarnations[max(0, len(d.incarnations)-lineage.MaxRemembered+1):], incarnation)
}

// origin returns what the agent says about its data directory.
func (ls *workerLinks) origin() lineage.Origin {
	m, dir := ls.agent.member, ls.machine.dir
	if m.world.knobs[knobTrustCopy] {
		return lineage.Origin{}
	}
	return lineage.Origin{
		Home:    dir.home,
		Earlier: dir.incarnations[:len(dir.incarnations)-1],
		Moved:   dir.moved,
		Boot:    m.bootID(),
		Uptime:  m.boot(),
	}
}

// refused ends the agent, as a server demands. It is always started again, as in a container.
func (ls *workerLinks) refused(r refusal) {
	m, why := ls.agent.member, "another machine has had its key"
	switch {
	case r.Released:
		why = "its key is void"
		m.world.probe(probeReleased)
		ls.startOver()
	case r.Verdict == lineage.Refuse:
		why = "another agent is connected with its key"
		m.world.probe(probeCopyRefused)
	case r.Verdict == lineage.Disown:
		ls.machine.disown()
	case r.Verdict == lineage.Supersede:
		ls.machine.after = r.Latest
	}
	if ls.exit != nil {
		ls.exit()
		return
	}
	m.world.note(Noted, m.name, "", nil, "ended: %s", why)
	stays := m.stopping && !m.restartWanted
	m.kill(false)
	if !stays {
		m.restartLater()
	}
}

// startOver ends the attempts of a released worker, and drops their results and its key.
func (ls *workerLinks) startOver() {
	m := ls.agent.member
	m.supervisor.ShutDown()
	m.power.dead = true
	m.supervisor = nil
	m.startSupervisor()
	m.applyDegradations()
	ls.machine.drawKey()
}

const (
	// stopTimeout is the setting stop-timeout of an ephemeral worker. Jobs of scenarios take both less and more.
	stopTimeout = 10 * time.Second

	// The times of a real worker.
	resignTimeout = 5 * time.Second
	resignEvery   = 250 * time.Millisecond
)

// stopForGood has an ephemeral worker, which drains, wait for its attempts and give up its key. It exits when a server
// refuses that key, or else keeps it.
func (ls *workerLinks) stopForGood(exit func()) {
	m := ls.agent.member
	m.beginFault(scenario.Leave) // a rolling restart does not wait that long
	m.onStart = append(m.onStart, func() { m.endFaults(scenario.Leave) })
	ls.exit = exit
	idle := func() bool { return m.supervisor.Running() == 0 }
	ls.agent.lane.after(stopTakes, func() {
		ls.poll(stopTimeout, idle, func() {
			m.supervisor.ShutDown()
			ls.poll(resignTimeout, ls.askForRelease, exit)
		})
	})
}

// poll calls then once done has returned true, or the time is up.
func (ls *workerLinks) poll(left time.Duration, done func() bool, then func()) {
	if left <= 0 || done() {
		then()
		return
	}
	ls.agent.lane.after(resignEvery, func() { ls.poll(left-resignEvery, done, then) })
}

// askForRelease offers the key to the leader, unless results wait. It reports whether there is nothing to give up.
func (ls *workerLinks) askForRelease() (needless bool) {
	m := ls.agent.member
	if l := ls.byPeer[ls.leader]; l != nil && l.incarnation != 0 && m.supervisor.Held() == 0 {
		m.world.noteWorker(promise.WorkerEvent{Kind: promise.Resigned, Worker: m.name, Admission: l.admission})
		ls.send(l, linkResign, "link resign", nil)
	}
	return !ls.machine.dir.accepted
}
