package sim

import (
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/lineage"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// serverLinks accepts the links of remote workers. All that crosses them passes the filter of production,
// [actors.Link].
type serverLinks struct {
	links
	workers map[string]*knownWorker // by name
}

// knownWorker is what a server knows about one admission.
type knownWorker struct {
	record *orrerypb.WorkerRecord // as this server's Store has reported it
	link   *link                  // the latest, which may be closed; nil: none since the server has started
	latest lineage.Process        // that had it
	since  time.Duration          // by Boot; when the server learned of it
	probed func(answers bool)     // set while another process waits for a probe of that link
}

func newServerLinks(agent *modelAgent) *serverLinks {
	ls := &serverLinks{workers: map[string]*knownWorker{}}
	ls.links = links{agent, ls, map[string]*link{}}
	return ls
}

func (l *link) filter() actors.Link {
	return actors.Link{Worker: l.worker, Admission: l.admission, Incarnation: l.incarnation}
}

// linkOf returns the open link of a worker, or nil.
func (ls *serverLinks) linkOf(worker string) *link {
	if k := ls.workers[worker]; k != nil && k.link != nil && ls.byPeer[k.link.peer] == k.link {
		return k.link
	}
	return nil
}

// workersChanged updates the keys, and closes the links of removed workers.
func (ls *serverLinks) workersChanged(change actors.WorkersChanged) {
	before := ls.workers
	if change.All {
		ls.workers = map[string]*knownWorker{}
	}
	for _, record := range change.Workers {
		k := before[record.GetName()]
		if k == nil || k.record.GetAdmission() != record.GetAdmission() {
			k = &knownWorker{since: ls.agent.member.boot()}
		}
		k.record = record
		ls.workers[record.GetName()] = k
	}
	for _, l := range ls.all() {
		if ls.linkOf(l.worker) != l || ls.workers[l.worker].record.GetRemovedNs() != 0 {
			ls.close(l, "the worker was removed")
		}
	}
}

// write passes a request about a worker to the Gateway. Nobody waits for the answer.
func (ls *serverLinks) write(author *orrerypb.Author, write *orrerypb.WriteWorker) {
	w, request := ls.agent.member.world, writeWorker(write)
	w.connections++
	request.Author = author
	ls.agent.host.post(actors.GatewayName, actors.Ask{Ref: w.connections, ReplyTo: actors.ClientName, Request: request})
}

func (ls *serverLinks) asServer() *orrerypb.Author {
	return &orrerypb.Author{Who: ls.agent.member.name, Member: ls.agent.member.name, Admin: true}
}

func (ls *serverLinks) note(kind promise.WorkerEventKind, l *link) {
	ls.agent.member.world.noteWorker(promise.WorkerEvent{
		Kind:      kind,
		Worker:    l.worker,
		Admission: l.admission,
		Server:    ls.agent.member.name,
		Address:   l.peer,
	})
}

func (ls *serverLinks) closed(l *link) {
	ls.note(promise.LinkDown, l)
	if !ls.agent.member.world.knobs[knobHideClosedLink] {
		ls.agent.host.post(actors.RosterName, actors.LinkChanged{Link: l.filter(), Address: l.peer})
	}
	ls.endProbe(l, false)
}

func (ls *serverLinks) received(l *link, kind byte, body []byte) {
	switch kind {
	case linkEnvelope:
		ls.screen(l, body)
	case linkAnswer:
		ls.endProbe(l, true)
	case linkResign:
		ref := &orrerypb.WorkerRef{Name: l.worker, Admission: l.admission}
		ls.write(ls.asServer(), &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Resign{Resign: ref}})
	}
}

// screen passes an envelope on, or closes the link.
func (ls *serverLinks) screen(l *link, body []byte) {
	w := ls.agent.member.world
	_, msg, err := wire.DecodeEnvelope(body)
	if err != nil {
		ls.close(l, stableText(err))
		return
	}
	to, screened, err := l.filter().Inbound(msg, (&Site{w}).Knob)
	if err != nil {
		w.probe(probeLinkViolated)
		refused := promise.Refusal{At: w.now, Worker: l.worker, Reason: err.Error()}
		w.history.Refusals = append(w.history.Refusals, refused)
		ls.close(l, stableText(err))
		return
	}
	ls.agent.host.post(to, screened)
}

// deliver sends a message to a remote worker, if its link is up and the filter lets it pass.
func (ls *serverLinks) deliver(to actors.Address, msg proto.Message) {
	l, w := ls.linkOf(to.Member), ls.agent.member.world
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
	add := func(uid uint64, d promise.Disclosure) {
		d.At = w.now
		d.Server = ls.agent.member.name
		d.Worker = l.worker
		d.Admission = l.admission
		d.Job = job.UID(uid)
		w.history.Disclosures = append(w.history.Disclosures, d)
	}
	switch m := msg.(type) {
	case *orrerypb.RunAttempt:
		add(m.GetUid(), promise.Disclosure{
			Kind:    promise.AnAttempt,
			Fence:   execution.Fence(m.GetAttempt().GetFence()),
			Inquiry: m.GetIncarnation() != l.incarnation,
			Secrets: namesWithValues(m.GetSecrets()),
		})
	case *orrerypb.Watches:
		for _, watch := range m.GetWatches() {
			kind := promise.ABrokerTrigger
			if watch.GetTrigger().GetKind() == option.TriggerFile {
				kind = promise.AFileTrigger
			}
			add(watch.GetUid(), promise.Disclosure{Kind: kind, Secrets: namesWithValues(watch.GetSecrets())})
		}
	case *orrerypb.ClientReply:
		for _, job := range m.GetResponse().GetJobs() {
			add(job.GetRecord().GetUid(), promise.Disclosure{Kind: promise.ADefinition})
		}
	}
}

// namesWithValues lists secrets for the history. One that a job may not use is sent without its value.
func namesWithValues(secrets map[string][]byte) string {
	names := slices.Sorted(maps.Keys(secrets))
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return len(secrets[name]) == 0 }), " ")
}
