package status

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// stuckAfter is how long an execution may wait to start before it is reported.
	stuckAfter = time.Minute

	// maxOpenChecked is the maximum number of open executions checked, oldest first.
	maxOpenChecked = 200
)

// addNext adds the number of jobs and the next due times.
func addNext(c *gateway.Client, s *api.Status) error {
	next, total, err := c.FirstJobs(maxItems, &orrerypb.ListJobsRequest{Sort: "next"})
	if err != nil {
		return err
	}
	k, err := c.Catalog()
	if err != nil {
		return err
	}
	s.Jobs = total
	for _, v := range next {
		if j := api.FromViewRedacted(v); !j.Next.IsZero() && k.PausedBy(j, j.Next) == "" {
			s.Next = append(s.Next, api.UpcomingStart{Job: j.Name, At: j.Next})
		}
	}
	return nil
}

// firstWithStatus is [gateway.Client.FirstJobs] for a status that no job has in an older release.
func firstWithStatus(c *gateway.Client, r *orrerypb.ListJobsRequest) ([]*orrerypb.JobView, int, error) {
	jobs, total, err := c.FirstJobs(maxItems, r)
	if errors.Is(err, gateway.ErrOlderRelease) {
		err = nil
	}
	return jobs, total, err
}

// addUnplaced adds jobs whose latest due time found no member. Their executions may be too short-lived to appear as stuck.
func addUnplaced(c *gateway.Client, s *api.Status) error {
	unplaced, total, err := firstWithStatus(c, &orrerypb.ListJobsRequest{Status: "unplaced", Disabled: gateway.OnlyEnabled})
	if len(unplaced) == 0 {
		return err
	}
	k, err := c.Catalog()
	if err != nil {
		return err
	}
	cluster := explain.Of(c, k, c.Candidates())
	for _, v := range unplaced {
		job := gateway.DefinitionOf(v)
		why := cmp.Or(cluster.WaitOf(job).Shortfall, "all members were unavailable or full; one is available now")
		s.Unplaced = append(s.Unplaced, api.UnplacedJob{Job: job.Name, Why: why})
		s.ProblemOf(api.KindJob, "job %s did not run at its last due time: %s", job.Name, why)
	}
	if s.AllUnplaced = total; total > len(unplaced) {
		s.ProblemOf(api.KindJob, "%d more jobs found no member: see orrery job list --status unplaced", total-len(unplaced))
	}
	return nil
}

// addStuck adds the number of open executions, and those that have waited for too long.
func addStuck(c *gateway.Client, s *api.Status) error {
	open, total, err := c.FirstExecutions(&orrerypb.ListExecutionsRequest{Open: true, Ascending: true, Limit: maxOpenChecked})
	if err != nil {
		return err
	}
	s.Open = total
	stuck := first(slices.DeleteFunc(slices.Clone(open), func(r *orrerypb.ExecutionRecord) bool {
		return !isStuck(r) || slices.ContainsFunc(s.Unplaced, func(j api.UnplacedJob) bool { return j.Job == r.GetJobName() })
	}))
	var ready []string
	for _, r := range stuck {
		if explain.WaitsForMember(r) {
			ready = append(ready, r.GetJobName())
		}
	}
	waits := explain.Waits(c, ready)
	for _, r := range stuck {
		x := api.FromExecution(r)[0]
		run := api.StuckRun{Job: x.JobName, Execution: x.ID, Since: x.CreatedAt, Why: cmp.Or(x.Reason, x.WaitsFor)}
		switch wait, known := waits[x.JobName]; {
		case !known || !explain.WaitsForMember(r):
		case wait.InLine():
			continue
		case x.Reason == "":
			run.Why = wait.String()
		default:
			run.Why += ": " + wait.String()
		}
		s.Stuck = append(s.Stuck, run)
		s.ProblemOf(api.KindJob, "execution %s of %s has waited for %s: %s", run.Execution, run.Job, api.Ago(run.Since, time.Now()), run.Why)
	}
	return nil
}

// isStuck reports whether an execution has waited too long for other runs or a member. Other waits are planned, and may
// take hours.
func isStuck(r *orrerypb.ExecutionRecord) bool {
	wait := gate.WaitOf(r)
	return (wait == gate.ForOverlap || wait == gate.ForMember) && r.GetBackfill() == 0 && time.Since(wire.Time(max(r.GetCreatedNs(), r.GetReleasedNs()))) > stuckAfter
}

