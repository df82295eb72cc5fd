package executioncmd

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func logsCommand() *cobra.Command {
	var follow bool
	var attempt int
	cmd := &cobra.Command{
		Use:   "logs JOB | [JOB] ID",
		Short: "Show the output of an execution",
		Long: "Show the output of an execution. JOB alone selects the job's latest execution. Files and pipes get the\n" +
			"exact bytes. On a terminal, colours are shown and other control characters are escaped, as in \\u001b.\n" +
			"If the execution has items, their output is shown in turn, with the item names on stderr.",
	}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "follow the output until the execution ends")
	cmd.Flags().IntVar(&attempt, "attempt", 0, "show only the attempt of this `number`, from 1 (default: the latest)")
	return withExecution(cmd, orItem(cmd, byOutput), func(cmd *cobra.Command, c *client.Client, job, id string) error {
		printer.AllowColours(cmd.OutOrStdout(), cmd.ErrOrStderr())
		switch {
		case cmd.Flags().Changed("attempt") && attempt < 1:
			return exit.Usagef("--attempt %d: expected a number from 1", attempt)
		case !follow, job == unknownJob:
			return showOutput(cmd, c, job, id, attempt)
		case attempt == 0:
			return await.Execution(cmd, c, job, id, false)
		}
		return await.Attempt(cmd, c, job, id, attempt, "", func(o api.OutputEvent) error { return printEvent(cmd, o) })
	})
}

// unknownJob takes the place of the job's name in a request for output, if the execution's record is lost and only its
// ID is known.
const unknownJob = "-"

// byOutput is like [byIDOrLatest], but also accepts the ID of an execution that the cluster has no record of, because
// the archive may still have the output. The job is then [unknownJob].
func byOutput(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	job, id, err = byIDOrLatest(ctx, c, names)
	if check.CodeOf(err) == check.NotFound && !namesOnlyJob(names) {
		return unknownJob, id, nil
	}
	return job, id, err
}

// printEvent writes a piece of a job's output to stdout or to stderr, whichever the job wrote it to.
func printEvent(cmd *cobra.Command, o api.OutputEvent) error {
	w := cmd.OutOrStdout()
	if o.Stream == "stderr" {
		w = cmd.ErrOrStderr()
	}
	_, err := w.Write(o.Bytes())
	return err
}

// showOutput prints the output that an attempt has written so far; attempt 0 means the latest. For an execution with
// items, it prints the output of each item that has had such an attempt, in the order of their IDs.
func showOutput(cmd *cobra.Command, c *client.Client, job, id string, attempt int) error {
	ctx := cmd.Context()
	err := c.Output(ctx, job, id, attempt, cmd.OutOrStdout())
	if check.CodeOf(err) != check.Invalid || !hasItems(ctx, c, job, id) {
		return err
	}
	items, err := c.Items(ctx, id, "")
	if err != nil {
		return err
	}
	items = slices.DeleteFunc(items, func(x api.Execution) bool { return x.Attempt < max(1, attempt) })
	if len(items) == 0 && attempt > 0 {
		return check.Invalidf("--attempt %d: no item has had that many attempts; see orrery execution items %s",
			attempt, id)
	}
	slices.SortFunc(items, lookup.CompareIDs)
	var missing await.OutputGaps
	defer missing.Print(cmd.ErrOrStderr())
	for _, x := range items {
		await.PrintItemHeading(cmd.ErrOrStderr(), x.Item)
		n := cmp.Or(attempt, x.Attempt)
		switch err := c.Output(ctx, job, x.ID, n, cmd.OutOrStdout()); {
		case ctx.Err() == nil && await.LacksOutput(err):
			missing.Add(x, n, err.Error())
		case err != nil:
			return err
		}
	}
	if missing.Count > 0 {
		return exit.With(exit.Failed, errors.New("the output is incomplete"))
	}
	return nil
}
