package executioncmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/items"
)

// addItemFlag adds the repeatable flag --item, whose help begins with verb. A value is not split at commas, since the
// name of an item may contain them.
func addItemFlag(cmd *cobra.Command, names *[]string, verb string) {
	cmd.Flags().StringArrayVar(names, "item", nil, verb+" only the item or member of this `name`; repeatable")
}

// hasName reports whether name refers to the item x, either by the item's name or by its index, as in "#3".
func hasName(x api.Execution, name string) bool {
	return x.Item == name || (x.Index != nil && items.IndexName(uint32(*x.Index)) == name)
}

// findUndoneItem returns the ID of the job's execution that has left the item undone. It fails if there are several,
// and returns the job's latest execution if there is none.
func findUndoneItem(ctx context.Context, c *client.Client, job, item string) (id string, err error) {
	ids, err := executionsLacking(ctx, c, job, item)
	switch {
	case err != nil:
		return "", err
	case len(ids) == 0: // the caller's request will get the member's explanation of what is wrong
		return latestID(ctx, c, job)
	case len(ids) > 1:
		return "", check.Invalidf("in executions %s, the item %q has not succeeded: expected one of these IDs; "+
			"to retry the item in all of them, run orrery execution retry %s --item NAME",
			api.ListNames(ids), item, strings.Join(ids, " "))
	}
	return ids[0], nil
}

// executionsLacking returns the IDs of the job's executions that are on the attention list, and in which the item has
// ended without success and was not marked as done.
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
		if err != nil && check.CodeOf(err) != check.NotFound {
			return nil, err
		}
		if slices.ContainsFunc(ended, isUndone) {
			ids = append(ids, a.Execution)
		}
	}
	return ids, nil
}

// retryUndoneItems implements `job retry --all --item`. In each execution of the jobs, oldest first, it retries those of
// the chosen items that the execution has left undone.
func (r *retryFlags) retryUndoneItems(cmd *cobra.Command, c *client.Client, jobs []string) error {
	undone := map[string][]string{} // the items, by execution
	for _, job := range jobs {
		for _, item := range r.items {
			ids, err := executionsLacking(cmd.Context(), c, job, item)
			if err != nil {
				return err
			}
			for _, id := range ids {
				undone[id] = append(undone[id], item)
			}
		}
	}
	if len(undone) == 0 && len(jobs) > 0 {
		return check.Errorf(check.Conflict, "nothing was retried; see orrery job attention")
	}
	byAge := func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) }
	ids := slices.SortedFunc(maps.Keys(undone), byAge)
	return await.RetryEach(cmd, c, ids, r.wait, func(id string) ([]api.Execution, error) {
		own := *r
		own.items = undone[id]
		return own.finish(cmd, c, id)
	})
}

// byOpenItem returns the finder for `execution cancel`. chosen points to the values of --item. Without items, the
// finder is [byIDOrOpen]. With items, JOB alone means the job's only execution that has items and has not ended.
func byOpenItem(chosen *[]string) executionFinder {
	return func(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
		if len(*chosen) == 0 {
			return byIDOrOpen(ctx, c, names)
		} else if !namesOnlyJob(names) {
			return byCheckedID(ctx, c, names)
		}
		query := client.ExecutionQuery{Job: names[0], State: "queued,running,backoff", NoArchive: true}
		open, err := c.Executions(ctx, query)
		open = slices.DeleteFunc(open, func(x api.Execution) bool { return !x.HasItems() })
		switch {
		case err != nil:
			return "", "", err
		case len(open) == 0:
			return "", "", check.Errorf(check.NotFound, "job %q has no items in progress", names[0])
		case len(open) > 1:
			return "", "", check.Invalidf("executions %s are in progress: expected one of these IDs", listIDs(open))
		}
		return names[0], open[0].ID, nil
	}
}

// confirmUnstarted asks for confirmation before a whole execution is marked as done although some of its items never
// started. It does not ask if yes is set or stdin is not a terminal.
func confirmUnstarted(cmd *cobra.Command, c *client.Client, id string, yes bool) error {
	if yes || printer.Terminal(cmd.InOrStdin()) == nil {
		return nil
	}
	ended, _ := c.Items(cmd.Context(), id, "failed,lost,cancelled,skipped") // the request itself reports a failure
	var names []string
	for _, x := range ended {
		if x.Item != "" && x.Attempt == 0 && x.Earlier == "" && !x.Marked && x.Reason != api.ReasonAway {
			names = append(names, api.ShortItem(x.Item))
		}
	}
	if names == nil {
		return nil
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "these items never started: %s. To run them, "+
		"mark only the other items as done with --item, and then retry the execution.\n",
		printer.Plain(api.ListNames(names)))
	return prompt.Confirm(cmd, yes, "Mark all items as done?")
}

// withoutFollowers removes from names the jobs that need no retry, because their latest failure only waits for items
// that an upstream job has yet to complete. It prints a note for each removed job. If no job would remain, it removes
// none: the member then refuses the retry, and names the upstream execution to retry.
func withoutFollowers(cmd *cobra.Command, c *client.Client, names []string) []string {
	if len(names) < 2 {
		return names
	}
	var kept, followers []string
	for _, job := range names {
		failure, _ := latestFailure(cmd.Context(), c, job) // an error is reported when the job is retried
		if failure.Progress.OnlyAwaits() && fetchRetryCure(cmd.Context(), c, job).Cure.Execution == "" {
			followers = append(followers, job)
		} else {
			kept = append(kept, job)
		}
	}
	if kept == nil {
		return names
	}
	for _, job := range followers {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s needs no retry: it continues once its items succeed in the previous job "+
			"of the chain\n", job)
	}
	return kept
}
