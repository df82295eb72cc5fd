package store

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// callsPerSlot is how many calls count as one slot. Some members hold more, which only the leader knows.
const callsPerSlot = 32

// slotUse lists who holds the slots of some members, those that hold most first. Amounts are whole slots, rounded down.
func (q query) slotUse(members []string) *orrerypb.ResourceUse {
	asked := map[string]bool{}
	for _, name := range members {
		asked[name] = true
	}
	var holders []*orrerypb.ResourceUser
	var total int64
	q.t.Scan(records.Assigned.Prefix, "", func(key, _ string) bool {
		x := whole(q.t, loadExecution(q.t, records.LastNumber(key)))
		calls := q.heldInCalls(x, asked)
		if calls == 0 {
			return true
		}
		total += calls
		user := &orrerypb.ResourceUser{Job: foreignJob(x.Scope), Amount: calls / callsPerSlot}
		if q.sees(x.Scope) {
			user.Job = x.JobName
			user.Execution = x.Id
		}
		holders = append(holders, user)
		return true
	})
	slices.SortStableFunc(holders, func(a, b *orrerypb.ResourceUser) int { return cmp.Compare(b.Amount, a.Amount) })
	return &orrerypb.ResourceUse{
		Name:    orrery.ResourceSlots,
		Used:    total / callsPerSlot,
		Holders: holders[:min(len(holders), jobsShown)],
		Holding: uint64(len(holders)),
	}
}

// heldInCalls returns for how many calls the running attempts of an execution on some members count.
func (q query) heldInCalls(x *orrerypb.ExecutionRecord, members map[string]bool) int64 {
	var attempts int64
	for _, slot := range x.Slots {
		if slot.State == uint32(orrery.StateRunning) && members[slot.Member] && !x.Elsewhere {
			attempts++
		}
	}
	if attempts == 0 {
		return 0
	}
	job := &q.s.definition(q.t, x.Uid, x.JobVersion).Job
	slots := job.Uses[orrery.ResourceSlots]
	if slots == 0 && orrery.IsCall(job.Executor) {
		return attempts
	}
	return attempts * max(slots, 1) * callsPerSlot
}
