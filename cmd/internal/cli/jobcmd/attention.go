package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func acknowledgeCommand() *cobra.Command {
	var note string
	span := attention.AcknowledgedFor
	var withdraw bool
	cmd := verbs.ForEachJob(&cobra.Command{
		Use:   "acknowledge NAME…",
		Short: "Silence a job's known problems in status and alerts",
		Long: "Acknowledge a job's problems. They are shown with your name and note, and no longer count in `status`\n" +
			"and alerts. New problems still count. A problem that continues, or work that is still owed, counts again\n" +
			"after a day.\n\n" +
			"--for silences all problems of the same kinds for that long, even if the job succeeds in between. The\n" +
			"job runs as usual. To give up unfinished work for good, use `job dismiss`.",
		Example: "  orrery job acknowledge price-feed --note 'the supplier is down, ticket 4711' --for 72h",
	}, func(cmd *cobra.Command, c *client.Client, name string) error {
		if withdraw {
			err := c.Unacknowledge(cmd.Context(), name)
			if err == nil {
				fmt.Fprintln(cmd.OutOrStdout(), name, "is not acknowledged")
			}
			return err
		}
		request := api.Acknowledge{Note: note, For: api.Duration(span)}
		// An explicit --for makes the acknowledgement outlast a success of the job.
		request.Lasting = cmd.Flags().Changed("for")
		all, err := c.Acknowledge(cmd.Context(), name, request)
		for _, a := range all {
			if a.Acknowledged != nil {
				fmt.Fprintln(cmd.OutOrStdout(), printer.Plain(describe.AcknowledgedProblem(a)))
			}
			if a.Acknowledged != nil && !a.Owed && cmd.Flags().Changed("for") {
				fmt.Fprintln(cmd.ErrOrStderr(), "note: no work is owed, so after that time the problem is reported "+
					"only if it continues or happens again")
			}
		}
		return err
	})
	cmd.Flags().StringVar(&note, "note", "", "note for your colleagues, such as a ticket number")
	cmd.Flags().Var((*timeflag.Duration)(&span), "for", "how long the acknowledgement lasts, even if the job succeeds")
	cmd.Flags().BoolVar(&withdraw, "undo", false, "remove the acknowledgement")
	cmd.MarkFlagsMutuallyExclusive("undo", "note")
	cmd.MarkFlagsMutuallyExclusive("undo", "for")
	return cmd
}

func attentionCommand() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:   "attention [NAME]",
		Short: "List unfinished work and other problems of jobs",
		Long: "List why jobs need attention, with the cause and the fix. Work that no later execution makes up for,\n" +
			"such as one customer's invoice, has its own row until it succeeds or is dismissed. Without NAME, at most\n" +
			"the latest 20 executions of each job are listed.",
		Example:           "  orrery job attention\n  orrery job attention invoice -o json",
		Args:              command.CheckArgs(cobra.MaximumNArgs(1)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		list := func(ctx context.Context) ([]api.Attention, error) { return c.Attention(ctx, strings.Join(names, "")) }
		return output.Show(cmd, out, list, attentionTable)
	})
	out.AddTo(cmd, true)
	return cmd
}

func attentionTable(all []api.Attention) printer.Table {
	t := printer.Table{Columns: []string{"JOB", "KIND", "SINCE", "EXECUTION", "CAUSE", "CURE", "KNOWN"}}
	for _, a := range all {
		known := "-"
		if a.Acknowledged != nil {
			known = describe.Acknowledgement(a.Acknowledged)
		}
		t.Add(
			a.Job,
			a.Kind,
			a.Since,
			output.OrDash(cmp.Or(a.Execution, a.Behind)),
			causeWithMore(a),
			a.Cure.String(),
			known,
		)
	}
	return t.WithoutEmpty("KNOWN")
}

// causeWithMore returns the cause of an entry in the attention list, followed by "(and N more)" if the job has further
// entries that are not shown.
func causeWithMore(a api.Attention) string {
	if a.More == 0 {
		return a.Cause
	}
	return fmt.Sprintf("%s (and %d more)", a.Cause, a.More)
}

func dismissCommand() *cobra.Command {
	var request api.Dismiss
	var all bool
	cmd := verbs.ForEachJob(&cobra.Command{
		Use:   "dismiss NAME…",
		Short: "Give up unfinished work that is no longer needed",
		Long: "Declare that a failed, missed or late execution is no longer needed. The execution and the jobs stranded\n" +
			"behind it stop needing attention. Nothing runs, and you can still retry it. If you did the work by hand\n" +
			"and the chain should continue, use `execution done` instead.\n\n" +
			"If several executions have unfinished work, choose with --execution, --date or --all.",
		Example: "  orrery job dismiss invoice --execution 41 --note 'the account is closed'",
	}, func(cmd *cobra.Command, c *client.Client, name string) error {
		before, err := c.Attention(cmd.Context(), name)
		if err != nil {
			return err
		}
		if n := describe.CountUndone(before, name); n > 1 && !all && request.Execution == "" && request.Date == "" {
			return check.Invalidf("%d executions have unfinished work: expected --execution, --date or --all; "+
				"see orrery job attention %s",
				n, name)
		}
		left, err := c.Dismiss(cmd.Context(), name, request)
		if err != nil {
			return err
		}
		had, has := describe.CountUndone(before, name), describe.CountUndone(left, name)
		fmt.Fprintf(cmd.OutOrStdout(), "%s: dismissed %d; %s left undone\n", name, max(1, had-has), printer.Plural(has, "run"))
		return nil
	})
	cmd.Flags().StringVar(&request.Execution, "execution", "", "dismiss only the execution with this `ID`")
	cmd.Flags().StringVar(&request.Date, "date", "", "dismiss only the work for this date, such as 2027-03-01")
	cmd.Flags().BoolVar(&all, "all", false, "dismiss all unfinished work of the job")
	cmd.Flags().StringVar(&request.Note, "note", "", "the reason, for the audit log")
	cmd.MarkFlagsMutuallyExclusive("all", "execution")
	cmd.MarkFlagsMutuallyExclusive("all", "date")
	return cmd
}
