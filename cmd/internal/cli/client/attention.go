package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Attention returns why jobs need attention, most urgent first: all jobs, or one and those that its repair cures.
func (c *Client) Attention(ctx context.Context, job string) (all []api.Attention, err error) {
	query := url.Values{}
	set(query, "job", job)
	return all, c.get(ctx, "/v1/attention", query, &all)
}

// Acknowledge acknowledges the present problems of a job, and returns what Attention would.
func (c *Client) Acknowledge(ctx context.Context, job string, a api.Acknowledge) (all []api.Attention, err error) {
	return all, c.do(ctx, http.MethodPut, jobPath(job, "acknowledgement"), a, &all)
}

// Unacknowledge withdraws the acknowledgement of a job, if it has one.
func (c *Client) Unacknowledge(ctx context.Context, job string) error {
	return c.do(ctx, http.MethodDelete, jobPath(job, "acknowledgement"), nil, new(string))
}

// Dismiss lets undone work of a job go, and returns what Attention would.
func (c *Client) Dismiss(ctx context.Context, job string, d api.Dismiss) (all []api.Attention, err error) {
	return all, c.do(ctx, http.MethodPost, jobPath(job, "dismiss"), d, &all)
}
