package docker

import (
	"cmp"
	"context"
	"errors"
	"net/http"
)

// Ping returns why the engine at an address does not answer before ctx ends, or nil if it does. The socket is opened
// as for an attempt under the setting runAs.
func Ping(ctx context.Context, address, runAs string) error {
	e, err := access{Docker: address, RunAs: runAs}.engine()
	if err != nil {
		return err
	}
	err = e.call(ctx, "GET", "/_ping", nil, nil)
	switch status := statusOf(err); {
	case err == nil, status != 0 && status < http.StatusInternalServerError: // a proxy may allow only other calls
		return nil
	case ctx.Err() != nil:
		return errors.New("it does not answer")
	}
	return cmp.Or(connectionFailure(err), err)
}
