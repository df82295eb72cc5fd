package executioncmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/items"
)

func itemsCommand() *cobra.Command {
	out := output.Flags{WithCSV: true}
	var states string
	var wholeRun bool
	cmd := withExecution(&cobra.Command{
		Use:   "items JOB | [JOB] ID",
		Short: "List the items or members of an execution, failed ones first",
		Long: "List an execution's items or, if it has none, its members, failures first. JOB alone selects the job's\n" +
			"latest execution. Other commands take an item's name or position, as in --item acme or --item '#3'.",
		Example: "  orrery execution items invoice\n  orrery execution items 17 --state failed,lost -o csv",
	}, byIDOrLatest, func(cmd *cobra.Command, c *client.Client, _, id string) error {
		list := c.Items
		if wholeRun {
			list = c.AllItems
		}
		fetch := func(ctx context.Context) ([]api.Execution, error) { return list(ctx, id, states) }
		if !out.IsCSV() {
			return output.Show(cmd, out, fetch, func(all []api.Execution) printer.Table {
				return itemTable(all)
			})
		}
		if out.Watch {
			return errWatchedCSV
		}
		items, err := fetch(cmd.Context())
		if err != nil {
			return err
		}
		return out.WriteCSV(cmd.OutOrStdout(), items)
	})
	out.AddTo(cmd, true)
	cmd.Flags().BoolVar(&wholeRun, "all", false, "for a repair, also list the items that were already done or skipped")
	cmd.Flags().StringVar(
		&states, "state", "", "filter by state, comma-separated: "+strings.Join(complete.ExecutionStates, ", ")+
			", not-started, awaited, away, done",
	)
	return cmd
}

// stateForPeople returns the state of an item in plain words for a terminal, such as "waiting" for "queued". Pipes get
// the API's names of states, which scripts rely on.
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

// itemTable lists items. For people, it shows each item's position in place of its ID: the position stays the same in
// every repair, whereas 41.3 may become 42.0.
func itemTable(all []api.Execution) printer.Table {
	t := printer.Table{
		Columns:  []string{"ID", "ITEM", "STATE", "STARTED", "TOOK", "MEMBER", "ATTEMPT", "WHY", "CPU", "MEMORY", "VALUES"},
		Optional: []string{"ATTEMPT", "STARTED", "MEMORY", "CPU"},
	}
	byPosition := len(all) > 0 && all[0].Index != nil
	if byPosition {
		t.Columns[0] = "POSITION"
	}
	for _, x := range all {
		if byPosition && x.Index != nil {
			x.ID = items.IndexName(uint32(*x.Index))
			x.Earlier, _, _ = strings.Cut(x.Earlier, ".")
		}
		why := x.WaitsFor
		if x.Closed() && x.Reason != "" {
			why = x.Ending()
		} else if x.Marked {
			why = "it was marked as done"
		}
		if x.Earlier != "" {
			why = strings.TrimPrefix(why+"; see "+x.Earlier, "; ")
		}
		x.State = stateForPeople(x)
		t.Add(
			x.ID, output.OrDash(api.ShortItem(x.Item)), x.State, x.StartedAt, tookCell(x),
			output.OrDash(x.NodeName), x.Attempt, output.OrDash(why), cpuCell(x.Cost), memoryCell(x.Cost),
			output.OrDash(api.DescribeValues(x.Values)),
		)
	}
	return t.WithoutEmpty("ITEM", "WHY", "CPU", "MEMORY", "VALUES")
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

// withItem sets up a command that takes one execution, as [withExecution] does, and adds --item to select a single item
// of that execution.
func withItem(cmd *cobra.Command, run func(cmd *cobra.Command, c *client.Client, job, id string) error) *cobra.Command {
	return withExecution(cmd, orItem(cmd, byIDOrLatest), run)
}

// orItem adds --item to cmd, and wraps find. If the flag is given, the returned finder yields the ID of the named item
// instead of the ID of the whole execution.
func orItem(cmd *cobra.Command, find executionFinder) executionFinder {
	item := cmd.Flags().String("item", "", "select the item of this `name`, for a job with items (each)")
	return func(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
		job, id, err = find(ctx, c, names)
		if err == nil && cmd.Flags().Changed("item") {
			id, err = findItem(ctx, c, id, *item)
		}
		return job, id, err
	}
}

// findItem returns the ID of the named item in the execution id. If the execution is a retry that did not run the item
// again, it returns the item's ID in the earlier execution that did run it.
func findItem(ctx context.Context, c *client.Client, id, name string) (string, error) {
	items, err := c.AllItems(ctx, id, "")
	if err != nil {
		return "", err
	}
	if len(items) == 0 || items[0].Item == "" {
		return "", check.Errorf(check.NotFound, "execution %s has no items", id)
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
	if near := check.Nearest(name, names); near != "" {
		advice = "did you mean " + near + "?"
	}
	return "", check.Errorf(check.NotFound, "execution %s has no item %q; %s", id, name, advice)
}

// hasItems reports whether the execution id has items. It returns false if the execution cannot be read, and leaves
// that error to the caller's other requests.
func hasItems(ctx context.Context, c *client.Client, job, id string) bool {
	x, _ := c.Execution(ctx, job, id)
	return x.HasItems()
}
