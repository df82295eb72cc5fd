package executioncmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/gate"
)

// A command that changes an execution accepts JOB without an ID only if exactly one execution of the job fits. The
// functions in this file find that execution, and never choose among several.

// onlyID returns the single distinct ID in ids. If there are none or several, the error says so. condition describes
// the executions in that error, as in "waiting or running".
func onlyID(job, condition string, ids []string) (string, error) {
	byNumber := func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) }
	ids = slices.Compact(slices.SortedFunc(slices.Values(ids), byNumber))
	switch len(ids) {
	case 0:
		return "", check.Errorf(check.NotFound, "job %q has no execution %s; see orrery job history %[1]s",
			job, condition)
	case 1:
		return ids[0], nil
	}
	return "", check.Invalidf("executions %s are %s: expected one of these IDs; see orrery job history %s",
		api.ListNames(ids), condition, job)
}

// findOpen returns the ID of the job's only execution that has not ended and for which fits is true. condition
// describes such executions in the error if there are none or several.
func findOpen(
	ctx context.Context, c *client.Client, job, condition string, fits func(api.Execution) bool,
) (id string, err error) {
	// An execution that is being cancelled still counts. Otherwise, typing `execution cancel JOB` twice could cancel
	// the next execution too.
	query := client.ExecutionQuery{Job: job, State: "queued,running,backoff,cancelling", NoArchive: true}
	open, err := c.Executions(ctx, query)
	if err != nil {
		return "", err
	}
	open = slices.DeleteFunc(open, func(x api.Execution) bool { return !fits(x) })
	return onlyID(job, condition, output.FormatEach(open, func(x api.Execution) string { return fmt.Sprint(x.Group) }))
}

// byIDOrOpen is like [byID], but also accepts JOB alone, which means the job's only execution that has not ended.
func byIDOrOpen(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if !namesOnlyJob(names) {
		return byID(ctx, c, names)
	}
	id, err = findOpen(ctx, c, names[0], "waiting or running", func(api.Execution) bool { return true })
	if check.CodeOf(err) == check.Invalid {
		err = check.Invalidf("%v, or cancel them all with --all", err)
	}
	return names[0], id, err
}

// byIDOrReleasable is like [byCheckedID], but also accepts JOB alone, which means the job's only execution that waits
// for other jobs, for a pause to end, or for the job to be enabled.
func byIDOrReleasable(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if !namesOnlyJob(names) {
		return byCheckedID(ctx, c, names)
	}
	id, err = findOpen(ctx, c, names[0], "waiting for other jobs, a pause or the job to be enabled",
		func(x api.Execution) bool { return gate.Wait(x.Wait) == gate.ForJobs || gate.Wait(x.Wait).Held() })
	return names[0], id, err
}

// findUndone returns the ID of the job's only execution whose work is still undone, according to the attention list. If
// date is not empty, only the executions for that date count.
func findUndone(ctx context.Context, c *client.Client, job, date string) (id string, err error) {
	problems, err := c.Attention(ctx, job)
	if err != nil {
		return "", err
	}
	dates := map[string]string{} // for the ID of each undone execution, the date that it ran for
	for _, a := range problems {
		ownDate := ""
		if a.Job == job && a.Owed {
			ownDate = a.Date
		}
		repairs := a.Cure.Action == api.CureRetry || a.Cure.Action == api.CureDone
		switch {
		case a.Job == job && a.Bookings > 0: // an entry about bookings does not name their executions
			return "", check.Invalidf("job %q has bookings that have not succeeded: expected the ID of an execution; "+
				"see orrery job history %[1]s", job)
		case a.Cure.Job == job && repairs:
			dates[a.Cure.Execution] = cmp.Or(dates[a.Cure.Execution], ownDate)
		case a.Job == job && a.Dismissible && a.Execution != "":
			dates[a.Execution] = cmp.Or(dates[a.Execution], ownDate)
		}
	}
	for id := range dates {
		if dates[id] == "" { // the attention list did not give the date
			x, _ := c.Execution(ctx, job, id) // if the execution is no longer kept, the date stays empty
			dates[id] = x.Date
		}
	}
	id, err = onlyUndone(job, date, dates)
	if check.CodeOf(err) == check.NotFound {
		return "", cmp.Or(checkNoRetryWaits(ctx, c, job), err)
	}
	return id, err
}

// checkNoRetryWaits explains why a job has no failure to choose, if one of its executions waits for an automatic retry.
// The error has the code NotFound.
func checkNoRetryWaits(ctx context.Context, c *client.Client, job string) error {
	waiting, err := c.Executions(ctx, client.ExecutionQuery{Job: job, State: "backoff", Limit: 1, NoArchive: true})
	if len(waiting) == 0 {
		return err
	}
	return check.Errorf(check.NotFound,
		"%s has not ended, and waits for an automatic retry; to repair it yourself, run orrery execution cancel %d, "+
			"and then retry that execution or mark it as done",
		nameExecution(fmt.Sprint(waiting[0].Group), waiting[0]), waiting[0].Group)
}

// onlyUndone returns the single ID in dates, which maps the IDs of undone executions to the dates that they ran for. If
// date is not empty, only the executions for that date count. The error lists the candidates if there are several.
func onlyUndone(job, date string, dates map[string]string) (string, error) {
	ids := slices.Sorted(maps.Keys(dates))
	switch {
	case date != "":
		ids = slices.DeleteFunc(ids, func(id string) bool { return dates[id] != date })
		return onlyID(job, "in need of repair for "+date, ids)
	case len(ids) < 2:
		return onlyID(job, "in need of repair", ids)
	}
	slices.SortStableFunc(ids, func(a, b string) int { return cmp.Compare(dates[a], dates[b]) })
	dated := output.FormatEach(ids, func(id string) string { return id + " (" + cmp.Or(dates[id], "no date") + ")" })
	return "", check.Invalidf("executions %s are in need of repair: expected one of these IDs, or --date; "+
		"see orrery job attention %s", api.ListNames(dated), job)
}

// nameExecution returns a phrase such as "execution 41 of ledger for 2027-03-01", with the job and the date of x.
func nameExecution(id string, x api.Execution) string {
	name := "execution " + id + " of " + x.JobName
	if x.Date != "" {
		name += " for " + x.Date
	}
	return name
}
