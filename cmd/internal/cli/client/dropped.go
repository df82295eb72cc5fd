package client

import (
	"context"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// DroppedWrites returns the confirmed writes of jobs that an upgrade has dropped, by job.
func (c *Client) DroppedWrites(ctx context.Context) (all []api.DroppedWrite, err error) {
	return all, c.get(ctx, "/v1/dropped-writes", nil, &all)
}

// DismissDroppedWrites ends the report of dropped writes. The jobs stay as they are.
func (c *Client) DismissDroppedWrites(ctx context.Context) error {
	return c.do(ctx, http.MethodDelete, "/v1/dropped-writes", nil, nil)
}
