package placing

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// minDoubt is how long after its stamp a command with an unknown outcome is still expected to be applied. It is many
// times what a commit takes.
const minDoubt = 100 * time.Millisecond

// DoubtTimer says that a command with an unknown outcome is no longer expected to be applied.
type DoubtTimer struct{ term uint64 }

// Term returns the Raft term in which the leader set the timer.
func (t DoubtTimer) Term() uint64 { return t.term }

// Reservations claims capacity on a member from the moment the member is chosen until the assignment is committed, so
// that no capacity is given out twice. From then on, the attempt itself counts toward the member's load.
type Reservations struct {
	lead    *leadership.State
	members *members.Table
	offers  *attempts.Offers

	inDoubt map[doubtKey][]reservation // the reservations of commands whose outcome is unknown
}

// reservation is the capacity that a pending command claims on a member for one attempt.
type reservation struct {
	place  *orrerypb.Place
	holder placement.Holder
	cost   int
}

// doubtKey identifies a Fire command, or one item of an Assign command, in terms that the event of an assignment also
// has. The stamp alone is not enough, because several commands may share a stamp.
type doubtKey struct {
	stamp     int64
	execution execution.ID // 0 for a Fire, whose executions have no ids yet
	slot      int          // the item's first slot
}

// choose selects the members for a placement among some of a round's candidates, and reserves capacity on them. It
// returns nil if the placement cannot be satisfied. key spreads the choices of different runs.
func (r *Reservations) choose(in *round, p placement.Placement, among []placement.Candidate, key uint64) []reservation {
	if r.lead.Env.Knob(actor.KnobIgnoreTags) {
		p.Tags = nil
	}
	if r.lead.Env.Knob(actor.KnobIgnoreScope) {
		p.Confinement = nil
	}
	cost := job.CostOf(p.Executor)
	return r.reserve(in.Candidates, p.Choose(among, key), placement.HolderOf(&p), cost)
}

// reserve claims capacity for one attempt of a job on each named member, and has an offer sent to each. It also adds the
// cost to candidates, so that the rest of the round sees it.
func (r *Reservations) reserve(
	candidates []placement.Candidate, names []string, holder placement.Holder, cost int,
) []reservation {
	var reserved []reservation
	for _, name := range names {
		i := slices.IndexFunc(candidates, func(c placement.Candidate) bool { return c.Member == name })
		m := r.members.Find(name)
		charged := m.Charge(cost)
		candidates[i].Running += charged
		m.Reserved += charged
		m.Shares.Add(holder, charged)
		r.offers.Queue(m)
		place := m.Place()
		if r.lead.Env.Knob(actor.KnobAssignWithoutSession) {
			place.Incarnation = m.Roster.Incarnation
		}
		reserved = append(reserved, reservation{place, holder, charged})
	}
	return reserved
}

// proposed releases the reservations of a command that was applied or refused. If the command may still be applied, its
// reservations stay until an event shows that it was, or until ExpireDoubts gives up.
func (r *Reservations) proposed(fate actor.Fate, key doubtKey, reserved []reservation) {
	if fate != actor.FateUnknown {
		r.release(reserved)
		return
	}
	if r.inDoubt == nil {
		r.inDoubt = map[doubtKey][]reservation{}
	}
	r.inDoubt[key] = append(r.inDoubt[key], reserved...)
}

// AwaitDoubt sets a [DoubtTimer] for a command whose outcome has just been reported as unknown.
func (r *Reservations) AwaitDoubt() { r.lead.Env.After(minDoubt, DoubtTimer{r.lead.Term}) }

// ExpireDoubts releases the reservations of commands with an unknown outcome that are no longer expected to be applied.
func (r *Reservations) ExpireDoubts() {
	for key := range r.inDoubt {
		if !r.mayStillApply(key.stamp) {
			r.endDoubt(key)
		}
	}
}

// mayStillApply reports whether a command with an unknown outcome and the given stamp is too recent to be given up.
func (r *Reservations) mayStillApply(stamp int64) bool {
	return time.Duration(r.lead.Now().UnixNano()-stamp).Abs() < minDoubt
}

// endDoubt releases the reservations that are kept under a key, if there are any.
func (r *Reservations) endDoubt(key doubtKey) {
	r.release(r.inDoubt[key])
	delete(r.inDoubt, key)
}

// release gives reserved capacity back to the members.
func (r *Reservations) release(reserved []reservation) {
	for _, one := range reserved {
		if m := r.members.Find(one.place.GetMember()); m != nil {
			m.Reserved = max(0, m.Reserved-one.cost)
			m.Shares.Remove(one.holder, one.cost)
		}
	}
}

// releaseFor releases the one reservation that was made for an attempt, if reserved has it. reserved is for consecutive
// slots of the attempt's execution, beginning at firstSlot.
func (r *Reservations) releaseFor(a *attempts.Attempt, firstSlot int, reserved []reservation) {
	i := a.ID().Slot - firstSlot
	if i >= 0 && i < len(reserved) && reserved[i].place.GetMember() == a.MemberName() {
		r.release(reserved[i : i+1])
		reserved[i].cost = 0 // the whole list is released later, which must not free this capacity again
	}
}

// ignoredIn returns a copy of the candidates whose load does not include reservations.
func (r *Reservations) ignoredIn(candidates []placement.Candidate) []placement.Candidate {
	all := slices.Clone(candidates)
	for i := range all {
		all[i].Running = r.members.Find(all[i].Member).Load
	}
	return all
}

func placesOf(reserved []reservation) []*orrerypb.Place {
	places := make([]*orrerypb.Place, len(reserved))
	for i, one := range reserved {
		places[i] = one.place
	}
	return places
}
