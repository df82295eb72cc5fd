package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func executionPath(id, route string) string {
	return "/v1/executions/" + url.PathEscape(id) + "/" + route
}

// Retry runs again what did not succeed in an execution, or after it. It returns the parts of the first repair.
func (c *Client) Retry(
	ctx context.Context, id string, values map[string]string, wish Wish,
) (parts []api.Execution, err error) {
	return parts, c.doWith(ctx, http.MethodPost, executionPath(id, "retry"), wish.query(), valuesBody(values), &parts)
}

// Redo runs a success again in its chain, and returns the parts of the new execution.
func (c *Client) Redo(
	ctx context.Context, id string, values map[string]string, wish Wish,
) (parts []api.Execution, err error) {
	return parts, c.doWith(ctx, http.MethodPost, executionPath(id, "redo"), wish.query(), valuesBody(values), &parts)
}

// Release lets an execution start that waits for other jobs, a pause or its job to be enabled.
func (c *Client) Release(ctx context.Context, id string) (parts []api.Execution, err error) {
	return parts, c.do(ctx, http.MethodPost, executionPath(id, "release"), nil, &parts)
}

// MarkDone repairs an execution without running it, and returns the repair.
func (c *Client) MarkDone(
	ctx context.Context, id string, results map[string]string, wish Wish,
) (parts []api.Execution, err error) {
	path := executionPath(id, "done")
	return parts, c.doWith(ctx, http.MethodPost, path, wish.query(), valuesBody(results), &parts)
}

// Approve lets an execution start that waits for an approval.
func (c *Client) Approve(ctx context.Context, id string, d api.Decision) error {
	return c.convert(c.public.Approve(ctx, public.Run{ID: id}, public.Decision(d)))
}

// Reject ends an execution that waits for an approval.
func (c *Client) Reject(ctx context.Context, id string, d api.Decision) error {
	return c.convert(c.public.Reject(ctx, public.Run{ID: id}, public.Decision(d)))
}

// Wait is [public.Client.Wait] for an execution.
func (c *Client) Wait(ctx context.Context, job, id string) (public.Execution, error) {
	x, err := c.public.Wait(ctx, public.Run{Job: job, ID: id})
	return x, c.convert(err)
}

// Watch is [public.Client.Watch] for an execution.
func (c *Client) Watch(ctx context.Context, job, id string) iter.Seq2[public.Update, error] {
	return func(yield func(public.Update, error) bool) {
		c.public.Watch(ctx, public.Run{Job: job, ID: id})(func(u public.Update, err error) bool {
			return yield(u, c.convert(err))
		})
	}
}
