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

// TakeOverArchive is SetArchive for a storage that has another cluster's archive, or has lost this one's.
func (c *Client) TakeOverArchive(ctx context.Context, to api.ArchiveLocation) (a api.Archive, err error) {
	return a, c.doWith(ctx, http.MethodPut, "/v1/archive", query("take_over", "true"), to, &a)
}

// FlushArchive returns once what waits for the archive is written. Until then it reports how many rows and outputs
// wait, together.
func (c *Client) FlushArchive(ctx context.Context, progress func(waiting uint64)) error {
	report := func(a public.Archive) { progress(a.Waiting + uint64(a.OutputWaiting)) }
	return c.convert(c.public.FlushArchive(ctx, report))
}

// DeleteArchive turns the archive off.
func (c *Client) DeleteArchive(ctx context.Context) (a api.Archive, err error) {
	return a, c.do(ctx, http.MethodDelete, "/v1/archive", nil, &a)
}
