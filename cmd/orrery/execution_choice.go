//go:build !wasip1

package main

import (
	"context"
	"fmt"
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

// byUndone is byOwnID, but JOB alone means its only execution that has left its work undone.
func byUndone(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if !namesOnlyJob(names) {
		return byOwnID(ctx, c, names)
	}
	job = names[0]
	problems, err := c.Attention(ctx, job)
	if err != nil {
		return "", "", err
	}
	var ids []string
	for _, a := range problems {
		repairs := a.Cure.Action == api.CureRetry || a.Cure.Action == api.CureDone
		switch {
		case a.Job == job && a.Bookings > 0: // these do not name their executions
			return "", "", orrery.Invalidf("job %q has bookings that are not done: expected an ID; "+
				"see orrery job history %[1]s", job)
		case a.Cure.Job == job && repairs:
			ids = append(ids, a.Cure.Execution)
		case a.Job == job && a.Dismissible && a.Execution != "":
			ids = append(ids, a.Execution)
		}
	}
	id, err = onlyID(job, "left undone", ids)
	return job, id, err
}
