package actors

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Which member a single slot goes to, and what becomes of it while that member is absent.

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

// chooseForSlot chooses the member for a slot's next attempt by the job's policy. A retry that stays
// on its member is assigned even if the member is full. Executions that target all members are also
// assigned to full members, and would otherwise starve the retry. Other retries avoid the members
// of other slots and, with RetryDifferent, that of the previous attempt. The retry of a file's run goes to a member
// that has it.
func (d *Dispatcher) chooseForSlot(w *waiter, candidates []orrery.Candidate) []string {
	job := w.Work.job()
	p := d.catalog.Placement(job, d.config)
	before, avoid := w.Work.previous, d.membersOfOthers(w)
	home := w.Work.home
	matching := slices.DeleteFunc(slices.Clone(candidates), func(c orrery.Candidate) bool {
		return (!p.Matches(c.Tags) && !d.env.Knob(KnobIgnoreTags)) || home.excludes(c) || !c.Remote.Takes(p)
	})
	for i := range matching {
		matching[i].Remote = orrery.Remote{} // checked with the tags, which one lacks
	}
	// A tag's count is for all slots together.
	one := orrery.Placement{
		Executor:    p.Executor,
		Needs:       p.Needs | w.Work.needs,
		Params:      p.Params,
		Items:       p.Items,
		Confinement: p.Confinement,
	}
	switch {
	case d.staysOnMember(w):
		matching = slices.DeleteFunc(matching, func(c orrery.Candidate) bool { return c.Member != before })
		one.Targets = orrery.TargetsAll
	case job.Retry.Node == orrery.RetryDifferent && !w.IsNewItem() && d.expectsOther(p, before):
		matching = slices.DeleteFunc(matching, func(c orrery.Candidate) bool { return c.Member == before })
	case job.Retry.Node == orrery.RetryDifferent && !w.IsNewItem():
		third := func(c orrery.Candidate) bool { return c.Member != before && !slices.Contains(avoid, c.Member) }
		if slices.ContainsFunc(matching, third) { // otherwise its own member is better than that of another slot
			avoid = append(avoid, before)
		}
	case len(w.Work.read.Execution.GetSlots()) == 1, p.Items:
		matching = home.choose(matching, one)
	}
	return one.Choose(matching, uint64(w.Execution)<<16|uint64(w.Slot), avoid...)
}

