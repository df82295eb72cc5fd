package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// This file is what an operator does with remote workers, under any engine. link.go is the model of their links.

// remote is what a remote worker has besides the fields of any member.
type remote struct {
	promise.Remote
	token     uint64 // its id; 0: it has not been created yet
	admission uint64 // the latest; 0: none yet
	removed   bool   // and not replaced yet
	wanted    bool   // the fault that removes it is over

	ephemeral bool
	released  bool // and not admitted again yet
	drained   bool // by the state
	drains    int  // faults that want that

	copy      *member // the machine that runs on a copy of its data directory; nil: none
	copies    int     // so far
	displaced bool    // a server has accepted one of them
}

func (r *remote) mayBeReleased() bool { return r.ephemeral || r.ForgetAfter > 0 }

// remoteFaults enter the history only when they take effect. Each lasts for a time, or until a heal if that is 0.
var remoteFaults = map[scenario.Verb]func(executor, *member, time.Duration){
	scenario.Remove: executor.remove,
	scenario.Drain:  executor.drain,
	scenario.Clone:  executor.clone,
}

// newRemote returns nil unless a scenario makes the member a remote worker.
func newRemote(s *scenario.Scenario, member string) *remote {
	line, ok := s.RemoteOf(member)
	if !ok {
		return nil
	}
	r := &remote{
		Remote:    promise.Remote{Scope: line.Scope, Tags: map[string]string{}, ForgetAfter: line.ForgetAfter},
		ephemeral: line.Ephemeral,
	}
	for _, tag := range line.Tags {
		r.Tags[tag.Key] = tag.Value
	}
	return r
}

// describe returns the member for the history. The tags of a token override those that its worker claims.
func (m *member) describe() promise.Member {
	described := promise.Member{
		Name:      m.name,
		Server:    m.server,
		Tags:      m.gossipTags(),
		Slots:     m.slots,
		HasSpare:  m.hasSpare && m.world.isModel, // the agents of other engines are given the number as a limit
		Resources: m.resources,
		RunAs:     m.runAs,
	}
	if m.remote != nil {
		described.Remote = &m.remote.Remote
		maps.Copy(described.Tags, m.remote.Tags)
	}
	return described
}

// admissionTakes is how long a remote worker needs, without faults, from the creation of its token to its first lease.
const admissionTakes = 5 * time.Second

// followWorkers notes the tokens and the records of workers in a commit.
func (w *World) followWorkers(c *promise.Commit) {
	for i, answer := range c.Answers {
		token := c.Entry.GetCommands()[i].GetWriteToken().GetCreate()
		if m := w.named[token.GetName()]; m != nil && m.remote != nil && len(answer.GetTokens()) > 0 {
			m.remote.token = answer.GetTokens()[0]
			w.jobsFrom = w.now + admissionTakes
		}
	}
	for _, e := range c.Events {
		if m := w.named[e.GetMember()]; m != nil && m.remote != nil && slices.Contains(workerEvents, e.GetKind()) {
			m.followRecord(c, e)
		}
		if e.GetKind() == store.EventAttemptAssigned && len(w.scenario.Remotes) > 0 {
			w.followRunOnAll(execution.ID(e.GetExecution()))
		}
	}
}

// followRunOnAll notes whom a run on all members has left out, at its first attempt.
func (w *World) followRunOnAll(id execution.ID) {
	if slices.ContainsFunc(w.history.RunsOnAll, func(r promise.RunOnAll) bool { return r.Execution == id }) {
		return
	}
	for _, x := range w.replica.Executions([]execution.ID{id}) {
		if x.Definition == nil || x.Definition.Job.Targets != placement.TargetsAll || x.Definition.Job.FansOut() {
			continue
		}
		run := promise.RunOnAll{Execution: id, Absent: x.Execution.GetAbsent()}
		for _, slot := range x.Execution.GetSlots() {
			run.Members = append(run.Members, slot.GetMember())
		}
		w.history.RunsOnAll = append(w.history.RunsOnAll, run)
	}
}

