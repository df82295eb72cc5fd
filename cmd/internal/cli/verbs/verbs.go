package verbs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
)

// List returns a command without arguments that connects to the cluster, and shows the result of fetch as [output.Show]
// does. use is its name, and short its line in the help. changes says that the result can change over time, and adds
// --watch.
func List[T any](
	use, short string,
	changes bool,
	fetch func(*client.Client, context.Context) (T, error),
	tabulate func(T) printer.Table,
) *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(
		&cobra.Command{Use: use, Short: short, Args: command.CheckArgs(cobra.NoArgs)},
		func(cmd *cobra.Command, c *client.Client, _ []string) error {
			return output.Show(cmd, out, func(ctx context.Context) (T, error) { return fetch(c, ctx) }, tabulate)
		},
	)
	out.AddTo(cmd, changes)
	return cmd
}

// Delete turns cmd into `delete NAME…`, and returns cmd. The command calls each warn function for each name, and asks
// for confirmation on a terminal; the text also follows the names in that question. It then calls remove for each name,
// and stops at the first error.
func Delete[T any](
	cmd *cobra.Command,
	also string,
	remove func(*client.Client, context.Context, string) (T, error),
	warn ...func(*cobra.Command, *client.Client, string),
) *cobra.Command {
	var yes bool
	cmd.Use, cmd.Args = "delete NAME…", command.CheckArgs(cobra.MinimumNArgs(1))
	connect.WithClient(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
		for _, warn := range warn {
			for _, name := range names {
				warn(cmd, c, name)
			}
		}
		if err := prompt.Confirm(cmd, yes, "Delete "+strings.Join(names, ", ")+also+"?"); err != nil {
			return err
		}
		for _, name := range names {
			if _, err := remove(c, cmd.Context(), name); err != nil {
				return lookup.AboutArgument(name, fmt.Errorf("delete %s: %w", name, err))
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "deleted", name)
		}
		return nil
	})
	prompt.AddYesFlag(cmd, &yes)
	return cmd
}

// WithAllVersions ends the question of [Delete] for a definition whose earlier versions are deleted with it.
const WithAllVersions = " with all versions"

// AcceptJobPatterns makes cmd accept names and patterns of jobs, --scope, or both, and requires at least one of them.
// The command passes its arguments to [lookup.MatchJobs].
func AcceptJobPatterns(cmd *cobra.Command) {
	connect.AddScopeFlag(cmd, "choose among the jobs of this scope; without NAME, all of them")
	cmd.ValidArgsFunction = complete.Names(lookup.JobNames)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("scope") {
			return nil
		}
		return command.CheckArgs(cobra.MinimumNArgs(1))(cmd, args)
	}
}

// ForEachJob makes cmd call do for each job that its arguments and --scope select, and returns cmd. The command
// continues after an error for one job, and reports all errors together.
func ForEachJob(
	cmd *cobra.Command, do func(cmd *cobra.Command, c *client.Client, name string) error,
) *cobra.Command {
	AcceptJobPatterns(cmd)
	return connect.WithClient(cmd, func(cmd *cobra.Command, c *client.Client, patterns []string) error {
		names, err := lookup.MatchJobs(cmd.Context(), c, patterns)
		for _, name := range names {
			if failed := do(cmd, c, name); failed != nil {
				err = errors.Join(err, lookup.AboutArgument(name, fmt.Errorf("%s: %w", name, failed)))
			}
		}
		return err
	})
}
