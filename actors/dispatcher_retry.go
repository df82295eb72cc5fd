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

// retry is a slot whose next attempt is due.
type retry struct {
	execution orrery.ExecutionID
	slot, n   int                  // n: the attempt that ended
	read      *store.JobExecution  // nil: not yet
	record    *orrerypb.SlotRecord // with read
	first     bool                 // it is the first attempt of a slot of a fan-out; see dispatcher_fanout.go
	placed    bool                 // a proposal is pending
	member    string               // that was last chosen for it
	since     time.Duration        // by Boot; when it began to wait for an absent member; 0: it does not
}

// retryBatch is how many waiting retries are examined when capacity becomes free. Each tick
// examines all.
const retryBatch = 64

// backoffElapsed adds a slot whose next attempt is due. The Scheduler repeats this while the
// timer is in the state.
func (d *Dispatcher) backoffElapsed(m BackoffElapsed) {
	if i, found := d.findRetry(m.Execution, m.Slot); !found || d.retries[i].n < m.N {
		d.putRetry(&retry{execution: m.Execution, slot: m.Slot, n: m.N})
	}
	d.readSlot(m.Execution, m.Slot)
}

// findRetry returns the position of a slot among the retries, or where it would be.
func (d *Dispatcher) findRetry(id orrery.ExecutionID, slot int) (i int, found bool) {
	return slices.BinarySearchFunc(d.retries, &retry{execution: id, slot: slot}, compareRetries)
}

// putRetry adds a retry, in the place of any other for its slot.
func (d *Dispatcher) putRetry(r *retry) {
	if i, found := d.findRetry(r.execution, r.slot); found {
		d.retries[i] = r
	} else {
		d.retries = slices.Insert(d.retries, i, r)
	}
}

func compareRetries(a, b *retry) int {
	return cmp.Or(cmp.Compare(a.execution, b.execution), cmp.Compare(a.slot, b.slot))
}

// retryRead updates the retries of an execution with its current state, and drops those it no
// longer waits for.
func (d *Dispatcher) retryRead(id orrery.ExecutionID, je store.JobExecution) {
	if first, end := d.retriesOf(id); first == end {
		return
	}
	if je.Some == nil { // all slots were read, so there are no others
		first, _ := d.findRetry(id, len(je.Execution.GetSlots()))
		_, end := d.retriesOf(id)
		d.retries = slices.Delete(d.retries, first, end)
	}
	for number, slot := range je.Slots() {
		switch i, found := d.findRetry(id, number); {
		case !found:
		case orrery.State(slot.GetState()) != orrery.StateBackoff || int(slot.GetN()) != d.retries[i].n:
			d.retries = slices.Delete(d.retries, i, i+1)
		default:
			d.retries[i].read = &je
			d.retries[i].record = slot
			d.capacityFreed = true
		}
	}
	first, end := d.retriesOf(id)
	if left := d.retries[first:end]; d.phase == dispatcherPlacing && len(left) > 0 && d.stranded(left) {
		d.awaitMembers(left, d.candidates()) // one may have returned since the last tick
		d.reportStranded(left)
	}
}

func (d *Dispatcher) forgetRetries(id orrery.ExecutionID) {
	first, end := d.retriesOf(id)
	d.retries = slices.Delete(d.retries, first, end)
}

// retriesOf returns the position of the retries of an execution.
func (d *Dispatcher) retriesOf(id orrery.ExecutionID) (first, end int) {
	first, _ = d.findRetry(id, 0)
	end, _ = d.findRetry(id+1, 0)
	return first, end
}

// retryProposed handles the outcome of an Assign for a retry: the attempt was assigned or, with
// again, is placed again at the next tick.
func (d *Dispatcher) retryProposed(id orrery.ExecutionID, slot, n int, again bool) {
	switch i, found := d.findRetry(id, slot); {
	case !found, d.retries[i].n != n:
	case again, d.retries[i].first:
		d.retries[i].placed, d.retries[i].read = false, nil
	default:
		d.retries = slices.Delete(d.retries, i, i+1)
	}
}

// checkRetries examines all retries. Retries whose proposal was not applied are read again first.
func (d *Dispatcher) checkRetries() {
	for _, r := range d.retries {
		if r.read == nil && !r.placed {
			d.readSlot(r.execution, r.slot)
		}
	}
	if d.phase == dispatcherPlacing && len(d.retries) > 0 {
		candidates := d.candidates()
		d.awaitMembers(d.retries, candidates)
		d.placeRetries(candidates, d.newRound(candidates), len(d.retries))
		d.passOverAbsent()
		for i := 0; i < len(d.retries); {
			first, end := d.retriesOf(d.retries[i].execution)
			d.reportStranded(d.retries[first:end])
			i = end
		}
	}
}

