package actors

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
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
	processCost   = 128
	callCost      = 4
	denseCallCost = 1
)

// costOf returns the cost of an attempt.
func costOf(executor string) int {
	if orrery.IsCall(executor) {
		return callCost
	}
	return processCost
}

// charged returns what a cost counts for on a member.
func charged(cost int, denseCalls bool) int {
	if cost == callCost && denseCalls {
		return denseCallCost
	}
	return cost
}

func (m *member) charge(cost int) int { return charged(cost, m.denseCalls) }

// readySweep scans the executions that wait for members, in order, page by page, while there is
// capacity.
type readySweep struct {
	ref           uint64                      // of the current page; 0: no sweep
	from          store.Turn                  // where the sweep started
	after         store.Turn                  // the last one visited
	limit         int                         // of the current page
	firstUnplaced store.Turn                  // the first one that could not be placed; 0: none
	memberFull    bool                        // in this sweep, an execution was not placed because its members are full
	next          store.Turn                  // where to start the next sweep; 0: none is needed
	firstWaiting  store.Turn                  // a lower bound of all that wait; 0: none waits
	backlogged    bool                        // an execution waits for a full member, so new fires queue behind it
	placed        map[orrery.ExecutionID]bool // an Assign is pending
}

// firstPage is small, as there is usually capacity for just one; each page is twice the
// previous one, up to pageSize.
const firstPage = 32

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
		Slots: m.capacity, Executors: m.executors, Has: m.resources, Missing: m.missing,
		RunAs: m.runAs, TagsLost: m.tagsLost(), Remote: m.roster.Remote,
	}
}

// tagsLost reports whether the roster lacks the tags of a member, as it may after a restart.
func (m *member) tagsLost() bool { return m.roster.Tags == nil || (m.server && !m.roster.Server) }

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

