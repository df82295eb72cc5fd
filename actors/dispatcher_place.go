package actors

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The cost of an attempt is the capacity that it uses on a member. The configuration counts
// capacity in slots, one per process. (Elsewhere, a slot is an execution's part on one member.)
//
// A call to a server costs far less than a process: a connection and a few pages of memory, against
// megabytes and a core. At equal cost a member could not sustain a few hundred calls a second, as
// each is held until its end is committed. A member whose operator has set no limit holds more
// still, so that a burst need not wait for the ends of its first calls.
const (
	processCost   = queue.SlotCost
	callCost      = jobs.CallCost
	denseCallCost = 1
)

// charged returns what a cost counts for on a member.
func charged(cost int, denseCalls bool) int {
	if cost == callCost && denseCalls {
		return denseCallCost
	}
	return cost
}

func (m *member) charge(cost int) int { return charged(cost, m.denseCalls) }

// candidates returns the members on which attempts can be placed now.
func (d *Dispatcher) candidates() []orrery.Candidate { return d.candidatesSince(time.Time{}) }

// candidatesSince is like candidates, for a command with its own stamp. A member in a pause is
// treated as drained.
func (d *Dispatcher) candidatesSince(stamp time.Time) []orrery.Candidate {
	if d.phase != dispatcherPlacing {
		return nil
	}
	var all []orrery.Candidate
	pauses := d.memberPauses(stamp)
	for _, m := range d.membersByName() {
		if d.eligible(m) {
			c := m.candidate()
			c.Drains, c.Lags = d.paused(m, pauses), m.lags || d.behindPoorLink(m)
			if m.remote() && d.env.Knob(KnobPlaceOnAnyWorker) {
				c.Remote = orrery.Remote{}
			}
			all = append(all, c)
		}
	}
	return all
}

func (m *member) candidate() orrery.Candidate {
	return orrery.Candidate{
		Member: m.name, Tags: m.roster.Tags, Running: m.load + m.reserved,
		Slots: m.capacity, Executors: m.offered(), Has: m.resources, Missing: m.missing,
		RunAs: m.runAs, TagsLost: m.tagsLost(), Remote: m.roster.Remote,
	}
}

// tagsLost reports whether the roster lacks the tags of a member, as it may after a restart.
func (m *member) tagsLost() bool { return m.roster.Tags == nil || (m.server && !m.roster.Server) }

// awaitsMember reports whether work for several members must wait a moment, or it might leave out a healthy one.
func (d *Dispatcher) awaitsMember(p orrery.Placement) bool {
	return p.Count() != 1 && (d.awaitsWorker(p) || d.awaitsStragglers(p) || d.awaitsTags(p))
}

// awaitsTags reports whether a member that has just appeared would miss some work because its tags are unknown.
func (d *Dispatcher) awaitsTags(p orrery.Placement) bool {
	return slices.ContainsFunc(d.membersByName(), func(m *member) bool {
		if !m.tagsLost() || d.env.Boot()-m.appearedAt >= freshBeats*d.config.HeartbeatEvery || !d.eligible(m) {
			return false
		}
		return !p.Suits(m.candidate()) || len(d.memberPauses(time.Time{})) > 0
	})
}

// memberPauses returns the pauses of members that are in force now, at a stamp, or in between.
// Zero is now. The Scheduler's stamp may be slightly ahead.
func (d *Dispatcher) memberPauses(stamp time.Time) orrery.Pauses {
	if d.catalog == nil || d.env.Knob(KnobPlaceOnPausedMember) {
		return nil
	}
	now := d.clock.now()
	if stamp.After(now) {
		return d.catalog.MemberPauses(now, stamp)
	}
	return d.catalog.MemberPauses(cmp.Or(stamp, now), now)
}

// paused reports whether one of the pauses covers a member, or may: gossip can lose its tags for a while.
func (d *Dispatcher) paused(m *member, pauses orrery.Pauses) bool {
	lost := m.tagsLost()
	if len(pauses) == 0 || (!lost && len(pauses.OfMember(m.roster.Tags)) == 0) {
		return false
	}
	d.env.Emit(ProbeMemberPaused)
	return true
}

