package agent

import (
	"context"
	"net/http"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// archiveRelay holds a member's ends of the relay to the archive.
type archiveRelay struct {
	bucket archive.Bucket
	server *archive.RelayServer // nil unless it is a server
}

func (m *member) openRelay() {
	cfg := archive.RelayConfig{Servers: m.peers.liveServers, RoundTripper: m.peers.RoundTripper}
	if m.cfg.Server {
		cfg.Self, cfg.Local = m.name, archive.NewRelayServer(m.currentArchive)
	}
	m.outputs.relay = archiveRelay{bucket: archive.NewRelay(cfg), server: cfg.Local}
}

// serveArchive answers another member's request for [archive.RelayPath], on a server.
func (m *member) serveArchive(w http.ResponseWriter, r *http.Request, caller offload.Origin) {
	m.outputs.relay.server.Serve(w, r, caller.Policy())
}

// currentArchive returns the cluster's archive on a server, or nil if there is none.
func (m *member) currentArchive(ctx context.Context, consistent bool) (archive.Bucket, error) {
	status, err := m.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{Consistent: consistent}}})
	if err != nil {
		return nil, orrery.Errorf(orrery.Unavailable, "read the setting of the archive: %v", err)
	}
	if at := status.GetArchive().GetLocation(); at != nil {
		return m.archive.Open(at)
	}
	return nil, nil
}

// openArchive returns the archive in which the API reads rows.
func (m *member) openArchive(at *orrerypb.ArchiveLocation) (archive.Bucket, error) {
	if m.cfg.Server {
		return m.archive.Open(at)
	}
	return m.outputs.relay.bucket, nil
}
