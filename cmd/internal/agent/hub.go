package agent

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// remoteWorkers is what a [clusterMember] has for remote workers.
type remoteWorkers struct {
	relay      link.Relay
	hub        *link.Hub                 // servers only, as are the next two
	violations chan violation            // that wait for the audit log
	copies     chan *orrerypb.WorkerCopy // likewise
	list       workerList                // other members only
}

func (m *clusterMember) openHub(context.Context) error {
	if m.raft == nil {
		return nil
	}
	cfg := link.HubConfig{
		Self: m.name, Incarnation: m.incarnation, Vault: m.vault, Log: m.logger("link"),
		Post: m.host.Post, IsMember: m.isInGossip, HTTP: m.serveWorker, Violated: m.violated, Copied: m.copied,
		CaughtUp: func() bool { return m.raft.CaughtUp() && !m.replica.hasDiverged() },
	}
	if s := m.opts.Simulation; s != nil {
		cfg.Knob = s.Knob
	}
	m.workers.hub = link.NewHub(cfg)
	m.workers.violations = make(chan violation, auditBurst)
	m.workers.copies = make(chan *orrerypb.WorkerCopy, placement.MaxRemoteWorkers)
	m.onClose(m.workers.hub.Close)
	return nil
}

// isInGossip reports whether a member of the gossip owns a name.
func (m *clusterMember) isInGossip(name string) bool {
	return m.gossip.Claim(name).BarsWorkers()
}

// announceServers names the servers of this one's cluster to its workers.
func (m *clusterMember) announceServers() {
	cluster, alive := m.file.get().Cluster, map[string]bool{m.name: true}
	if cluster == "" {
		return
	}
	for _, s := range m.gossip.Members() {
		if s.Server && s.Status != placement.MemberLeft && s.Cluster == cluster {
			alive[s.Name] = s.Status == placement.MemberAlive
		}
	}
	m.workers.hub.SetCluster(cluster, alive)
}

// isOwnLink reports whether a request for [link.Path] is for this member's hub.
func (m *clusterMember) isOwnLink(r *http.Request) bool {
	server := link.ServerOf(r)
	return m.workers.hub != nil && (server == "" || server == m.name)
}

// serveLink answers a worker's GET of [link.Path], or passes it on to its server.
func (m *clusterMember) serveLink(w http.ResponseWriter, r *http.Request) {
	if m.isOwnLink(r) {
		m.workers.hub.ServeHTTP(w, r)
		return
	}
	name := link.ServerOf(r)
	if name == "" {
		name = m.bestServer()
	}
	var server http.RoundTripper
	if info, _ := m.gossip.Member(name); info.Server {
		server = m.transport.RoundTripper(name)
	}
	m.workers.relay.Pass(w, r, server)
}

// bestServer returns the leader if it is alive, or else any server that is, or "".
func (m *clusterMember) bestServer() string {
	servers := m.peers.liveServers()
	if leader := m.leader.get(); slices.Contains(servers, leader) {
		return leader
	} else if len(servers) == 0 {
		return ""
	}
	return servers[rand.N(len(servers))]
}

// serveWorker handles all HTTP requests of a remote worker.
func (m *clusterMember) serveWorker(w http.ResponseWriter, r *http.Request, from actors.Link) {
	switch path := r.URL.Path; {
	case path == resignPath && r.Method == http.MethodPost:
		m.serveResign(w, r, from)
	case path == podsPath && r.Method == http.MethodPost:
		m.servePods(w, r, from.Worker, from.Admission)
	case path == archive.RelayPath:
		m.serveArchive(w, r, offload.Origin{Member: from.Worker, Admission: from.Admission})
	default:
		http.NotFound(w, r)
	}
}

// violation is why the link of a worker was closed.
type violation struct {
	worker *orrerypb.WorkerRecord
	why    string
}

// The audit log keeps only its latest entries, so workers must not be able to fill it. A server records one closed link
// of a worker per auditAgainAfter, and of all workers a burst and then one per auditEvery. Its own log has them all.
const (
	auditAgainAfter = time.Hour
	auditEvery      = 10 * time.Minute
	auditBurst      = 20
)

func (m *clusterMember) violated(worker *orrerypb.WorkerRecord, why string) {
	m.log.Warn(
		"closed the link of a remote worker that broke the protocol: if it does not run a later release, remove it",
		"member", worker.GetName(), "why", why,
	)
	select {
	case m.workers.violations <- violation{worker, why}:
	default:
	}
}

// auditViolations records closed links until ctx ends.
func (m *clusterMember) auditViolations(ctx context.Context) {
	limit, recorded := rate.NewLimiter(rate.Every(auditEvery), auditBurst), map[uint64]time.Time{}
	for {
		select {
		case v := <-m.workers.violations:
			maps.DeleteFunc(recorded, func(_ uint64, at time.Time) bool { return time.Since(at) > auditAgainAfter })
			if _, again := recorded[v.worker.GetAdmission()]; again {
				continue
			}
			if !limit.Allow() {
				continue
			}
			if m.auditViolation(ctx, v) {
				recorded[v.worker.GetAdmission()] = time.Now()
			}
		case <-ctx.Done():
			return
		}
	}
}

func (m *clusterMember) auditViolation(ctx context.Context, v violation) bool {
	note := &orrerypb.Note{
		Action: store.ActionCloseLink,
		About:  fmt.Sprintf("%s: %.100s", v.worker.GetName(), v.why),
		Scope:  v.worker.GetScope(),
	}
	_, err := m.ask(ctx, &orrerypb.Request{
		Author: &orrerypb.Author{Who: m.name, Member: m.name, Admin: true},
		Body:   &orrerypb.Request_Note{Note: note},
	})
	if err != nil && ctx.Err() == nil {
		m.log.Warn("a closed link may be missing from the audit log", "member", v.worker.GetName(), "error", err)
	}
	return err == nil
}
