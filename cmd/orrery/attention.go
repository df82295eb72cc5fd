//go:build !wasip1

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/attention"
)

func jobAcknowledgeCommand() *cobra.Command {
	var note string
	span := attention.AcknowledgedFor
	var withdraw bool
	cmd := eachJobCommand(&cobra.Command{
		Use:   "acknowledge NAME…",
		Short: "Say that somebody knows of a job's problems",
		Long: "Acknowledge what a job needs attention for. It then no longer counts in `status` and in alerts, and is\n" +
			"shown with your name and note. That ends when the problem is cured, and a new problem is shown at once.\n" +
			"One that continues, and work that is still owed, is shown again after a day.\n\n" +
			"With --for, it covers all problems of the same kinds for that long, even if the job succeeds in between.\n" +
			"Nothing changes about what runs. To let work go for good, use `job dismiss`.",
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
		request.Lasting = cmd.Flags().Changed("for") && !request.IsLasting() // older members refuse the field
		all, err := c.Acknowledge(cmd.Context(), name, request)
		if request.Lasting && orrery.CodeOf(err) == orrery.Invalid {
			request.Lasting = false
			all, err = c.Acknowledge(cmd.Context(), name, request)
		}
		for _, a := range all {
			if a.Acknowledged != nil {
				fmt.Fprintln(cmd.OutOrStdout(), printer.Plain(describeAcknowledged(a)))
			}
		}
		return err
	})
	cmd.Flags().StringVar(&note, "note", "", "what the others should know, such as a ticket")
	cmd.Flags().Var((*daysFlag)(&span), "for", "how long it lasts, even if the job succeeds")
	cmd.Flags().BoolVar(&withdraw, "undo", false, "remove the acknowledgement")
	cmd.MarkFlagsMutuallyExclusive("undo", "note")
	cmd.MarkFlagsMutuallyExclusive("undo", "for")
	return cmd
}

// describeAcknowledged returns a line about a problem that has been acknowledged.
func describeAcknowledged(a api.Attention) string {
	what := a.Kind
	if a.Owed && a.Execution != "" {
		what += ", execution " + a.Execution
	}
	return fmt.Sprintf("%s (%s): %s", a.Job, what, describeAcknowledgement(a.Acknowledged))
}

func describeAcknowledgement(a *api.Acknowledgement) string {
	until := printer.Time(a.Until)
	if a.Until.Before(time.Now()) {
		until = "it happens again"
	}
	return strings.TrimSuffix(fmt.Sprintf("acknowledged by %s until %s: %s", a.By, until, a.Note), ": ")
}

// attentionByJob returns each job's most urgent reason; an acknowledged one only if it has no other. It is empty if
// the member runs an older release.
func attentionByJob(ctx context.Context, c *client.Client) map[string]api.Attention {
	all, _ := c.Attention(ctx, "")
	byJob := map[string]api.Attention{}
	for _, a := range all {
		switch first, has := byJob[a.Job]; {
		case !has, first.Acknowledged != nil && a.Acknowledged == nil:
			byJob[a.Job] = a
		case a.Kind == first.Kind:
			first.More += 1 + a.More
			byJob[a.Job] = first
		}
	}
	return byJob
}

// withAttention shows in a table of jobs why each needs attention: as its status, and in two more columns.
func withAttention(t printer.Table, byJob map[string]api.Attention) printer.Table {
	status := slices.Index(t.Columns, "STATUS")
	t.Columns = append(t.Columns, "CAUSE", "CURE")
	t.Optional = append(t.Optional, "EXECUTOR", "SUCCEEDED", "FAILED")
	for i, row := range t.Rows {
		cause, cure := "-", "-"
		if a, has := byJob[row[0]]; has {
			cure = a.Cure.String()
			row[status] = a.Kind
			cause = causeWithMore(a)
			if a.Acknowledged != nil {
				cure = describeAcknowledgement(a.Acknowledged)
			}
		}
		t.Rows[i] = append(row, cause, cure)
	}
	return t.WithoutEmpty("CAUSE", "CURE")
}

// retryWanted returns the most urgent reason for attention that a retry of the job cures, or the zero value. Its
// More counts the other runs that the job has left undone.
func retryWanted(ctx context.Context, c *client.Client, job string) api.Attention {
	all, _ := c.Attention(ctx, job) // an older release cannot tell
	return retryAmong(all, job)
}

// retryAmong is retryWanted for a list that was read already.
func retryAmong(all []api.Attention, job string) (a api.Attention) {
	for _, a := range all {
		if a.Cure.Action == api.CureRetry && a.Cure.Job == job {
			a.More = max(0, countUndone(all, job)-1)
			return a
		}
	}
	return a
}

// problemsNamed is how many of a job's problems a warning names: enough for "late" and "stranded" together.
const problemsNamed = 2

// warnOfProblems prints the most urgent of a job's own problems with their cures, and reports whether it has any.
func warnOfProblems(cmd *cobra.Command, all []api.Attention, job string) bool {
	own := slices.DeleteFunc(slices.Clone(all), func(a api.Attention) bool { return a.Job != job })
	for _, a := range own[:min(len(own), problemsNamed)] {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s needs attention (%s): %s; cure: %s\n",
			job, a.Kind, printer.Plain(a.Cause), printer.Plain(a.Cure.String()))
	}
	if more := len(own) - problemsNamed; more > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "and %d more: see orrery job attention %s\n", more, job)
	}
	return len(own) > 0
}

// warnOfUnexplained warns of the problems of a job that the explanation of its latest execution would hide.
func warnOfUnexplained(cmd *cobra.Command, c *client.Client, job string, why api.Why) {
	all, _ := c.Attention(cmd.Context(), job) // an older release cannot tell
	explained, _, _ := strings.Cut(why.Execution, ".")
	others := slices.DeleteFunc(all, func(a api.Attention) bool { return explained != "" && a.Execution == explained })
	warnOfProblems(cmd, others, job)
}

// warnOfStoppedChains warns that a new execution does not continue a chain that has stopped at its job, or before it.
func warnOfStoppedChains(cmd *cobra.Command, c *client.Client, job string) {
	all, _ := c.Attention(cmd.Context(), job) // an older release cannot tell
	before := slices.DeleteFunc(slices.Clone(all), func(a api.Attention) bool { return a.Cure.Job == job })
	if warnOfProblems(cmd, before, job) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: this execution begins a new chain, and does not continue that one")
	}
	if a := retryAmong(all, job); len(a.Joins) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: this run begins a chain of its own, and does not start %s: to continue the chain that has stopped, run %s\n",
			printer.Plain(strings.Join(a.Joins, ", ")), a.Cure.Command)
	}
}
