package client

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strings"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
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

// With returns a copy of s with changes, in which nil restores a default.
func (s Settings) With(changes Settings) Settings {
	wanted := Settings{}
	maps.Copy(wanted, s)
	maps.Copy(wanted, changes)
	return wanted
}

// PlanSettings returns what it would delete or move to write some settings.
func (c *Client) PlanSettings(ctx context.Context, wanted Settings) (plan api.SettingsPlan, err error) {
	err = c.do(ctx, http.MethodPost, settingsPath+":plan", wanted, &plan)
	return plan, err
}

// ChangeSettings changes some settings; nil restores a default. It keeps what others change meanwhile.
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
	put := public.Request{Method: http.MethodPut, Path: settingsPath, Body: before.With(changes)}
	put.Header = http.Header{"If-Match": {strings.TrimPrefix(header.Get("ETag"), "W/")}} // a proxy that compresses weakens it
	_, err = c.roundTrip(ctx, put, &after)
	return before, after, err
}
