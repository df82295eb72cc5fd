package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// readNext returns the jobs that are due next, the number of all jobs, and the catalog with their pauses.
func readNext(c *gateway.Client) (next []*orrerypb.JobView, total int, k gateway.Catalog, err error) {
	next, total, err = c.FirstJobs(maxItems, &orrerypb.ListJobsRequest{Sort: "next"})
	if err == nil {
		k, err = c.Catalog()
	}
	return next, total, k, err
}

// addNext adds the number of jobs and the next due times, and reports if those are overdue.
func (r *Reporter) addNext(c *gateway.Client, s *api.Status) error {
	next, total, k, err := readNext(c)
	if err != nil {
		return err
	}
	s.Jobs = total
	for _, v := range next {
		if j := api.FromViewRedacted(v); !j.Next.IsZero() && k.PausedBy(j, j.Next) == "" {
			s.Next = append(s.Next, api.UpcomingStart{Job: j.Name, At: j.Next})
		}
	}
	return r.addOverdue(c, s, next, k)
}

// addOpen adds the number of open executions.
func addOpen(c *gateway.Client, s *api.Status) (err error) {
	_, s.Open, err = c.FirstExecutions(&orrerypb.ListExecutionsRequest{Open: true, Ascending: true, Limit: 1})
	return err
}

// addOrphans adds the executions that may still run on a machine whose name another one has taken.
func addOrphans(c *gateway.Client, s *api.Status) error {
	count, err := c.Count(time.Now())
	all := count.GetOrphaned()
	for _, id := range first(all) {
		x, err := c.PeekExecution(id)
		i := slices.IndexFunc(x.GetSlots(), store.IsOrphaned)
		if err != nil || i < 0 {
			continue // it has ended since
		}
		view, _ := c.PeekJob(x.GetJobName()) // the job may be gone
		orphanedRun.report(s, subject{name: api.FormatID(id), scope: x.GetScope()},
			"execution %d of %s %s", id, x.GetJobName(), explain.Orphan(x, x.GetSlots()[i].GetMember(), view))
	}
	if more := len(all) - maxItems; more > 0 {
		orphanedRun.report(s, subject{},
			"at least %d more executions may still run on machines whose member name another machine has taken",
			more)
	}
	return err
}

// addBothSides reports jobs that were moved to the cluster and still get pings.
func addBothSides(c *gateway.Client, s *api.Status) error {
	count, err := c.Count(time.Now())
	for _, job := range count.GetBothSides() {
		view, _ := c.PeekJob(job) // the job may be gone
		bothSides.report(s, subject{name: job, scope: view.GetState().GetScope()},
			"job %s may be running twice: the cluster runs it, and it also received a ping within the last day. "+
				"Remove the job from its old machine, or remove the pings from its command", job)
	}
	return err
}

// addEarly adds the jobs that ran early because the cluster's time was ahead. That is a problem while it
// keeps a job from running at a due time, and a warning for a day afterwards.
func addEarly(c *gateway.Client, s *api.Status) error {
	early, total, err := c.FirstJobs(maxItems, &orrerypb.ListJobsRequest{Status: "early", Brief: true})
	now, ahead := time.Now(), false
	report := func(problem bool, about subject, text string) {
		if problem {
			earlyJob.report(s, about, "%s", text)
		} else {
			s.Warnings = append(s.Warnings, text)
		}
	}
	for _, v := range early {
		job := v.GetState()
		if from, to := store.EarlyRuns(job, now); !from.IsZero() {
			ahead = ahead || to.After(now)
			s.Early = append(s.Early, api.EarlyJob{Job: job.GetName(), FirstDue: from, LastDue: to})
			about := subject{name: job.GetName(), scope: job.GetScope()}
			report(to.After(now), about, fmt.Sprintf("job %s ran early for %s because the cluster's time was ahead, "+
				"and is not repeated automatically: to repeat it, run orrery job rerun-early %[1]s",
				job.GetName(), explain.DueTimes(from, to)))
		}
	}
	if more := total - len(early); more > 0 {
		report(ahead, subject{}, fmt.Sprintf("%d more jobs ran early: see orrery job list --status early, "+
			"or repeat all with orrery job rerun-early --all", more))
	}
	return err
}
