//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/internal/gate"
)

// A command that changes an execution takes JOB alone only if one execution fits. It never chooses among several.

// onlyID returns the one ID, which may be repeated, of a job's executions in some condition, such as "in progress".
func onlyID(job, condition string, ids []string) (string, error) {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	switch len(ids) {
	case 0:
		return "", orrery.Errorf(orrery.NotFound, "job %q has no execution %s; see orrery job history %[1]s",
			job, condition)
	case 1:
		return ids[0], nil
	}
	return "", orrery.Invalidf("executions %s are %s: expected one of these IDs; see orrery job history %s",
		api.ListNames(ids), condition, job)
}

// findOpen returns the only execution of a job that fits and has not ended.
func findOpen(
	ctx context.Context, c *client.Client, job, condition string, fits func(api.Execution) bool,
) (id string, err error) {
	// One that is being cancelled counts, so that a repeated command does not reach the next.
	query := client.ExecutionQuery{Job: job, State: "queued,running,backoff,cancelling", NoArchive: true}
	open, err := c.Executions(ctx, query)
	if err != nil {
		return "", err
	}
	open = slices.DeleteFunc(open, func(x api.Execution) bool { return !fits(x) })
	return onlyID(job, condition, namesOf(open, func(x api.Execution) string { return fmt.Sprint(x.Group) }))
}

// byOpen is byID, but JOB alone means its only execution that has not ended.
func byOpen(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if !namesOnlyJob(names) {
		return byID(ctx, c, names)
	}
	id, err = findOpen(ctx, c, names[0], "waiting or running", func(api.Execution) bool { return true })
	return names[0], id, err
}

// byHeld is byOwnID, but JOB alone means its only execution that can be released.
func byHeld(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if !namesOnlyJob(names) {
		return byOwnID(ctx, c, names)
	}
	id, err = findOpen(ctx, c, names[0], "waiting for other jobs, a pause or the job to be enabled",
		func(x api.Execution) bool { return gate.Wait(x.Wait) == gate.ForJobs || gate.Wait(x.Wait).Held() })
	return names[0], id, err
}

// findUndone returns the only execution of a job that has left its work undone, for a date unless that is "".
func findUndone(ctx context.Context, c *client.Client, job, date string) (id string, err error) {
	problems, err := c.Attention(ctx, job)
	if err != nil {
		return "", err
	}
	dates := map[string]string{} // by ID
	for _, a := range problems {
		ownDate := ""
		if a.Job == job && a.Owed {
			ownDate = a.Date
		}
		repairs := a.Cure.Action == api.CureRetry || a.Cure.Action == api.CureDone
		switch {
		case a.Job == job && a.Bookings > 0: // these do not name their executions
			return "", orrery.Invalidf("job %q has bookings that are not done: expected an ID; "+
				"see orrery job history %[1]s", job)
		case a.Cure.Job == job && repairs:
			dates[a.Cure.Execution] = cmp.Or(dates[a.Cure.Execution], ownDate)
		case a.Job == job && a.Dismissible && a.Execution != "":
			dates[a.Execution] = cmp.Or(dates[a.Execution], ownDate)
		}
	}
	for id := range dates {
		if dates[id] == "" { // only owed work names its date
			x, _ := c.Execution(ctx, job, id) // it may have left the history
			dates[id] = x.Date
		}
	}
	return onlyUndone(job, date, dates)
}

// onlyUndone is onlyID for undone executions, given as their dates by ID. Unless date is "", only that one counts.
func onlyUndone(job, date string, dates map[string]string) (string, error) {
	ids := slices.Sorted(maps.Keys(dates))
	switch {
	case date != "":
		ids = slices.DeleteFunc(ids, func(id string) bool { return dates[id] != date })
		return onlyID(job, "left undone for "+date, ids)
	case len(ids) < 2:
		return onlyID(job, "left undone", ids)
	}
	slices.SortStableFunc(ids, func(a, b string) int { return cmp.Compare(dates[a], dates[b]) })
	dated := namesOf(ids, func(id string) string { return id + " (" + cmp.Or(dates[id], "no date") + ")" })
	return "", orrery.Invalidf("executions %s are left undone: expected one of these IDs, or --date; "+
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
