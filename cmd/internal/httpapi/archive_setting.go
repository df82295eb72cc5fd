package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/archiving"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
)

var archiveRoutes = []operation{{
	method:   "GET",
	path:     "/v1/archive",
	id:       "getArchive",
	summary:  "the setting of the archive, and what waits to be written",
	needs:    adminCluster,
	common:   prettyRead,
	response: typeOf[api.Archive](),
	handler:  plain(func(c *call) error { return c.reply(archiving.Get(c.client())) }),
}, {
	method:   "PUT",
	path:     "/v1/archive",
	id:       "setArchive",
	summary:  "set the archive, once every server has written and read a test object there",
	needs:    adminCluster,
	common:   prettyWrite,
	body:     bodyArchive,
	response: typeOf[api.Archive](),
	handler:  plain(setArchive),
}, {
	method:   "POST",
	path:     "/v1/archive/flush",
	id:       "flushArchive",
	summary:  "begin to write what waits for the archive; it is stored once flushing is false",
	needs:    adminCluster,
	common:   prettyWrite,
	response: typeOf[api.Archive](),
	handler:  plain(func(c *call) error { return c.reply(archiving.Flush(c.client())) }),
}, {
	method:   "DELETE",
	path:     "/v1/archive",
	id:       "deleteArchive",
	summary:  "turn the archive off without writing what waits; its files stay",
	needs:    adminCluster,
	common:   prettyWrite,
	response: typeOf[api.Archive](),
	handler:  plain(func(c *call) error { return c.reply(archiving.Delete(c.client())) }),
}}

func setArchive(c *call) error {
	var to api.ArchiveLocation
	if err := c.decodeBody(&to); err != nil {
		return err
	}
	return c.reply(archiving.Set(c.client(), to, c.api.testArchive))
}

const (
	// archiveTestPath is served only to members: it is not an operation of the API.
	archiveTestPath = "/archive-test"

	// maxArchiveTestBytes limits its request and its answer, which are a few addresses and a sentence.
	maxArchiveTestBytes = 16 << 10
)

// testArchive is an [archiving.Ask].
func (a *API) testArchive(
	ctx context.Context, server string, test archiving.Test,
) (result archiving.Result, err error) {
	if server == a.self {
		return test.Run(ctx, a.self, cmp.Or(a.opts.Network, network.System())), nil
	}
	body, _ := json.Marshal(test) // it has only strings
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://member"+archiveTestPath, bytes.NewReader(body))
	if err != nil {
		return result, err
	}
	response, err := a.backend.RoundTripper(server).RoundTrip(r)
	if err != nil {
		return result, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return result, status.ErrNotServed
	}
	return result, json.NewDecoder(io.LimitReader(response.Body, maxArchiveTestBytes)).Decode(&result)
}

func (a *API) serveArchiveTest(w http.ResponseWriter, r *http.Request) {
	if !a.backend.Self().Server {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	var test archiving.Test
	if err := json.NewDecoder(io.LimitReader(r.Body, maxArchiveTestBytes)).Decode(&test); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	result, _ := a.testArchive(r.Context(), a.self, test)
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(result) // fails only if the other member disconnected
}
