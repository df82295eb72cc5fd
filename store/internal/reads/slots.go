package reads

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// slotUse lists who holds the slots of some members, those that hold most first. Amounts are whole slots, rounded down.
func slotUse(q txn.Query, members []string) *orrerypb.ResourceUse {
	asked := map[string]bool{}
	for _, name := range members {
		asked[name] = true
	}
	var holders []*orrerypb.ResourceUser
	var total int64
	q.KV.Scan(records.Assigned.Prefix, "", func(key, _ string) bool {
		x := txn.LoadSlots(q.KV, load.Execution(q.KV, records.LastNumber(key)))
		cost := heldCost(q, x, asked)
		if cost == 0 {
			return true
		}
		total += cost
		user := &orrerypb.ResourceUser{Job: answers.ForeignJob(x.Scope), Amount: cost / jobs.ProcessCost}
		if q.Sees(x.Scope) {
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
		Holders: holders[:min(len(holders), catalog.JobsShown)],
		Holding: uint64(len(holders)),
	}
}

// heldCost returns the cost of the running attempts of an execution on some members. On some, calls cost less, which
// only the leader knows.
func heldCost(q txn.Query, x *orrerypb.ExecutionRecord, members map[string]bool) int64 {
	var attempts int64
	for _, slot := range x.Slots {
		if slot.State == uint32(orrery.StateRunning) && members[slot.Member] && !x.Elsewhere {
			attempts++
		}
	}
	if attempts == 0 {
		return 0
	}
	job := &q.State.Definition(q.KV, x.Uid, x.JobVersion).Job
	return attempts * int64(jobs.Cost(job))
}