// choose selects members and reserves capacity on them, also in candidates.
func (d *Dispatcher) choose(p orrery.Placement, candidates []orrery.Candidate, key uint64) []reservation {
	if d.env.Knob(KnobIgnoreTags) {
		p.Tags = nil
	}
	if d.env.Knob(KnobIgnoreScope) {
		p.Confinement = nil
	}
	return d.reserve(candidates, p.Choose(candidates, key), costOf(p.Executor))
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

// settleReservations frees the reservations of a proposal with a stamp. Once it is applied, the attempts themselves
// count. If it may still be applied, they stay until it is, or until the next tick, so that no capacity is
// given out twice.
func (d *Dispatcher) settleReservations(fate Fate, stamp int64, places []reservation) {
	if fate != FateUnknown {
		d.release(places)
		return
	}
	if d.inDoubt == nil {
		d.inDoubt = map[int64][]reservation{}
	}
	d.inDoubt[stamp] = append(d.inDoubt[stamp], places...)
}

// endDoubt frees the reservations that are in doubt under a stamp.
func (d *Dispatcher) endDoubt(stamp int64) {
	d.release(d.inDoubt[stamp])
	delete(d.inDoubt, stamp)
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

// sweep tries to place waiting executions, from a given one on. Capacity that has just become free
// is offered to all of them, in order.
func (d *Dispatcher) sweep(from store.Turn) {
	r := &d.ready
	r.firstWaiting = earlier(r.firstWaiting, from)
	if d.capacityFreed {
		from = r.firstWaiting
	}
	if d.phase != dispatcherPlacing {
		return
	}
	if r.ref != 0 {
		r.next = earlier(r.next, from)
		return
	}
	r.from = from
	r.after = from - 1
	r.limit = firstPage
	r.next = 0
	r.firstUnplaced = 0
	r.memberFull = false
	d.readReady()
}

func (d *Dispatcher) readReady() {
	r := &d.ready
	r.ref = d.query(func(ref uint64) any {
		return ReadReady{
			ReplyTo: DispatcherName,
			Ref:     ref,
			After:   r.after.Execution(),
			Rank:    r.after.Rank(),
			Limit:   r.limit,
		}
	})
}

func (d *Dispatcher) readyRead(m ReadyRead) {
	r := &d.ready
	r.ref = 0
	if r.limit == firstPage && r.next != 0 && r.next < r.from { // or this page would overtake those
		d.sweep(r.next)
		return
	}
	candidates := d.candidates()
	round := d.newRound(candidates)
	for _, je := range m.Executions {
		r.after = turnOf(je.Execution)
		round.serve(r.after)
		if r.placed[r.after.Execution()] {
			continue
		}
		if !d.placeReady(je, candidates) {
			r.firstUnplaced = earlier(r.firstUnplaced, r.after)
		}
	}
	more := len(m.Executions) == r.limit
	if more && hasCapacity(candidates) {
		r.limit = min(2*r.limit, pageSize)
		d.readReady()
		return
	}
	round.serve(lastTurn)
	d.placeItems(candidates, round, true)
	if more {
		r.firstUnplaced = earlier(r.firstUnplaced, r.after+1)
		r.memberFull = true
	}
	d.endSweep()
}

// endSweep records which executions still wait: those before the start of the sweep, and those
// that it could not place.
func (d *Dispatcher) endSweep() {
	r := &d.ready
	if r.firstWaiting >= r.from {
		r.firstWaiting = r.firstUnplaced
		r.backlogged = r.memberFull
	}
	r.backlogged = r.backlogged || r.memberFull
	if r.firstUnplaced != 0 {
		d.env.Emit(ProbeNoRoom)
	}
	if next := r.next; next != 0 {
		d.sweep(next)
	}
}

// placeReady chooses all members of an execution.
func (d *Dispatcher) placeReady(je store.JobExecution, candidates []orrery.Candidate) bool {
	x := je.Execution
	p := d.catalog.Placement(&je.Definition.Job, d.config)
	p.Needs |= je.Needs
	if d.awaitsWorker(p) {
		return false
	}
	candidates = homeOf(x).choose(candidates, p)
	places := d.choose(p, candidates, x.GetId())
	if places == nil {
		d.ready.memberFull = d.ready.memberFull || p.Choose(idle(candidates), x.GetId()) != nil
		return false
	}
	d.ready.placed[orrery.ExecutionID(x.GetId())] = true
	d.assigns = append(d.assigns, assignment{
		item:   d.firstAttempts(x.GetId(), x.GetJobVersion(), places),
		places: places,
		swept:  true,
	})
	return true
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
		d.settleReservations(p.Fate, stamp, a.places)
		id := orrery.ExecutionID(a.item.GetExecution())
		for _, s := range a.item.GetSlots() {
			d.retryProposed(id, int(s.GetSlot()), int(s.GetN())-1, again || s.GetPlace() == nil)
		}
		if a.grant != nil {
			a.grant.settled = true
			if !again || p.Answer.GetStale() {
				d.readSlot(id, a.grant.slot)
			}
		}
		if a.swept {
			delete(d.ready.placed, id)
			if p.Answer.GetStale() { // an edit came in between, and the sweep after it has passed over the execution
				d.sweep(1)
			} else if again {
				d.ready.firstWaiting = 1 // an edit may have given it an earlier turn
			}
		}
	}
}

// placeWaiting offers free capacity to retries and waiting executions.
func (d *Dispatcher) placeWaiting() {
	if d.ready.firstWaiting == 0 && len(d.retries) == 0 && len(d.lines.waiting) == 0 {
		return
	}
	candidates := d.candidates()
	round := d.newRound(candidates)
	if hasCapacity(candidates) {
		d.placeRetries(candidates, round, retryBatch)
		d.placeItems(candidates, round, false)
		if r := &d.ready; r.firstWaiting != 0 && (r.ref == 0 || r.firstWaiting < r.from || r.firstUnplaced != 0) {
			d.sweep(r.firstWaiting) // unless the current sweep has yet to come to all that wait
		}
	}
	if d.ready.ref == 0 { // otherwise the sweep serves the lines, in turn with the others
		round.serve(lastTurn)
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

// turnOf returns the turn of a waiting execution.
func turnOf(x *orrerypb.ExecutionRecord) store.Turn {
	return store.TurnOf(x.GetRank(), orrery.ExecutionID(x.GetId()))
}

// earlier returns the smaller of two turns, where 0 means none.
func earlier(a, b store.Turn) store.Turn {
	if a == 0 || (b != 0 && b < a) {
		return b
	}
	return a
}