// membersOfOthers returns the members of the other slots of a retry's execution. Slots of a fan-out need not know:
// items share members, and a member's slot stays on it.
func (d *Dispatcher) membersOfOthers(w *waiter) (members []string) {
	if w.Work.read.Execution.GetProgress() != nil {
		return nil
	}
	for i, s := range w.Work.read.Slots() {
		if i != w.Slot {
			members = append(members, s.GetMember())
		}
	}
	for _, other := range d.queue.Slots(w.Execution) { // the record does not show these yet
		if other != w && other.State == queue.Proposed {
			members = append(members, other.Member)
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
func (d *Dispatcher) staysOnMember(w *waiter) bool {
	if d.pinned(w) {
		return true
	}
	same := w.Work.job().Retry.Node == orrery.RetrySame && w.Kind == queue.Retry
	return same && !d.waitedTooLong(w) && d.mayReturn(w.Work.previous)
}

// pinned reports whether a slot can only run on its own member, because it is that member's share of the work.
func (d *Dispatcher) pinned(w *waiter) bool {
	if p := w.Work.read.Execution.GetProgress(); p != nil {
		return !p.GetItems()
	}
	return w.Work.job().Placement(d.config).Targets == orrery.TargetsAll ||
		orrery.CauseKind(w.Work.read.Execution.GetCause()) == orrery.CauseBoot ||
		len(w.Work.read.Execution.GetMembers()) > 0
}

// waitedTooLong reports whether a retry has waited misfire_after for its previous member.
func (d *Dispatcher) waitedTooLong(w *waiter) bool {
	return w.Work.absentSince != 0 && d.env.Boot()-w.Work.absentSince >= d.config.MisfireAfter
}

// awaitMembers records which slots wait because their previous member is absent or no longer
// suits the job.
func (d *Dispatcher) awaitMembers(slots []*waiter, present map[string]orrery.Candidate) {
	for _, w := range slots {
		if w.State == queue.Unread {
			continue
		}
		c, ok := present[w.Work.previous]
		p := d.placement(w.Work.job())
		p.Needs |= w.Work.needs
		if ok && p.Suits(c) {
			w.Work.absentSince = 0
		} else {
			w.Work.absentSince = cmp.Or(w.Work.absentSince, d.env.Boot())
		}
	}
}

func candidatesByName(candidates []orrery.Candidate) map[string]orrery.Candidate {
	byName := make(map[string]orrery.Candidate, len(candidates))
	for _, c := range candidates {
		byName[c.Member] = c
	}
	return byName
}

// mayReturn reports whether a member is present or expected back soon.
func (d *Dispatcher) mayReturn(name string) bool {
	m := d.members[name]
	return m != nil && m.known && (m.confirmed || m.roster.Status <= MemberSuspect)
}

// reportStranded reports an execution whose remaining slots have all waited misfire_after for absent
// members. The state sets a deadline for the wait, and at that deadline the execution is reported
// again.
func (d *Dispatcher) reportStranded(left []*waiter) {
	if !feature.Has(d.version, feature.Stranding) || !d.stranded(left) {
		return
	}
	item := absenceOf(left...)
	item.Paused = d.awaitPause(left)
	d.env.Emit(ProbeStranded)
	d.assigns = append(d.assigns, assignment{item: item})
}

// passOverAbsent reports the slots of a fan-out that have waited too long for their own member, so that the next
// slots become due. A retry waits longer, as its member may be rebooting.
func (d *Dispatcher) passOverAbsent(slots []*waiter) {
	for _, w := range slots {
		if w.State != queue.Waiting || w.Work.read.Execution.GetProgress() == nil || !d.pinned(w) {
			continue
		}
		mayReboot := w.Kind == queue.Retry && d.env.Boot()-w.Work.absentSince < w.Work.job().Retry.Patience()
		if d.waitedTooLong(w) && !mayReboot {
			d.assigns = append(d.assigns, assignment{item: absenceOf(w)})
		}
	}
}

// absenceOf marks slots of one execution as proposed, and returns the item that reports their members as absent.
func absenceOf(slots ...*waiter) *orrerypb.AssignItem {
	item := &orrerypb.AssignItem{Execution: uint64(slots[0].Execution)}
	for _, w := range slots {
		item.Slots = append(item.Slots, &orrerypb.SlotAssignment{Slot: uint32(w.Slot), N: uint32(w.Attempt)})
		w.State = queue.Proposed
	}
	return item
}

// stranded reports whether the waiting slots of an execution must be reported to the state.
func (d *Dispatcher) stranded(left []*waiter) bool {
	for _, w := range left {
		if w.State != queue.Waiting || w.Work.read.Execution.GetProgress() != nil ||
			!d.pinned(w) || !d.waitedTooLong(w) {
			return false
		}
	}
	open := 0
	for _, slot := range left[0].Work.read.Execution.GetSlots() {
		if orrery.State(slot.GetState()) != orrery.StateClosed {
			open++
		}
	}
	if open > len(left) { // it is read again when its other attempts end
		return false
	}
	until, reported := left[0].Work.read.StrandedUntil()
	return !reported || (!d.clock.now().Before(until) && !d.awaitPause(left))
}

// awaitPause reports whether the member of any of the waiting slots is in a pause.
func (d *Dispatcher) awaitPause(slots []*waiter) bool {
	pauses := d.memberPauses(time.Time{})
	return slices.ContainsFunc(slots, func(w *waiter) bool {
		m := d.members[w.Work.previous]
		return m != nil && d.paused(m, pauses)
	})
}
