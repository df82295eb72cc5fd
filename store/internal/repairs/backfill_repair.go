package repairs

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A backfill can repair executions instead of running their dates from the start, so that the items that have
// succeeded do not run again. The repairs, and all that follows from them, are its executions like any other.

// backfillRepairsMax is how many executions one backfill may repair: two for each due time of the largest one.
const backfillRepairsMax = 2 * BackfillMax

// CheckBackfillRepairs returns an error with code Invalid if a request has too many repairs, or one twice.
func CheckBackfillRepairs(ids []uint64) error {
	if len(ids) > backfillRepairsMax {
		return orrery.Invalidf("backfill: %d executions need a repair, and at most %d are accepted; retry some first",
			len(ids), backfillRepairsMax)
	}
	if len(slices.Compact(slices.Sorted(slices.Values(ids)))) < len(ids) {
		return orrery.Invalidf("backfill: an execution to repair is listed twice")
	}
	return nil
}

func PermitBackfillRepairs(tx *txn.Tx, ids []uint64) (err error) {
	for _, id := range ids {
		err = cmp.Or(err, permitRepair(tx, &orrerypb.Repair{Execution: id}))
	}
	return err
}

// RefuseBackfillRepairs returns nil if each of the executions needs a repair, and can have one.
func RefuseBackfillRepairs(tx *txn.Tx, ids []uint64) *orrerypb.Answer {
	if err := CheckBackfillRepairs(ids); err != nil {
		return apply.Refuse(orrery.Invalid, "%v", err)
	}
	for _, id := range ids {
		x := tx.Execution(id)
		if refused := refuseRepair(tx, x, &orrerypb.Repair{Execution: id}); refused != nil {
			return refused
		}
		if x.Outcome == uint32(orrery.OutcomeSucceeded) {
			return apply.Refuse(orrery.Conflict, "execution %d has succeeded", id)
		}
	}
	return nil
}

// RepairInBackfill creates the repairs that a new backfill's request names, in that order.
func RepairInBackfill(tx *txn.Tx, id uint64, request *orrerypb.StartBackfillRequest) {
	if len(request.GetRepairs()) == 0 {
		return
	}
	var repairs []*txn.Execution
	dates := map[int32]bool{}
	for _, broken := range request.Repairs { // all join first, so that their trees stay open
		old := tx.Execution(broken)
		x := chains.NewRepair(tx, old)
		tx.NoteAffected(old)
		bookings.JoinBackfill(x, id, request.Parallel)
		repairs = append(repairs, x)
		dates[x.Date] = true
	}
	tx.UpdateBackfill(id, func(b *orrerypb.BackfillRecord) { recallEnds(tx, b, dates) })
	for _, x := range repairs {
		tx.NoteAffected(x)
		life.Admit(tx, tx.Job(x.Uid), x, nil)
	}
}

// recallEnds gives a backfill the latest ends of its jobs on the dates that it repairs. Its wait_for only counts its
// own ends, and a job that needs no repair will not end again.
func recallEnds(tx *txn.Tx, b *orrerypb.BackfillRecord, dates map[int32]bool) {
	for _, part := range b.Jobs {
		if len(load.LinkedIDs(tx.KV, part.Name, load.EdgeWaits)) == 0 {
			continue
		}
		for _, id := range slices.Sorted(slices.Values(load.AllClosedIDs(tx.KV, part.Uid))) {
			x := tx.Execution(id)
			if dates[x.Date] && x.RepairedBy == 0 && life.EndsItsDate(x) {
				part.Ends = txn.WithEnd(part.Ends, x)
			}
		}
	}
}
