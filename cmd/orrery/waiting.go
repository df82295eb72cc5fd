//go:build !wasip1

package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func executionReleaseCommand() *cobra.Command {
	var wait bool
	cmd := withExecution(&cobra.Command{
		Use:   "release JOB | [JOB] ID",
		Short: "Start an execution that waits for other jobs or a pause",
		Long: "Let an execution start that waits for the jobs in wait_for, for a pause to end or for its job to be\n" +
			"enabled. It keeps its date, so the date runs once. Overlap and resources still apply, and so does\n" +
			"anything that holds it later, such as another pause.\n\n" +
			"JOB alone selects its only execution that waits like this.",
	}, byHeld, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		if _, err := c.Release(cmd.Context(), id); err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "released execution %s of %s\n", id, job)
		return showStarted(cmd, c, job, id, wait)
	})
	cmd.Flags().BoolVar(&wait, "wait", false, "show the output and wait until it ends")
	return cmd
}

// waitersSearched is how many of the latest waiting executions are searched for a hint.
const waitersSearched = 1000

// printWaiters warns of waiting runs that a manual run does not help: those that wait for its job on another date, and
// its job's own run for the same date. These are only hints, so it ignores errors.
func printWaiters(cmd *cobra.Command, c *client.Client, job, id string) {
	waiting, _ := c.Executions(cmd.Context(), client.ExecutionQuery{State: "queued", Limit: waitersSearched})
	waiting = slices.DeleteFunc(waiting, func(x api.Execution) bool {
		return x.Backfill != "" || len(x.Awaits) == 0 || (x.JobName != job && !slices.Contains(x.Awaits, job))
	})
	if len(waiting) == 0 {
		return
	}
	run, err := c.Execution(cmd.Context(), job, id)
	for _, x := range waiting {
		switch {
		case err != nil:
		case x.JobName != job && x.Date != run.Date:
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: this run is for %s, but execution %s of %s waits for the one for %s: run orrery job run %s --date %[4]s\n",
				run.Date, x.ID, printer.Plain(x.JobName), x.Date, job)
		case x.JobName == job && x.Date == run.Date:
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: execution %s still waits to run for %s too: run orrery execution cancel %[1]s, and next time orrery execution release\n", x.ID, x.Date)
		}
	}
}

// printCancelled says what deleting a job drops. This is only a hint, so it ignores errors.
func printCancelled(cmd *cobra.Command, c *client.Client, job string) {
	open, _ := c.Executions(cmd.Context(), client.ExecutionQuery{Job: job, State: "queued,running,backoff"})
	outlook, _ := c.Outlook(cmd.Context(), job)
	work := api.Unstarted{Bookings: outlook.Bookings + countHeld(cmd.Context(), c, job)}
	for _, x := range open {
		switch {
		case x.Progress != nil:
			work.Items += x.Progress.Waiting
		case x.State == "queued":
			work.Runs++
		case x.State == "backoff":
			work.Retries++
		}
	}
	if !work.IsZero() {
		printWarnings(cmd.ErrOrStderr(), "job", job, []string{"deleting it cancels " + work.String()})
	}
	problems, _ := c.Attention(cmd.Context(), job)
	if undone := countUndone(problems, job); undone > 0 {
		printWarnings(cmd.ErrOrStderr(), "job", job, []string{api.DroppedWorkWarning(undone)})
	}
}
