package placing

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
)

// Affinity chooses the member for the next attempt of a single slot. The choice depends on where the slot has run
// before, and on where the other slots of its execution run.
type Affinity struct {
	lead        *leadership.State
	members     *members.Table
	queue       *waitQueue
	eligibility *attempts.Eligibility
}

// choose returns the one member for a slot's next attempt, or nil if the slot has to wait.
//
// A slot that stays on its member is assigned even if that member is full. Executions on all members are also assigned
// to full members, and would otherwise starve the slot. Any other slot avoids the members of its execution's other
// slots and, if the job asks for a different member, the member of its previous attempt. A run that a file has
// triggered is retried on a member that has seen the file.
func (f *Affinity) choose(w *waiter, candidates []placement.Candidate) []string {
	j, home := w.Work.job(), w.Work.home
	p := f.lead.Placement(j)
	previous, avoid := w.Work.previous, f.membersOfOtherSlots(w)

	// A tag can ask for a number of members, which is meant for all slots together. So the tags are checked here, and
	// the choice is left to a placement without tags. Whether a remote worker takes the job depends on the tags, so
	// that is checked here too.
	matching := slices.DeleteFunc(slices.Clone(candidates), func(c placement.Candidate) bool {
		return (!p.Matches(c.Tags) && !f.lead.Env.Knob(actor.KnobIgnoreTags)) || home.excludes(c) || !c.Remote.Takes(p)
	})
	for i := range matching {
		matching[i].Remote = placement.Remote{}
	}
	single := placement.Placement{
		Job:         p.Job,
		Host:        w.Work.holder.Host,
		Executor:    p.Executor,
		Confinement: p.Confinement,
	}

	switch wantsOther := j.Retry.Node == job.RetryDifferent && !w.IsNewItem(); {
	case f.staysOnMember(w):
		matching = slices.DeleteFunc(matching, func(c placement.Candidate) bool { return c.Member != previous })
		single.Targets = placement.TargetsAll // such a placement accepts a full member
	case wantsOther && f.expectsOtherMember(p, previous):
		matching = slices.DeleteFunc(matching, func(c placement.Candidate) bool { return c.Member == previous })
	case wantsOther:
		// Without an unused member, the slot's previous member is a better choice than the member of another slot.
		unused := func(c placement.Candidate) bool { return c.Member != previous && !slices.Contains(avoid, c.Member) }
		if slices.ContainsFunc(matching, unused) {
			avoid = append(avoid, previous)
		}
	case len(w.Work.read.Execution.GetSlots()) == 1, !j.Each.IsZero():
		matching = home.narrow(matching, single)
	}
	return single.Choose(matching, uint64(w.Execution)<<16|uint64(w.Slot), avoid...)
}

// membersOfOtherSlots returns the members that the other slots of a waiter's execution use. It returns nil for a
// fan-out, where nothing needs to be avoided: items may share a member, and the slot for a member stays on that member.
func (f *Affinity) membersOfOtherSlots(w *waiter) (names []string) {
	if w.Work.fansOut() {
		return nil
	}
	for i, s := range w.Work.read.Slots() {
		if i != w.Slot {
			names = append(names, s.GetMember())
		}
	}
	for _, other := range f.queue.Slots(w.Execution) { // the execution's record does not show pending assignments
		if other != w && other.State == queue.Proposed {
			names = append(names, other.Member)
		}
	}
	return names
}

// expectsOtherMember reports whether this leader is new, and a member other than previous will probably be eligible in
// a moment: p selects the member and it is alive, but it has not confirmed a session yet.
func (f *Affinity) expectsOtherMember(p placement.Placement, previous string) bool {
	if f.lead.Since(f.lead.BeganAt) >= f.lead.Beats(members.FreshBeats) {
		return false
	}
	return slices.ContainsFunc(f.members.All(), func(m *members.Member) bool {
		alive := m.Listed && m.Roster.Status == placement.MemberAlive
		return m.Name != previous && alive && !m.Session.Confirmed && m.IsSelectedBy(p)
	})
}

// staysOnMember reports whether a slot's next attempt must run on the slot's previous member. Either the slot is pinned
// there, or the job retries on the same member and that member is still worth waiting for.
func (f *Affinity) staysOnMember(w *waiter) bool {
	if f.isPinned(w) {
		return true
	}
	same := w.Work.job().Retry.Node == job.RetrySame && w.Kind == queue.Retry
	return same && (!f.hasWaitedTooLong(w) || f.isBack(w)) && f.mayReturn(w.Work.previous)
}

// isBack reports whether a slot's previous member can run it now. Its absence is only tracked at each tick.
func (f *Affinity) isBack(w *waiter) bool {
	p := f.lead.PlacementWithUses(w.Work.job())
	return slices.ContainsFunc(f.eligibility.Candidates(), func(c placement.Candidate) bool {
		return c.Member == w.Work.previous && p.Suits(c)
	})
}

// isPinned reports whether a slot is one particular member's share of the work, so that no other member can run it.
// That is so in a run on all members or on named members, in a fan-out over members, and in a run for the boot of a
// machine.
func (f *Affinity) isPinned(w *waiter) bool {
	x := w.Work.read.Execution
	if w.Work.fansOut() {
		return !x.GetProgress().GetItems()
	}
	return w.Work.job().Placement(f.lead.Config).Targets == placement.TargetsAll ||
		execution.CauseKind(x.GetCause()) == execution.CauseBoot || len(x.GetMembers()) > 0
}

// hasWaitedTooLong reports whether a slot's previous member has been unavailable for misfire_after.
func (f *Affinity) hasWaitedTooLong(w *waiter) bool {
	return w.Work.absentSince != 0 && f.lead.Since(w.Work.absentSince) >= f.lead.Config.MisfireAfter
}

// mayReturn reports whether a member is present, or gossip has not given up on it.
func (f *Affinity) mayReturn(name string) bool {
	m := f.members.Find(name)
	return m != nil && m.Listed && (m.Session.Confirmed || m.SeemsAlive())
}

// awaitsBootRecord reports whether a slot runs for the boot of a machine that may have booted again since. The slot
// waits until the state has the current boot id. Recording a new id ends the slot, and the job runs only for the new
// boot.
func (f *Affinity) awaitsBootRecord(w *waiter) bool {
	if execution.CauseKind(w.Work.read.Execution.GetCause()) != execution.CauseBoot {
		return false
	}
	m := f.members.Find(w.Work.previous)
	return m != nil && m.HasUnrecordedBoot()
}
