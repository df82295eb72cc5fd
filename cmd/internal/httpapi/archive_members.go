package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/archiving"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

const (
	// These are served only to members: they are not operations of the API.
	archiveTestPath   = "/archive-test"
	archiveOutagePath = "/archive-outage"
	flushOutputPath   = "/flush-output"

	// maxArchiveTestBytes limits a test and its answer: a few addresses, a sentence, and 50 bytes for each rebuild.
	maxArchiveTestBytes = 1 << 20
)

// archiveMembers implements [archiving.Members].
type archiveMembers struct{ api *API }

func (m archiveMembers) Test(ctx context.Context, server string, test archiving.Test) (r archiving.Result, _ error) {
	if server == m.api.self {
		return test.Run(ctx, archiving.Server{
			Name:    server,
			Cluster: m.api.backend.Standing().Cluster,
			Network: cmp.Or(m.api.opts.Network, network.System()),
		}), nil
	}
	body, err := json.Marshal(test)
	if err != nil {
		return r, err
	}
	err = m.ask(ctx, server, archiveTestPath, body, &r)
	return r, err
}

func (m archiveMembers) Outage(ctx context.Context, server string) (o archiving.Outage, _ error) {
	if server == m.api.self {
		standing := m.api.backend.Standing()
		return archiving.Outage{Cause: standing.ArchiveError, Since: standing.ArchiveFailing}, nil
	}
	err := m.ask(ctx, server, archiveOutagePath, nil, &o)
	return o, err
}

func (m archiveMembers) ask(ctx context.Context, server, path string, body []byte, answer any) error {
	response, err := m.post(ctx, server, path, body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answered %s", response.Status)
	}
	return json.NewDecoder(io.LimitReader(response.Body, maxArchiveTestBytes)).Decode(answer)
}

func (m archiveMembers) Health(ctx context.Context, member string, flush bool) (api.Health, error) {
	if member == m.api.self {
		if flush {
			flushOutput(m.api.backend.Standing())
		}
		return m.api.reporter.Liveness(), nil
	}
	if flush {
		response, err := m.post(ctx, member, flushOutputPath, nil)
		if err != nil {
			return api.Health{}, err
		}
		response.Body.Close()
	}
	health, err := peers{m.api.backend}.Liveness(ctx, member)
	if err == nil && health.Status == "" {
		err = errors.New("it did not report its health")
	}
	return health, err
}

func (m archiveMembers) post(ctx context.Context, member, path string, body []byte) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://member"+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	return m.api.backend.RoundTripper(member).RoundTrip(r)
}

func flushOutput(s gateway.Standing) {
	if s.FlushOutput != nil {
		s.FlushOutput()
	}
}

func (a *workerAPI) serveFlushOutput(*call) error {
	flushOutput(a.backend.Standing())
	return nil
}

func (a *API) serveArchiveOutage(w http.ResponseWriter, r *http.Request) {
	outage, _ := archiveMembers{a}.Outage(r.Context(), a.self)
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(outage) // fails only if the other member disconnected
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
	result, _ := archiveMembers{a}.Test(r.Context(), a.self, test)
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(result) // fails only if the other member disconnected
}
