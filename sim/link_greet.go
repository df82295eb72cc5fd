package sim

import (
	"bytes"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/lineage"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/store"
)

// This file is how a server answers a dial. Between two processes with one key it decides as in production, with
// [lineage.Decide].

// probeTimeout is how long a real server waits for a link to answer, when another process presents its key.
const probeTimeout = 2 * time.Second

// dial is a request for a link.
type dial struct {
	greeting
	peer string // also serves as its address
	id   uint64
}

func (d dial) process() lineage.Process {
	return lineage.Process{Origin: d.Origin, Incarnation: d.Incarnation, Address: d.peer}
}

// greeted answers a dial. For an unknown key it asks for the admission, which the next dial finds.
func (ls *serverLinks) greeted(peer string, id uint64, g greeting) {
	d := dial{g, peer, id}
	k, old := ls.workers[g.Name], ls.linkOf(g.Name)
	switch {
	case k == nil || !bytes.Equal(k.record.GetKeyHash(), g.KeyHash):
		ls.admit(g)
		ls.putOff(d)
	case k.record.GetReleased():
		ls.refuse(d, refusal{Released: true})
	case k.record.GetRemovedNs() != 0, k.probed != nil, old != nil && old.peer == peer && old.id > id:
		ls.putOff(d)
	case k.latest.Address == peer && k.latest.Incarnation == g.Incarnation:
		ls.accept(k, d)
	case old == nil:
		ls.decide(k, d, false)
	default:
		ls.probe(k, d)
	}
}

func (ls *serverLinks) admit(g greeting) {
	author := &orrerypb.Author{Who: g.Name, Member: ls.agent.member.name, Way: store.WayToken, Token: g.Token}
	admit := &orrerypb.AdmitWorker{Name: g.Name, KeyHash: g.KeyHash}
	ls.write(author, &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Admit{Admit: admit}})
}

// putOff makes the worker dial again.
func (ls *serverLinks) putOff(d dial) {
	ls.agent.member.refuseLink(d.peer, linkFrame(linkDial, d.id, nil))
}

func (ls *serverLinks) refuse(d dial, r refusal) {
	ls.send(&link{id: d.id, peer: d.peer}, linkRefuse, "link refuse", greeting{Refusal: &r}.encode())
}

// probe decides a dial once it is known whether the worker's link answers.
func (ls *serverLinks) probe(k *knownWorker, d dial) {
	old := k.link
	stop := ls.agent.lane.after(probeTimeout, func() { ls.endProbe(old, false) })
	k.probed = func(answers bool) {
		stop()
		ls.decide(k, d, answers)
	}
	ls.send(old, linkProbe, "link probe", nil)
}

func (ls *serverLinks) endProbe(l *link, answers bool) {
	k := ls.workers[l.worker]
	if k == nil || k.link != l || k.probed == nil {
		return
	}
	probed := k.probed
	k.probed = nil
	probed(answers)
}

// decide answers the dial of another process than the one that had the latest link.
func (ls *serverLinks) decide(k *knownWorker, d dial, answers bool) {
	heard := k.since
	if k.link != nil {
		heard = k.link.heard
	}
	verdict, copied := lineage.Decide(lineage.Claim{
		Next:      d.process(),
		WantsLink: d.Linked,
		Last:      k.latest,
		Answers:   answers,
		Silent:    ls.agent.member.boot() - heard,
	})
	if copied && k.record.GetCopy() == nil {
		report := &orrerypb.WorkerCopy{
			Name:         d.Name,
			Admission:    k.record.GetAdmission(),
			Address:      k.latest.Address,
			OtherAddress: d.peer,
		}
		ls.write(ls.asServer(), &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Copied{Copied: report}})
	}
	switch {
	case verdict == lineage.Wait, k.record.GetRemovedNs() != 0:
		ls.putOff(d)
	case verdict == lineage.Accept:
		ls.accept(k, d)
	default:
		ls.refuse(d, refusal{Verdict: verdict, Latest: k.latest.Incarnation})
	}
}

// accept opens a link in place of an older one. For the Roster, the worker stays alive.
func (ls *serverLinks) accept(k *knownWorker, d dial) {
	m := ls.agent.member
	if old := ls.linkOf(d.Name); old != nil {
		m.world.probe(probeLinkReplaced)
		ls.note(promise.LinkDown, old)
		delete(ls.byPeer, old.peer)
	}
	l := &link{id: d.id, peer: d.peer, worker: d.Name, incarnation: d.Incarnation, admission: k.record.GetAdmission()}
	k.link = l
	k.latest = d.process()
	ls.open(l)
	ls.note(promise.LinkUp, l)
	m.world.named[d.peer].followCopy()
	m.world.note(Noted, m.name, "link", nil, "to %s is up", d.peer)
	answer := greeting{
		Name:        m.name,
		Incarnation: ls.agent.incarnation,
		Tags:        wire.ToRemote(k.record).WithTags(d.Tags),
		Admission:   l.admission,
	}
	ls.send(l, linkAccept, "link accept", answer.encode())
	ls.agent.host.post(actors.RosterName, actors.LinkChanged{Link: l.filter(), Up: true, Tags: d.Tags, Address: d.peer})
}
