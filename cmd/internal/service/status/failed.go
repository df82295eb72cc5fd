package status

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	maxOverviewFailures = 20  // jobs in an overview
	maxLastLine         = 300 // bytes of a last line
)

// addFailed returns the check that adds the latest failed jobs; for an overview, more of them, with their previous runs.
func addFailed(forOverview bool) check {
	return func(c *gateway.Client, s *api.Status) error {
		failed, total, err := failingJobs(c, forOverview)
		var runs map[uint64]*orrerypb.JobRuns
		if forOverview && err == nil {
			runs, err = c.Runs(failed, gateway.RecentRuns)
		}
		if err != nil {
			return err
		}
		s.AllFailed = total
		for _, v := range failed {
			j := failedJob(c, v)
			if of := runs[v.GetState().GetUid()]; forOverview {
				j.Recent, j.Failing = api.FromRuns(of.GetRuns()), api.FromStreak(of.GetStreak())
			}
			s.FailedJobs = append(s.FailedJobs, j)
		}
		for _, j := range first(s.FailedJobs) {
			s.ProblemOf(api.KindJob, "job %s failed %s ago: %s", j.Job, api.Ago(j.At, time.Now()), cmp.Or(j.Why, "no details are available"))
		}
		if more := total - len(first(failed)); more > 0 {
			s.ProblemOf(api.KindJob, "%d more jobs failed: see orrery job list --status failed", more)
		}
		return nil
	}
}

// failingJobs lists the enabled jobs that are failing, newest first. An overview sorts by the start of the streak,
// so that further failures do not change the order.
func failingJobs(c *gateway.Client, forOverview bool) ([]*orrerypb.JobView, int, error) {
	by := func(order string, limit int) ([]*orrerypb.JobView, int, error) {
		return c.FirstJobs(limit, &orrerypb.ListJobsRequest{Status: "failed", Disabled: gateway.OnlyEnabled, Sort: order, Descending: true})
	}
	if !forOverview {
		return by("last_error", maxItems)
	}
	if jobs, total, err := by("failing_since", maxOverviewFailures); !errors.Is(err, gateway.ErrOlderRelease) {
		return jobs, total, err
	}
	return by("last_error", maxOverviewFailures)
}

func failedJob(c *gateway.Client, v *orrerypb.JobView) api.FailedJob {
	job := api.FromViewRedacted(v)
	f := api.FailedJob{Job: job.Name, At: job.LastError.Time, Owner: job.Owner, Scope: job.InScope()}
	ended := &orrerypb.ListExecutionsRequest{
		Job: job.Name, Looks: gateway.ScanPerRequest, Limit: 1, Outcomes: []uint32{uint32(orrery.OutcomeFailed), uint32(orrery.OutcomeLost)},
	}
	records, _, _ := c.FirstExecutions(ended) // the history may be cleared
	for _, record := range records {
		for _, x := range api.FromExecution(record) {
			if x.Closed() && !x.Success {
				f.Execution, f.Why, f.LastLine = x.ID, x.Ending(), lastLine(record)
				return f
			}
		}
	}
	return f
}

// controls matches terminal escape sequences and other control characters.
var controls = regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(\x07|\x1b\\)?|[ -/]*[0-~])|[\x00-\x08\x0b-\x1f\x7f]`)

// lastLine returns the last non-blank line of a failed execution's output, without colors.
func lastLine(x *orrerypb.ExecutionRecord) string {
	line := ""
	for _, wrote := range slices.Backward(strings.Split(explain.LastLines(x), "\n")) {
		wrote = strings.TrimRight(wrote, "\r")
		wrote = wrote[strings.LastIndexByte(wrote, '\r')+1:] // progress bars overwrite themselves
		if line = strings.TrimSpace(controls.ReplaceAllString(wrote, "")); line != "" {
			break
		}
	}
	return text.Shorten(line, maxLastLine)
}
