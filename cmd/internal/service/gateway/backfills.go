package gateway

import (
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Backfills returns the backfills that a job is part of, latest first.
func (c *Client) Backfills(job string) ([]*orrerypb.BackfillRecord, error) {
	response, err := c.read(&orrerypb.Request{
		Body: &orrerypb.Request_ListBackfills{ListBackfills: &orrerypb.ListBackfillsRequest{Job: job}},
	})
	return response.GetBackfills(), err
}

// StartBackfill runs the due times of past dates. The answer's execution is the id of the backfill.
func (c *Client) StartBackfill(r *orrerypb.StartBackfillRequest) (Written, error) {
	return c.write(change{
		action: store.ActionBackfillJob, target: strings.Join(r.GetNames(), ","), fits: hasExecution,
		body: &orrerypb.Request{Body: &orrerypb.Request_StartBackfill{StartBackfill: r}},
	})
}

// CancelBackfill cancels the waiting runs of a backfill and, with running, the others too. Each backfill is a part of
// its own: see [Client.Part].
func (c *Client) CancelBackfill(id uint64, running bool) error {
	_, err := c.Part("/" + api.FormatID(id)).write(change{
		action: store.ActionCancelBackfill, target: api.FormatID(id),
		body: &orrerypb.Request{
			Body: &orrerypb.Request_CancelBackfill{CancelBackfill: &orrerypb.CancelBackfill{Id: id, Running: running}},
		},
	})
	return err
}
