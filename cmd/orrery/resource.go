//go:build !wasip1

package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func resourceCommand() *cobra.Command {
	cmd := group("resource", "Manage locks, pools and licences", append(resourceKind.commands(), resourceSetCommand(), resourceQueueCommand())...)
	cmd.Long = "Manage the cluster's resources: locks, pools and licences, which jobs ask for under `uses`. `job apply`\n" +
		"accepts them too. A resource that is in use cannot be deleted."
	return cmd
}

func resourceSetCommand() *cobra.Command {
	return withClient(&cobra.Command{
		Use:               "set NAME CAPACITY",
		Short:             "Create a resource, or change its capacity",
		Long:              "Create a resource, or change its capacity. A capacity of 1 is a lock, and 0 holds back all jobs that use it.",
		Args:              checkArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: completeFirst(resourceKind.names),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		now, err := c.Named(cmd.Context(), api.KindResource, given[0])
		if err != nil && orrery.CodeOf(err) != orrery.NotFound {
			return err
		}
		now.Definition.Resource, now.Definition.Capacity = given[0], api.Amount(given[1])
		return putNamed(cmd, c, outputFlags{format: "table"}, now.Definition, false)
	})
}

func resourceQueueCommand() *cobra.Command {
	var s outputFlags
	cmd := withClient(&cobra.Command{
		Use:               "queue NAME",
		Short:             "List the executions that hold a resource, and those that wait for it",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeFirst(resourceKind.names),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return show(cmd, s, func(ctx context.Context) (api.Usage, error) {
			v, err := c.Named(ctx, api.KindResource, names[0])
			if v.Usage == nil {
				return api.Usage{}, err
			}
			fmt.Fprintln(cmd.ErrOrStderr(), v.Text)
			return *v.Usage, nil
		}, func(u api.Usage) printer.Table {
			t := printer.Table{Columns: []string{"STATE", "EXECUTION", "JOB", "AMOUNT"}}
			for _, claim := range u.Holders {
				t.Add("holding", claim.Execution, claim.Job, claim.Amount)
			}
			for _, claim := range u.Waiting {
				t.Add("waiting", claim.Execution, claim.Job, claim.Amount)
			}
			return t
		})
	})
	s.addFlags(cmd, true)
	return cmd
}
