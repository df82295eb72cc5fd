package leadership

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// PageSize is how many executions one query requests. Reading that many takes the Store some milliseconds.
const PageSize = 512

// Query sends the Store the query that build returns for a new reference, and returns that reference, which is never 0.
func (s *State) Query(build func(ref uint64) any) (ref uint64) {
	s.lastRef++
	s.Env.Send(actor.Address{Actor: actor.StoreName}, build(s.lastRef))
	return s.lastRef
}

// Reads collects the executions whose current record some part needs, and requests them one page at a time. The
// Dispatcher shows each answer to all parts, so a part also sees executions that it has not asked for.
type Reads struct {
	lead *State

	wanted    map[execution.ID]bool  // the executions that have not been requested yet
	slots     map[execution.ID][]int // the slots to read with them; see [store.State.ExecutionsWith]
	requested []execution.ID         // the executions in the pending query
	ref       uint64                 // the reference of the pending query; 0 if there is none
}

// NewReads returns a Reads that wants nothing.
func NewReads(lead *State) *Reads {
	return &Reads{lead: lead, wanted: make(map[execution.ID]bool), slots: make(map[execution.ID][]int)}
}

// Want adds an execution to a coming query.
func (r *Reads) Want(id execution.ID) { r.wanted[id] = true }

// WantSlot adds an execution and one of its slots to a coming query.
func (r *Reads) WantSlot(id execution.ID, slot int) {
	r.Want(id)
	if slot > 0 { // every answer includes slot 0
		r.slots[id] = append(r.slots[id], slot)
	}
}

// WillRead reports whether a slot other than 0 is wanted and has not been requested yet.
func (r *Reads) WillRead(id execution.ID, slot int) bool {
	return slices.Contains(r.slots[id], slot)
}

// Send requests a page of the wanted executions, oldest first, unless a query is pending.
func (r *Reads) Send() {
	if r.ref != 0 || len(r.wanted) == 0 {
		return
	}
	ids := slices.Sorted(maps.Keys(r.wanted))
	ids = ids[:min(len(ids), PageSize)]
	var slots map[execution.ID][]int
	for _, id := range ids {
		delete(r.wanted, id)
		if r.slots[id] != nil {
			if slots == nil {
				slots = map[execution.ID][]int{}
			}
			slots[id] = r.slots[id]
			delete(r.slots, id)
		}
	}
	r.requested = ids
	r.ref = r.lead.Query(func(ref uint64) any {
		return actor.ReadExecutions{ReplyTo: actor.DispatcherName, Ref: ref, IDs: ids, Slots: slots}
	})
}

// Awaits reports whether ref is the reference of the pending query.
func (r *Reads) Awaits(ref uint64) bool { return ref == r.ref }

// Answered ends the pending query, and returns the executions that it asked for, oldest first.
func (r *Reads) Answered() []execution.ID {
	ids := r.requested
	r.ref = 0
	r.requested = nil
	return ids
}
