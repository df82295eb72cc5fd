package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func namedPath(kind, name string) string { return "/v1/" + kind + "s/" + url.PathEscape(name) }

// ListNamed lists the calendars, pauses or resources, by name.
func (c *Client) ListNamed(ctx context.Context, kind string) (all []api.NamedView, err error) {
	return all, c.get(ctx, "/v1/"+kind+"s", nil, &all)
}

// Named reads a calendar, pause or resource.
func (c *Client) Named(ctx context.Context, kind, name string) (v api.NamedView, err error) {
	return v, c.get(ctx, namedPath(kind, name), nil, &v)
}

// NamedVersions returns the versions of a calendar, pause or resource, latest first.
func (c *Client) NamedVersions(ctx context.Context, kind, name string) (all []api.NamedView, err error) {
	return all, c.get(ctx, namedPath(kind, name)+"/versions", nil, &all)
}

// PutNamed creates or replaces a calendar, pause or resource. With dryRun it only returns what would change.
func (c *Client) PutNamed(ctx context.Context, n api.Named, dryRun bool) (change api.Change, err error) {
	return change, c.doWith(ctx, http.MethodPut, namedPath(n.Kind(), n.Name()), flag("dry_run", dryRun), n, &change)
}

// DeleteNamed deletes a calendar, pause or resource and returns it.
func (c *Client) DeleteNamed(ctx context.Context, kind, name string) (v api.NamedView, err error) {
	return v, c.do(ctx, http.MethodDelete, namedPath(kind, name), nil, &v)
}

// Held returns the due times that a pause holds. The name "" is the pause of the whole schedule. missed is as for
// Resume.
func (c *Client) Held(ctx context.Context, pause, missed string) (held api.Held, err error) {
	path := namedPath(api.KindPause, pause) + "/held"
	if pause == "" {
		path = "/v1/schedule/held"
	}
	return held, c.get(ctx, path, query("missed", missed), &held)
}

// Resume ends the current window of a pause, or with "" the pause of the whole schedule. Unless missed is "", it
// decides which of the held due times run.
func (c *Client) Resume(ctx context.Context, pause, missed string) error {
	path := namedPath(api.KindPause, pause) + "/end"
	if pause == "" {
		path = "/v1/schedule/resume"
	}
	return c.doWith(ctx, http.MethodPost, path, query("missed", missed), nil, nil)
}

// PauseJob skips the due times of a job until a time or for a duration, as the user typed it. It returns the pause.
func (c *Client) PauseJob(ctx context.Context, job, until string) (v api.NamedView, err error) {
	return v, c.doWith(ctx, http.MethodPost, jobPath(job, "pause"), query("until", until), nil, &v)
}

// SkipNext skips the next due time of a job. It returns the pause.
func (c *Client) SkipNext(ctx context.Context, job string) (v api.NamedView, err error) {
	return v, c.do(ctx, http.MethodPost, jobPath(job, "skip"), nil, &v)
}

// Outlook returns the warnings, pauses and backfill of a job.
func (c *Client) Outlook(ctx context.Context, job string) (o api.Outlook, err error) {
	return o, c.get(ctx, jobPath(job, "outlook"), nil, &o)
}

// Chain returns the jobs before and after a job, with their latest starts.
func (c *Client) Chain(ctx context.Context, job string) (chain api.Chain, err error) {
	return chain, c.get(ctx, jobPath(job, "chain"), nil, &chain)
}

// Backfill starts a backfill. With dryRun it only counts the due times.
func (c *Client) Backfill(ctx context.Context, b api.Backfill, dryRun bool) (jobs []api.BackfillJob, err error) {
	return jobs, c.doWith(ctx, http.MethodPost, "/v1/backfills", flag("dry_run", dryRun), b, &jobs)
}

// BackfillOf returns the progress of a job's latest backfill.
func (c *Client) BackfillOf(ctx context.Context, job string) (b api.BackfillJob, err error) {
	return b, c.get(ctx, jobPath(job, "backfill"), nil, &b)
}

// CancelBackfill cancels the waiting runs of a job's backfill and, with running, those in progress.
func (c *Client) CancelBackfill(ctx context.Context, job string, running bool) (b api.BackfillJob, err error) {
	return b, c.doWith(ctx, http.MethodDelete, jobPath(job, "backfill"), flag("running", running), nil, &b)
}
