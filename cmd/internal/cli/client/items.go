package client

import (
	"context"
	"net/http"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// RunItems starts an execution for some items, and returns its ID.
func (c *Client) RunItems(ctx context.Context, job string, r api.ItemRun, wish Wish) (execution string, err error) {
	options := wish.runOptions(public.OnlyItems(r.Items...), public.Date(r.Date), public.Params(r.Values))
	run, err := c.public.Run(ctx, job, options...)
	return run.ID, c.convert(err)
}

// RetryItems runs some items of an execution again, and returns the repair.
func (c *Client) RetryItems(
	ctx context.Context, id string, r api.ItemRepair, wish Wish,
) (parts []api.Execution, err error) {
	return parts, c.doWith(ctx, http.MethodPost, executionPath(id, "items:retry"), wish.query(), r, &parts)
}

// MarkItemsDone marks some items of an execution as done or skips them, and returns the repair.
func (c *Client) MarkItemsDone(
	ctx context.Context, id string, r api.ItemRepair, wish Wish,
) (parts []api.Execution, err error) {
	return parts, c.doWith(ctx, http.MethodPost, executionPath(id, "items:done"), wish.query(), r, &parts)
}

// CancelItems cancels some items of an execution.
func (c *Client) CancelItems(ctx context.Context, id string, names []string) error {
	return c.convert(c.public.CancelItems(ctx, public.Run{ID: id}, names...))
}
