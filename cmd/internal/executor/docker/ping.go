package docker

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
)

// Ping returns why the engine at an address does not answer before ctx ends, or nil if it does. The socket is opened
// as for an attempt under the setting runAs.
func Ping(ctx context.Context, address, runAs string) error {
	socket, err := Socket(address)
	if err != nil {
		return err
	}
	user, err := platform.UserFor("", runAs)
	if err != nil {
		return err
	}
	err = newEngine(socket, user).call(ctx, "GET", "/_ping", nil, nil)
	switch status := statusOf(err); {
	case err == nil, status != 0 && status < http.StatusInternalServerError: // a proxy may allow only other calls
		return nil
	case ctx.Err() != nil:
		return errors.New("it does not answer")
	}
	return cmp.Or(connectionFailure(err), err)
}
