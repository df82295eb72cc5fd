package client

import (
	"context"

	public "github.com/orrery-scheduler/orrery/cmd/client"
)

// RenameJob gives a job another name.
func (c *Client) RenameJob(ctx context.Context, name, to string) (public.Job, error) {
	renamed, err := c.public.RenameJob(ctx, name, to)
	return renamed, c.convert(err)
}
