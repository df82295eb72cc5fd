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
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Resources knows who holds the resources that jobs name in their key uses. Open attempts hold them, and so do pending
// assignments, fan-outs over members between two members, and test runs.
type Resources struct {
	lead         *leadership.State
	reads        *leadership.Reads
	members      *members.Table
	attempts     *attempts.Table
	reservations *Reservations

	grants map[execution.ID][]*grant
	rolls  map[execution.ID]*job.Job // the fan-outs over members that keep the cluster's resources throughout
	tests  []testHold
	leaked []map[string]int64 // used only by KnobHoldInBackoff
}

// grant stands for the resources and the capacity that one item of an Assign command gives to an execution. The event
// of an assignment does not say what the attempt uses. So the grant counts until the command has its outcome, and the
// execution has been read after that.
type grant struct {
	def        *store.Definition
	slot       int // the first slot that the item assigns
	reserved   []reservation
	answered   bool  // the command has its outcome
	doubtStamp int64 // the command's stamp if that outcome is unknown; otherwise 0
}

// testHold mirrors the state's record of the resources that a test run holds.
type testHold struct {
	hold      *orrerypb.TestHold
	expiresAt actor.Uptime // counted from when this leader learned of the latest renewal, so it is never too early
}

// holdings yields every holder of resources, in random order.
func (r *Resources) holdings(yield func(queue.Holding) bool) {
	for a := range r.attempts.All() {
		held := queue.Holding{Execution: a.ID().Execution, List: a.List(), Member: a.MemberName()}
		if a.Job() != nil {
			held.Uses = r.lead.Catalog.Uses(a.Job())
		}
		if !yield(held) {
			return
		}
	}
	slices.Values(r.otherHoldings())(yield)
}

// otherHoldings returns the holders of resources that are not attempts.
func (r *Resources) otherHoldings() (all []queue.Holding) {
	catalog := r.lead.Catalog
	for id, grants := range r.grants {
		for _, g := range grants {
			held := queue.Holding{Execution: id, List: queue.ListOf(&g.def.Job), Uses: catalog.Uses(&g.def.Job)}
			for _, one := range g.reserved {
				held.Member = one.place.GetMember()
				all = append(all, held)
			}
		}
	}
	for id, job := range r.rolls {
		all = append(all, queue.Holding{Execution: id, Uses: catalog.Uses(job)})
	}
	for _, t := range r.tests {
		all = append(all, queue.Holding{Uses: t.hold.GetUses()})
	}
	for _, uses := range r.leaked {
		all = append(all, queue.Holding{Uses: uses})
	}
	return all
}

// grantTo counts the resources of a waiter as used, on the members that were reserved for it.
func (r *Resources) grantTo(w *waiter, reserved []reservation) *grant {
	g := &grant{def: w.Work.def, slot: w.Slot, reserved: reserved}
	r.grants[w.Execution] = append(r.grants[w.Execution], g)
	return g
}

func (r *Resources) hasGrants(id execution.ID) bool { return r.grants[id] != nil }

// proposed records the outcome of the command that carries the grant.
func (g *grant) proposed(fate actor.Fate, stamp int64) {
	g.answered = true
	if fate == actor.FateUnknown {
		g.doubtStamp = stamp
	}
}

// attemptAssigned moves the capacity that a grant has reserved for an attempt to the attempt itself.
func (r *Resources) attemptAssigned(a *attempts.Attempt) {
	for _, g := range r.grants[a.ID().Execution] {
		r.attempts.SetCost(a, job.Cost(&g.def.Job))
		r.reservations.releaseFor(a, g.slot, g.reserved)
	}
}

// leakIfFailed plants the bug of KnobHoldInBackoff: the resources of an attempt that did not succeed stay in use.
func (r *Resources) leakIfFailed(a *attempts.Attempt, end *orrerypb.Event) {
	failed := end.GetOutcome() != uint32(execution.OutcomeSucceeded)
	if job := a.Job(); job != nil && len(job.Uses) > 0 && failed && r.lead.Env.Knob(actor.KnobHoldInBackoff) {
		r.leaked = append(r.leaked, job.Uses)
	}
}

// executionRead updates what an execution holds from its current record.
func (r *Resources) executionRead(id execution.ID, je store.JobExecution) {
	if x := je.Execution; x.GetProgress().GetKeepsResources() &&
		execution.Outcome(x.GetOutcome()) == execution.OutcomeNone {
		r.rolls[id] = &je.Definition.Job
	}
	if !r.hasGrants(id) {
		return
	}
	r.grants[id] = slices.DeleteFunc(r.grants[id], func(g *grant) bool { return r.releaseIfDecided(g, je) })
	if len(r.grants[id]) == 0 {
		delete(r.grants, id)
	}
}

// releaseIfDecided releases a grant if je shows what has become of its assignment, and reports whether it did.
func (r *Resources) releaseIfDecided(g *grant, je store.JobExecution) bool {
	if !g.answered || (je.Some != nil && je.Slot(g.slot) == nil) { // the read may have been for other slots
		return false
	}
	if r.reservations.mayStillApply(g.doubtStamp) &&
		execution.State(je.Slot(g.slot).GetState()) != execution.StateRunning {
		return false
	}
	r.reservations.release(g.reserved)
	return true
}

// RereadGranted asks for the executions that have grants. That releases the grants whose command was not applied.
func (r *Resources) RereadGranted() {
	for id, grants := range r.grants {
		for _, g := range grants {
			r.reads.WantSlot(id, g.slot)
		}
	}
}

// endRoll frees the resources that an execution has kept between its members, if it is such a fan-out.
func (r *Resources) endRoll(id execution.ID) { delete(r.rolls, id) }

// PutTestHold records that a test run holds resources: it has taken or renewed them, or did so before this leadership.
func (r *Resources) PutTestHold(h *orrerypb.TestHold) {
	r.RemoveTestHold(h)
	expiresAt := max(r.lead.Uptime(), r.lead.OldLeasesEnd).Add(time.Duration(h.GetForNs()))
	r.tests = append(r.tests, testHold{h, expiresAt})
}

// RemoveTestHold frees the resources of a test run.
func (r *Resources) RemoveTestHold(h *orrerypb.TestHold) {
	r.tests = slices.DeleteFunc(r.tests, func(t testHold) bool { return t.hold.GetId() == h.GetId() })
}

// ExpiryProposal is a pending command that ends the hold of a test run. Its outcome needs no handling, because each
// tick repeats the command until an event removes the hold.
type ExpiryProposal struct{}

// ExpireTestHolds proposes to free the resources of the test runs that have not renewed their hold in time.
func (r *Resources) ExpireTestHolds() {
	for _, t := range r.tests {
		if r.lead.Uptime() >= t.expiresAt {
			expire := &orrerypb.HoldForTest{Step: &orrerypb.HoldForTest_Expire{Expire: t.hold}}
			command := &orrerypb.Command{Body: &orrerypb.Command_HoldForTest{HoldForTest: expire}}
			r.lead.Propose(command, ExpiryProposal{})
		}
	}
}
