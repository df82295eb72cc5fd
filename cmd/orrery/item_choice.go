//go:build !wasip1

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/items"
)

// itemsFlag adds --item to a command that acts on items. Commas do not separate names, since items may have them.
func itemsFlag(cmd *cobra.Command, names *[]string, verb string) {
	cmd.Flags().StringArrayVar(names, "item", nil, verb+" only the item or member of this `name`; repeatable")
}

// hasName reports whether an item has a name, or an index such as #3.
func hasName(x api.Execution, name string) bool {
	return x.Item == name || (x.Index != nil && items.IndexName(uint32(*x.Index)) == name)
}

// findUndoneItem returns the only execution of a job that has left an item undone, or else its latest.
func findUndoneItem(ctx context.Context, c *client.Client, job, item string) (id string, err error) {
	ids, err := executionsLacking(ctx, c, job, item)
	switch {
	case err != nil:
		return "", err
	case len(ids) == 0: // the server says what is wrong
		return latestID(ctx, c, job)
	case len(ids) > 1:
		return "", orrery.Invalidf("executions %s have left %q undone: expected one of these IDs; "+
			"to retry it in all: orrery execution retry %s --item NAME", api.ListNames(ids), item, strings.Join(ids, " "))
	}
	return ids[0], nil
}

// executionsLacking returns the executions of a job that need attention, and in which an item is not done.
func executionsLacking(ctx context.Context, c *client.Client, job, item string) (ids []string, err error) {
	problems, err := c.Attention(ctx, job)
	if err != nil {
		return nil, err
	}
	isUndone := func(x api.Execution) bool { return hasName(x, item) && !x.Marked }
	for _, a := range problems {
		if a.Job != job || a.Execution == "" || slices.Contains(ids, a.Execution) {
			continue
		}
		ended, err := c.Items(ctx, a.Execution, "failed,lost,cancelled,skipped")
		if err != nil && orrery.CodeOf(err) != orrery.NotFound {
			return nil, err
		}
		if slices.ContainsFunc(ended, isUndone) {
			ids = append(ids, a.Execution)
		}
	}
	return ids, nil
}

// byOpenItem is byOpen, but with items, JOB alone means its only execution whose items have begun and not ended.
func byOpenItem(chosen *[]string) executionFinder {
	return func(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
		if len(*chosen) == 0 {
			return byOpen(ctx, c, names)
		} else if !namesOnlyJob(names) {
			return byOwnID(ctx, c, names)
		}
		query := client.ExecutionQuery{Job: names[0], State: "queued,running,backoff", NoArchive: true}
		open, err := c.Executions(ctx, query)
		open = slices.DeleteFunc(open, func(x api.Execution) bool { return !x.HasItems() })
		switch {
		case err != nil:
			return "", "", err
		case len(open) == 0:
			return "", "", orrery.Errorf(orrery.NotFound, "job %q has no items in progress", names[0])
		case len(open) > 1:
			return "", "", orrery.Invalidf("executions %s are in progress: expected one of these IDs", listIDs(open))
		}
		return names[0], open[0].ID, nil
	}
}

// waitForChosen is waitForItems for the retry of some items. Those that it has not run do not make it fail.
func waitForChosen(cmd *cobra.Command, c *client.Client, job, id string) error {
	failed := waitForItems(cmd, c, job, id)
	x, _ := c.Execution(cmd.Context(), job, id) // without it, the outcome of the whole counts
	p := x.Progress
	if p == nil || orrery.Reason(x.Reason) != orrery.ReasonIncomplete || p.Total == 0 || p.Succeeded < p.Total {
		return failed
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "execution %s: %s succeeded, but the execution is incomplete\n",
		id, printer.Plural(p.Total, "chosen "+p.Of))
	return nil
}

// printOtherItems explains an execution that has not run some items that are still undone. This is only a hint, so it
// ignores errors.
func printOtherItems(cmd *cobra.Command, c *client.Client, x api.Execution) {
	if p := x.Progress; p == nil || p.Left+p.Awaited+p.Away == 0 {
		return
	}
	if why, err := c.Why(cmd.Context(), x.ID); err == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain(why.Text))
	}
}

// confirmUnstarted asks on a terminal before a whole execution is marked as done whose items have not all started.
func confirmUnstarted(cmd *cobra.Command, c *client.Client, id string, yes bool) error {
	if yes || printer.Terminal(cmd.InOrStdin()) == nil {
		return nil
	}
	ended, _ := c.Items(cmd.Context(), id, "failed,lost,cancelled,skipped") // an older member has no items
	var names []string
	for _, x := range ended {
		if x.Item != "" && x.Attempt == 0 && x.Earlier == "" && !x.Marked && x.Reason != api.ReasonAway {
			names = append(names, api.ShortItem(x.Item))
		}
	}
	if names == nil {
		return nil
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "never started: %s. To run those, mark the others with --item, and then retry.\n",
		printer.Plain(api.ListNames(names)))
	return confirm(cmd, yes, "Mark all as done?")
}

// withoutFollowers drops the jobs whose latest failure only awaits items of an earlier job, and says so. If that would
// leave none it drops none, so that the server names the execution to retry.
func withoutFollowers(cmd *cobra.Command, c *client.Client, names []string) []string {
	if len(names) < 2 {
		return names
	}
	var kept, followers []string
	for _, job := range names {
		failure, _ := latestFailure(cmd.Context(), c, job) // its retry reports the error
		if failure.Progress.OnlyAwaits() && retryWanted(cmd.Context(), c, job).Cure.Execution == "" {
			followers = append(followers, job)
		} else {
			kept = append(kept, job)
		}
	}
	if kept == nil {
		return names
	}
	for _, job := range followers {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s needs no retry: it continues once its items succeed in the job before\n", job)
	}
	return kept
}
