package httpapi

import (
	"fmt"
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/explain"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// addEarly adds the jobs that ran early because the cluster's time was ahead. That is a problem while it
// keeps a job from running at a due time, and a warning for a day afterwards.
func (a *API) addEarly(c *call, s *api.Status) error {
	early, err := c.firstJobs(maxStatusItems, &orrerypb.ListJobsRequest{Status: "early", Brief: true})
	if orrery.CodeOf(err) == orrery.Invalid {
		return nil // a server of an older release does not know this filter
	}
	now, ahead := time.Now(), false
	report := func(problem bool, text string) {
		if problem {
			s.ProblemOf(api.KindJob, "%s", text)
		} else {
			s.Warnings = append(s.Warnings, text)
		}
	}
	for _, v := range early.GetJobs() {
		job := v.GetState()
		if first, last := store.EarlyRuns(job, now); !first.IsZero() {
			ahead = ahead || last.After(now)
			s.Early = append(s.Early, api.EarlyJob{Job: job.GetName(), FirstDue: first, LastDue: last})
			report(last.After(now), fmt.Sprintf("job %s ran early for %s because the cluster's time was ahead, and does not repeat that by itself: to repeat it, run orrery job rerun-early %[1]s",
				job.GetName(), explain.DueTimes(first, last)))
		}
	}
	if more := int(early.GetTotal()) - len(early.GetJobs()); more > 0 {
		report(ahead, fmt.Sprintf("%d more jobs ran early: see orrery job list --status early, or repeat all with orrery job rerun-early --all", more))
	}
	return err
}

// rerunEarly repeats the early runs of a job.
func (a *API) rerunEarly(c *call) error {
	name := c.r.PathValue("job")
	answer, err := c.write("", &orrerypb.Request{Body: &orrerypb.Request_RerunEarly{RerunEarly: &orrerypb.JobRequest{Name: name}}})
	if err != nil {
		return err
	}
	rerun := api.Rerun{Job: name, Backfill: api.FormatID(answer.GetExecution())}
	if view, _, err := a.readJob(c.r.Context(), name); err == nil { // it may have been deleted since
		rerun.Next = api.FromViewRedacted(view).Next
	}
	return c.json(http.StatusOK, rerun)
}
