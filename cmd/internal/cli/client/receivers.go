package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Receivers returns the receivers of notifications.
func (c *Client) Receivers(ctx context.Context) (all []api.Receiver, err error) {
	return all, c.get(ctx, "/v1/receivers", nil, &all)
}

// SetReceiver stores a receiver in the cluster, or replaces its address.
func (c *Client) SetReceiver(ctx context.Context, name string, address api.ReceiverAddress) error {
	return c.do(ctx, http.MethodPut, receiverPath(name), address, nil)
}

// DeleteReceiver deletes a receiver that the cluster stores.
func (c *Client) DeleteReceiver(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodDelete, receiverPath(name), nil, nil)
}

// TestReceiver has the leader send examples of events to a receiver. to is the address for mail, or "".
func (c *Client) TestReceiver(ctx context.Context, name, to string, events []string) (t api.ReceiverTest, err error) {
	query := url.Values{"to": {to}, "when": {strings.Join(events, ",")}}
	return t, c.doWith(ctx, http.MethodPost, receiverPath(name)+"/test", query, nil, &t)
}

func receiverPath(name string) string { return "/v1/receivers/" + url.PathEscape(name) }
