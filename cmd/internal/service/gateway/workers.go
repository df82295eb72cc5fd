package gateway

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Workers returns the remote workers that have not been removed, of all scopes: the one with a name or, for "", all.
func (c *Client) Workers(name string) ([]*orrerypb.WorkerRecord, error) {
	response, err := c.AsMember().read(&orrerypb.Request{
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
	if w.GetAwaySinceNs() != 0 {
		c.Warn("", w.GetName()+" is away, so its attempts may still be running: check that before you retry them")
	}
	tokens, _ := c.Tokens() // the worker is removed anyway
	for _, t := range tokens {
		if t.ID == api.FormatID(w.GetToken()) && time.Now().Before(t.ExpiresAt) {
			c.Warn("", fmt.Sprintf("its token %s admits workers until %s, so the machine can return with a new key: to prevent that, run orrery token delete %s",
				t.Name, t.ExpiresAt.Format(time.DateOnly), t.ID))
			if t.ForgetAfter != 0 {
				c.Warn("", "other machines may need that token whenever they start: give them a new token first")
			}
		}
	}
	return nil
}

// DrainWorker records whether a remote worker gets new work. It need not be connected.
func (c *Client) DrainWorker(name string, drained bool) error {
	action := store.ActionUndrainMember
	if drained {
		action = store.ActionDrainMember
	}
	return c.changeWorker(action, &orrerypb.ChangeWorker{Name: name, Drained: &drained})
}

// ExpectAbsence records how long a remote worker may be away at a time before that is a problem. 0: not at all.
func (c *Client) ExpectAbsence(name string, upTo time.Duration) error {
	set := &orrerypb.ChangeWorker{Name: name, AwayUpToNs: new(int64(upTo))}
	return c.changeWorker(placement.ActionExpectAbsence, set)
}

func (c *Client) changeWorker(action string, set *orrerypb.ChangeWorker) error {
	write := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Set{Set: set}}
	_, err := c.write(change{
		action: action,
		target: set.Name,
		body:   &orrerypb.Request{Body: &orrerypb.Request_WriteWorker{WriteWorker: write}},
	})
	return err
}
