package gateway

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/attention"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Concerns returns what the state knows about jobs that need attention: about all, or about one and those before and
// after it. cut reports that there are more.
func (c *Client) Concerns(job string, now time.Time) (all []*orrerypb.Concern, cut bool, err error) {
	response, err := c.Inspect(&orrerypb.AttentionRequest{Job: job, NowNs: wire.Nanos(now)})
	return response.GetConcerns(), response.GetCut(), err
}

// Inspect is [Client.Concerns] for any request. It fills in the members' slots.
func (c *Client) Inspect(request *orrerypb.AttentionRequest) (*orrerypb.Response, error) {
	request.Slots = map[string]int64{}
	for _, m := range c.gateway.member.Members() {
		request.Slots[m.Name] = int64(m.Slots)
	}
	return c.read(&orrerypb.Request{Body: &orrerypb.Request_Attention{Attention: request}})
}

// Acknowledge replaces the acknowledgement of a job, or withdraws it if it has no kinds.
func (c *Client) Acknowledge(a *orrerypb.Acknowledge) error {
	action := store.ActionAcknowledge
	if len(a.GetKinds()) == 0 {
		action = store.ActionUnacknowledge
	}
	_, err := c.write(change{
		action: action,
		target: a.GetJob(),
		body:   &orrerypb.Request{Body: &orrerypb.Request_Acknowledge{Acknowledge: a}},
	})
	return err
}

// Dismiss lets undone work of a job go.
func (c *Client) Dismiss(d *orrerypb.Dismiss) error {
	_, err := c.write(change{
		action: attention.ActionDismiss,
		target: d.GetJob(),
		body:   &orrerypb.Request{Body: &orrerypb.Request_Dismiss{Dismiss: d}},
	})
	return err
}
