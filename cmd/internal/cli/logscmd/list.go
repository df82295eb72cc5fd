package logscmd

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// executionLimit returns how many executions to read: --limit, or a default that is higher for a period or a search.
func (l *logsFlags) executionLimit() int {
	if l.wantsAll() {
		return cmp.Or(l.limit, maxExecutions)
	}
	return cmp.Or(l.limit, defaultExecutions)
}

// latest returns the existing executions to show, oldest first, with an entry for each part. The result's More is not 0
// if older executions may match too.
func (f *follower) latest() (client.History, error) {
	q := client.ExecutionQuery{State: f.states(), Limit: f.executionLimit(), Items: true, Item: f.item}
	q.From, q.To = f.created.Bounds(time.Now())
	if len(f.jobs) == 0 {
		return f.listEach(q, everyJob)
	}
	return f.listEach(q, f.jobs)
}

// everyJob makes [follower.listEach] read the list of all jobs.
var everyJob = []string{""}

// listEach runs the query for each name or pattern in jobs, and merges the results, keeping the latest executions up to
// the limit. It also merges what the results say about missing history: known gaps are among the Warnings, and
// CompleteSince is set only if history was deleted that no such gap covers.
func (f *follower) listEach(q client.ExecutionQuery, jobs []string) (list client.History, err error) {
	for _, job := range jobs {
		some, err := historyOf(f.cmd.Context(), f.client, q, job)
		if err != nil {
			return list, err
		}
		if some.CutShort() && some.CompleteSince.After(list.CompleteSince) {
			list.CompleteSince = some.CompleteSince
		}
		wanted := slices.DeleteFunc(some.Executions, func(x api.Execution) bool {
			return job == "" && !f.wants(x.JobName)
		})
		list.Executions = append(list.Executions, wanted...)
		list.More = max(list.More, some.More)
		list.Warn(some.Warnings...)
		keepLatest(&list.ExecutionList, f.executionLimit())
	}
	return list, nil
}

// historyOf lists the executions of the job or jobs that a name or pattern selects. The error has the code NotFound if
// no such job exists or has ever left an execution.
func historyOf(ctx context.Context, c *client.Client, q client.ExecutionQuery, job string) (client.History, error) {
	if !lookup.IsPattern(job) {
		q.Job = job
		return c.History(ctx, q)
	}
	q.Jobs = job
	list, err := c.History(ctx, q)
	if err != nil || len(list.Executions) > 0 {
		return list, err
	}
	_, noJob := lookup.MatchJobs(ctx, c, []string{job})
	if noJob == nil {
		return list, nil
	}
	ever, err := c.History(ctx, client.ExecutionQuery{Jobs: job, Limit: 1})
	if err == nil && len(ever.Executions) == 0 {
		err = noJob
	}
	return list, err
}

// keepLatest sorts a list, oldest first, and drops all but the latest n executions.
func keepLatest(list *api.ExecutionList, n int) {
	all := list.Executions
	slices.SortStableFunc(all, compareRuns)
	// Remove the duplicates that arise when several patterns match the same job.
	all = slices.CompactFunc(all, func(x, y api.Execution) bool { return compareRuns(x, y) == 0 })
	list.Executions = all
	for i, x := range slices.Backward(all) {
		if i == len(all)-1 || all[i+1].Group != x.Group {
			n--
		}
		if n < 0 {
			list.Executions = all[i+1:]
			list.More = uint64(all[i+1].Group)
			return
		}
	}
}

// compareRuns orders parts by ID, as [lookup.CompareIDs] does. Two executions can share an ID if a cluster has taken
// over another's archive, or if its state was rolled back; these are ordered by the time of their creation.
func compareRuns(x, y api.Execution) int {
	return cmp.Or(cmp.Compare(x.Group, y.Group), x.CreatedAt.Compare(y.CreatedAt), lookup.CompareIDs(x, y))
}

var errShadowed = check.Errorf(check.NotFound, "several executions of the job have this id, "+
	"and only the latest one's output can be read")

// isShadowed reports whether the output of all[i] cannot be requested, because a later execution has the same job and
// the same ID. A request for output names only those two. all must be sorted by [compareRuns].
func isShadowed(all []api.Execution, i int) bool {
	x := &all[i]
	next := sort.Search(len(all), func(j int) bool {
		return j > i && (all[j].Group != x.Group || all[j].CreatedAt.After(x.CreatedAt))
	})
	for ; next < len(all) && all[next].Group == x.Group; next++ {
		if all[next].JobName == x.JobName {
			return true
		}
	}
	return false
}

// running returns the running executions of the selected jobs. --follow shows them even if they are too old for the
// list of the latest executions.
func (l *logsFlags) running(ctx context.Context, c *client.Client) ([]api.Execution, error) {
	if l.failed {
		return nil, nil
	}
	all, err := c.Executions(ctx, client.ExecutionQuery{
		Job:   l.singleJob(),
		State: "running,cancelling",
		Limit: maxExecutions,
		Items: true,
		Item:  l.item,
	})
	return slices.DeleteFunc(all, func(x api.Execution) bool { return !l.wants(x.JobName) }), err
}
