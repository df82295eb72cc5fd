package runs

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A backfill that reaches up to today can include a due time whose execution still waits, for example for a drained
// member. That execution will do the work, so the backfill leaves the due time out.

// leaveOutWaiting narrows the request of a planned backfill. definitions are those of the plan's jobs. The jobs of one
// request share their dates, so with several jobs it only warns. The error has code Conflict if no due time is left.
func leaveOutWaiting(c *gateway.Client, plan *orrerypb.StartBackfill, definitions []*store.Definition) error {
	for i, part := range plan.Jobs {
		waiting, err := waitingExecutions(c, part, definitions[i].Job.Params)
		switch {
		case err != nil:
			return err
		case len(waiting) == 0:
		case len(plan.Jobs) > 1:
			c.Warn(part.Job, describeWaiting(waiting)+", and the backfill repeats that work; "+
				"to run it only once, use orrery execution cancel")
		case len(waiting) == len(part.DueNs):
			return orrery.Errorf(orrery.Conflict, "job %q has nothing to backfill: %s", part.Job, describeWaiting(waiting))
		default:
			c.Warn(part.Job, describeWaiting(waiting)+", so the backfill leaves that work out")
			leaveOut(plan.Request, part, waiting)
		}
	}
	return nil
}

// waitingExecutions returns, by due time, the scheduled executions that have not started and do the same work as a part
// of a backfill.
func waitingExecutions(
	c *gateway.Client, part *orrerypb.Backfill, params orrery.Params,
) (map[int64]*orrerypb.ExecutionRecord, error) {
	hasOwnValues := len(part.Values.GetSealed()) > 0 || !maps.Equal(withDefaults(params, part.Values), withDefaults(params, nil))
	if hasOwnValues {
		return nil, nil
	}
	open, _, err := c.Linearizable().Executions(&orrerypb.ListExecutionsRequest{Job: part.Job, Open: true}, gateway.All)
	waiting := map[int64]*orrerypb.ExecutionRecord{}
	for _, x := range open {
		if work.IsForDueTime(x) && !work.HasStarted(x) && slices.Contains(part.DueNs, x.DueNs) {
			waiting[x.DueNs] = x
		}
	}
	return waiting, err
}

// describeWaiting names the earliest of some waiting executions, and counts the others.
func describeWaiting(waiting map[int64]*orrerypb.ExecutionRecord) string {
	first := waiting[slices.Min(slices.Collect(maps.Keys(waiting)))]
	text := fmt.Sprintf("the due time %s still waits to start as execution %d",
		wire.Time(first.DueNs).UTC().Format(time.RFC3339), first.Id)
	if len(waiting) > 1 {
		text += fmt.Sprintf(", like %d more", len(waiting)-1)
	}
	return text
}

// leaveOut limits a request to the due times of its only part that do not wait.
func leaveOut(request *orrerypb.StartBackfillRequest, part *orrerypb.Backfill, waiting map[int64]*orrerypb.ExecutionRecord) {
	isPartial := map[int32]bool{}
	for i, due := range part.DueNs {
		isPartial[part.Dates[i]] = isPartial[part.Dates[i]] || waiting[due] != nil
	}
	request.Dates = nil
	for i, due := range part.DueNs {
		if waiting[due] != nil {
			continue
		}
		request.Dates = append(request.Dates, part.Dates[i])
		if isPartial[part.Dates[i]] {
			request.OnlyDueNs = append(request.OnlyDueNs, due)
		}
	}
	request.Dates = ascending(request.Dates)
	request.OnlyDueNs = ascending(request.OnlyDueNs)
}
