package client

import (
	"context"
	"net/http"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Archive returns the archive's setting, and how far it is written.
func (c *Client) Archive(ctx context.Context) (a api.Archive, err error) {
	return a, c.get(ctx, "/v1/archive", nil, &a)
}

// SetArchive sets the archive once every server has tried it.
func (c *Client) SetArchive(ctx context.Context, to api.ArchiveLocation) (a api.Archive, err error) {
	return a, c.do(ctx, http.MethodPut, "/v1/archive", to, &a)
}

// FlushArchive returns once what waits for the archive is written. Until then it reports how many rows wait.
func (c *Client) FlushArchive(ctx context.Context, progress func(waiting uint64)) error {
	return c.convert(c.public.FlushArchive(ctx, func(a public.Archive) { progress(a.Waiting) }))
}

// DeleteArchive turns the archive off.
func (c *Client) DeleteArchive(ctx context.Context) (a api.Archive, err error) {
	return a, c.do(ctx, http.MethodDelete, "/v1/archive", nil, &a)
}