// eligible reports whether a member has a session that works in both directions, answers offers, has not just
// refused an attempt, and has the incarnation whose tags gossip reports.
func (d *Dispatcher) eligible(m *member) bool {
	if d.env.Knob(KnobAssignWithoutSession) {
		return m.known && m.roster.Status == MemberAlive
	}
	refuses := m.refused && d.env.Boot()-m.refusedAt < freshBeats*d.config.HeartbeatEvery
	return d.inTouch(m) && !m.offers.absent && !refuses && m.known && !d.awaitsReport(m) &&
		m.roster.Status != MemberLeft && m.roster.Incarnation == m.incarnation
}

// inTouch reports whether a member's session has recently worked in both directions.
func (d *Dispatcher) inTouch(m *member) bool {
	now, recent := d.env.Boot(), freshBeats*d.config.HeartbeatEvery
	hears := now-m.grantSeenAt < recent+d.config.HeartbeatEvery // a grant is confirmed by the next heartbeat
	return m.confirmed && now-m.heardAt < recent && hears
}

// reservation is the capacity that a pending proposal reserves on a member.
type reservation struct {
	place *orrerypb.Place
	cost  int
}

// choose selects members among some candidates of a round, and reserves capacity on them.
func (d *Dispatcher) choose(r *round, p orrery.Placement, among []orrery.Candidate, key uint64) []reservation {
	if d.env.Knob(KnobIgnoreTags) {
		p.Tags = nil
	}
	if d.env.Knob(KnobIgnoreScope) {
		p.Confinement = nil
	}
	return d.reserve(r.Candidates, p.Choose(among, key), jobs.CostOf(p.Executor, p.Needs&placement.Pods != 0))
}

func (d *Dispatcher) reserve(candidates []orrery.Candidate, names []string, cost int) []reservation {
	var places []reservation
	for _, name := range names {
		i := slices.IndexFunc(candidates, func(c orrery.Candidate) bool { return c.Member == name })
		m := d.members[name]
		cost := m.charge(cost)
		candidates[i].Running += cost
		m.reserved += cost
		d.offer(m)
		incarnation := m.incarnation
		if d.env.Knob(KnobAssignWithoutSession) {
			incarnation = m.roster.Incarnation
		}
		places = append(places, reservation{
			&orrerypb.Place{Member: name, Incarnation: incarnation, Admission: m.admission()}, cost,
		})
	}
	return places
}

func placesOf(reservations []reservation) []*orrerypb.Place {
	places := make([]*orrerypb.Place, len(reservations))
	for i, p := range reservations {
		places[i] = p.place
	}
	return places
}

// doubt names a Fire or an item of an Assign, so that its event can be recognized. Proposals may share a stamp.
type doubt struct {
	stamp     int64
	execution orrery.ExecutionID // 0 for a Fire
	slot      int                // the first
}

// settleReservations frees the reservations of a proposal. Once it is applied, the attempts themselves
// count. If it may still be applied, they stay until it is, or until a later tick, so that no capacity is
// given out twice.
func (d *Dispatcher) settleReservations(fate Fate, about doubt, places []reservation) {
	if fate == FateRefused {
		d.awaitsRelease = false // a round now would propose the same, in a tight loop; the next tick begins one
	}
	if fate != FateUnknown {
		d.release(places)
		return
	}
	if d.inDoubt == nil {
		d.inDoubt = map[doubt][]reservation{}
	}
	d.inDoubt[about] = append(d.inDoubt[about], places...)
}

// minDoubt is how long a proposal with an unknown fate is expected at least: many times what a commit takes.
const minDoubt = 100 * time.Millisecond

// mayStillLand reports whether a proposal with a stamp is too recent to be given up.
func (d *Dispatcher) mayStillLand(stamp int64) bool {
	return time.Duration(d.clock.now().UnixNano()-stamp).Abs() < minDoubt
}

// endDoubt frees reservations that are in doubt.
func (d *Dispatcher) endDoubt(about doubt) {
	d.release(d.inDoubt[about])
	delete(d.inDoubt, about)
}

func (d *Dispatcher) release(places []reservation) {
	if d.awaitsRelease && len(places) > 0 {
		d.awaitsRelease = false
		d.capacityFreed = true
	}
	for _, p := range places {
		if m := d.members[p.place.GetMember()]; m != nil {
			m.reserved = max(0, m.reserved-p.cost)
		}
	}
}

