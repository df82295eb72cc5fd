package agent

import (
	"net/http"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// mesh implements [peers] for a [clusterMember], with gossip and the transport.
type mesh struct {
	*gossip.Gossip
	m *clusterMember
}

func (p mesh) Send(to actors.Address, msg proto.Message) {
	if hub := p.m.workers.hub; hub != nil {
		if toWorker := hub.Send(to, msg); toWorker {
			return
		}
	}
	p.m.transport.Send(to, msg)
}

func (p mesh) RoundTripper(member string) http.RoundTripper {
	return p.m.transport.RoundTripper(member)
}

func (p mesh) liveServers() (names []string) {
	for _, s := range p.Members() {
		if s.Server && s.Status == placement.MemberAlive {
			names = append(names, s.Name)
		}
	}
	return names
}

func (p mesh) tags() map[string]string { return p.Self().Tags }

func (p mesh) setDrainTag(value string) { p.SetInternal(drainTag, value) }

// serveMember handles an HTTP request of another member.
func (m *clusterMember) serveMember(w http.ResponseWriter, r *http.Request) {
	switch path, isServer := r.URL.Path, m.raft != nil; {
	case path == link.Path && m.isOwnLink(r):
		m.workers.hub.ServeRelayed(w, r)
	case path == link.Path: // a request is passed on only once
		m.workers.relay.Pass(w, r, nil)
	case isServer && strings.HasPrefix(path, workersPath):
		m.serveWorkers(w, r)
	case isServer && path == archive.RelayPath:
		peer, _ := transport.Peer(r.Context())
		m.serveArchive(w, r, offload.Origin{Member: peer})
	case path == podsPath && r.Method == http.MethodPost:
		peer, _ := transport.Peer(r.Context())
		m.servePods(w, r, peer, 0)
	case isServer && path == statePath:
		if err := m.raft.SendState(r.Context(), w); err != nil {
			// If it fails midway, the receiver finds a wrong checksum.
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	default:
		m.api.Members().ServeHTTP(w, r)
	}
}
