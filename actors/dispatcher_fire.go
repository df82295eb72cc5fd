package actors

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A due time whose members are full normally becomes an execution that waits. But if thousands of calls end each
// second, the servers themselves are the limit. Each waiting execution would cost them a second entry, later a third
// to miss it, and so take the time from those that run: the more were due, the fewer would start. Such calls are
// therefore proposed as members get room for them. Meanwhile the Scheduler waits, and later due times cost nothing. It
// lets jobs that do not yield overtake them: see [store.Yields].

const (
	// busyResults is how many results a second make calls wait before the log.
	busyResults = 1000

	// maxFireWait is how long they wait at most: twice what that rate needs to make room for a full FireDue.
	maxFireWait = time.Second

	// manyCalls is how many calls in the queue for members make others wait until it is shorter.
	manyCalls = 128

	// maxPlaces bounds the members in one Fire: each takes about twenty bytes, and an entry holds a
	// megabyte. Further fires wait for an Assign.
	maxPlaces = 8192
)

// firing is a FireDue of which some items wait: for room, or for the part of a burst before them.
type firing struct {
	due      FireDue // with only those items
	proposed bool    // a part of it is pending
	untried  bool    // some are the rest of a burst
	tryAgain bool    // room may have been made since they were last tried
	overdue  bool    // they have waited for maxFireWait
	waited   bool    // some items have waited for room
}

// fireOverdue is a timer of the Dispatcher: the rest of a FireDue waits no longer.
type fireOverdue struct{ ref uint64 }

// fireDue proposes the Scheduler's decisions.
func (d *Dispatcher) fireDue(m FireDue) {
	if d.phase != dispatcherPlacing {
		d.env.Emit(ProbeFireHeldBack)
	}
	slices.SortStableFunc(m.Items, func(a, b DueItem) int { return b.Priority - a.Priority })
	d.fire(&firing{due: m})
	if d.firing != nil {
		d.env.After(maxFireWait, fireOverdue{m.Ref})
	}
}

// fireRest proposes the next part of a burst, or the calls that wait for room if there may be some now. Older
// executions get it first.
func (d *Dispatcher) fireRest() {
	f := d.firing
	if f == nil {
		return
	}
	f.tryAgain = f.tryAgain || d.capacityFreed
	if !f.proposed && (f.untried || f.overdue || (f.tryAgain && !d.queue.Backlog.Sweeping())) {
		d.fire(f)
	}
}

// fire chooses members for the fires that may start immediately, and proposes all that need not wait for room. While
// older executions wait for capacity, new ones queue behind them.
func (d *Dispatcher) fire(f *firing) {
	m := f.due
	d.firing = nil
	if d.stepping || m.At.Sub(d.clock.now()) > d.config.MaxClockSkew { // decided by a time that is known to be wrong
		fireProposed{ref: m.Ref}.settle(d, Proposed{Fate: FateRefused})
		return
	}
	d.proposeHolds(later(m.At, d.clock.now()))
	candidates := d.candidatesSince(m.At)
	command, round := &orrerypb.Fire{}, d.newRound(candidates)
	var places []reservation
	var named int                   // members in the command, with those that are away
	var unloaded []orrery.Candidate // nil: nothing waits for room
	if !f.overdue && d.finishes.perSecond >= busyResults {
		unloaded = idle(candidates)
	}
	f.due.Items = nil
	f.tryAgain = false
	f.untried = false
	for i, due := range m.Items {
		if len(command.Items) == burstPart && d.isFreshBurst(m.Items[i:]) {
			d.env.Emit(probeBurstSplit)
			f.due.Items = append(f.due.Items, m.Items[i:]...)
			f.untried = true
			break
		}
		item := due.Item
		if unloaded != nil && d.waitsForRoom(due, candidates, unloaded) {
			f.due.Items = append(f.due.Items, due)
			f.waited = true
			continue
		}
		if due.Start && !d.queue.Backlog.Blocked() && named < maxPlaces && !d.awaitsMember(due.Placement) {
			rank := store.LastTurn(due.Priority).Rank()
			round.Serve(queue.Back(rank))
			if chosen := d.choose(round, due.Placement, round.Members(rank), due.Key); chosen != nil {
				d.nameAway(due.Placement, chosen)
				named += len(chosen) + len(chosen[0].place.Away)
				item = &orrerypb.FireItem{
					Uid:      item.GetUid(),
					Version:  item.GetVersion(),
					Decision: item.GetDecision(),
					Members:  placesOf(chosen),
				}
				places = append(places, chosen...)
			}
		}
		command.Items = append(command.Items, item)
	}
	if len(f.due.Items) > 0 {
		d.firing = f
	}
	f.proposed = len(command.Items) > 0 || d.firing == nil
	if f.proposed {
		d.proposeFinish(true)
		d.submit(
			Propose{
				Command: &orrerypb.Command{
					AtNs:     wire.Nanos(m.At),
					Revision: m.Revision,
					Body:     &orrerypb.Command_Fire{Fire: command},
				},
			},
			fireProposed{m.Ref, wire.Nanos(m.At), places, f.waited},
		)
	}
}

// waitsForRoom reports whether a fire yields, and its members are full or it would queue behind many others.
// unloaded are the candidates as if they were idle.
func (d *Dispatcher) waitsForRoom(due DueItem, candidates, unloaded []orrery.Candidate) bool {
	if !due.Start || !store.Yields(due.Placement.Executor, due.Priority) {
		return false
	}
	queues := d.queue.Backlog.Blocked() && len(d.unplaced.calls) >= manyCalls
	return (queues || due.Placement.Choose(candidates, due.Key) == nil) &&
		due.Placement.Choose(unloaded, due.Key) != nil
}

type fireProposed struct {
	ref    uint64 // of the Scheduler's FireDue
	stamp  int64
	places []reservation
	waited bool
}

// settle answers the Scheduler, unless more is to be proposed. After a part that was not applied, it decides
// the rest again.
func (f fireProposed) settle(d *Dispatcher, p Proposed) {
	d.settleReservations(p.Fate, doubt{stamp: f.stamp}, f.places)
	if p.Fate == FateApplied && len(f.places) > 0 && d.queue.HasSlots() {
		d.capacityFreed = true // its attempts have counted twice until now
	}
	if rest := d.firing; rest != nil && rest.due.Ref == f.ref {
		if p.Fate == FateApplied {
			rest.proposed = false
			return
		}
		d.firing = nil
	}
	d.env.Send(Address{Actor: SchedulerName}, Proposed{
		Ref:        f.ref,
		Fate:       p.Fate,
		Answer:     p.Answer,
		Overloaded: f.waited,
	})
}
