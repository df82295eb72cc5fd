package attempts

import (
	"iter"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Table indexes the open attempts by fence, execution and member, and accounts for the capacity that they use. It sends
// nothing.
type Table struct {
	lead    *leadership.State
	members *members.Table

	byFence     map[execution.Fence]*Attempt
	byExecution map[execution.ID][]*Attempt
	byMember    members.Map[workload]

	perJob       map[job.UID]int      // how many attempts each job has, among those whose execution has been read
	blockers     map[execution.ID]int // how many attempts of an execution block their siblings; see [Offers]
	highestFence execution.Fence      // the highest fence that was ever in the table
	complete     bool                 // the attempts from before this leadership have all been read

	lostPods lostPods
}

// workload holds the attempts of one member.
type workload struct {
	attempts map[execution.Fence]*Attempt
	unsent   []execution.Fence // the attempts that may wait for capacity, ascending; some may have been sent or have ended
	busy     int               // the total cost of the attempts that occupy the member
	shares   placement.Shares  // busy, by job and by host

	// inventory lists the attempts that the member held when it asked for its session. While unreconciled is true, the
	// inventory waits for the table to be complete, and no orders are sent for the member's attempts.
	inventory    []*orrerypb.HeldAttempt
	unreconciled bool
}

func (w *workload) occupy(a *Attempt) {
	w.busy += a.cost
	w.shares.Add(a.holder, a.cost)
}

func (w *workload) vacate(a *Attempt) {
	w.busy -= a.cost
	w.shares.Remove(a.holder, a.cost)
}

func newTable(lead *leadership.State, all *members.Table) *Table {
	return &Table{
		lead:        lead,
		members:     all,
		byFence:     make(map[execution.Fence]*Attempt),
		byExecution: make(map[execution.ID][]*Attempt),
		perJob:      make(map[job.UID]int),
		blockers:    make(map[execution.ID]int),
	}
}

// IsComplete reports whether the attempts from before this leadership have all been read from the state.
func (t *Table) IsComplete() bool { return t.complete }

// All returns the open attempts, in random order.
func (t *Table) All() iter.Seq[*Attempt] { return maps.Values(t.byFence) }

// OfExecution returns the open attempts of an execution. The slice must not be modified.
func (t *Table) OfExecution(id execution.ID) []*Attempt { return t.byExecution[id] }

// HasAny reports whether any open attempt is assigned to a member.
func (t *Table) HasAny(m *members.Member) bool { return len(t.on(m).attempts) > 0 }

// HasUndelivered reports whether a member has attempts that it has yet to confirm.
func (t *Table) HasUndelivered(m *members.Member) bool {
	for _, a := range t.on(m).attempts {
		if a.isUndelivered() {
			return true
		}
	}
	return false
}

// FenceFloor returns the fence below which a member will never have to start another attempt. The member can reject
// delayed orders below the floor without remembering each attempt. The floor is 0 until the table is complete.
func (t *Table) FenceFloor(m *members.Member) execution.Fence {
	if !t.complete {
		return 0
	}
	floor := t.highestFence + 1
	if t.lead.Env.Knob(actor.KnobRaiseFloorEarly) {
		return floor
	}
	for fence, a := range t.on(m).attempts {
		if a.isUndelivered() {
			floor = min(floor, fence)
		}
	}
	return floor
}

// SetCost sets the cost of an attempt, and updates the load of its member. It applies [members.Member.Charge] to cost.
func (t *Table) SetCost(a *Attempt, cost int) {
	m := a.member
	m.Load -= a.cost
	m.Shares.Remove(a.holder, a.cost)
	if a.occupiesMember() {
		t.on(m).vacate(a)
	}
	a.cost = m.Charge(cost)
	if a.job != nil {
		a.holder = HolderOf(a.job, a.execution)
	}
	m.Load += a.cost
	m.Shares.Add(a.holder, a.cost)
	if a.occupiesMember() {
		t.on(m).occupy(a)
	}
}

// HolderOf returns whom the attempts of an execution of j are charged to.
func HolderOf(j *job.Job, x *orrerypb.ExecutionRecord) placement.Holder {
	return job.HolderOf(j, func() (job.Values, error) { return store.ValuesOf(j, x) })
}

func (t *Table) on(m *members.Member) *workload { return t.byMember.Of(m) }

func (t *Table) forget(m *members.Member) { delete(t.byMember, m) }

// ofMember returns the attempts of a member, oldest first.
func (t *Table) ofMember(m *members.Member) []*Attempt {
	byFence := t.on(m).attempts
	attempts := make([]*Attempt, 0, len(byFence))
	for _, fence := range slices.Sorted(maps.Keys(byFence)) {
		attempts = append(attempts, byFence[fence])
	}
	return attempts
}

// isAssigned reports whether ref names an open attempt of a member.
func (t *Table) isAssigned(m *members.Member, ref *orrerypb.AttemptRef) bool {
	a := t.byFence[fenceOf(ref)]
	return a != nil && a.member == m
}

// aboutAttempt is a member's message about an attempt.
type aboutAttempt interface {
	GetMember() string
	GetAdmission() uint64
	GetAttempt() *orrerypb.AttemptRef
}

// subjectOf returns the attempt that a message is about, or nil unless that attempt is open and assigned to the sender.
func (t *Table) subjectOf(msg aboutAttempt) *Attempt {
	id, fence := wire.ToAttempt(msg.GetAttempt())
	a := t.byFence[fence]
	if a == nil || a.id != id || a.member.Name != msg.GetMember() || a.admission != msg.GetAdmission() {
		return nil
	}
	return a
}

// add returns the attempt with a fence, and adds the attempt if the table lacks it.
func (t *Table) add(id execution.AttemptID, fence execution.Fence, member string, incarnation uint64) *Attempt {
	if a := t.byFence[fence]; a != nil {
		return a
	}
	a := &Attempt{id: id, fence: fence, member: t.members.FindOrAdd(member), incarnation: incarnation}
	t.byFence[fence] = a
	t.byExecution[id.Execution] = append(t.byExecution[id.Execution], a)
	t.highestFence = max(t.highestFence, fence)
	w := t.on(a.member)
	if w.attempts == nil {
		w.attempts = make(map[execution.Fence]*Attempt)
	}
	w.attempts[fence] = a
	t.SetCost(a, queue.SlotCost)
	t.awaitCapacity(a)
	return a
}

// describe completes an attempt from the records of its execution and its slot. It is called once for each attempt.
func (t *Table) describe(a *Attempt, je store.JobExecution, slot *orrerypb.SlotRecord) {
	x := je.Execution
	if all := slot.GetAttempts(); len(all) > 0 {
		a.admission = all[len(all)-1].GetAdmission()
	}
	a.execution = x
	a.record = je.Record
	a.job = &je.Definition.Job
	a.list = queue.ListOf(a.job)
	a.item = slot.GetItem()
	a.restartable = isRestartable(*a.job, x, a.id)
	if slot.GetOrphaned() {
		a.markedOrphan = true
		a.leaseEnd = a.member.Session.Deadline
	}
	t.setOrphan(a, a.orphan || a.markedOrphan) // this also sets the cost, now that the job is known
	if reason := x.GetCancelling(); reason != "" {
		a.cancelling = execution.Reason(reason)
	} else if slot.GetCancelling() {
		a.cancelling = execution.ReasonUser
	}
	t.perJob[job.UID(x.GetUid())]++
}

// remove takes an attempt out of the table, and frees its capacity.
func (t *Table) remove(a *Attempt) {
	delete(t.byFence, a.fence)
	t.endOfferWait(a)
	if a.execution != nil {
		uid := job.UID(a.execution.GetUid())
		t.perJob[uid]--
		if t.perJob[uid] == 0 {
			delete(t.perJob, uid)
		}
	}
	siblings := slices.DeleteFunc(t.byExecution[a.id.Execution], func(s *Attempt) bool { return s == a })
	t.byExecution[a.id.Execution] = siblings
	if len(siblings) == 0 {
		delete(t.byExecution, a.id.Execution)
	}
	delete(t.on(a.member).attempts, a.fence)
	t.SetCost(a, 0)
}

// setSent records that an attempt is sent for the first time.
func (t *Table) setSent(a *Attempt) {
	a.sent = true
	t.on(a.member).occupy(a)
}

// setHeld records whether the member reports that it has the attempt.
func (t *Table) setHeld(a *Attempt, held bool) {
	before := a.occupiesMember()
	a.held = held
	if after := a.occupiesMember(); after && !before {
		t.on(a.member).occupy(a)
	} else if before && !after {
		t.on(a.member).vacate(a)
	}
}

// isFull reports whether the attempts that occupy a member leave no capacity to send another.
func (t *Table) isFull(m *members.Member) bool {
	return m.Report.Capacity > 0 && t.on(m).busy >= m.Report.Capacity
}

// hasRoomFor reports whether the attempts that occupy a member leave capacity, if only spare capacity, to send another.
func (t *Table) hasRoomFor(a *Attempt) bool {
	if !t.isFull(a.member) {
		return true
	}
	c := t.asOccupied(a.member)
	return c.Running < placement.MaxLoad*c.Slots && placement.HasSlotFor(c, a.holder)
}

// asOccupied describes a member with only the attempts that occupy it.
func (t *Table) asOccupied(m *members.Member) placement.Candidate {
	c := m.Candidate()
	c.Running = t.on(m).busy
	if m.Report.DefaultSlots {
		return placement.WithShares(c, &t.on(m).shares)
	}
	return c
}

// awaitCapacity adds an attempt to those that are sent when their member has capacity.
func (t *Table) awaitCapacity(a *Attempt) {
	w := t.on(a.member)
	if i, found := slices.BinarySearch(w.unsent, a.fence); !found {
		w.unsent = slices.Insert(w.unsent, i, a.fence)
	}
}

// takeUnsent removes the oldest attempt from those that wait for a member's capacity, and returns it. It returns nil if
// the member is full, or no attempt waits.
func (t *Table) takeUnsent(m *members.Member) *Attempt {
	w := t.on(m)
	for len(w.unsent) > 0 && !t.isFull(m) {
		a := w.attempts[w.unsent[0]]
		w.unsent = w.unsent[1:]
		if a != nil && !a.occupiesMember() {
			return a
		}
	}
	return nil
}

// wouldOverload reports whether sending an attempt now would exceed a resource of its member. Placement normally
// prevents that. It can still happen if an Assign was applied after the leader had given up on it, or because jobs that
// run on all members are also assigned to full members.
func (t *Table) wouldOverload(a *Attempt) bool {
	if len(a.job.Uses) == 0 || t.lead.Env.Knob(queue.KnobIgnoreMemberResources) {
		return false
	}
	w := t.on(a.member)
	c := t.asOccupied(a.member)
	c.Used = map[string]int64{}
	for _, other := range w.attempts {
		if other.job != nil && other.occupiesMember() {
			for name, n := range other.job.Uses {
				c.Used[name] += n
			}
		}
	}
	return w.busy > 0 && t.lead.PlacementWithUses(a.job).Lacks(c) != nil
}

// beginOfferWait keeps an attempt from being sent until its member has answered an offer.
func (t *Table) beginOfferWait(a *Attempt, offer actor.Uptime, blocksSiblings bool) {
	a.offer = offer
	a.blocksSiblings = blocksSiblings
	if blocksSiblings {
		t.blockers[a.id.Execution]++
	}
}

// endOfferWait ends an attempt's wait for the answer to an offer. It returns true if the attempt was waiting, and no
// attempt of its execution blocks the others any more.
func (t *Table) endOfferWait(a *Attempt) (unblocked bool) {
	if a.offer == 0 {
		return false
	}
	a.offer = 0
	id := a.id.Execution
	if a.blocksSiblings {
		t.blockers[id]--
	}
	if t.blockers[id] > 0 {
		return false
	}
	delete(t.blockers, id)
	return true
}

// awaitsOffer reports whether an attempt waits for the answer to an offer: from its own member or, if it is a first
// attempt, from the member of another attempt of its execution.
func (t *Table) awaitsOffer(a *Attempt) bool {
	return a.offer != 0 || (a.id.N == 1 && !a.independent && t.blockers[a.id.Execution] > 0)
}

func fenceOf(ref *orrerypb.AttemptRef) execution.Fence { return execution.Fence(ref.GetFence()) }

func sortedFences[V any](m map[execution.Fence]V) []execution.Fence {
	return slices.Sorted(maps.Keys(m))
}
