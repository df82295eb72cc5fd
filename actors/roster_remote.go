package actors

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Remote workers take no part in gossip. A server's Roster learns from the state which exist, and from the host which
// have a link to this server.
//
//	failed ◀──LinkChanged──▶ alive        either ──removed──▶ left

// WorkersChanged has the records of remote workers that were admitted, changed or removed. The Store sends it to the
// Roster, and then emits it for the host. The records must not be modified.
type WorkersChanged struct {
	Workers []*orrerypb.WorkerRecord
	All     bool // there are no others
}

// LinkChanged is sent by a server's host to the Roster, in order, when the link of a remote worker opens or closes, or
// its tags change. The host reports no end of a link that it has replaced.
type LinkChanged struct {
	Link Link
	Up   bool
	Tags map[string]string // the worker's own; must not be modified

	Address   string    // the IP address from which the worker has connected; "": not known
	TrustEnds time.Time // when the certificates expire that it needs to connect, by its own word; zero: not known
}

func (r *Roster) workersChanged(m WorkersChanged) {
	listed := make(map[string]bool, len(m.Workers))
	for _, record := range m.Workers {
		w := r.workers[record.GetName()]
		if w.Remote.Admission != record.GetAdmission() {
			remote := wire.ToRemote(record)
			w = Member{Name: record.GetName(), Status: placement.MemberFailed, Tags: remote.WithTags(nil), Remote: remote}
		}
		listed[w.Name] = true
		actor.LifeOf(&w).Adopt(record)
		if record.GetRemovedNs() != 0 {
			w.Status = placement.MemberLeft
		}
		r.setWorker(w)
	}
	if !m.All {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(r.workers)) {
		w := r.workers[name]
		if !listed[name] {
			w.Status = placement.MemberLeft
			r.setWorker(w)
			r.forgetWorker(name)
		}
	}
}

func (r *Roster) linkChanged(m LinkChanged) {
	w, known := r.workers[m.Link.Worker]
	if !known || w.Status == placement.MemberLeft || w.Remote.Admission != m.Link.Admission ||
		m.Link.Incarnation < w.Incarnation {
		return
	}
	w.Incarnation = m.Link.Incarnation
	w.Status = placement.MemberFailed
	if m.Up {
		w.Status, w.Tags = placement.MemberAlive, w.Remote.WithTags(m.Tags)
		actor.LifeOf(&w).SetLink(m.Address, m.TrustEnds)
	}
	r.setWorker(w)
}

func (r *Roster) setWorker(w Member) {
	before := r.holder(w.Name)
	r.workers[w.Name] = w
	if now := r.holder(w.Name); !sameMember(before, now) {
		r.publish(now)
	}
}
