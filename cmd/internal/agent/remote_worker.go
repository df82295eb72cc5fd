package agent

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// remoteWorker is a member that only runs jobs. It has neither the cluster's secret nor a port, and dials the servers
// itself. It implements [kind].
type remoteWorker struct {
	*member

	key   link.Key // identifies the worker to the cluster, and decrypts the secrets of its jobs
	links *link.Worker
}

func newRemoteWorker(o Options) *remoteWorker {
	m := &remoteWorker{}
	m.member = newMember(o, m)
	return m
}

func (m *remoteWorker) open(ctx context.Context) error {
	err := openInOrder(ctx,
		m.openDisk, m.openIncarnation, m.openName, m.openWorkerKey,
		m.openHost, m.openUplink,
		m.openExecutor, m.openRelay, m.openOutputs, m.openSources,
	)
	if err != nil {
		return err
	}
	m.measure(nil)
	return nil
}

func (m *remoteWorker) openUplink(context.Context) (err error) {
	m.executors = executor.Kinds(m.executorOptions(m.cfg))
	was := m.file.get()
	cfg := link.WorkerConfig{
		Proxy: m.cfg.LinkProxy, Network: m.opts.Network, Log: m.logger("link"),
		Name: m.name, Incarnation: m.incarnation, Key: m.key, Token: m.cfg.WorkerToken,
		Profile: link.Profile{
			Executors: m.executors,
			Slots:     m.capacity(),
			Version:   m.opts.Version,
			Draining:  m.isDraining(),
		},
		Admission: link.Admission{Cluster: was.Cluster, ID: was.Admission}, Admitted: m.admitted, Origin: m.origin(),
		Bandwidth: m.cfg.ConnectBandwidth,
		Post:      m.fromServer, HTTP: httpapi.WorkerHandler(workerBackend{m}, task.Withheld(os.Environ(), m.cfg.JobEnv)),
	}
	cfg.URL, err = m.cfg.ConnectURL()
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	cfg.Roots, err = text.ReadRoots(m.cfg.ConnectCAFile)
	if err != nil {
		return fmt.Errorf("connect-ca-file: %w", err)
	}
	cfg.ReadRoots = func() (*x509.CertPool, error) { return text.ReadWholeRoots(m.cfg.ConnectCAFile) }
	cfg.Profile.Tags, err = m.workerTags(m.cfg.MemberTags())
	if err != nil {
		return err
	}
	m.links = link.NewWorker(cfg)
	m.peers = uplink{m.links, m}
	m.observer.Metrics.Collect(func(set observe.Set) { measureLinks(m.links.Stats(), set) })
	return cfg.Profile.Check()
}

// fromServer handles a message from a link.
func (m *remoteWorker) fromServer(to string, msg any) {
	if known, ok := msg.(*orrerypb.LeaderKnown); ok {
		m.onLeader(known.GetTerm(), known.GetLeader())
	}
	m.host.Post(to, msg)
}

// workerTags adds the tags that gossip would.
func (m *remoteWorker) workerTags(own map[string]string) (map[string]string, error) {
	return gossip.Config{
		Tags:       own,
		Datacenter: m.cfg.Datacenter,
		Region:     m.cfg.Region,
		Version:    m.opts.Version,
	}.VisibleTags()
}

func (m *remoteWorker) ports() actors.Ports { return m.commonPorts() }

func (m *remoteWorker) emit(actor string, event any) { m.handleEvent(actor, event) }

func (m *remoteWorker) connect(ctx context.Context) {
	if m.file.get().Removed { // it may have been stopped before its attempts had ended
		m.fail(link.ErrRemoved)
		return
	}
	m.log.Info("agent started",
		"member", m.name, "incarnation", m.incarnation, "version", m.opts.Version, "connect", m.cfg.Connect)
	if m.opts.Health != nil {
		m.opts.Health(status.New(workerBackend{m}, nil, nil).Health)
	}
	m.loops.Go(func() {
		if err := m.links.Run(ctx); err != nil {
			m.fail(err)
		}
	})
}

func (m *remoteWorker) apiAddress() string { return "" }

func (m *remoteWorker) handOver() {} // it never leads

func (m *remoteWorker) depart() {
	if m.cfg.ConnectEphemeral {
		m.resign()
	}
	m.peers.Leave()
}

func (m *remoteWorker) prepareEnd(failure error) error {
	if why, is := failure.(link.Superseded); is {
		return m.overtake(why)
	}
	if errors.Is(failure, link.ErrReleased) {
		return m.startOver()
	}
	if errors.Is(failure, link.ErrRemoved) {
		return m.retire()
	}
	return failure
}

// workerBackend is a remote worker as [httpapi.WorkerHandler] sees it.
type workerBackend struct{ *remoteWorker }

func (b workerBackend) Self() gateway.Self {
	return gateway.Self{Name: b.name, Version: b.opts.Version}
}

// A remote worker takes no part in gossip or raft, so it knows nothing of other members.

func (workerBackend) Members() []api.Member   { return nil }
func (workerBackend) Leaves(string) bool      { return false }
func (workerBackend) Stops(string) bool       { return false }
func (workerBackend) Lags() map[string]uint64 { return nil }

func (b workerBackend) Ready() error {
	switch servers := b.peers.liveServers(); {
	case len(servers) == 0:
		return check.Errorf(check.Unavailable, "%s has no link to a server at %s: its log says why",
			b.name, b.cfg.Connect)
	case !slices.Contains(servers, b.Leader()):
		return check.Errorf(check.Unavailable, "%s has links to %s, but none to a leader", b.name, joinNames(servers))
	}
	return nil
}

func (b workerBackend) Standing() gateway.Standing {
	s := gateway.Standing{CaughtUp: true, ClockAhead: b.observer.ClockAhead(), Unsent: b.outputs.unsent()}
	s.FlushOutput = b.outputs.flush
	s.LinkWarning, s.LinkAtRisk = b.links.Warning()
	s.Health = b.currentHealth()
	s.Memory = b.memoryShortage()
	return s
}
