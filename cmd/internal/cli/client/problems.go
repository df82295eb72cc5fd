package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Problems lists the problems that are not in a job's attention, worst first, including acknowledged ones.
func (c *Client) Problems(ctx context.Context) (all []api.Finding, err error) {
	return all, c.get(ctx, "/v1/problems", nil, &all)
}

// AcknowledgeProblem acknowledges a present problem, and returns it.
func (c *Client) AcknowledgeProblem(ctx context.Context, id string, a api.Acknowledge) (f api.Finding, err error) {
	return f, c.do(ctx, http.MethodPut, acknowledgementPath(id), a, &f)
}

// UnacknowledgeProblem withdraws the acknowledgement of a problem. The error is NotFound if it has none.
func (c *Client) UnacknowledgeProblem(ctx context.Context, id string) error {
	return c.do(ctx, http.MethodDelete, acknowledgementPath(id), nil, new(string))
}

func acknowledgementPath(id string) string {
	return "/v1/problems/" + url.PathEscape(id) + "/acknowledgement"
}
