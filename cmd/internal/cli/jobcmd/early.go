package jobcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
)

func rerunEarlyCommand() *cobra.Command {
	var all bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "rerun-early NAME… | --all",
		Short: "Repeat executions that ran early because the clocks were ahead",
		Long: "Repeat the executions that `orrery status` reports as early. Future due times fire again on schedule.\n" +
			"Past due times run now, as a backfill of at most the latest 512.",
		Example:           "  orrery job rerun-early billing\n  orrery job rerun-early --all",
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if all == (len(names) > 0) {
			return exit.Usagef("expected the names of jobs, or --all")
		}
		if !all && c.Scope() != "" {
			return exit.Usagef("--scope needs --all")
		}
		if all {
			jobs, err := c.Jobs(cmd.Context(), client.JobQuery{Status: "early"})
			if err != nil {
				return err
			}
			for _, job := range jobs {
				names = append(names, job.Name)
			}
			if len(names) == 0 {
				fmt.Fprintln(cmd.ErrOrStderr(), "no job has executions that ran early")
			}
		}
		var failed error
		for _, name := range names {
			rerun, err := c.RerunEarly(cmd.Context(), name)
			if cmd.Context().Err() != nil {
				return errors.Join(failed, err)
			}
			failed = errors.Join(failed, err)
			if err == nil {
				fmt.Fprintln(cmd.OutOrStdout(), describeRerun(rerun))
			}
		}
		return failed
	})
	cmd.Flags().BoolVar(&all, "all", false, "repeat the early executions of all jobs")
	connect.AddScopeFlag(cmd, "with --all: only the jobs of this scope")
	return cmd
}

func describeRerun(r api.Rerun) string {
	text := r.Job + " has no next due time"
	if !r.Next.IsZero() {
		text = r.Job + " is next due at " + r.Next.UTC().Format(time.RFC3339)
	}
	if r.Backfill != "" {
		text += "; backfill " + r.Backfill + " repeats the due times that have passed"
	}
	return text
}
