package client

import (
	"context"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Outlook returns the warnings, pauses and backfill of a job.
func (c *Client) Outlook(ctx context.Context, job string) (o api.Outlook, err error) {
	return o, c.get(ctx, jobPath(job, "outlook"), nil, &o)
}

// Chain returns the jobs before and after a job, with their latest starts.
func (c *Client) Chain(ctx context.Context, job string) (chain api.Chain, err error) {
	return chain, c.get(ctx, jobPath(job, "chain"), nil, &chain)
}
