package agent

import (
	"context"
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Only servers reach the archive. Other members go through a server's relay.

func (m *remoteWorker) openRelay(context.Context) error {
	m.outputs.bucket = archive.NewRelay(m.relayConfig())
	return nil
}

func (m *clusterMember) openRelay(context.Context) error {
	cfg := m.relayConfig()
	if m.cfg.Server {
		m.relayServer = archive.NewRelayServer(m.currentArchive)
		m.outputs.quota = archive.NewQuota(m.cfg.RemoteOutputPerDay, m.logger("archive"))
		cfg.Self = m.name
		cfg.Local = m.relayServer
	}
	m.outputs.bucket = archive.NewRelay(cfg)
	return nil
}

func (m *member) relayConfig() archive.RelayConfig {
	return archive.RelayConfig{Servers: m.peers.liveServers, RoundTripper: m.peers.RoundTripper}
}

// serveArchive answers another member's request for [archive.RelayPath], on a server.
func (m *clusterMember) serveArchive(w http.ResponseWriter, r *http.Request, caller offload.Origin) {
	policy := caller.Policy()
	if policy.Untrusted != "" {
		policy.Quota = m.outputs.quota
	}
	m.relayServer.Serve(w, r, policy)
}

// currentArchive returns the cluster's archive on a server, or nil if there is none.
func (m *clusterMember) currentArchive(ctx context.Context, consistent bool) (archive.Bucket, error) {
	status, err := m.ask(ctx, &orrerypb.Request{
		Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{Consistent: consistent}},
	})
	if err != nil {
		return nil, check.Errorf(check.Unavailable, "read the setting of the archive: %v", err)
	}
	at := status.GetArchive().GetLocation()
	if at == nil {
		return nil, nil
	}
	guard, err := m.archive.Guard(at)
	if err != nil {
		return nil, err
	}
	return offload.KeepingRanges(guard), nil
}

// openArchive returns the archive in which the API reads rows.
func (m *clusterMember) openArchive(at *orrerypb.ArchiveLocation) (archive.Bucket, error) {
	if m.cfg.Server {
		return m.archive.Guard(at)
	}
	return m.outputs.bucket, nil
}
