package client

import (
	"cmp"
	"context"
)

// RunningJobs returns which of the jobs of a query have an execution that has started and not ended, by name.
func (c *Client) RunningJobs(ctx context.Context, q JobQuery) (map[string]bool, error) {
	q.Scope = cmp.Or(q.Scope, c.scope)
	query := q.values()
	query.Set("fields", "name,running")
	var all []struct {
		Name    string `json:"name"`
		Running uint64 `json:"running"`
	}
	err := c.get(ctx, "/v1/jobs", query, &all)
	running := map[string]bool{}
	for _, j := range all {
		if j.Running > 0 {
			running[j.Name] = true
		}
	}
	return running, err
}
