package actors

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// watches is what the Dispatcher knows about triggers on files and brokers. Each member reports the
// hash of its list in its heartbeats, and is sent the list when that differs.
type watches struct {
	all         []store.Watched
	stale       bool   // they must be read again
	ref         uint64 // of the pending query
	handedOutTo string // the members that the watches were last handed out to, and the revision of the scopes
}

// listeners is how many members listen to a broker, so that messages still arrive when one fails.
const listeners = 2

// MemberReported is emitted by the leader when a member's heartbeats report other resources, users, features or
// problems than before. The maps must not be modified.
type MemberReported struct {
	Member        string
	Resources     map[string]int64
	WatchProblems map[string]string // by job
	RunAs         string
	NoParams      bool            // see [orrery.Candidate]
	Missing       orrery.Features // likewise
}

// Unwatched is emitted by the leader when it hands out the watches. It has the jobs whose triggers no member can watch.
type Unwatched struct{ Jobs []string }

// checkWatches reads the watches if they have changed, or hands them out again if the members have.
func (d *Dispatcher) checkWatches() {
	switch w := &d.watches; {
	case w.ref != 0:
	case w.stale:
		w.stale, w.ref = false, d.query(func(ref uint64) any { return ReadWatches{ReplyTo: DispatcherName, Ref: ref} })
	case len(w.all) > 0:
		d.handOutWatches()
	}
}

func (d *Dispatcher) watchesRead(m WatchesRead) {
	d.watches.all = m.Watches
	d.watches.ref = 0
	d.watches.handedOutTo = ""
	d.handOutWatches()
}

// handOutWatches computes the list of each present member. Load plays no part, so that the lists are stable.
func (d *Dispatcher) handOutWatches() {
	candidates := idle(d.candidates())
	among := fmt.Sprint(candidates, d.catalog.Revision())
	if among == d.watches.handedOutTo {
		return
	}
	d.watches.handedOutTo = among
	for _, c := range candidates {
		d.members[c.Member].watches = &orrerypb.Watches{Admission: d.members[c.Member].admission()}
	}
	var unwatched []string
	for _, w := range d.watches.all {
		p := d.placement(&w.Job)
		p.Targets = orrery.TargetsAll
		p.Needs = p.Needs | placement.Triggers
		names := p.Choose(candidates, 0)
		ofBroker := w.Watch.GetTrigger().GetKind() != orrery.TriggerFile
		if ofBroker && !d.env.Knob(KnobBrokerToWorker) { // a listener has the broker's secrets, and can invent messages
			names = slices.DeleteFunc(names, func(name string) bool { return d.members[name].remote() })
		}
		if len(names) == 0 && !w.Job.Disabled {
			unwatched = append(unwatched, w.Job.Name)
		}
		if ofBroker && len(names) > listeners {
			first := int(w.Watch.GetUid() % uint64(len(names)))
			names = append(names, names...)[first : first+listeners]
		}
		for _, name := range names {
			w := confined(w, p.Confinement.On(d.members[name].candidate()))
			list := d.members[name].watches
			list.Watches = append(list.Watches, w.Watch)
			list.Hash = list.Hash + w.Hash
		}
	}
	d.env.Emit(Unwatched{slices.Compact(unwatched)})
}

// confined returns a watch whose files are read as the user of its job.
func confined(w store.Watched, c *orrery.Confinement) store.Watched {
	if c != nil {
		w.Watch = proto.CloneOf(w.Watch)
		w.Watch.Confinement = wire.FromConfinement(c)
		w.Hash *= 2*uint64(crc32.ChecksumIEEE([]byte(c.User))) + 1 // odd, so that no bit is lost
	}
	return w
}

// handleReport handles what a heartbeat says about a member's resources, users, features and watches.
func (d *Dispatcher) handleReport(m *member, h *orrerypb.Heartbeat) {
	problems, missing := m.ownProblems(h.GetWatchProblems()), placement.Missing(wire.OfferedFeatures(h))
	if m.missing != missing || !maps.Equal(m.resources, h.GetResources()) ||
		!maps.Equal(m.problems, problems) || m.runAs != h.GetRunAs() {
		m.resources = h.GetResources()
		m.problems = problems
		m.runAs = h.GetRunAs()
		m.missing = missing
		d.env.Emit(MemberReported{m.name, m.resources, m.problems, m.runAs, missing&placement.Params != 0, missing})
	}
	list := m.watches
	if w := d.watches; len(w.all) == 0 && !w.stale && w.ref == 0 {
		list = &orrerypb.Watches{Admission: m.admission()}
	}
	if list != nil && list.Hash != h.GetWatching() {
		d.send(m, list)
	}
}
