package gateway

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Fills returns the use of the quotas by scope, and the shared tables that are full for the reader.
func (c *Client) Fills() (quotas map[string][]api.QuotaUse, full []*orrerypb.Fill, err error) {
	response, err := c.read(&orrerypb.Request{
		Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{FillsAtNs: time.Now().UnixNano()}},
	})
	quotas = map[string][]api.QuotaUse{}
	for _, f := range response.GetQuotas() {
		quotas[f.GetScope()] = append(quotas[f.GetScope()], api.QuotaUse{
			Quota:   f.GetOf(),
			Limit:   f.GetLimit(),
			Used:    f.GetUsed(),
			Waiting: int(f.GetWaiting()),
		})
	}
	return quotas, response.GetFull(), err
}
