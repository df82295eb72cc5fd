package executioncmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func doneCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "done JOB | [JOB] ID",
		Short: "Mark a failed execution or item as done, and let the chain continue",
		Long: "Record a success in place of an execution that did not succeed, and print the new ID. The command does\n" +
			"not run, but the chain continues. You are warned if the results do not fit a later job, and asked on a\n" +
			"terminal if some items never started. JOB alone is enough if only one execution has unfinished work;\n" +
			"otherwise add --date.\n\n" +
			"If a later job uses a result that the failed attempt wrote, give the correct value with -p, or accept\n" +
			"the written value with --yes.\n\n" +
			"With --item, or an item's ID such as 41.3, only those items are marked; `execution retry` runs the rest.\n" +
			"JOB alone then selects the execution in which the first --item is unfinished.",
		Example: "  orrery execution done 41 -p rows=0\n  orrery execution done invoice --item acme --skip",
	}
	var d doneFlags
	d.results = command.AddValuesFlag(cmd, "result to pass to later jobs")
	addItemFlag(cmd, &d.items, "mark")
	cmd.Flags().BoolVar(&d.skip, "skip", false, "mark the items as skipped; later jobs that follow the items skip them too")
	cmd.Flags().BoolVar(&d.force, "force", false, "do not warn if the results do not fit a later job")
	prompt.AddYesFlag(cmd, &d.yes)
	cmd.Flags().StringVar(&d.date, "date", "", "with JOB alone: select its execution for this date, such as 2027-03-01")
	cmd.MarkFlagsMutuallyExclusive("date", "item")
	return withExecution(cmd, d.find, func(cmd *cobra.Command, c *client.Client, _, id string) error {
		parts, err := d.mark(cmd, c, id)
		if err != nil {
			return err
		}
		fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain(d.describe(id, parts[0])))
		await.ExplainUndoneItems(cmd, c, parts[0])
		return await.ShowRepair(cmd, c, parts[0], false)
	})
}

// doneFlags has the flags of execution done.
type doneFlags struct {
	results          command.Values
	items            []string // the values of --item
	date             string
	skip, force, yes bool
}

// find resolves the arguments of `execution done`. JOB alone means the job's only execution whose work is undone, or
// with --item, the execution that has left the first named item undone.
func (d *doneFlags) find(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	_, invalidDate := schedule.ParseDate(d.date)
	switch {
	case d.date != "" && invalidDate != nil:
		return "", "", exit.Usagef("--date: %v", invalidDate)
	case d.date != "" && !namesOnlyJob(names):
		return "", "", exit.Usagef("--date needs JOB alone, without an ID")
	case !namesOnlyJob(names):
		return byCheckedID(ctx, c, names)
	case len(d.items) > 0:
		id, err = findUndoneItem(ctx, c, names[0], d.items[0])
	default:
		id, err = findUndone(ctx, c, names[0], d.date)
	}
	return names[0], id, err
}

// describe returns the message that confirms what was marked in the execution id. record is the new execution that
// stores the mark.
func (d *doneFlags) describe(id string, record api.Execution) string {
	what, as := nameExecution(id, record), "done"
	if len(d.items) > 0 {
		what = api.ListNames(d.items) + " in " + what
	}
	if d.skip {
		as = "skipped"
	}
	return fmt.Sprintf("marked %s as %s; this is recorded as execution %d", what, as, record.Group)
}

func (d *doneFlags) mark(cmd *cobra.Command, c *client.Client, id string) ([]api.Execution, error) {
	wish := client.Wish{Confirmed: d.yes, Force: d.force}
	if len(d.items) > 0 || strings.Contains(id, ".") {
		request := api.ItemRepair{Items: d.items, Values: api.GivenValues(d.results), Skip: d.skip}
		return await.Checked(cmd, wish, func(wish client.Wish) ([]api.Execution, error) {
			return c.MarkItemsDone(cmd.Context(), id, request, wish)
		})
	}
	if d.skip {
		return nil, exit.Usagef("--skip needs --item; to give up a whole execution, use orrery job dismiss")
	}
	if err := confirmUnstarted(cmd, c, id, d.yes); err != nil {
		return nil, err
	}
	return await.Checked(cmd, wish, func(wish client.Wish) ([]api.Execution, error) {
		return c.MarkDone(cmd.Context(), id, d.results, wish)
	})
}
