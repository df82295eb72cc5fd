package executioncmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func cancelCommand() *cobra.Command {
	var chosen []string
	var all bool
	find := func(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
		if !all {
			return byOpenItem(&chosen)(ctx, c, names)
		}
		if len(names) > 1 {
			return "", "", exit.Usagef("--all cancels all executions of a job: expected only its name")
		}
		return names[0], "", nil
	}
	cmd := withExecution(&cobra.Command{
		Use:   "cancel JOB | [JOB] ID",
		Short: "Cancel an execution, or some of its items",
		Long: "Cancel an execution. With --item, or an item's ID such as 17.3, cancel only those items; you can retry\n" +
			"them later.\n\n" +
			"JOB alone is enough if only one of its executions is waiting or running. If there are several, they are\n" +
			"listed, and none is cancelled without --all.",
		Example: "  orrery execution cancel 41\n  orrery execution cancel invoice --item acme\n  orrery execution cancel sync --all",
	}, find, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		if all {
			return cancelAll(cmd, c, job)
		}
		if len(chosen) > 0 {
			return output.PrintOnSuccess(cmd, c.CancelItems(cmd.Context(), id, chosen),
				"cancelling "+printer.Plain(api.ListNames(chosen))+" in execution "+id)
		}
		return output.PrintOnSuccess(cmd, c.Cancel(cmd.Context(), job, id), "execution "+id+" is being cancelled")
	})
	addItemFlag(cmd, &chosen, "cancel")
	cmd.Flags().BoolVar(&all, "all", false, "cancel all executions of the job that wait or run")
	cmd.MarkFlagsMutuallyExclusive("all", "item")
	return cmd
}

// cancelAll cancels the open executions of a job. It begins with the newest, so that one which waits does not start in the
// place of one that is cancelled.
func cancelAll(cmd *cobra.Command, c *client.Client, job string) error {
	open, err := c.Executions(cmd.Context(), client.ExecutionQuery{Job: job, State: "queued,running,backoff", NoArchive: true})
	if err != nil {
		return err
	}
	ids := slices.Compact(output.FormatEach(open, func(x api.Execution) string { return fmt.Sprint(x.Group) }))
	if len(ids) == 0 {
		return output.PrintOnSuccess(cmd, nil, "job "+job+" has no waiting or running execution")
	}
	for _, id := range ids {
		err := c.Cancel(cmd.Context(), job, id)
		if code := check.CodeOf(err); code == check.NotFound || code == check.Conflict {
			continue // it has ended meanwhile
		}
		if err := output.PrintOnSuccess(cmd, err, "execution "+id+" is being cancelled"); err != nil {
			return err
		}
	}
	return nil
}