// placeable reports whether a member can be chosen for a retry now. A first attempt waits while others of its
// execution are being withdrawn: if all are, the execution is placed anew, and this slot would become its only one.
func (d *Dispatcher) placeable(r *retry) bool {
	withdrawing := func(a *attempt) bool { return a.losing || a.maybeLost }
	return r.read != nil && !r.placed &&
		(r.n > 0 || r.first || !slices.ContainsFunc(d.executions[r.execution], withdrawing))
}

// placeRetries chooses members for waiting retries, oldest executions first. Retries that use
// resources are left to the round, and items to [Dispatcher.placeItems].
func (d *Dispatcher) placeRetries(candidates []orrery.Candidate, round *round, limit int) {
	for _, r := range d.retries {
		if !d.placeable(r) || r.isItem() || len(d.catalog.Uses(&r.read.Definition.Job)) > 0 {
			continue
		}
		// The sweep serves those behind a waiting execution.
		round.serve(earlier(turnOf(r.read.Execution), d.ready.firstWaiting))
		limit--
		if limit < 0 {
			return
		}
		if hasCapacity(candidates) || d.staysOnMember(r) {
			d.placeRetry(r, candidates)
		}
	}
}

func (d *Dispatcher) placeRetry(r *retry, candidates []orrery.Candidate) {
	names := d.chooseRetry(r, candidates)
	if lags(names, candidates) && !lags(d.chooseRetry(r, d.unreserved(candidates)), candidates) {
		d.awaitsRelease = true
		return
	}
	places := d.reserve(candidates, names, costOf(r.read.Definition.Job.Executor))
	if places == nil {
		return
	}
	r.placed = true
	r.member = places[0].place.GetMember()
	d.assigns = append(d.assigns, assignment{item: &orrerypb.AssignItem{
		Execution: uint64(r.execution),
		Slots:     []*orrerypb.SlotAssignment{{Slot: uint32(r.slot), N: uint32(r.n + 1), Place: places[0].place}},
	}, places: places})
}

// lags reports whether a chosen member is one that gets work last.
func lags(chosen []string, candidates []orrery.Candidate) bool {
	return slices.ContainsFunc(candidates, func(c orrery.Candidate) bool {
		return c.Lags && slices.Contains(chosen, c.Member)
	})
}

// unreserved returns the candidates without what pending proposals reserve. An attempt counts twice from its event to
// the answer to its proposal, so a member can seem full for a moment.
func (d *Dispatcher) unreserved(candidates []orrery.Candidate) []orrery.Candidate {
	all := slices.Clone(candidates)
	for i := range all {
		all[i].Running = d.members[all[i].Member].load
	}
	return all
}

// chooseRetry chooses the member for a slot's next attempt by the job's policy. A retry that stays
// on its member is assigned even if the member is full. Executions that target all members are also
// assigned to full members, and would otherwise starve the retry. Other retries avoid the members
// of other slots and, with RetryDifferent, that of the previous attempt. The retry of a file's run goes to a member
// that has it.
func (d *Dispatcher) chooseRetry(r *retry, candidates []orrery.Candidate) []string {
	job := &r.read.Definition.Job
	p := d.catalog.Placement(job, d.config)
	before, avoid := r.record.GetMember(), d.membersOfOthers(r)
	home := homeOf(r.read.Execution)
	matching := slices.DeleteFunc(slices.Clone(candidates), func(c orrery.Candidate) bool {
		return (!p.Matches(c.Tags) && !d.env.Knob(KnobIgnoreTags)) || home.excludes(c) || !c.Remote.Takes(p)
	})
	for i := range matching {
		matching[i].Remote = orrery.Remote{} // checked with the tags, which one lacks
	}
	// A tag's count is for all slots together.
	one := orrery.Placement{
		Executor:    p.Executor,
		Needs:       p.Needs | r.read.Needs,
		Params:      p.Params,
		Items:       p.Items,
		Confinement: p.Confinement,
	}
	switch {
	case d.staysOnMember(r):
		matching = slices.DeleteFunc(matching, func(c orrery.Candidate) bool { return c.Member != before })
		one.Targets = orrery.TargetsAll
	case job.Retry.Node == orrery.RetryDifferent && !r.isItem() && d.expectsOther(p, before):
		matching = slices.DeleteFunc(matching, func(c orrery.Candidate) bool { return c.Member == before })
	case job.Retry.Node == orrery.RetryDifferent && !r.isItem():
		third := func(c orrery.Candidate) bool { return c.Member != before && !slices.Contains(avoid, c.Member) }
		if slices.ContainsFunc(matching, third) { // otherwise its own member is better than that of another slot
			avoid = append(avoid, before)
		}
	case len(r.read.Execution.GetSlots()) == 1, p.Items:
		matching = home.choose(matching, one)
	}
	return one.Choose(matching, uint64(r.execution)<<16|uint64(r.slot), avoid...)
}

