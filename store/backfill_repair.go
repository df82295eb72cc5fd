package store

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// A backfill can repair executions instead of running their dates from the start, so that the items that have
// succeeded do not run again. The repairs, and all that follows from them, are its executions like any other.

// backfillRepairsMax is how many executions one backfill may repair: two for each due time of the largest one.
const backfillRepairsMax = 2 * backfillMax

// checkBackfillRepairs returns an error with code Invalid if a request has too many repairs, or one twice.
func checkBackfillRepairs(ids []uint64) error {
	if len(ids) > backfillRepairsMax {
		return orrery.Invalidf("backfill: %d executions need a repair, and at most %d are accepted; retry some first",
			len(ids), backfillRepairsMax)
	}
	if len(slices.Compact(slices.Sorted(slices.Values(ids)))) < len(ids) {
		return orrery.Invalidf("backfill: an execution to repair is listed twice")
	}
	return nil
}

func (c *transaction) permitBackfillRepairs(ids []uint64) (err error) {
	for _, id := range ids {
		err = cmp.Or(err, c.permitRepair(&orrerypb.Repair{Execution: id}))
	}
	return err
}

// refuseBackfillRepairs returns nil if each of the executions needs a repair, and can have one.
func (c *transaction) refuseBackfillRepairs(ids []uint64) *orrerypb.Answer {
	if err := checkBackfillRepairs(ids); err != nil {
		return apply.Refuse(orrery.Invalid, "%v", err)
	}
	for _, id := range ids {
		x := c.execution(id)
		if refused := c.refuseRepair(x, &orrerypb.Repair{Execution: id}); refused != nil {
			return refused
		}
		if x.Outcome == uint32(orrery.OutcomeSucceeded) {
			return apply.Refuse(orrery.Conflict, "execution %d has succeeded", id)
		}
	}
	return nil
}

// repairInBackfill creates the repairs that a new backfill's request names, in that order.
func (c *transaction) repairInBackfill(id uint64, request *orrerypb.StartBackfillRequest) {
	if len(request.GetRepairs()) == 0 {
		return
	}
	var repairs []*execution
	dates := map[int32]bool{}
	for _, broken := range request.Repairs { // all join first, so that their trees stay open
		old := c.execution(broken)
		x := c.newRepair(old)
		c.touch(old)
		joinBackfill(x, id, request.Parallel)
		repairs = append(repairs, x)
		dates[x.Date] = true
	}
	c.updateBackfill(id, func(b *orrerypb.BackfillRecord) { c.recallEnds(b, dates) })
	for _, x := range repairs {
		c.touch(x)
		c.admit(c.job(x.Uid), x, nil)
	}
}

// addRun counts another run of an execution's job in a backfill.
func (c *transaction) addRun(b *orrerypb.BackfillRecord, x *execution) {
	c.addPart(b, c.job(x.Uid)).Total++
	b.Open++
}

// recallEnds gives a backfill the latest ends of its jobs on the dates that it repairs. Its wait_for only counts its
// own ends, and a job that needs no repair will not end again.
func (c *transaction) recallEnds(b *orrerypb.BackfillRecord, dates map[int32]bool) {
	for _, part := range b.Jobs {
		if len(linkedIDs(c.Tx, part.Name, edgeWaits)) == 0 {
			continue
		}
		for _, id := range slices.Sorted(slices.Values(keptIDs(c.Tx, part.Uid))) {
			x := c.execution(id)
			if dates[x.Date] && x.RepairedBy == 0 && endsItsDate(x) {
				part.Ends = withEnd(part.Ends, x)
			}
		}
	}
}

// followInBackfill makes a new follow-up part of the backfill of the execution whose end has caused it, if that is a
// backfill with repairs. If old, which it continues, is in the same backfill, the two count as one run.
func (c *transaction) followInBackfill(followUp, old, ended *execution) {
	request := loadBackfill(c.Tx, ended.Backfill).GetRequest()
	if len(request.GetRepairs()) == 0 {
		return
	}
	joinBackfill(followUp, ended.Backfill, request.Parallel)
	if old.Backfill == ended.Backfill {
		c.reopenBackfill(old)
		return
	}
	c.updateBackfill(ended.Backfill, func(b *orrerypb.BackfillRecord) {
		c.addRun(b, followUp)
		b.ClosedNs = 0 // the same end may have stopped it
	})
}

// continuesInBackfill reports whether a follow-up has taken the place of an execution in its backfill.
func (c *transaction) continuesInBackfill(x *execution) bool {
	next := c.execution(x.RepairedBy)
	return next != nil && next.FollowUp && next.Backfill == x.Backfill
}
