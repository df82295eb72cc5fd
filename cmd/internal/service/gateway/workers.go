package gateway

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Workers returns the remote workers that have not been removed, of all scopes: the one with a name or, for "", all.
func (c *Client) Workers(name string) ([]*orrerypb.WorkerRecord, error) {
	response, err := c.AsMember().readIfKnown(&orrerypb.Request{
		Body: &orrerypb.Request_ListWorkers{ListWorkers: &orrerypb.ListWorkersRequest{Name: name}},
	})
	return slices.DeleteFunc(slices.Clone(response.GetWorkers()), func(w *orrerypb.WorkerRecord) bool {
		return w.GetRemovedNs() != 0
	}), err
}

// workersByToken returns the sorted names of the remote workers, by the id of the token that admitted them.
func (c *Client) workersByToken() (map[string][]string, error) {
	all, err := c.Workers("")
	slices.SortFunc(all, func(a, b *orrerypb.WorkerRecord) int { return strings.Compare(a.GetName(), b.GetName()) })
	names := map[string][]string{}
	for _, w := range all {
		id := api.FormatID(w.GetToken())
		names[id] = append(names[id], w.GetName())
	}
	return names, err
}

// RemoveWorker voids the key of a remote worker. It warns if the machine could get a new one with its token.
func (c *Client) RemoveWorker(w *orrerypb.WorkerRecord) error {
	remove := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Remove{Remove: w.GetName()}}
	_, err := c.write(change{
		action: store.ActionRemoveMember,
		target: w.GetName(),
		body:   &orrerypb.Request{Body: &orrerypb.Request_WriteWorker{WriteWorker: remove}},
	})
	if err != nil {
		return err
	}
	tokens, _ := c.Tokens() // the worker is removed anyway
	for _, t := range tokens {
		if t.ID == api.FormatID(w.GetToken()) && time.Now().Before(t.ExpiresAt) {
			c.Warn("", fmt.Sprintf("its token %s admits workers until %s, so the machine can return with a new key: to prevent that, run orrery token delete %s",
				t.Name, t.ExpiresAt.Format(time.DateOnly), t.ID))
		}
	}
	return nil
}
