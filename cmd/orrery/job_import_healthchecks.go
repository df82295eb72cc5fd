//go:build !wasip1

package main

import (
	"cmp"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

func importHealthchecksCommand() *cobra.Command {
	return importer(&cobra.Command{
		Use:   "healthchecks FILE",
		Short: "Convert the checks of Healthchecks to jobs that run elsewhere",
		Long: "Convert checks to jobs with the executor elsewhere, which accept the same pings. FILE is the response of\n" +
			"Healthchecks' /api/v3/checks/, or - for stdin. Definitions go to stdout; notes on differences go to stderr.",
		Example: "  orrery job import healthchecks checks.json > jobs.yml",
		Args:    checkArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, paths []string) (*imported, error) {
		data, err := readAll(cmd.InOrStdin(), paths[0], maxDefinitions)
		if err != nil {
			return nil, err
		}
		var list struct {
			Checks []healthcheck `json:"checks"`
		}
		if _, err := definition.Decode(data, &list); err != nil { // most fields are state
			return nil, fmt.Errorf("%s: %w", displayName(paths[0]), err)
		}
		if list.Checks == nil {
			return nil, orrery.Invalidf(`%s: expected {"checks": […]}, the response of /api/v3/checks/`, displayName(paths[0]))
		}
		return convertChecks(list.Checks), nil
	})
}

// healthcheck is a check in the management API of Healthchecks.
type healthcheck struct {
	Name     string `json:"name"`
	Slug     string `json:"slug"`
	Tags     string `json:"tags"` // separated by spaces
	Desc     string `json:"desc"`
	Status   string `json:"status"`
	UUID     string `json:"uuid"`       // only in newer releases
	URL      string `json:"update_url"` // ends in the UUID; a read-only API key gets neither
	Channels string `json:"channels"`
	Grace    int32  `json:"grace"`   // seconds
	Timeout  int32  `json:"timeout"` // period in seconds, if there is no schedule
	Schedule string `json:"schedule"`
	Zone     string `json:"tz"`
}

func convertChecks(checks []healthcheck) *imported {
	found, taken := &imported{apply: applyAll}, map[string]bool{}
	var periodic, withoutUUID, notified []string
	for _, c := range checks {
		job := c.job()
		for name, n := job.Name, 2; taken[job.Name]; n++ {
			job.Name = fmt.Sprintf("%s-%d", name, n)
		}
		if _, err := job.ToDomain(orrery.ClusterConfig{}); err != nil {
			found.note("check %q is skipped: %v", cmp.Or(c.Name, job.Name), err)
			found.skipped++
			continue
		}
		taken[job.Name] = true
		found.jobs = append(found.jobs, job)
		if c.Slug != "" && c.Slug != job.Name {
			found.note("check %q becomes %s: change its slug in the URLs that ping it", c.Name, job.Name)
		}
		if c.Schedule == "" {
			periodic = append(periodic, job.Name)
		}
		if job.ExecutorConfig == nil {
			withoutUUID = append(withoutUUID, job.Name)
		}
		if c.Channels != "" {
			notified = append(notified, job.Name)
		}
	}
	if len(periodic) > 0 {
		found.note("one ping in each period is expected of %s: with their real schedules, a missed run is noticed sooner", joinFirst(periodic))
	}
	if len(withoutUUID) > 0 {
		found.note("no UUID is known for %s: to keep such URLs working, list the checks with a read-write API key", joinFirst(withoutUUID))
	}
	if len(notified) > 0 {
		found.note("integrations are not imported: set notify on the servers, or in %s", joinFirst(notified))
	}
	return found
}

// job converts a check. The check's single grace time limits both the wait for a start and the run.
func (c healthcheck) job() api.Job {
	grace, period := time.Duration(c.Grace)*time.Second, time.Duration(c.Timeout)*time.Second
	job := api.Job{
		Name: cmp.Or(c.Slug, crontab.Sanitize(strings.ToLower(c.Name))), Description: c.Desc, Disabled: c.Status == "paused",
		Schedule: c.Schedule, Timezone: c.Zone, Executor: orrery.ExecutorElsewhere, StartDeadline: api.Duration(grace), Deadline: api.Duration(grace),
	}
	if c.Name != job.Name {
		job.DisplayName = c.Name
	}
	if c.Schedule == "" && c.Timeout != 0 {
		job.Schedule, job.StartDeadline = "@every "+text.FormatDuration(period), api.Duration(period)
	}
	if c.Tags != "" {
		job.Metadata = map[string]string{"tags": c.Tags}
	}
	if c.UUID != "" || c.URL != "" {
		job.ExecutorConfig = map[string]string{"uuid": cmp.Or(c.UUID, path.Base(c.URL))}
	}
	return job
}