var workerEvents = []string{store.EventWorkerAdmitted, placement.EventWorkerChanged, store.EventWorkerRemoved}

// followRecord notes a change of a remote worker's record.
func (m *member) followRecord(c *promise.Commit, e *orrerypb.Event) {
	w, r := m.world, m.remote
	record := w.replica.Workers(m.name)[0]
	w.history.Workers = append(w.history.Workers, promise.WorkerState{At: w.now, Term: c.Term, Record: record})
	m.followDrain(record.GetDrained() && record.GetRemovedNs() == 0)
	switch e.GetKind() {
	case store.EventWorkerAdmitted:
		r.admission = e.GetAdmission()
		r.released = false
		m.endFaults(promise.Released)
	case store.EventWorkerRemoved:
		m.abandonProcesses()
		w.urgent = append(w.urgent, m.endCopy)
		if record.GetReleased() {
			r.released = true
			m.beginFault(promise.Released)
			return
		}
		r.removed = true
		m.beginFault(scenario.Remove)
		if r.wanted || w.nemesis.Stopped() { // the request has outlasted its fault
			w.after(0, m.readmit)
		}
	}
}

func (w *World) noteWorker(e promise.WorkerEvent) {
	e.At = w.now
	w.history.WorkerEvents = append(w.history.WorkerEvents, e)
}

// beginFault adds a fault of the member to the history, which endFaults ends.
func (m *member) beginFault(v scenario.Verb) {
	fault := promise.Fault{Verb: string(v), Text: string(v) + " " + m.name, Members: []string{m.name}}
	m.world.history.BeginFault(fault, m.world.now)
}

func (m *member) endFaults(v scenario.Verb) {
	for i, f := range m.world.history.Faults {
		if f.Verb == string(v) && f.Members[0] == m.name {
			m.world.history.EndFault(i, m.world.now)
		}
	}
}

// drain asks the cluster to drain a remote worker for d. The fault lasts from one commit to the other.
func (x executor) drain(m *member, d time.Duration) {
	m.remote.drains++
	m.askToDrain(true, nil)
	x.nemesis.EndAfter(d, func() {
		m.remote.drains--
		m.undoDrain()
	})
}

func (m *member) followDrain(drained bool) {
	if drained == m.remote.drained {
		return
	}
	m.remote.drained = drained
	if drained {
		m.beginFault(scenario.Drain)
		m.world.after(0, m.undoDrain) // the request may have outlasted its fault
	} else {
		m.endFaults(scenario.Drain)
	}
}

// undoDrain keeps asking for the end of a drain that no fault wants.
func (m *member) undoDrain() {
	if m.remote.drained && m.remote.drains == 0 {
		m.askToDrain(false, func(*orrerypb.Response) { m.world.after(time.Second, m.undoDrain) })
	}
}

func (m *member) askToDrain(drained bool, done func(*orrerypb.Response)) {
	set := &orrerypb.WriteWorker_Set{Set: &orrerypb.ChangeWorker{Name: m.name, Drained: &drained}}
	m.world.nemesis.user.ask(writeWorker(&orrerypb.WriteWorker{Change: set}), 0, done)
}

func writeWorker(write *orrerypb.WriteWorker) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_WriteWorker{WriteWorker: write}}
}

// remove asks the cluster to remove a remote worker, which is admitted again after d. The fault begins with the commit.
func (x executor) remove(m *member, d time.Duration) {
	m.remote.wanted = false
	write := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Remove{Remove: m.name}}
	x.nemesis.user.ask(writeWorker(write), 0, nil)
	x.nemesis.EndAfter(d, m.readmit)
}

// readmit continues a removed worker on an empty machine, which has the token and draws a new key.
func (m *member) readmit() {
	w := m.world
	m.remote.wanted = true
	if !m.remote.removed {
		return
	}
	m.remote.removed = false
	m.endFaults(scenario.Remove)
	w.probe(probeReadmitted)
	m.replace()
	if w.nemesis.Stopped() {
		w.switchOffAbandoned()
	}
}
