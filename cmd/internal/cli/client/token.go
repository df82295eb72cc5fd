package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Session describes the caller.
func (c *Client) Session(ctx context.Context) (s api.Session, err error) {
	return s, c.getLocal(ctx, "/v1/session", nil, &s)
}

// Tokens returns the tokens and logins that the caller administers, of one scope or, for "", of all.
func (c *Client) Tokens(ctx context.Context, scope string) (all []api.Token, err error) {
	v := url.Values{}
	set(v, "scope", scope)
	return all, c.get(ctx, "/v1/tokens", v, &all)
}

// CreateToken creates a token of the cluster. The request should have a hash, or a retry fails.
func (c *Client) CreateToken(ctx context.Context, r api.TokenRequest) (t api.Token, err error) {
	return t, c.do(ctx, http.MethodPost, "/v1/tokens", r, &t)
}

// RevokeToken revokes a token or login.
func (c *Client) RevokeToken(ctx context.Context, id string) error {
	return c.do(ctx, http.MethodDelete, "/v1/tokens/"+url.PathEscape(id), nil, nil)
}

// RevokeTokensBy revokes the logins of a person, and the tokens that the person has created.
func (c *Client) RevokeTokensBy(ctx context.Context, who string) (r api.Revoked, err error) {
	return r, c.doWith(ctx, http.MethodDelete, "/v1/tokens", url.Values{"by": {who}}, nil, &r)
}
