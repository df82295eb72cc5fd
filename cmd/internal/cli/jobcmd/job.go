package jobcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/executioncmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
)

// Command returns `orrery job` with its subcommands. The caller supplies `job import`, which package importcmd builds.
func Command(importCommand *cobra.Command) *cobra.Command {
	return command.Group("job", "Manage jobs",
		listCommand(), getCommand(), applyCommand(), planCommand(), deleteCommand(),
		renameCommand(), detachCommand(), executioncmd.JobRunCommand(), executioncmd.JobRetryCommand(),
		enableCommand(), disableCommand(), toggleCommand(), skipCommand(),
		attentionCommand(), acknowledgeCommand(), dismissCommand(),
		backfillCommand(), rerunEarlyCommand(), nextCommand(), executioncmd.JobHistoryCommand(), validateCommand(),
		versionsCommand(), diffCommand(), restoreCommand(),
		exportCommand(), importCommand)
}

func deleteCommand() *cobra.Command {
	return verbs.Delete(&cobra.Command{
		Short: "Delete jobs and their versions",
		Long: "Delete jobs. Running executions finish; waiting ones and bookings are cancelled. The versions are\n" +
			"deleted too, so `job restore` cannot bring a job back. Use `job export` first to keep the definition,\n" +
			"or `job disable` to keep the job.",
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}, verbs.WithAllVersions, (*client.Client).DeleteJob, warnOfDroppedWork)
}

func renameCommand() *cobra.Command {
	return connect.WithClient(&cobra.Command{
		Use:   "rename NAME NEW",
		Short: "Rename a job, and keep its history",
		Long: "Rename a job. It keeps its history, versions, bookings and executions. Dependent jobs and pauses that\n" +
			"name the job are updated, so you need the role write for them too. Change the name yourself in your\n" +
			"files, and in the URLs of pings and calls.",
		Example:           "  orrery job rename backup db-backup",
		Args:              command.CheckArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		_, err := c.RenameJob(cmd.Context(), names[0], names[1])
		return output.PrintOnSuccess(cmd, err, fmt.Sprintf("renamed %s to %s", names[0], names[1]))
	})
}

func detachCommand() *cobra.Command {
	var from string
	var yes bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "detach NAME",
		Short: "Stop jobs in other scopes from depending on a job",
		Long: "Remove NAME from the needs and wait_for of jobs in other scopes, so that they no longer get its results\n" +
			"and NAME can be deleted. These jobs are disabled, unless they have `join: any` and another parent. Both\n" +
			"scopes' audit logs record the change. A scope that may still read NAME can depend on it again.",
		Example:           "  orrery job detach shop-export --from billing",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		whose := "other scopes"
		if from != "" {
			whose = "scope " + from
		}
		if err := prompt.Confirm(cmd, yes, fmt.Sprintf("Detach %s, and disable the jobs of %s that rely on it?",
			names[0], whose)); err != nil {
			return err
		}
		_, err := c.Detach(cmd.Context(), names[0], from)
		return output.PrintOnSuccess(cmd, err, fmt.Sprintf("detached %s from the jobs of %s", names[0], whose))
	})
	cmd.Flags().StringVar(&from, "from", "", "detach only the jobs of this `scope`")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

// warnOfDroppedWork warns of the work that deleting a job would drop: waiting runs, retries, items and bookings, and
// failed runs that are still undone. This is only a hint, so it ignores errors.
func warnOfDroppedWork(cmd *cobra.Command, c *client.Client, job string) {
	open, _ := c.Executions(cmd.Context(), client.ExecutionQuery{Job: job, State: "queued,running,backoff"})
	outlook, _ := c.Outlook(cmd.Context(), job)
	work := api.Unstarted{Bookings: outlook.Bookings + describe.CountHeldBookings(cmd.Context(), c, job)}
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
		output.PrintWarnings(cmd.ErrOrStderr(), "job", job, []string{"deleting it cancels " + work.String()})
	}
	problems, _ := c.Attention(cmd.Context(), job)
	if undone := describe.CountUndone(problems, job); undone > 0 {
		output.PrintWarnings(cmd.ErrOrStderr(), "job", job, []string{api.DroppedWorkWarning(undone)})
	}
}
