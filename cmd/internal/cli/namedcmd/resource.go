package namedcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// ResourceCommand returns `orrery resource` with its subcommands.
func ResourceCommand() *cobra.Command {
	cmd := command.Group(
		"resource",
		"Manage locks, pools and licences",
		append(resourceKind.commands(), resourceSetCommand(), resourceQueueCommand())...,
	)
	cmd.Long = "Manage the cluster's resources: locks, pools and licences, which jobs ask for under `uses`. `job apply`\n" +
		"can define resources too. A resource that is in use cannot be deleted."
	return cmd
}

func resourceSetCommand() *cobra.Command {
	var scope string
	cmd := connect.WithClient(&cobra.Command{
		Use:               "set NAME CAPACITY",
		Short:             "Create a resource, or change its capacity",
		Long:              "Create a resource, or change its capacity. A capacity of 1 is a lock, and 0 holds back all jobs that use it.\nYou get a warning if no job uses the resource.",
		Args:              command.CheckArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: complete.FirstName(resourceKind.names),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		now, err := c.Named(cmd.Context(), api.KindResource, given[0])
		if err != nil && check.CodeOf(err) != check.NotFound {
			return err
		}
		now.Definition.Resource, now.Definition.Capacity = given[0], api.Amount(given[1])
		now.Definition.Scope = cmp.Or(scope, now.Definition.Scope)
		if err := putNamed(cmd, c, output.Flags{Format: "table"}, now.Definition, false); err != nil {
			return err
		}
		warnIfUnused(cmd, c, given[0], now.Version == 0)
		return nil
	})
	cmd.Flags().StringVar(
		&scope,
		"scope",
		"",
		"restrict the resource to jobs of this scope, or * for all (default: its current scope, or else yours)",
	)
	return cmd
}

// warnIfUnused warns if no job uses the resource, because the user may have mistyped the resource's name. This is only
// a hint, so it ignores errors.
func warnIfUnused(cmd *cobra.Command, c *client.Client, name string, isNew bool) {
	all, _ := c.ListNamed(cmd.Context(), api.KindResource)
	if !slices.ContainsFunc(all, func(v api.NamedView) bool { return v.Name == name && v.AllUsers == 0 }) {
		return
	}
	text := "no job uses it, so its capacity has no effect"
	if isNew {
		text = "it is new, and " + text
	}
	output.PrintWarnings(cmd.ErrOrStderr(), api.KindResource, name, []string{
		text + lookup.DidYouMean(name, output.FormatEach(all, func(v api.NamedView) string { return v.Name })),
	})
}

func resourceQueueCommand() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:               "queue NAME",
		Short:             "List the executions that hold a resource, and those that wait for it",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.FirstName(resourceKind.names),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return output.Show(cmd, out, func(ctx context.Context) (api.Usage, error) {
			v, err := c.Named(ctx, api.KindResource, names[0])
			if v.Usage == nil {
				return api.Usage{}, err
			}
			fmt.Fprintln(cmd.ErrOrStderr(), v.Text)
			return *v.Usage, nil
		}, func(u api.Usage) printer.Table {
			t := printer.Table{Columns: []string{"STATE", "EXECUTION", "JOB", "AMOUNT"}}
			for _, claim := range u.Holders {
				if claim.Test {
					claim.Execution = "test run"
				}
				t.Add("holding", claim.Execution, claim.Job, claim.Amount)
			}
			for _, claim := range u.Waiting {
				t.Add("waiting", claim.Execution, claim.Job, claim.Amount)
			}
			return t
		})
	})
	out.AddTo(cmd, true)
	return cmd
}
