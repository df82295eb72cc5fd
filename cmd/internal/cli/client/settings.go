package client

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strings"

	public "github.com/orrery-scheduler/orrery/cmd/client"
)

// Settings has the cluster's settings by name. Those that only a newer member knows are kept.
type Settings map[string]json.RawMessage

const settingsPath = "/v1/cluster/config"

// maxSettingsTries bounds the tries of a change. Each fails only because another change has succeeded.
const maxSettingsTries = 20

// Settings returns the settings in force. Those that are off or empty may be absent.
func (c *Client) Settings(ctx context.Context) (all Settings, err error) {
	return all, c.get(ctx, settingsPath, nil, &all)
}

// ChangeSettings changes some settings; nil restores a default. It keeps what others change meanwhile, unless the
// cluster is too old to check that, which it reports as a notice.
func (c *Client) ChangeSettings(ctx context.Context, changes Settings) (before, after Settings, err error) {
	for range maxSettingsTries {
		before, after, err = c.tryChangeSettings(ctx, changes)
		if f, ok := errors.AsType[*failure](err); !ok || f.status != http.StatusPreconditionFailed {
			break
		}
	}
	return before, after, err
}

func (c *Client) tryChangeSettings(ctx context.Context, changes Settings) (before, after Settings, err error) {
	header, err := c.roundTrip(ctx, public.Request{Path: settingsPath}, &before)
	if err != nil {
		return nil, nil, err
	}
	wanted := Settings{}
	maps.Copy(wanted, before)
	maps.Copy(wanted, changes)
	maps.DeleteFunc(wanted, func(_ string, value json.RawMessage) bool { return value == nil })
	put := public.Request{Method: http.MethodPut, Path: settingsPath, Body: wanted}
	if tag := header.Get("ETag"); tag != "" {
		put.Header = http.Header{"If-Match": {strings.TrimPrefix(tag, "W/")}} // a proxy that compresses weakens it
	} else if c.notice != nil {
		c.notice("warning: until all servers are upgraded, this can undo a change that is made at the same moment")
	}
	_, err = c.roundTrip(ctx, put, &after)
	return before, after, err
}
