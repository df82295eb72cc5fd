package statuscmd

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
)

// ProblemCommand returns `orrery problem` with its subcommands.
func ProblemCommand() *cobra.Command {
	return command.Group("problem", "List and acknowledge the problems of members, pauses and the cluster",
		problemListCommand(), problemAcknowledgeCommand())
}

func problemListCommand() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:   "list",
		Short: "List the problems, with their IDs and start times",
		Long: "List the problems that `status` reports, including acknowledged ones, except for jobs that need attention.\n" +
			"For those jobs, run `orrery job list --status attention`.",
		Args: command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		err := output.Show(cmd, out, c.Problems, problemTable)
		if err == nil && out.Format == "table" {
			noteProblemsOfJobs(cmd, c)
		}
		return err
	})
	out.AddTo(cmd, true)
	return cmd
}

// noteProblemsOfJobs points to `job attention` if jobs have problems. `status` counts those problems but `problem list`
// omits them, so the numbers would seem to disagree.
func noteProblemsOfJobs(cmd *cobra.Command, c *client.Client) {
	s, _ := c.Status(cmd.Context()) // the note is only a hint, so errors do not matter
	if s.AllAttention > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s, including %s not listed here: see orrery job attention\n",
			needAttention(s.CountEntries()), printer.Plural(s.AllAttention, "job"))
	}
}

func problemTable(all []api.Finding) printer.Table {
	t := printer.Table{Columns: []string{"ID", "SINCE", "PROBLEM", "KNOWN"}, NoTruncate: true}
	for _, f := range all {
		known := "-"
		if f.Acknowledged != nil {
			known = describe.Acknowledgement(f.Acknowledged)
		}
		t.Add(f.ID, printer.Time(f.Since), f.Text, known)
	}
	return t.WithoutEmpty("KNOWN")
}

func problemAcknowledgeCommand() *cobra.Command {
	var note string
	var span time.Duration
	var withdraw bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "acknowledge ID…",
		Short: "Mark a problem as known",
		Long: "Acknowledge problems from `problem list`. They no longer count in `status`, and are shown with your name\n" +
			"and note. The acknowledgement ends with the problem or after a day, unless you give --for. It also covers\n" +
			"the jobs that `status` shows below the problem. An entry upgraded:JOB cannot come back, and is deleted for good.",
		Example: "  orrery problem acknowledge worker:branch-7 --note 'off at night' --for 2160h",
		Args:    command.CheckArgs(cobra.MinimumNArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, ids []string) (all error) {
		if cmd.Flags().Changed("for") && span <= 0 {
			return exit.Usagef("--for %s: expected a positive duration", span)
		}
		for _, id := range ids {
			f, err := api.Finding{ID: id}, error(nil)
			if withdraw {
				err = c.UnacknowledgeProblem(cmd.Context(), id)
			} else {
				f, err = c.AcknowledgeProblem(cmd.Context(), id, api.Acknowledge{Note: note, For: api.Duration(span)})
			}
			switch {
			case err != nil:
			case !withdraw && f.Acknowledged == nil: // the acknowledgement has ended the problem
				fmt.Fprintln(cmd.OutOrStdout(), printer.Plain(id), "is settled")
			default:
				fmt.Fprintln(cmd.OutOrStdout(), printer.Plain(describeKnown(f)))
			}
			all = errors.Join(all, err)
		}
		return all
	})
	cmd.Flags().StringVar(&note, "note", "", "note for other users, such as a ticket number")
	cmd.Flags().Var((*timeflag.Duration)(&span), "for", "how long the acknowledgement lasts, even if the problem ends and comes back")
	cmd.Flags().BoolVar(&withdraw, "undo", false, "remove the acknowledgement")
	cmd.MarkFlagsMutuallyExclusive("undo", "note")
	cmd.MarkFlagsMutuallyExclusive("undo", "for")
	return cmd
}

// describeKnown says in a line whether a problem is acknowledged.
func describeKnown(f api.Finding) string {
	if f.Acknowledged == nil {
		return f.ID + " is not acknowledged"
	}
	if f.Jobs > 0 {
		return f.ID + ", with " + printer.Plural(f.Jobs, "job") + ": " + describe.Acknowledgement(f.Acknowledged)
	}
	return f.ID + ": " + describe.Acknowledgement(f.Acknowledged)
}

// maxKnownShown is how many acknowledged problems `status` lists, so that its output fits on one screen.
const maxKnownShown = 5

// addFindings adds rows to the table of `status`: where to find the IDs for acknowledging problems, and the problems
// that are acknowledged already.
func addFindings(t *printer.Table, s api.Status) {
	known := slices.DeleteFunc(slices.Clone(s.Findings), func(f api.Finding) bool { return f.Acknowledged == nil })
	if len(known) < len(s.Findings) && s.Leader != "" {
		t.Add("", "to see when each problem began, or to acknowledge one by its ID: orrery problem list")
	}
	for _, f := range known[:min(len(known), maxKnownShown)] {
		t.Add("KNOWN", describeKnown(f))
	}
	if more := len(known) - maxKnownShown; more > 0 {
		t.Add("KNOWN", fmt.Sprintf("%d more: see orrery problem list", more))
	}
}
