//go:build !wasip1

package main

import (
	"context"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// jobListTable returns the table of job list. A job that runs shows that in place of its last outcome, also if
// it is stuck.
func jobListTable(ctx context.Context, c *client.Client, q client.JobQuery, all []api.Job) printer.Table {
	byJob := attentionByJob(ctx, c)
	running, _ := c.RunningJobs(ctx, q) // without it, the last outcomes stay
	t := withAttention(jobTable(all), byJob)
	status, cause := slices.Index(t.Columns, "STATUS"), slices.Index(t.Columns, "CAUSE")
	for i, j := range all {
		switch a, listed := byJob[j.Name]; {
		case a.Running:
			t.Rows[i][status] = "running"
			t.Rows[i][cause] = a.Kind + ": " + a.Cause
		case running[j.Name] && !listed && !j.Disabled && !j.PausedNow():
			t.Rows[i][status] = "running"
		}
	}
	return t
}
