package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// attemptsKept is how many attempts of a slot its record contains: the newest. A job may retry
// a thousand times; the spools have the rest.
const attemptsKept = 10

var assignCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Assign]{
	Since:     feature.Basics,
	AdminOnly: true,
	Basis:     func(*orrerypb.Assign) apply.Basis { return apply.MemberDefinitions },
	Apply:     (*transaction).assign,
	NoAudit:   apply.Internal,
})

// assign assigns slots to members: all slots of an execution that may start, or single ones after
// their back-off. An item without slots reports that no member was found in time. An item whose
// slots name no members reports that the members of all remaining slots are absent.
func (c *transaction) assign(command *orrerypb.Assign) *orrerypb.Answer {
	answer := apply.Unchanged()
	for _, item := range command.Items {
		x := c.execution(item.Execution)
		if x == nil || x.closed() {
			continue
		}
		if item.JobVersion != 0 && item.JobVersion != x.JobVersion {
			answer.Stale = true
			continue
		}
		if c.assignItem(x, item) {
			answer.Changed = true
		}
	}
	return answer
}

// assignItem applies one item, and reports whether that has changed the execution.
func (c *transaction) assignItem(x *execution, item *orrerypb.AssignItem) bool {
	if len(item.Slots) == 0 {
		return c.handleUnplaced(x)
	}
	if !hasSlots(x.ExecutionRecord) {
		return c.assignFirst(x, item.Slots)
	}
	if c.tooLate(x, whenAssigned) {
		c.skipLate(x)
		return true
	}
	if c.assignNext(x, item.Slots) {
		return true
	}
	if c.passOver(x, item.Slots) {
		return true
	}
	return c.strand(x, item.Slots, item.Paused)
}

// assignFirst gives an execution its members, makes it wait again, or ends it if it can no longer start.
// It reports whether it did any of these.
func (c *transaction) assignFirst(x *execution, slots []*orrerypb.SlotAssignment) bool {
	places, whole := firstPlaces(slots)
	if !whole || waitsInLane(x.ExecutionRecord) {
		return false
	}
	if c.awaitAgain(c.job(x.Uid), x) {
		return true
	}
	if c.askAgain(c.job(x.Uid), x) {
		return true
	}
	moved := c.findHomes(x)
	switch {
	case c.tooLate(x, whenAssigned):
		c.skipLate(x)
	case c.endsUnstarted(x):
		c.endUnstarted(x)
	case moved, isAwayFromHome(x, places[0]):
		c.placeAgain(x)
	case !c.fits(x):
		return false
	default:
		c.createSlots(x, places)
		c.save(x)
	}
	return true
}

// assignNext starts the next attempts of single slots, and reports whether there was one.
func (c *transaction) assignNext(x *execution, slots []*orrerypb.SlotAssignment) (changed bool) {
	started := hasStarted(x.ExecutionRecord)
	for _, s := range slots {
		if s.Place.GetMember() == "" || !c.awaitsAttempt(x, s) || !c.fits(x) {
			continue
		}
		if p := x.Progress; p != nil && !p.Items && s.Place.Member != c.slot(x, int(s.Slot)).Member {
			continue // a repeated first assignment, which may have chosen other members
		}
		if home := c.slot(x, int(s.Slot)).Item.GetHome(); home != "" && home != s.Place.Member {
			continue // likewise
		}
		c.beginAttempt(x, int(s.Slot), s.Place)
		changed = true
		if x.Progress != nil {
			c.save(x) // updates the resources in use, for the next item
		}
	}
	if !changed {
		return false
	}
	if !started {
		c.markStarted(x)
	}
	c.advanceSlots(x)
	c.save(x)
	return true
}

// awaitsAttempt reports whether the slot in an assignment exists, and waits for that attempt.
func (c *transaction) awaitsAttempt(x *execution, s *orrerypb.SlotAssignment) bool {
	if int(s.Slot) >= countSlots(x.ExecutionRecord) {
		return false
	}
	slot := c.slot(x, int(s.Slot))
	return slot.State == uint32(orrery.StateBackoff) && s.N == slot.N+1
}