// placeReady chooses all members of a run of the backlog.
func (d *Dispatcher) placeReady(je store.JobExecution, r *round) queue.Outcome {
	x := je.Execution
	p := d.catalog.Placement(&je.Definition.Job, d.config)
	p.Needs |= je.Needs
	if d.awaitsMember(p) {
		return queue.NoMembers
	}
	candidates := homeOf(x).choose(r.Members(x.GetRank()), p)
	places := d.choose(r, p, candidates, x.GetId())
	if places == nil && p.Choose(idle(candidates), x.GetId()) == nil {
		return queue.NoMembers
	}
	if places == nil {
		return queue.MembersFull
	}
	d.noteAway(&je.Definition.Job, homeOf(x), places)
	d.assigns = append(d.assigns, assignment{
		item:   d.firstAttempts(x.GetId(), x.GetJobVersion(), places),
		places: places,
		swept:  true,
	})
	return queue.Placed
}

// firstAttempts returns the item that starts an execution on the members that were chosen for a version of its job.
func (d *Dispatcher) firstAttempts(execution, version uint64, places []reservation) *orrerypb.AssignItem {
	item := &orrerypb.AssignItem{Execution: execution}
	if feature.Has(d.version, feature.Holds) {
		item.JobVersion = version
	}
	for i, p := range places {
		item.Slots = append(item.Slots, &orrerypb.SlotAssignment{Slot: uint32(i), N: 1, Place: p.place})
	}
	return item
}

// assignment is an item to propose, with its reservations.
type assignment struct {
	item   *orrerypb.AssignItem
	places []reservation
	grant  *grant // instead of places, if the execution uses resources
	swept  bool   // sweeps pass over its execution until it is settled; other items may name that execution too
}

// proposeAssigns proposes the placements made in this Receive.
func (d *Dispatcher) proposeAssigns() {
	assigns := d.assigns
	d.assigns = nil
	for batch := range slices.Chunk(assigns, d.batchSize()) {
		command := &orrerypb.Assign{}
		for _, a := range batch {
			command.Items = append(command.Items, a.item)
		}
		stamped := d.stamp(&orrerypb.Command{Body: &orrerypb.Command_Assign{Assign: command}})
		d.submit(Propose{Command: stamped}, assignsProposed{stamped.GetAtNs(), batch})
	}
}

type assignsProposed struct {
	stamp int64
	batch []assignment
}

// settle frees the reservations. Items that were not applied are placed again at the next tick at
// the earliest, which avoids a tight loop while the log refuses proposals.
func (a assignsProposed) settle(d *Dispatcher, p Proposed) {
	again := !tookEffect(p) || !p.Answer.GetChanged()
	if again {
		d.env.Emit(ProbeAssignAgain)
	} else {
		d.capacityFreed = true // the choice may have included members whose attempts have ended since
	}
	stamp := a.stamp
	for _, a := range a.batch {
		id := orrery.ExecutionID(a.item.GetExecution())
		if a.places != nil {
			d.settleReservations(p.Fate, doubt{stamp, id, int(a.item.Slots[0].Slot)}, a.places)
		}
		for _, s := range a.item.GetSlots() {
			d.slotProposed(id, s, again)
		}
		if a.grant != nil {
			a.grant.settled = true
			if p.Fate == FateUnknown {
				a.grant.inDoubt = stamp
			}
			if !again || p.Answer.GetStale() {
				d.readSlot(id, a.grant.slot)
			}
		}
		if a.swept {
			d.queue.Backlog.Settle(id)
			if p.Answer.GetStale() { // an edit came in between, and the sweep after it has passed over the execution
				d.sweep(queue.Front())
			} else if again {
				d.queue.Backlog.Add(queue.Front()) // an edit may have given it an earlier turn
			}
		}
	}
}

// idle returns the candidates as if nothing ran on them.
func idle(candidates []orrery.Candidate) []orrery.Candidate {
	idle := slices.Clone(candidates)
	for i := range idle {
		idle[i].Running = 0
	}
	return idle
}

func hasCapacity(candidates []orrery.Candidate) bool {
	return slices.ContainsFunc(candidates, func(c orrery.Candidate) bool { return c.Slots == 0 || c.Running < c.Slots })
}