// membersOfOthers returns the members of the other slots of a retry's execution. Slots of a fan-out need not know:
// items share members, and a member's slot stays on it.
func (d *Dispatcher) membersOfOthers(r *retry) (members []string) {
	if r.read.Execution.GetProgress() != nil {
		return nil
	}
	for i, s := range r.read.Slots() {
		if i != r.slot {
			members = append(members, s.GetMember())
		}
	}
	first, end := d.retriesOf(r.execution)
	for _, other := range d.retries[first:end] { // the record does not show these yet
		if other != r && other.placed {
			members = append(members, other.member)
		}
	}
	return members
}

// expectsOther reports whether this leader is new, and a member with the right tags, other than the given one, is alive
// but has not opened its session yet.
func (d *Dispatcher) expectsOther(p orrery.Placement, than string) bool {
	if d.env.Boot()-d.ledAt >= freshBeats*d.config.HeartbeatEvery {
		return false
	}
	for _, m := range d.members {
		if m.name != than && m.known && !m.confirmed && m.roster.Status == MemberAlive && m.meantFor(p) {
			return true
		}
	}
	return false
}

// staysOnMember reports whether a slot's next attempt runs on the previous attempt's member: it is pinned
// there, or the job prefers the same member and the wait for it has not timed out.
func (d *Dispatcher) staysOnMember(r *retry) bool {
	if d.pinned(r) {
		return true
	}
	same := r.read.Definition.Job.Retry.Node == orrery.RetrySame && r.n > 0
	return same && !d.waitedTooLong(r) && d.mayReturn(r.record.GetMember())
}

// pinned reports whether a slot can only run on its own member, because it is that member's share of the work.
func (d *Dispatcher) pinned(r *retry) bool {
	if p := r.read.Execution.GetProgress(); p != nil {
		return !p.GetItems()
	}
	return r.read.Definition.Job.Placement(d.config).Targets == orrery.TargetsAll ||
		orrery.CauseKind(r.read.Execution.GetCause()) == orrery.CauseBoot || len(r.read.Execution.GetMembers()) > 0
}

// waitedTooLong reports whether a retry has waited misfire_after for its previous member.
func (d *Dispatcher) waitedTooLong(r *retry) bool {
	return r.since != 0 && d.env.Boot()-r.since >= d.config.MisfireAfter
}

// awaitMembers records which retries wait because their previous member is absent or no longer
// suits the job.
func (d *Dispatcher) awaitMembers(retries []*retry, candidates []orrery.Candidate) {
	present := make(map[string]orrery.Candidate, len(candidates))
	for _, c := range candidates {
		present[c.Member] = c
	}
	for _, r := range retries {
		if r.read == nil {
			continue
		}
		c, ok := present[r.record.GetMember()]
		p := d.placement(&r.read.Definition.Job)
		p.Needs |= r.read.Needs
		if ok && p.Suits(c) {
			r.since = 0
		} else {
			r.since = cmp.Or(r.since, d.env.Boot())
		}
	}
}

// mayReturn reports whether a member is present or expected back soon.
func (d *Dispatcher) mayReturn(name string) bool {
	m := d.members[name]
	return m != nil && m.known && (m.confirmed || m.roster.Status <= MemberSuspect)
}

// reportStranded reports an execution whose remaining slots have all waited misfire_after for absent
// members. The state sets a deadline for the wait, and at that deadline the execution is reported
// again.
func (d *Dispatcher) reportStranded(left []*retry) {
	if !feature.Has(d.version, feature.Stranding) || !d.stranded(left) {
		return
	}
	item := &orrerypb.AssignItem{Execution: uint64(left[0].execution), Paused: d.awaitPause(left)}
	for _, r := range left {
		item.Slots = append(item.Slots, &orrerypb.SlotAssignment{Slot: uint32(r.slot), N: uint32(r.n + 1)})
		r.placed = true
	}
	d.env.Emit(ProbeStranded)
	d.assigns = append(d.assigns, assignment{item: item})
}

// stranded reports whether the retries of an execution must be reported to the state.
func (d *Dispatcher) stranded(left []*retry) bool {
	for _, r := range left {
		if r.read == nil || r.placed || r.read.Execution.GetProgress() != nil || !d.pinned(r) || !d.waitedTooLong(r) {
			return false
		}
	}
	open := 0
	for _, slot := range left[0].read.Execution.GetSlots() {
		if orrery.State(slot.GetState()) != orrery.StateClosed {
			open++
		}
	}
	if open > len(left) { // it is read again when its other attempts end
		return false
	}
	until, reported := left[0].read.StrandedUntil()
	return !reported || (!d.clock.now().Before(until) && !d.awaitPause(left))
}

// awaitPause reports whether the member of any of the retries is in a pause.
func (d *Dispatcher) awaitPause(retries []*retry) bool {
	pauses := d.memberPauses(time.Time{})
	return slices.ContainsFunc(retries, func(r *retry) bool {
		m := d.members[r.record.GetMember()]
		return m != nil && d.paused(m, pauses)
	})
}
