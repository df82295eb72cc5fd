//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func jobAttentionCommand() *cobra.Command {
	var s outputFlags
	cmd := withClient(&cobra.Command{
		Use:   "attention [NAME]",
		Short: "List the work that is not done, and other problems of jobs",
		Long: "List each reason why a job needs attention, with its cause and its cure. An execution for its own date\n" +
			"or with its own values has its own row, until it has succeeded or is dismissed. Without NAME, each job\n" +
			"shows its latest 20 executions at most.",
		Example:           "  orrery job attention\n  orrery job attention invoice -o json",
		Args:              checkArgs(cobra.MaximumNArgs(1)),
		ValidArgsFunction: completeFirst(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		list := func(ctx context.Context) ([]api.Attention, error) { return c.Attention(ctx, strings.Join(names, "")) }
		return show(cmd, s, list, attentionTable)
	})
	s.addFlags(cmd, true)
	return cmd
}

func attentionTable(all []api.Attention) printer.Table {
	t := printer.Table{Columns: []string{"JOB", "KIND", "SINCE", "EXECUTION", "CAUSE", "CURE", "KNOWN"}}
	for _, a := range all {
		known := "-"
		if a.Acknowledged != nil {
			known = describeAcknowledgement(a.Acknowledged)
		}
		t.Add(a.Job, a.Kind, a.Since, orDash(cmp.Or(a.Execution, a.Behind)), causeWithMore(a), a.Cure.String(), known)
	}
	return t.WithoutEmpty("KNOWN")
}

// causeWithMore returns the cause of an entry, and how many others of its job are not shown.
func causeWithMore(a api.Attention) string {
	if a.More == 0 {
		return a.Cause
	}
	return fmt.Sprintf("%s (and %d more)", a.Cause, a.More)
}

func jobDismissCommand() *cobra.Command {
	var request api.Dismiss
	var all bool
	cmd := eachJobCommand(&cobra.Command{
		Use:   "dismiss NAME…",
		Short: "Let work go that is no longer needed",
		Long: "Say that an execution which failed, was missed or is late need not be done. It no longer needs\n" +
			"attention, nor do the jobs that are stranded behind it. Nothing runs, and it can still be retried. If\n" +
			"the work was done by hand and its chain should continue, use `execution done` instead.\n\n" +
			"If the job has left several executions undone, choose with --execution, --date or --all.",
		Example: "  orrery job dismiss invoice --execution 41 --note 'the account is closed'",
	}, func(cmd *cobra.Command, c *client.Client, name string) error {
		before, err := c.Attention(cmd.Context(), name)
		if err != nil {
			return err
		}
		if n := countUndone(before, name); n > 1 && !all && request.Execution == "" && request.Date == "" {
			return orrery.Invalidf("%d runs are not done: expected --execution, --date or --all; see orrery job attention %s",
				n, name)
		}
		left, err := c.Dismiss(cmd.Context(), name, request)
		if err != nil {
			return err
		}
		had, has := countUndone(before, name), countUndone(left, name)
		fmt.Fprintf(cmd.OutOrStdout(), "%s: dismissed %d; %s left undone\n", name, max(1, had-has), printer.Plural(has, "run"))
		return nil
	})
	cmd.Flags().StringVar(&request.Execution, "execution", "", "only the work of this `ID`")
	cmd.Flags().StringVar(&request.Date, "date", "", "only the work for this date, such as 2027-03-01")
	cmd.Flags().BoolVar(&all, "all", false, "all undone work of the job")
	cmd.Flags().StringVar(&request.Note, "note", "", "the reason, for the audit log")
	cmd.MarkFlagsMutuallyExclusive("all", "execution")
	cmd.MarkFlagsMutuallyExclusive("all", "date")
	return cmd
}

// countUndone returns for how many runs of a job the entries stand.
func countUndone(all []api.Attention, job string) (n int) {
	for _, a := range all {
		if a.Job == job && a.Dismissible && (a.Owed || a.Execution != "") {
			n += max(1, a.Bookings)
		}
	}
	return n
}

// retryUndone retries every execution of some jobs that is listed with the cure of a retry, oldest first. It leaves out
// those with a caution, as they may have done their work.
func (r *retryFlags) retryUndone(cmd *cobra.Command, c *client.Client, jobs []string) error {
	var ids []string
	for _, job := range jobs {
		all, err := c.Attention(cmd.Context(), job)
		if err != nil {
			return err
		}
		slices.SortStableFunc(all, func(a, b api.Attention) int { return a.Since.Compare(b.Since) })
		for _, a := range all {
			switch {
			case a.Job != job, !a.Dismissible, slices.Contains(ids, a.Cure.Execution):
			case a.Cure.Action == api.CureRetry && a.Cure.Job == job && a.Cure.Advice == "":
				ids = append(ids, a.Cure.Execution)
			case a.Cure.Action == api.CureRetry && a.Cure.Job != job && slices.Contains(jobs, a.Cure.Job):
				fmt.Fprintf(cmd.ErrOrStderr(), "%s continues after the retry of execution %s of %s\n",
					job, a.Cure.Execution, a.Cure.Job)
			default:
				fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain("not retried: "+job+", "+a.Cause+"; "+a.Cure.String()))
			}
		}
	}
	if len(ids) == 0 && len(jobs) > 0 {
		return orrery.Errorf(orrery.Conflict, "nothing was retried; see orrery job attention")
	}
	return retryEach(cmd, c, ids, r.wait, func(id string) ([]api.Execution, error) {
		return c.Retry(cmd.Context(), id, nil)
	})
}

// checkStillWanted refuses to choose a failure that attention does not offer for a retry, if that is because its work
// needs none. Failed bookings are offered only together.
func checkStillWanted(failure api.Execution) error {
	var state string
	switch {
	case failure.Dismissed:
		state = "was dismissed"
	case failure.Progress.OnlyAwaits(): // the server names the execution to retry
		return nil
	case failure.Owed && failure.Booking == "":
		state = "is done or under way"
	default:
		return nil
	}
	return orrery.Errorf(orrery.Conflict,
		"job %q has nothing to retry: the work of its latest failure %s; to run it anyway, use orrery execution retry %d",
		failure.JobName, state, failure.Group)
}
