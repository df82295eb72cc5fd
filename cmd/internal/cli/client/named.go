package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func namedPath(kind, name string) string { return "/v1/" + kind + "s/" + url.PathEscape(name) }

// ListNamed lists the calendars, pauses or resources, by name.
func (c *Client) ListNamed(ctx context.Context, kind string) (all []api.NamedView, err error) {
	return all, c.get(ctx, "/v1/"+kind+"s", nil, &all)
}

// Named reads a calendar, pause or resource.
func (c *Client) Named(ctx context.Context, kind, name string) (v api.NamedView, err error) {
	return v, c.get(ctx, namedPath(kind, name), nil, &v)
}

// NamedVersions returns the versions of a calendar, pause or resource, latest first.
func (c *Client) NamedVersions(ctx context.Context, kind, name string) (all []api.NamedView, err error) {
	return all, c.get(ctx, namedPath(kind, name)+"/versions", nil, &all)
}

// PutNamed creates or replaces a calendar, pause or resource. With dryRun it only returns what would change.
func (c *Client) PutNamed(ctx context.Context, n api.Named, dryRun bool) (change api.Change, err error) {
	return change, c.doWith(ctx, http.MethodPut, namedPath(n.Kind(), n.Name()), flag("dry_run", dryRun), n, &change)
}

// DeleteNamed deletes a calendar, pause or resource and returns it.
func (c *Client) DeleteNamed(ctx context.Context, kind, name string) (v api.NamedView, err error) {
	return v, c.do(ctx, http.MethodDelete, namedPath(kind, name), nil, &v)
}
