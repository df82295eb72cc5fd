//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func executionItemsCommand() *cobra.Command {
	s := outputFlags{withCSV: true}
	var states string
	var wholeRun bool
	cmd := withExecution(&cobra.Command{
		Use:     "items JOB | [JOB] ID",
		Short:   "List the items or members of an execution, failed ones first",
		Long:    "List the items of an execution, or else its members. Failed ones come first. JOB alone selects the job's\nlatest execution.",
		Example: "  orrery execution items invoice\n  orrery execution items 17 --state failed,lost -o csv",
	}, byJob, func(cmd *cobra.Command, c *client.Client, _, id string) error {
		list := c.Items
		if wholeRun {
			list = c.AllItems
		}
		fetch := func(ctx context.Context) ([]api.Execution, error) { return list(ctx, id, states) }
		if !s.isCSV() {
			return show(cmd, s, fetch, func(all []api.Execution) printer.Table {
				return itemTable(all, printer.Terminal(cmd.OutOrStdout()) != nil)
			})
		}
		if s.watch {
			return errWatchedCSV
		}
		items, err := fetch(cmd.Context())
		if err != nil {
			return err
		}
		return s.writeCSV(cmd.OutOrStdout(), items)
	})
	s.addFlags(cmd, true)
	cmd.Flags().BoolVar(&wholeRun, "all", false, "for a repair, also those that were done or skipped before it")
	cmd.Flags().StringVar(
		&states, "state", "", "filter by state, comma-separated: "+strings.Join(executionStates, ", ")+
			", not-started, awaited, away, done",
	)
	return cmd
}

// stateForPeople returns the state of an item in plain words. Pipes get the API's, as in earlier releases.
func stateForPeople(x api.Execution) string {
	switch {
	case x.State == "queued":
		return "waiting"
	case x.Reason == api.ReasonAwaited:
		return "awaited"
	case x.State == "skipped" && !x.Marked:
		return "not started"
	}
	return x.State
}

func itemTable(all []api.Execution, forPeople bool) printer.Table {
	t := printer.Table{
		Columns:  []string{"ID", "ITEM", "STATE", "STARTED", "TOOK", "MEMBER", "ATTEMPT", "WHY", "CPU", "MEMORY"},
		Optional: []string{"ATTEMPT", "STARTED", "MEMORY", "CPU"},
	}
	for _, x := range all {
		why := x.WaitsFor
		if x.Closed() && x.Reason != "" {
			why = x.Ending()
		} else if x.Marked {
			why = "it was marked as done"
		}
		if x.Earlier != "" {
			why = strings.TrimPrefix(why+"; see "+x.Earlier, "; ")
		}
		if forPeople {
			x.State = stateForPeople(x)
		}
		t.Add(
			x.ID, orDash(api.ShortItem(x.Item)), x.State, x.StartedAt, tookCell(x),
			orDash(x.NodeName), x.Attempt, orDash(why), cpuCell(x.Cost), memoryCell(x.Cost),
		)
	}
	return t.WithoutEmpty("ITEM", "WHY", "CPU", "MEMORY")
}

// itemsCell returns the progress of an execution with items for a table: "9/12, 3 failed".
func itemsCell(x api.Execution) string {
	p := x.Progress
	if p == nil {
		return "-"
	}
	cell := fmt.Sprintf("%d/%d", p.Succeeded, p.Total)
	if p.Total == 0 && p.Settled > 0 {
		cell = fmt.Sprintf("%d done", p.Settled)
	}
	add := func(n int, state string) {
		if n > 0 {
			cell += fmt.Sprintf(", %d %s", n, state)
		}
	}
	add(p.Failed, "failed")
	add(p.Left, "left")
	add(p.Awaited, "awaited")
	add(p.Away, "away")
	return cell
}

// withItem is withExecution for a command that --item can point at one item of the execution.
func withItem(cmd *cobra.Command, run func(cmd *cobra.Command, c *client.Client, job, id string) error) *cobra.Command {
	return withExecution(cmd, orItem(cmd, byJob), run)
}