// addOrphans adds the executions that may still run on a machine whose name another one has taken.
func addOrphans(c *gateway.Client, s *api.Status) error {
	count, err := c.CountIfKnown(time.Now())
	all := count.GetOrphaned()
	for _, id := range first(all) {
		x, err := c.PeekExecution(id)
		i := slices.IndexFunc(x.GetSlots(), store.IsOrphaned)
		if err != nil || i < 0 {
			continue // it has ended since
		}
		view, _ := c.PeekJob(x.GetJobName()) // the job may be gone
		s.ProblemOf(api.KindJob, "execution %d of %s may still run on the machine that had the name %s before: %s",
			id, x.GetJobName(), x.GetSlots()[i].GetMember(), explain.EndOfOrphan(x, view))
	}
	if more := len(all) - maxItems; more > 0 {
		s.ProblemOf(api.KindJob, "at least %d more executions may still run on machines that have lost their names", more)
	}
	return err
}

// addBothSides reports jobs that were moved to the cluster and still get pings.
func addBothSides(c *gateway.Client, s *api.Status) error {
	count, err := c.CountIfKnown(time.Now())
	for _, job := range first(count.GetBothSides()) {
		s.ProblemOf(api.KindJob, "job %s runs on both sides: members run it, and it was pinged within the last day. Remove it from its old machine, or the pings from its command", job)
	}
	return err
}

// addEarly adds the jobs that ran early because the cluster's time was ahead. That is a problem while it
// keeps a job from running at a due time, and a warning for a day afterwards.
func addEarly(c *gateway.Client, s *api.Status) error {
	early, total, err := firstWithStatus(c, &orrerypb.ListJobsRequest{Status: "early", Brief: true})
	now, ahead := time.Now(), false
	report := func(problem bool, text string) {
		if problem {
			s.ProblemOf(api.KindJob, "%s", text)
		} else {
			s.Warnings = append(s.Warnings, text)
		}
	}
	for _, v := range early {
		job := v.GetState()
		if from, to := store.EarlyRuns(job, now); !from.IsZero() {
			ahead = ahead || to.After(now)
			s.Early = append(s.Early, api.EarlyJob{Job: job.GetName(), FirstDue: from, LastDue: to})
			report(to.After(now), fmt.Sprintf("job %s ran early for %s because the cluster's time was ahead, and does not repeat that by itself: to repeat it, run orrery job rerun-early %[1]s",
				job.GetName(), explain.DueTimes(from, to)))
		}
	}
	if more := total - len(early); more > 0 {
		report(ahead, fmt.Sprintf("%d more jobs ran early: see orrery job list --status early, or repeat all with orrery job rerun-early --all", more))
	}
	return err
}

// addDropped reports the jobs whose writes an upgrade has dropped.
func addDropped(c *gateway.Client, s *api.Status) error {
	all, err := c.DroppedWrites()
	for _, d := range first(all) {
		repair := "to restore it, run orrery job dropped " + d.Job + " | orrery job apply -f -"
		if d.Deleted {
			repair = "run orrery job delete " + d.Job
		} else if d.Definition == nil {
			repair = "write it again"
		}
		s.Problem("job %s %s, because an upgrade to release f67f7f8 dropped a write: %s", d.Job, d.Effect(), repair)
	}
	if len(all) > 0 {
		s.Problem("jobs with dropped writes: %d; see orrery job dropped, or keep them as they are with orrery job dropped --dismiss", len(all))
	}
	return err
}

// addTriggers reports triggers that do not work.
func (r *Reporter) addTriggers(c *gateway.Client, s *api.Status) error {
	reports, limit := r.member.Standing().Reports, len(s.Problems)+maxItems
	for _, m := range c.Candidates() {
		problems := reports[m.Member].WatchProblems
		for _, job := range slices.Sorted(maps.Keys(problems)) {
			if len(s.Problems) < limit && c.SeesJob(job) {
				s.ProblemOf(api.KindJob, "a trigger of job %s has a problem on %s: %s", job, m.Member, problems[job])
			}
		}
	}
	return nil
}
