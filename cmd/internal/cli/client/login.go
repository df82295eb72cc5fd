package client

import (
	"context"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Provider describes how people log in. It needs no token.
func (c *Client) Provider(ctx context.Context) (p api.Provider, err error) {
	return p, c.getLocal(ctx, "/v1/login", nil, &p)
}

// LogOut ends the login whose token the client has, on all members, unless it has ended already. Other
// tokens stay valid.
func (c *Client) LogOut(ctx context.Context) error {
	return c.do(ctx, http.MethodDelete, "/v1/session", nil, nil)
}
