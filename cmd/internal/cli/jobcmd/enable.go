package jobcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
)

func toggleCommand() *cobra.Command {
	return connect.WithClient(&cobra.Command{
		Use:               "toggle NAME",
		Short:             "Enable a disabled job, or disable an enabled one",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		job, err := c.Toggle(cmd.Context(), names[0])
		if err != nil {
			return err
		}
		now := "enabled"
		if job.Disabled {
			now = "disabled"
		}
		fmt.Fprintln(cmd.OutOrStdout(), names[0], "is", now)
		return nil
	})
}

func enableCommand() *cobra.Command {
	return verbs.ForEachJob(&cobra.Command{
		Use:   "enable NAME…",
		Short: "Enable jobs",
		Long: "Enable jobs, so that they are scheduled again. This also ends the pause of `job disable --until`.\n" +
			"NAME can be a quoted pattern, such as 'web-*'.",
	}, func(cmd *cobra.Command, c *client.Client, name string) error {
		if _, err := c.SetEnabled(cmd.Context(), name, true); err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), name, "is enabled")
		printOutlook(cmd, c, name)
		return nil
	})
}

func disableCommand() *cobra.Command {
	var until string
	cmd := verbs.ForEachJob(&cobra.Command{
		Use:   "disable NAME…",
		Short: "Disable jobs",
		Long: "Disable jobs, so that they are no longer scheduled. Running executions finish, and the jobs can\n" +
			"still be run manually. NAME can be a quoted pattern, such as 'web-*'.\n\n" +
			"`job apply` enables a job again unless its definition says `disabled: true`.\n\n" +
			"--until creates a pause instead, which skips the job's due times and ends by itself. `job apply`\n" +
			"does not affect the pause, and `orrery resume` ends it early.",
		Example: "  orrery job disable backup\n  orrery job disable 'web-*' --until 2027-01-31T08:00\n  orrery job disable backup --until 3d",
	}, func(cmd *cobra.Command, c *client.Client, name string) error {
		if cmd.Flags().Changed("until") {
			until, err := timeflag.InJobZone(cmd, c, name).Normalize("until", until)
			if err != nil {
				return err
			}
			pause, err := c.PauseJob(cmd.Context(), name, until)
			describe.PrintPause(cmd.OutOrStdout(), pause.Window)
			return err
		}
		if _, err := c.SetEnabled(cmd.Context(), name, false); err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), name, "is disabled")
		return nil
	})
	cmd.Flags().StringVar(&until, "until", "",
		"skip due times only until this time, or for this duration"+timeflag.ZoneHelp("the job's zone"))
	return cmd
}

func skipCommand() *cobra.Command {
	return verbs.ForEachJob(&cobra.Command{
		Use:   "skip NAME…",
		Short: "Skip the next due time of jobs",
		Long: "Skip the next due time of each job. Repeat the command to skip one more. This creates a pause, so\n" +
			"`orrery resume` undoes it. NAME can be a quoted pattern, such as 'web-*'.",
	}, func(cmd *cobra.Command, c *client.Client, name string) error {
		pause, err := c.SkipNext(cmd.Context(), name)
		describe.PrintPause(cmd.OutOrStdout(), pause.Window)
		return err
	})
}
