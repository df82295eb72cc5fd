package runs

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A backfill that reaches up to today can include a due time whose execution still waits, for example for a drained
// member. That execution will do the work, so the backfill leaves the due time out.

// leaveOutWaiting narrows the request of a planned backfill. definitions are those of the plan's jobs. The error has code
// Conflict if no job has a due time left.
func leaveOutWaiting(c *gateway.Client, plan *orrerypb.StartBackfill, definitions []*store.Definition) error {
	leftOut := make([]*orrerypb.Backfill, len(plan.Jobs))
	reasons := make([]string, len(plan.Jobs))
	remaining := 0
	for i, part := range plan.Jobs {
		waiting, err := waitingExecutions(c, part, definitions[i].Job.Params)
		if err != nil {
			return err
		}
		remaining += len(part.DueNs) - len(waiting)
		leftOut[i] = &orrerypb.Backfill{}
		for n, due := range part.DueNs {
			if waiting[due] != nil {
				leftOut[i].DueNs = append(leftOut[i].DueNs, due)
				leftOut[i].Dates = append(leftOut[i].Dates, part.Dates[n])
			}
		}
		if len(waiting) > 0 {
			reasons[i] = describeWaiting(waiting)
			plan.Request.LeftOut = leftOut
		}
	}
	for i, reason := range reasons {
		job := plan.Jobs[i].Job
		switch {
		case reason == "":
		case remaining == 0:
			return check.Errorf(check.Conflict, "job %q has nothing to backfill: %s", job, reason)
		default:
			c.Warn(job, reason+", so the backfill leaves that work out")
		}
	}
	return nil
}

// waitingExecutions returns, by due time, the scheduled executions that have not started and do the same work as a part
// of a backfill.
func waitingExecutions(
	c *gateway.Client, part *orrerypb.Backfill, params job.Params,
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
