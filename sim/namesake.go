package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/process"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// namesakePrefix is the prefix of the network name of a machine whose agent uses the name of a member.
const namesakePrefix = "another-"

// namesake returns another machine with an empty disk, whose agent uses the member's name. Until
// it gets that name, it is not part of the cluster: it runs no jobs and no promise applies to it.
func (w *World) namesake(of *member) *member {
	if m := w.named[namesakePrefix+of.name]; m != nil {
		return m
	}
	m := w.newNamesake(namesakePrefix+of.name, of)
	w.namesakes = append(w.namesakes, m)
	return m
}

// newNamesake returns an empty machine with a name in the network, whose agent uses that of a member.
func (w *World) newNamesake(name string, of *member) *member {
	m := w.newMember(name)
	m.namesakeOf = of.name
	m.tags = of.tags
	m.remote = of.remote
	if err := m.setUp(); err != nil {
		panic("sim: " + err.Error())
	}
	return m
}

// identity returns the name that the member's agent uses.
func (m *member) identity() string { return cmp.Or(m.namesakeOf, m.name) }

// removeNamesake removes the machine of a namesake.
func (m *member) removeNamesake() {
	m.kill(true)
	m.machine.PowerLoss()
}

func (w *World) endNamesakes() {
	for _, m := range w.namesakes {
		m.removeNamesake()
	}
	for _, m := range w.members {
		m.endCopy()
	}
	w.switchOffAbandoned()
}

// gossipRecovery is how long gossip may take to see a member as alive again after a fault.
const gossipRecovery = 30 * time.Second

// nameIsFree reports whether real gossip may consider a member failed or left, so that the next machine that asks for
// its name gets it. Only the model
// follows such a replacement; other engines remove the namesake before. The name of a remote worker is free until its
// admission, and at any time if the scenario may remove or release it.
func (w *World) nameIsFree(name string) bool {
	if r := w.named[name].remote; r != nil {
		return r.admission == 0 || r.mayBeReleased() ||
			slices.ContainsFunc(w.nemesis.Lines, func(l *script.Line) bool { return l.Does(scenario.Remove) })
	}
	harmless := []scenario.Verb{
		scenario.Namesake, scenario.Skew, scenario.Jump, scenario.Drift, scenario.Duplicate, scenario.TransferLeader,
	}
	return w.overAPI && slices.ContainsFunc(w.history.Faults, func(f promise.Fault) bool {
		hits := len(f.Members) == 0 || slices.Contains(f.Members, name)
		return hits && (f.To < 0 || w.now < f.To+gossipRecovery) && !slices.Contains(harmless, scenario.Verb(f.Verb))
	})
}

// dismissNamesakes removes the namesakes that could replace their members.
func (w *World) dismissNamesakes() {
	for _, m := range w.namesakes {
		if w.nameIsFree(m.namesakeOf) {
			m.removeNamesake()
		}
	}
}

// isNamesake reports whether an endpoint uses the name of another member.
func (l *modelAgent) isNamesake(endpoint string) bool {
	sender := l.member.world.named[endpoint]
	return sender != nil && sender.namesakeOf != ""
}

// accepts reports whether the member accepts an envelope from an endpoint. Gossip decides which
// machine owns a name.
func (l *modelAgent) accepts(endpoint string, e *orrerypb.Envelope) bool {
	w := l.member.world
	if l.isNamesake(endpoint) {
		w.probe(probeNamesake)
	}
	if !w.knobs[knobHearNamesake] {
		return !l.isNamesake(endpoint)
	}
	if l.newest == nil {
		l.newest = map[string]uint64{}
	}
	name, life := e.GetFromMember(), e.GetFromIncarnation()
	l.newest[name] = max(life, l.newest[name])
	return life == l.newest[name]
}

// claimName gives a namesake the name that it asks for, once most members that run consider its owner failed or left.
//
// It keeps the name of a server, because the model of raft cannot start without a log.
func (w *World) claimName(namesake *member) {
	owner, free := w.named[namesake.namesakeOf], 0
	if owner.server {
		return
	}
	for _, m := range w.members {
		switch {
		case m == owner || !m.up() || m.remote != nil:
		case m.agent.(*modelAgent).gossip.NameIsFree(owner.name):
			free++
		default:
			free--
		}
	}
	if free > 0 {
		w.urgent = append(w.urgent, func() {
			if namesake.up() {
				namesake.removeNamesake()
				w.probe(probeReplaced)
				owner.replace()
			}
		})
	}
}

// abandoned is a machine that has lost its member's name. Nobody hears its agent, and its processes continue.
type abandoned struct {
	supervisor *process.Supervisor
	power      *lane
	booted     time.Duration
	at         time.Duration // when it lost the name
}

// replace continues a member on an empty machine. Its clock, and the faults that hit its name, stay.
func (m *member) replace() {
	w := m.world
	m.replacements++
	w.note(Noted, m.name, "", nil, "another machine took its name")
	fault := w.history.BeginFault(promise.Fault{
		Verb:    promise.Replaced,
		Text:    "another machine takes the name " + m.name,
		Members: []string{m.name},
	}, w.now)
	m.onStart = append(m.onStart, func() { w.history.EndFault(fault, w.now) })
	m.abandonProcesses()
	old := &abandoned{supervisor: m.supervisor, power: m.power, booted: m.booted, at: w.now}
	w.abandoned = append(w.abandoned, old)
	m.processHost.abandoned = old
	former := m.machine
	m.kill(true)
	m.machine.PowerLoss()
	m.supervisor = nil
	m.tearGen++
	if err := m.setUp(); err != nil {
		panic("sim: " + err.Error())
	}
	if model, ok := m.machine.(*modelMachine); ok && m.remote == nil {
		model.after = former.(*modelMachine).incarnation // by a correct clock, it starts later
	}
	m.applyDegradations()
	m.start()
}

// abandonProcesses records that the results which the machine still owes will never arrive.
func (m *member) abandonProcesses() {
	w := m.world
	for fence, i := range m.processIndex {
		if m.supervisor.Run(fence) != nil {
			w.history.Processes[i].Abandoned = w.now
		}
	}
}

// switchOffAbandoned does what status asks of an operator: it switches the abandoned machines off, and then cancels
// the executions that wait for them.
func (w *World) switchOffAbandoned() {
	for _, old := range w.abandoned {
		if !old.power.dead {
			old.power.dead = true
			old.supervisor.PowerLoss()
		}
	}
	if len(w.abandoned) > 0 {
		w.cancelOrphans(len(w.abandoned))
	}
}

// cancelOrphans keeps cancelling the executions that wait for a person, until more than n machines were abandoned.
func (w *World) cancelOrphans(n int) {
	if len(w.abandoned) > n {
		return
	}
	var ids []execution.ID
	for _, id := range w.replica.Answer(&orrerypb.Request{
		Body: &orrerypb.Request_Count{Count: &orrerypb.CountRequest{}},
	}).GetCount().GetOrphaned() {
		ids = append(ids, execution.ID(id))
	}
	for _, x := range w.replica.Executions(ids) {
		if x.Definition.Job.OnLost == job.OnLostWait && !w.awaitsOriginal(x.Execution) {
			w.nemesis.user.cancelExecution(x.Execution)
		}
	}
	w.after(2*time.Second, func() { w.cancelOrphans(n) })
}
