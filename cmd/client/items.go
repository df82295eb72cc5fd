package client

import "context"

// Items are named by their text, by their member in a roll, or by their index as in "#3".

// itemRequest is the body of a request about items.
type itemRequest struct {
	Items  []string          `json:"items"`
	Values map[string]string `json:"values,omitempty"`
	Date   string            `json:"date,omitempty"`
	Skip   bool              `json:"skip,omitempty"`
}

// OnlyItems limits the run to some items or members. If the job's list comes from a result or a parameter, they are the
// list. It is Invalid without a name, or with [Key] or [At].
func OnlyItems(names ...string) RunOption {
	return func(r *runRequest) { r.items = append([]string{}, names...) }
}

// RetryItems runs some items of a run again, and returns the new execution. While other items are not done, that fails
// with the reason incomplete: its Progress counts the chosen ones. The error is Conflict if the run has not ended.
func (c *Client) RetryItems(ctx context.Context, run Run, names ...string) (Run, error) {
	return c.act(ctx, run, "items:retry", itemRequest{Items: names})
}

// MarkItemsDone is [Client.RetryItems] for work that was done in another way. Nothing runs, but the jobs that follow
// the items get them, each with the results. results may be nil.
func (c *Client) MarkItemsDone(ctx context.Context, run Run, results map[string]string, names ...string) (Run, error) {
	return c.act(ctx, run, "items:done", itemRequest{Items: names, Values: results})
}

// SkipItems is [Client.RetryItems] for work that is not needed. The jobs that follow the items skip them too.
func (c *Client) SkipItems(ctx context.Context, run Run, names ...string) (Run, error) {
	return c.act(ctx, run, "items:done", itemRequest{Items: names, Skip: true})
}

// CancelItems cancels some items of a run, without waiting for their processes to end. The others continue.
func (c *Client) CancelItems(ctx context.Context, run Run, names ...string) error {
	_, err := c.act(ctx, run, "items:cancel", itemRequest{Items: names})
	return err
}
