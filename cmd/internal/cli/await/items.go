package await

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// PrintItemHeading prints the line that precedes the output of an item.
func PrintItemHeading(w io.Writer, item string) {
	fmt.Fprintf(w, "for %s:\n", printer.Plain(api.ShortItem(item)))
}

const (
	progressLogInterval = 5 * time.Second // the time between two lines of progress if stderr is not a terminal
	progressBarWidth    = 24              // in characters; it leaves room for the counts in the same line
)

// Items shows the progress of an execution with items until it ends, and names the first items that fail. It returns an
// error if the execution did not succeed. The items' output is not shown, because it would scroll the failures away.
func Items(cmd *cobra.Command, c *client.Client, job, id string) error {
	ctx, stderr := cmd.Context(), cmd.ErrOrStderr()
	bar, named := printer.NewProgress(stderr, progressLogInterval), map[string]bool{}
	defer bar.Hide()
	for {
		x, err := c.Execution(ctx, job, id)
		if err != nil {
			bar.Hide()
			return ExplainError(cmd, c, job, id, err)
		}
		// Progress can be nil if the cluster was meanwhile restored to a state in which the items had not begun.
		p := cmp.Or(x.Progress, &api.Progress{})
		for _, f := range p.Failures {
			if !named[f.ID] {
				named[f.ID] = true
				bar.Hide()
				fmt.Fprintln(stderr, printer.Plain(fmt.Sprintf("%s %s (%s) failed: %s", p.Of, f.Name, f.ID, f.Ending)))
			}
		}
		switch {
		case x.Closed():
			bar.Hide()
			ExplainUndoneItems(cmd, c, x)
			end, err := c.Wait(ctx, job, id)
			if err != nil {
				return ExplainError(cmd, c, job, id, err)
			}
			return ReportOutcome(cmd, end)
		case x.WaitsFor != "":
			bar.Printf("%s; %s", p.Text, printer.Plain(x.WaitsFor))
		case printer.Terminal(stderr) != nil:
			done := progressBarWidth * p.Ended() / max(p.Total, 1)
			bar.Printf("%s%s %s", strings.Repeat("█", done), strings.Repeat("░", progressBarWidth-done), p.Text)
		default:
			bar.Printf("%s", p.Text)
		}
		select {
		case <-ctx.Done(): // the next request then fails, and reports the interruption
		case <-time.After(PollInterval):
		}
	}
}

// waitForChosen is like [Items], for a retry of the items that --item selects. It returns nil if all selected items
// succeed, even if the execution counts as incomplete because other items are still undone.
func waitForChosen(cmd *cobra.Command, c *client.Client, job, id string) error {
	failed := Items(cmd, c, job, id)
	x, _ := c.Execution(cmd.Context(), job, id) // if this fails, the outcome of the whole execution counts
	p := x.Progress
	if p == nil || execution.Reason(x.Reason) != execution.ReasonIncomplete || p.Total == 0 || p.Succeeded < p.Total {
		return failed
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "execution %s: %s succeeded, but the execution is incomplete\n",
		id, printer.Plural(p.Total, "chosen "+p.Of))
	return nil
}

// ExplainUndoneItems prints the cluster's explanation of x on stderr, if x did not run some items that are still
// undone. This is only a hint, so it ignores errors.
func ExplainUndoneItems(cmd *cobra.Command, c *client.Client, x api.Execution) {
	if p := x.Progress; p == nil || p.Left+p.Awaited+p.Away == 0 {
		return
	}
	if why, err := c.Why(cmd.Context(), x.ID); err == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain(why.Text))
	}
}
