package duties

import (
	"fmt"
	"hash/crc32"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// listeners is how many members listen to a broker, so that messages still arrive when one member fails.
	listeners = 2

	// maxProblem is how many characters are kept of a problem that a remote worker reports about a trigger.
	maxProblem = 1000
)

// Watches decides which members follow which triggers. A watch is a job's trigger on files or on a message broker, as
// one member follows it: the member looks for the files, or listens to the broker. Each member has a list of watches,
// and reports the hash of that list in every heartbeat. Whenever the hash is not the expected one, the leader sends the
// member the current list.
type Watches struct {
	lead        *leadership.State
	members     *members.Table
	eligibility *attempts.Eligibility

	all   []store.Watched
	stale bool   // the watches in the state may differ from all
	ref   uint64 // the reference of the pending query; 0 if there is none

	lists map[*members.Member]*orrerypb.Watches // what each member should watch; missing until that is computed

	computedFor string // describes the candidates and the catalog's revision that lists is based on
}

// NewWatches returns the Watches of a newly elected leader. The result assumes that the state has no watches until
// [Watches.Invalidate] is called.
func NewWatches(lead *leadership.State, table *members.Table, eligibility *attempts.Eligibility) *Watches {
	return &Watches{
		lead: lead, members: table, eligibility: eligibility,
		lists: make(map[*members.Member]*orrerypb.Watches),
	}
}

// Invalidate makes the next tick read the watches from the state.
func (w *Watches) Invalidate() { w.stale = true }

// Tick queries the state for the watches if [Watches.Invalidate] was called. Otherwise it recomputes the members'
// lists, if the eligible members or the catalog have changed. It does nothing while a query is pending.
func (w *Watches) Tick() {
	switch {
	case w.ref != 0:
	case w.stale:
		w.stale = false
		w.ref = w.lead.Query(func(ref uint64) any { return actor.ReadWatches{ReplyTo: actor.DispatcherName, Ref: ref} })
	case len(w.all) > 0:
		w.distribute()
	}
}

// Awaits reports whether ref is the reference of the pending query.
func (w *Watches) Awaits(ref uint64) bool { return ref == w.ref }

// Read handles the answer to the query of [Watches.Tick], which lists the jobs' triggers on files and message brokers.
// It replaces the known triggers with that list, and recomputes which members follow each trigger. Read sends nothing
// to the members: [Watches.Sync] sends each member its new list after the member's next heartbeat.
func (w *Watches) Read(read actor.WatchesRead) {
	w.all = read.Watches
	w.ref = 0
	w.computedFor = ""
	w.distribute()
}

// distribute computes the list of watches of each eligible member, and reports the enabled jobs with a trigger that no
// member can follow. It does nothing if the lists are already computed for the current members and catalog. The
// members' load plays no part, so that the lists are stable.
func (w *Watches) distribute() {
	candidates := members.Idle(w.eligibility.Candidates())
	basis := fmt.Sprint(candidates, w.lead.Catalog.Revision())
	if basis == w.computedFor {
		return
	}
	w.computedFor = basis
	for _, c := range candidates {
		m := w.members.Find(c.Member)
		w.lists[m] = &orrerypb.Watches{Admission: m.Admission()}
	}
	var unwatched []string
	for _, watched := range w.all {
		p := w.lead.PlacementWithUses(&watched.Job)
		names := w.chooseWatchers(watched.Watch, p, candidates)
		if len(names) == 0 && !watched.Job.Disabled {
			unwatched = append(unwatched, watched.Job.Name)
		}
		for _, name := range names {
			m := w.members.Find(name)
			own, list := confined(watched, p.Confinement.On(m.Candidate())), w.lists[m]
			list.Watches = append(list.Watches, own.Watch)
			list.Hash += own.Hash
		}
	}
	w.lead.Env.Emit(actor.Unwatched{Jobs: slices.Compact(unwatched)})
}

// chooseWatchers returns the members that follow a trigger whose job has the placement p. Every member that could run
// the job watches for files, but only a few listen to a broker. A remote worker never listens, because a listener has
// the broker's secrets and could invent messages.
func (w *Watches) chooseWatchers(
	t *orrerypb.WatchedTrigger, p placement.Placement, among []placement.Candidate,
) []string {
	p.Targets = placement.TargetsAll
	names := p.Choose(among, 0)
	if t.GetTrigger().GetKind() == option.TriggerFile {
		return names
	}
	if !w.lead.Env.Knob(actor.KnobBrokerToWorker) {
		names = slices.DeleteFunc(names, func(name string) bool { return w.members.Find(name).IsRemote() })
	}
	if len(names) > listeners {
		first := int(t.GetUid() % uint64(len(names)))
		names = append(names, names...)[first : first+listeners]
	}
	return names
}

// confined returns a copy of a watch whose files are read as the user that the job's scope prescribes. The user goes
// into the hash, so that a change of user is sent to the member. With a nil confinement, the watch is returned
// unchanged.
func confined(w store.Watched, c *placement.Confinement) store.Watched {
	if c != nil {
		w.Watch = proto.CloneOf(w.Watch)
		w.Watch.Confinement = wire.FromConfinement(c)
		w.Hash *= 2*uint64(crc32.ChecksumIEEE([]byte(c.User))) + 1 // an odd factor loses no bit of the hash
	}
	return w
}

// Sync sends the member m its list of watches, unless reportedHash, from m's heartbeat, shows that m already has that
// list.
func (w *Watches) Sync(m *members.Member, reportedHash uint64) {
	list := w.lists[m]
	if len(w.all) == 0 && !w.stale && w.ref == 0 { // there are no watches, but the member may still have an old list
		list = &orrerypb.Watches{Admission: m.Admission()}
	}
	if list != nil && list.Hash != reportedHash {
		w.members.Send(m, list)
	}
}

// CredibleProblems returns the trigger problems, by job name, that the leader accepts from the member m. From a remote
// worker it accepts only problems of the jobs in the worker's own list of watches, shortened to maxProblem characters.
// From any other member it accepts all of reported.
func (w *Watches) CredibleProblems(m *members.Member, reported map[string]string) map[string]string {
	if !m.IsRemote() || len(reported) == 0 {
		return reported
	}
	own := map[string]string{}
	for _, watch := range w.lists[m].GetWatches() {
		if problem, has := reported[watch.GetJob()]; has {
			own[watch.GetJob()] = fmt.Sprintf("%.*s", maxProblem, problem)
		}
	}
	return own
}

// Reset discards the list of a member whose name has passed to another machine, and has all lists computed again.
func (w *Watches) Reset(m *members.Member) {
	w.Forget(m)
	w.computedFor = ""
}

// Forget discards the list of a member.
func (w *Watches) Forget(m *members.Member) { delete(w.lists, m) }
