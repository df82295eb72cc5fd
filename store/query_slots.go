package store

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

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
		cost := q.heldCost(x, asked)
		if cost == 0 {
			return true
		}
		total += cost
		user := &orrerypb.ResourceUser{Job: foreignJob(x.Scope), Amount: cost / jobs.ProcessCost}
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
		Used:    total / jobs.ProcessCost,
		Holders: holders[:min(len(holders), jobsShown)],
		Holding: uint64(len(holders)),
	}
}

// heldCost returns the cost of the running attempts of an execution on some members. On some, calls cost less, which
// only the leader knows.
func (q query) heldCost(x *orrerypb.ExecutionRecord, members map[string]bool) int64 {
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
	return attempts * int64(jobs.Cost(job))
}
