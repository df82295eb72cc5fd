package executioncmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
)

// Command returns `orrery execution` with its subcommands.
func Command() *cobra.Command {
	return command.Group("execution", "Inspect, approve, cancel, release and repair executions",
		listCommand(), getCommand(), itemsCommand(), whyCommand(),
		logsCommand(), cancelCommand(), waitCommand(),
		releaseCommand(), retryCommand(), redoCommand(), doneCommand(),
		approveCommand(), rejectCommand(), unrecordedCommand())
}

func getCommand() *cobra.Command {
	var out output.Flags
	cmd := withItem(&cobra.Command{
		Use:   "get JOB | [JOB] ID",
		Short: "Show an execution",
		Long: "Show an execution. JOB alone selects the job's latest execution. If it has several items or members,\n" +
			"show the progress and the first failures; `execution items` lists them all.",
	}, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		return output.Show(cmd, out,
			func(ctx context.Context) (api.Execution, error) { return c.Execution(ctx, job, id) },
			func(x api.Execution) printer.Table {
				return executionTable([]api.Execution{x})
			})
	})
	out.AddTo(cmd, true)
	out.SetDefaultFormat(cmd, "yaml")
	return cmd
}

func whyCommand() *cobra.Command {
	var out output.Flags
	var due string
	var findChosen executionFinder
	cmd := connect.WithClient(&cobra.Command{
		Use:   "why ID | JOB [ID | --due TIME]",
		Short: "Explain why a job did not run, is waiting, ran late or failed",
		Long: "Explain why an execution is waiting, was skipped, ran late or failed, or what happened to a due time,\n" +
			"even if nothing ran. JOB alone selects the job's latest due time, or its latest execution if it was\n" +
			"never due. A number alone is an execution ID.",
		Example: "  orrery execution why 17\n" +
			"  orrery execution why backup\n" +
			"  orrery execution why backup --due 02:30\n" +
			"  orrery execution why backup --due '2027-01-31 02:30'",
		Args:              command.CheckArgs(cobra.RangeArgs(1, 2)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if len(names) == 2 && cmd.Flags().Changed("due") {
			return exit.Usagef("expected an ID or --due TIME, not both")
		}
		if cmd.Flags().Changed("item") {
			job, id, err := findChosen(cmd.Context(), c, names)
			if err != nil {
				return err
			}
			names = []string{job, id}
		}
		times := timeflag.InJobZone(cmd, c, names[0])
		times.IsDue = true
		due, err := times.Normalize("due", due)
		if err != nil {
			return err
		}
		return output.Show(cmd, out, func(ctx context.Context) (api.Why, error) {
			if len(names) == 2 || (due == "" && !namesOnlyJob(names)) {
				return lookup.ExplainExecution(ctx, c, names)
			}
			why, err := c.WhyDue(ctx, names[0], due)
			if due == "" && out.Format == "table" {
				warnOfUnexplained(cmd, c, names[0], why)
			}
			return why, err
		}, whyTable)
	})
	out.AddTo(cmd, false)
	cmd.Flags().StringVar(&due, "due", "",
		"explain this due time; 02:30 means the most recent 02:30, and 02:30Z the same in UTC"+timeflag.ZoneHelp("the job's zone"))
	findChosen = orItem(cmd, byIDOrLatest)
	cmd.MarkFlagsMutuallyExclusive("due", "item")
	return cmd
}

func whyTable(why api.Why) printer.Table {
	t := printer.Table{Columns: []string{"WHY"}, NoTruncate: true}
	why.Text = withShownTimes(why)
	for _, line := range explain.Lines(why) {
		t.Add(line)
	}
	return t
}

func waitCommand() *cobra.Command {
	return withExecution(&cobra.Command{
		Use:   "wait JOB | [JOB] ID",
		Short: "Wait until an execution ends",
		Long:  "Wait until an execution ends, and exit with 1 if it failed. JOB alone selects the job's latest execution.",
	}, byIDOrLatest, await.End)
}

// withShownTimes returns the text of an explanation, with the times in it converted to the zone that the terminal
// shows.
func withShownTimes(why api.Why) string {
	if len(why.Sentences) == 0 || printer.Zone() == time.UTC {
		return why.Text
	}
	sentences := make([]string, len(why.Sentences))
	for i, pieces := range why.Sentences {
		for _, piece := range pieces {
			if !piece.At.IsZero() {
				piece.Text = printer.Time(piece.At)
			}
			sentences[i] += piece.Text
		}
	}
	return strings.Join(sentences, " ")
}

func releaseCommand() *cobra.Command {
	var wait bool
	cmd := withExecution(&cobra.Command{
		Use:   "release JOB | [JOB] ID",
		Short: "Start an execution that waits for other jobs or a pause",
		Long: "Start an execution that is waiting for the jobs in wait_for, for a pause to end or for its job to be\n" +
			"enabled. The execution keeps its date, so that date does not run twice. Overlap, resources and any later\n" +
			"pause still apply.\n\n" +
			"JOB alone is enough if only one of its executions is waiting for these reasons.",
	}, byIDOrReleasable, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		if _, err := c.Release(cmd.Context(), id); err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "released execution %s of %s\n", id, job)
		return await.ShowStarted(cmd, c, job, id, wait)
	})
	cmd.Flags().BoolVar(&wait, "wait", false, "wait for the execution to end, and show its output")
	return cmd
}