// orItem adds --item to a command, and returns a finder that applies it to the result of another.
func orItem(cmd *cobra.Command, find executionFinder) executionFinder {
	item := cmd.Flags().String("item", "", "select the item of this `name`, of a job with each")
	return func(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
		job, id, err = find(ctx, c, names)
		if err == nil && cmd.Flags().Changed("item") {
			id, err = findItem(ctx, c, id, *item)
		}
		return job, id, err
	}
}

// findItem returns the id of an item of an execution or, if it has only run in an earlier one, its id there.
func findItem(ctx context.Context, c *client.Client, id, name string) (string, error) {
	items, err := c.AllItems(ctx, id, "")
	if err != nil {
		return "", err
	}
	if len(items) == 0 || items[0].Item == "" {
		return "", orrery.Errorf(orrery.NotFound, "execution %s has no items", id)
	}
	var names []string
	for _, x := range items {
		if x.Item == name {
			return cmp.Or(x.Earlier, x.ID), nil
		}
		names = append(names, x.Item)
	}
	if i := slices.IndexFunc(items, func(x api.Execution) bool { return hasName(x, name) }); i >= 0 {
		return cmp.Or(items[i].Earlier, items[i].ID), nil
	}
	advice := "list them with orrery execution items " + id
	if repaired := items[0].Repairs; repaired != "" && items[0].Index == nil { // from an older member
		advice = "it has only those that did not succeed in execution " + repaired
	} else if near := orrery.Nearest(name, names); near != "" {
		advice = "did you mean " + near + "?"
	}
	return "", orrery.Errorf(orrery.NotFound, "execution %s has no item %q; %s", id, name, advice)
}

// hasItems reports whether id is an execution with items. It leaves errors to the request that follows.
func hasItems(ctx context.Context, c *client.Client, job, id string) bool {
	x, _ := c.Execution(ctx, job, id)
	return x.HasItems()
}

// compareIDs orders parts by their execution, and then by their slot.
func compareIDs(x, y api.Execution) int {
	return cmp.Or(cmp.Compare(x.Group, y.Group), cmp.Compare(len(x.ID), len(y.ID)), cmp.Compare(x.ID, y.ID))
}

func printItemHeading(w io.Writer, item string) {
	fmt.Fprintf(w, "for %s:\n", printer.Plain(api.ShortItem(item)))
}

const (
	progressLogInterval = 5 * time.Second // between lines of progress, without a terminal
	progressBarWidth    = 24              // characters; the counts follow in the same line
)

// waitForItems shows the progress of an execution with items until it ends, and names the first items that fail. Their
// outputs would scroll the failures away, so they are left to execution logs.
func waitForItems(cmd *cobra.Command, c *client.Client, job, id string) error {
	ctx, stderr := cmd.Context(), cmd.ErrOrStderr()
	bar, named := printer.NewProgress(stderr, progressLogInterval), map[string]bool{}
	defer bar.Hide()
	for {
		x, err := c.Execution(ctx, job, id)
		if err != nil {
			bar.Hide()
			return explainWaitError(cmd, c, job, id, err)
		}
		p := cmp.Or(x.Progress, &api.Progress{}) // a restore may have taken it back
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
			printOtherItems(cmd, c, x)
			end, err := c.Wait(ctx, job, id)
			if err != nil {
				return explainWaitError(cmd, c, job, id, err)
			}
			return reportOutcome(cmd, end)
		case x.WaitsFor != "":
			bar.Printf("%s; %s", p.Text, printer.Plain(x.WaitsFor))
		case printer.Terminal(stderr) != nil:
			done := progressBarWidth * p.Ended() / max(p.Total, 1)
			bar.Printf("%s%s %s", strings.Repeat("█", done), strings.Repeat("░", progressBarWidth-done), p.Text)
		default:
			bar.Printf("%s", p.Text)
		}
		select {
		case <-ctx.Done(): // the next request fails
		case <-time.After(pollInterval):
		}
	}
}
