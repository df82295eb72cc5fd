package client

import (
	"context"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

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
