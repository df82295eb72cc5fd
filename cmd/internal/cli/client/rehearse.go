package client

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// RehearsalQuery describes a day for a member to rehearse.
type RehearsalQuery struct {
	From, To time.Time        // at most 7 days apart
	Timezone string           // of the summary and the faults; "": the cluster's
	With     *api.Declaration // changed or new definitions; nil: none
	Without  []string         // members to remove
	Faults   []string
}

// Rehearse has the member simulate a day. It changes nothing.
func (c *Client) Rehearse(ctx context.Context, q RehearsalQuery) (day api.Rehearsal, err error) {
	v := query("from", q.From.Format(time.RFC3339))
	set(v, "to", q.To.Format(time.RFC3339))
	set(v, "timezone", q.Timezone)
	set(v, "without", strings.Join(q.Without, ","))
	v["fault"] = q.Faults
	var body any
	if q.With != nil {
		body = q.With
	}
	return day, c.doWith(ctx, http.MethodPost, "/v1/rehearsal", v, body, &day)
}

// ClusterConfig returns the settings that all members share.
func (c *Client) ClusterConfig(ctx context.Context) (cfg api.ClusterConfig, err error) {
	return cfg, c.get(ctx, "/v1/cluster/config", nil, &cfg)
}
