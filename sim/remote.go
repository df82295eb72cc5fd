package sim

import (
	"maps"
	"time"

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
}

// newRemote returns nil unless a scenario makes the member a remote worker.
func newRemote(s *scenario.Scenario, member string) *remote {
	line, ok := s.RemoteOf(member)
	if !ok {
		return nil
	}
	r := &remote{Remote: promise.Remote{Scope: line.Scope, Tags: map[string]string{}}}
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

// followWorkers notes the tokens, admissions and removals in a commit.
func (w *World) followWorkers(c *promise.Commit) {
	for i, answer := range c.Answers {
		token := c.Entry.GetCommands()[i].GetWriteToken().GetCreate()
		if m := w.named[token.GetName()]; m != nil && m.remote != nil && len(answer.GetTokens()) > 0 {
			m.remote.token = answer.GetTokens()[0]
			w.jobsFrom = w.now + admissionTakes
		}
	}
	for _, e := range c.Events {
		switch m := w.named[e.GetMember()]; {
		case m == nil || m.remote == nil:
		case e.GetKind() == store.EventWorkerAdmitted:
			m.remote.admission = e.GetAdmission()
		case e.GetKind() == store.EventWorkerRemoved:
			m.remote.removed = true
			m.abandonProcesses()
			w.history.BeginFault(promise.Fault{
				Verb:    string(scenario.Remove),
				Text:    "remove " + m.name,
				Members: []string{m.name},
			}, w.now)
			if m.remote.wanted || w.nemesis.Stopped() { // the request has outlasted its fault
				w.after(0, m.readmit)
			}
		}
	}
}

// remove asks the cluster to remove a remote worker, which is admitted again after d. The fault begins with the commit.
func (x executor) remove(m *member, d time.Duration) {
	m.remote.wanted = false
	write := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Remove{Remove: m.name}}
	x.nemesis.user.ask(&orrerypb.Request{Body: &orrerypb.Request_WriteWorker{WriteWorker: write}}, 0, nil)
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
	for i, f := range w.history.Faults {
		if f.Verb == string(scenario.Remove) && f.Members[0] == m.name {
			w.history.EndFault(i, w.now)
		}
	}
	w.probe(probeReadmitted)
	m.replace()
	if w.nemesis.Stopped() {
		w.switchOffAbandoned()
	}
}
