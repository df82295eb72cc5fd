package client

import (
	"context"
	"strconv"
)

// namesPerSearch bounds the jobs that one request for similar names reads. Most clusters have fewer.
const namesPerSearch = 500

// JobNamesLike returns names of jobs among which to look for a misspelled one: all of a small cluster, and otherwise
// some that share its start or its end.
func (c *Client) JobNamesLike(ctx context.Context, name string) (names []string, err error) {
	letters := []rune(name)
	half := max(0, len(letters)-1) / 2 // a swap of two letters leaves one part intact
	for _, part := range []string{"", string(letters[:half]), string(letters[len(letters)-half:])} {
		q := JobQuery{Text: part, Scope: c.scope}.values()
		q.Set("_end", strconv.Itoa(namesPerSearch))
		var jobs []struct{ Name string }
		if err := c.getLocal(ctx, "/v1/jobs", q, &jobs); err != nil {
			return nil, err
		}
		for _, job := range jobs {
			names = append(names, job.Name)
		}
		if len(names) < namesPerSearch {
			break
		}
	}
	return names, nil
}
