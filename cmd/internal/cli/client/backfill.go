package client

import (
	"context"
	"maps"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Backfill starts a backfill. With dryRun it only counts the due times. confirmed is that of a [Wish], for b.Failed.
func (c *Client) Backfill(
	ctx context.Context, b api.Backfill, dryRun, confirmed bool,
) (jobs []api.BackfillJob, err error) {
	query := Wish{Confirmed: confirmed && b.Failed}.query()
	maps.Copy(query, flag("dry_run", dryRun))
	return jobs, c.doWith(ctx, http.MethodPost, "/v1/backfills", query, b, &jobs)
}

// BackfillOf returns the progress of a job's latest backfill.
func (c *Client) BackfillOf(ctx context.Context, job string) (b api.BackfillJob, err error) {
	return b, c.get(ctx, jobPath(job, "backfill"), nil, &b)
}

// CancelBackfill cancels the waiting runs of a job's backfill and, with running, those in progress.
func (c *Client) CancelBackfill(ctx context.Context, job string, running bool) (b api.BackfillJob, err error) {
	return b, c.doWith(ctx, http.MethodDelete, jobPath(job, "backfill"), flag("running", running), nil, &b)
}
