package agenda

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A catch-up is skipped if a person has run its date since it was due. The job's state has those runs that have ended.

// maxOpenByHand bounds the open executions of one job that are examined. It covers the largest backfill.
const maxOpenByHand = schedule.MaxFires

// openByHand returns the open executions with which people are doing the job's regular work since its head was due.
func (j Job) openByHand(c *gateway.Client) (found []*orrerypb.SuccessByHand, _ error) {
	open, _, err := c.FirstExecutions(&orrerypb.ListExecutionsRequest{
		Job: j.name, Open: true, FromNs: wire.Nanos(j.head), Ascending: true, Limit: maxOpenByHand,
	})
	if check.CodeOf(err) == check.NotFound { // the job was deleted just now
		return nil, nil
	}
	for _, x := range open {
		if x.GetCancelling() == "" && work.DoesWholeDate(x) && isAskedFor(c, x) {
			found = append(found, &orrerypb.SuccessByHand{Execution: x.Id, Date: x.Date, CreatedNs: x.CreatedNs})
		}
	}
	return found, err
}

// isAskedFor reports whether x is a manual execution or part of a backfill, or retries one that is still kept.
func isAskedFor(c *gateway.Client, x *orrerypb.ExecutionRecord) bool {
	if x.Repairs != 0 {
		x, _ = c.PeekExecution(x.Root)
	}
	return work.IsStartedByHand(x)
}

// countMadeUp returns for how many catch-ups of the job a person's run makes up.
func (j Job) countMadeUp(catchUps []time.Time) (n int) {
	if len(j.byHand) == 0 {
		return 0
	}
	for _, due := range catchUps {
		date := j.schedule.DateOf(due)
		overdue := work.Overdue{Date: int32(date), Due: wire.Nanos(due)}
		if next := j.schedule.Next(due); !next.IsZero() && j.schedule.DateOf(next) == date {
			overdue.Until = wire.Nanos(next)
		}
		makesUp := func(run *orrerypb.SuccessByHand) bool { return overdue.IsMadeUpBy(run.Date, run.CreatedNs) }
		if slices.ContainsFunc(j.byHand, makesUp) && !schedule.SharesShiftedDate(j.schedule, due) {
			n++
		}
	}
	return n
}