// firstPlaces returns the places of first attempts on slots 0, 1, 2 …; whole is false if the
// assignment is empty or contains anything else.
func firstPlaces(slots []*orrerypb.SlotAssignment) (places []*orrerypb.Place, whole bool) {
	for i, s := range slots {
		if s.Slot != uint32(i) || s.N != 1 || s.Place.GetMember() == "" {
			return nil, false
		}
		places = append(places, s.Place)
	}
	return places, len(places) > 0
}

// createSlots creates the slots of an execution, and starts their first attempts as far as parallel allows.
func (c *transaction) createSlots(x *execution, places []*orrerypb.Place) {
	x.HandOver = c.handOver(x)
	x.Ready = false
	x.ReadyNs = 0
	if x.fansOut() {
		c.startFanOut(x, places)
	} else {
		c.recordAbsent(x, places[0].Away)
		for i, place := range places {
			x.Slots = append(x.Slots, &orrerypb.SlotRecord{})
			c.beginAttempt(x, i, place)
		}
	}
	c.markStarted(x)
}

// markStarted records the start of an execution, once its first attempts are assigned.
func (c *transaction) markStarted(x *execution) {
	x.StartedNs = c.At
	c.keepResources(x)
	c.startSlowTimer(x)
	c.notifyStart(x)
}

// pinSlots creates the slots of an execution whose members are given. Each slot begins with an
// expired back-off, so it is placed like a retry: when its member is present and has capacity.
func (c *transaction) pinSlots(x *execution) {
	x.HandOver = c.handOver(x)
	if x.fansOut() {
		c.lineUp(x, x.Members, nil)
	} else {
		for i, member := range x.Members {
			x.Slots = append(x.Slots, &orrerypb.SlotRecord{
				State:        uint32(orrery.StateBackoff),
				Member:       member,
				BackoffSetNs: c.At,
				BackoffTerm:  c.s.term,
				Item:         rerunAt(x, i),
			})
		}
		x.Rerun = nil
	}
	c.markReleased(x)
	c.advanceSlots(x)
	c.save(x)
}

// beginAttempt assigns a slot's next attempt to a member, with a new fence.
func (c *transaction) beginAttempt(x *execution, i int, place *orrerypb.Place) {
	slot := c.slot(x, i)
	x.Reason = ""
	slot.N++
	slot.Handed = nil
	slot.ResultsCut = false
	slot.State = uint32(orrery.StateRunning)
	slot.Orphaned = false
	slot.Fence = c.nextFence(slot)
	slot.Member = place.Member
	slot.Incarnation = place.Incarnation
	slot.BackoffSetNs = 0
	slot.BackoffForNs = 0
	slot.BackoffTerm = 0
	attempt := &orrerypb.AttemptRecord{
		N:          slot.N,
		Member:     slot.Member,
		Admission:  place.Admission,
		Fence:      slot.Fence,
		AssignedNs: c.At,
	}
	slot.Attempts = append(slot.Attempts, attempt)
	if surplus := len(slot.Attempts) - attemptsKept; surplus > 0 {
		slot.Attempts = slot.Attempts[surplus:]
	}
	c.saveSlot(x, i)
	c.emitAttempt(x, i, attempt, &orrerypb.Event{
		Kind: EventAttemptAssigned, Incarnation: slot.Incarnation, Cause: x.Cause, DueNs: x.DueNs,
		Call: x.def != nil && !jobs.TakesSlot(&x.def.Job),
	})
}

func (c *transaction) nextFence(slot *orrerypb.SlotRecord) uint64 {
	switch {
	case c.Knob("fence-reuse"):
		return uint64(slot.N)
	case c.Knob("diverge"):
		c.Meta.LastFence = max(c.Meta.LastFence, c.s.applied)
	}
	c.Meta.LastFence++
	return c.Meta.LastFence
}
