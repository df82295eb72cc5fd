package agent

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// clusterMember is a member that takes part in gossip and serves the API: a server, or a worker that has the cluster's
// secret. It implements [kind].
type clusterMember struct {
	*member

	key      []byte // the cluster's secret; nil: none
	bindHost string // IP address for gossip and RPC; "": all interfaces
	bindPort string // for gossip

	trust     *trust.Trust
	gossip    *gossip.Gossip
	transport *transport.Transport
	workers   remoteWorkers
	api       *httpapi.API
	web       *apiServer

	serversMayJoin atomic.Bool // from the latest [message.ServersMayJoin]

	// Only a server opens these.
	state       *store.State
	raft        *raftlog.Log
	replica     *replica
	notifier    *notify.Sender
	archive     *archive.Port
	relayServer *archive.RelayServer

	snapshots  storedSnapshots
	storage    archiveWatch
	versions   versions
	serverSeen time.Time // when a server of this agent's cluster was last alive

	membersChanged chan struct{} // gossip has changed
	leaderChanged  chan struct{} // the log reports a change of leader
	judging        chan struct{} // has a value while a question about pods is answered
}

func newClusterMember(o Options) *clusterMember {
	m := &clusterMember{membersChanged: make(chan struct{}, 1), leaderChanged: make(chan struct{}, 1)}
	m.member = newMember(o, m)
	m.judging = make(chan struct{}, 1)
	m.serverSeen = time.Now()
	m.snapshots.wake = make(chan struct{}, 1)
	m.storage.wake = make(chan struct{}, 1)
	return m
}

func (m *clusterMember) open(ctx context.Context) error {
	err := openInOrder(ctx,
		m.openDisk, m.openIncarnation, m.openName, m.openTrust, m.openAddress,
		m.openHost, m.openGossip, m.openTransport, m.openServer, m.openHub,
		m.openExecutor, m.openRelay, m.openOutputs, m.openSources, m.openAPI,
	)
	if err != nil {
		return err
	}
	m.measure(m.telemetryState())
	m.measureCluster()
	return nil
}

func (m *clusterMember) ports() actors.Ports {
	p := m.commonPorts()
	if m.cfg.Server {
		p.Log = m.raft
		p.State = m.state
		p.Notify = m.notifier
		p.Archive = m.archive
		p.Replica = m.replica
		p.Diverged = m.replica.diverged.Load()
	}
	return p
}

func (m *clusterMember) emit(actor string, event any) {
	switch e := event.(type) {
	case actors.ScopesChanged:
		m.api.Auth.SetScoped(e.Scoped)
		m.save("after a restart, the API may need no token until a leader is reached", func(s *memberState) {
			s.Scoped = e.Scoped
		})
	case message.ServersMayJoin:
		m.serversMayJoin.Store(e.Allowed)
		wake(m.membersChanged)
	case actors.WorkersChanged:
		m.workers.hub.SetWorkers(e)
	case *orrerypb.Event:
		if e.GetKind() == store.EventVersionRaised {
			m.versions.setState(uint32(e.GetVersion()))
		}
	}
	if actor == actors.ComparerName {
		m.replica.observe(event)
	}
	m.handleEvent(actor, event)
}

func (m *clusterMember) connect(ctx context.Context) {
	m.transport.Start()
	if m.raft != nil {
		m.raft.Start()
	}
	m.host.Post(actors.GatewayName, message.AwaitSettings{Awaits: m.raft != nil})
	m.gossip.Start()
	m.web.start(m.fail)
	m.loops.Go(func() { m.reconcile(ctx) })
	m.loops.Go(func() { m.api.Monitor(ctx) })
	m.loops.Go(func() { m.api.CountCalls(ctx) })
	m.loops.Go(func() { exitIfSuperseded(ctx, m.rejection, m.fail) })
	m.loops.Go(func() { warnNoLeader(ctx, &m.leader, m.noLeaderReason, m.log) })
	if m.raft != nil {
		m.loops.Go(func() { m.configure(ctx) })
		m.loops.Go(func() { m.archiveSnapshots(ctx) })
		m.loops.Go(func() { m.watchArchive(ctx) })
		m.loops.Go(func() { m.watchUnreadArchive(ctx) })
		m.loops.Go(func() { m.auditViolations(ctx) })
		m.loops.Go(func() { m.recordCopies(ctx) })
		m.loops.Go(func() { m.giveUpDeleted(ctx) })
	}
	m.log.Info("agent started", "member", m.name, "incarnation",
		m.incarnation, "server", m.cfg.Server, "version", m.opts.Version,
		"gossip", m.gossip.Self().Address, "rpc", m.gossip.Self().RPC, "api", m.apiAddress())
	if warning := m.exposureWarning(); warning != "" {
		m.log.Warn(warning)
	}
	m.loops.Go(func() { m.watchCertificates(ctx) })
}

func (m *clusterMember) depart() {
	m.peers.Leave()
	m.awaitRemoval()
}

func (m *clusterMember) prepareEnd(failure error) error {
	if !errors.Is(failure, gossip.ErrSameIncarnation) {
		return failure
	}
	m.log.Warn("restarting with a new incarnation", "why", failure)
	return cmp.Or(m.dir.Disown(time.Now()), failure)
}
