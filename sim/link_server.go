package sim

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/store"
)

// serverLinks accepts the links of remote workers. All that crosses them passes the filter of production,
// [actors.Link].
type serverLinks struct {
	links
	workers map[string]*orrerypb.WorkerRecord // by name, as this server's Store has reported them
}

func newServerLinks(agent *modelAgent) *serverLinks {
	ls := &serverLinks{workers: map[string]*orrerypb.WorkerRecord{}}
	ls.links = links{agent, ls, map[string]*link{}}
	return ls
}

func (l *link) filter() actors.Link {
	return actors.Link{Worker: l.peer, Admission: l.admission, Incarnation: l.incarnation}
}

// workersChanged updates the keys, and closes the links of removed workers.
func (ls *serverLinks) workersChanged(change actors.WorkersChanged) {
	if change.All {
		clear(ls.workers)
	}
	for _, record := range change.Workers {
		ls.workers[record.GetName()] = record
	}
	for _, l := range ls.all() {
		if record := ls.workers[l.peer]; record.GetAdmission() != l.admission || record.GetRemovedNs() != 0 {
			ls.close(l, "the worker was removed")
		}
	}
}

// greeted accepts a dial with a member's key, in place of an older link. For an unknown key it asks for the admission,
// which the next dial finds.
func (ls *serverLinks) greeted(peer string, id uint64, g greeting) {
	m := ls.agent.member
	record := ls.workers[g.Name]
	old := ls.byPeer[peer]
	known := bytes.Equal(record.GetKeyHash(), g.KeyHash)
	if !known {
		ls.admit(id, g)
	}
	if !known || record.GetRemovedNs() != 0 || (old != nil && old.id > id) {
		m.refuseLink(peer, linkFrame(linkDial, id, nil))
		return
	}
	if old != nil {
		m.world.probe(probeLinkReplaced)
	}
	l := &link{id: id, peer: peer, incarnation: g.Incarnation, admission: record.GetAdmission()}
	ls.open(l)
	m.world.note(Noted, m.name, "link", nil, "to %s is up", peer)
	ls.send(l,
		linkAccept,
		"link accept",
		greeting{
			Name:        m.name,
			Incarnation: ls.agent.incarnation,
			Tags:        wire.ToRemote(record).WithTags(g.Tags),
		}.encode(),
	)
	ls.agent.host.post(actors.RosterName, actors.LinkChanged{Link: l.filter(), Up: true, Tags: g.Tags})
}

// admit passes a worker's token to the Gateway. Nobody waits for the answer.
func (ls *serverLinks) admit(id uint64, g greeting) {
	self := ls.agent.member.name
	write := &orrerypb.WriteWorker{
		Change: &orrerypb.WriteWorker_Admit{Admit: &orrerypb.AdmitWorker{Name: g.Name, KeyHash: g.KeyHash}},
	}
	ls.agent.host.post(actors.GatewayName, actors.Ask{Ref: id, ReplyTo: actors.ClientName, Request: &orrerypb.Request{
		Author: &orrerypb.Author{Who: g.Name, Member: self, Way: store.WayToken, Token: g.Token},
		Body:   &orrerypb.Request_WriteWorker{WriteWorker: write},
	}})
}

func (ls *serverLinks) closed(l *link) {
	ls.agent.host.post(actors.RosterName, actors.LinkChanged{Link: l.filter()})
}

func (ls *serverLinks) received(l *link, body []byte) {
	w := ls.agent.member.world
	_, msg, err := wire.DecodeEnvelope(body)
	if err != nil {
		ls.close(l, stableText(err))
		return
	}
	to, screened, err := l.filter().Inbound(msg, (&Site{w}).Knob)
	if err != nil {
		w.probe(probeLinkViolated)
		w.history.Refusals = append(w.history.Refusals, promise.Refusal{At: w.now, Worker: l.peer, Reason: err.Error()})
		ls.close(l, stableText(err))
		return
	}
	ls.agent.host.post(to, screened)
}

// deliver sends a message to a remote worker, if its link is up and the filter lets it pass.
func (ls *serverLinks) deliver(to actors.Address, msg proto.Message) {
	l, w := ls.byPeer[to.Member], ls.agent.member.world
	if l == nil {
		return
	}
	if screened, ok := l.filter().Outbound(msg); ok {
		ls.record(l, screened)
		ls.send(l, linkEnvelope, w.trace.nameOf(msg), ls.agent.envelope(to, screened))
	}
}

// record adds to the history what a message tells a worker about jobs. Secrets travel only in attempts and triggers.
func (ls *serverLinks) record(l *link, msg proto.Message) {
	w := ls.agent.member.world
	add := func(kind promise.DisclosureKind, uid, fence uint64, secrets map[string][]byte) {
		w.history.Disclosures = append(w.history.Disclosures, promise.Disclosure{
			At:        w.now,
			Server:    ls.agent.member.name,
			Worker:    l.peer,
			Admission: l.admission,
			Kind:      kind,
			Job:       orrery.UID(uid),
			Fence:     orrery.Fence(fence),
			Secrets:   namesWithValues(secrets),
		})
	}
	switch m := msg.(type) {
	case *orrerypb.RunAttempt:
		add(promise.AnAttempt, m.GetUid(), m.GetAttempt().GetFence(), m.GetSecrets())
	case *orrerypb.Watches:
		for _, watch := range m.GetWatches() {
			if watch.GetTrigger().GetKind() == orrery.TriggerFile {
				add(promise.AFileTrigger, watch.GetUid(), 0, watch.GetSecrets())
			} else {
				add(promise.ABrokerTrigger, watch.GetUid(), 0, watch.GetSecrets())
			}
		}
	case *orrerypb.ClientReply:
		for _, job := range m.GetResponse().GetJobs() {
			add(promise.ADefinition, job.GetRecord().GetUid(), 0, nil)
		}
	}
}

// namesWithValues lists secrets for the history. One that a job may not use is sent without its value.
func namesWithValues(secrets map[string][]byte) string {
	names := slices.Sorted(maps.Keys(secrets))
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return len(secrets[name]) == 0 }), " ")
}
