package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/telemetry"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/watch"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// capacityPerCore is the default number of concurrent attempts per core.
const capacityPerCore = 4

// member contains the parts of one incarnation of an agent, in the order of opening. They are closed
// in reverse.
type member struct {
	opts        Options
	cfg         config.Config // at the start
	current     atomic.Pointer[config.Config]
	hashes      fileHashes // of the files that the configuration names; only reload uses it after the start
	log         *slog.Logger
	name        string
	incarnation uint64
	key         []byte       // the cluster's secret; nil: none
	workerKey   link.Key     // what a remote worker has instead
	vault       *vault.Vault // decrypts the secrets of jobs with either key
	bindHost    string       // IP address for gossip and RPC; "": all interfaces
	bindPort    string       // for gossip

	observer  *observe.Observer
	dir       *disk.Dir
	file      *memberFile
	trust     *trust.Trust
	state     *store.State        // servers only, as are raft, replica and notifier
	recording *recording.Ring     // nil: recording is off
	recorder  *recording.Recorder // likewise
	host      *host.Host
	peers     peers
	gossip    *gossip.Gossip // nil on a remote worker, as are trust, transport, api and web
	transport *transport.Transport
	raft      *raftlog.Log
	replica   *replica
	notifier  *notify.Sender
	archive   *archive.Port // servers only
	workers   remoteWorkers
	telemetry *telemetry.Telemetry
	executor  *executor.Client
	outputs   outputs
	snapshots dailySnapshots
	sources   *watch.Sources
	found     []actors.ProcessFound
	former    []uint64 // see executor.Client.Former
	executors []string // offered executors; only reload uses it after the start
	api       *httpapi.API
	web       *apiServer

	serverSeen time.Time // when a server of this agent's cluster was last alive

	leader         leaderTracker
	membersChanged chan struct{} // gossip has changed
	leaderChanged  chan struct{} // the log reports a change of leader
	leaveChanged   chan struct{} // a request to leave was made or cancelled
	drained        atomic.Bool   // the leader assigns no more attempts
	disk           diskHealth
	one            oneSupervisor
	versions       versions
	failures       chan error

	mu       sync.Mutex
	leaving  time.Time // when leaving was requested; zero: it was not
	leaveNow bool      // leave without waiting for attempts

	closers   []func() error
	loops     sync.WaitGroup
	stopLoops context.CancelFunc
}

func newMember(o Options) *member {
	m := &member{
		opts: o, cfg: o.Config, log: o.Log,
		observer:       observe.New(o.Log),
		membersChanged: make(chan struct{}, 1), leaderChanged: make(chan struct{}, 1), leaveChanged: make(chan struct{}, 1), failures: make(chan error, 1),
		stopLoops: func() {},
	}
	m.leader.since = time.Now()
	m.serverSeen = time.Now()
	m.snapshots.wake = make(chan struct{}, 1)
	m.current.Store(&o.Config)
	m.hashes = hashFiles(o.Config)
	return m
}

// open opens all parts. After an error, close closes those already open.
func (m *member) open(ctx context.Context) error {
	parts := []func(context.Context) error{
		m.openDisk, m.openName, m.openTrust, m.openAddress, m.openHost, m.openGossip, m.openTransport, m.openServer, m.openHub, m.openExecutor, m.openOutputs, m.openSources, m.openAPI,
	}
	if m.cfg.IsRemote() {
		parts = []func(context.Context) error{m.openDisk, m.openName, m.openWorkerKey, m.openHost, m.openUplink, m.openExecutor, m.openOutputs, m.openSources}
	}
	for _, part := range parts {
		if err := part(ctx); err != nil {
			return err
		}
	}
	m.measure()
	return nil
}

// onClose registers how to close a part.
func (m *member) onClose(c func() error) { m.closers = append(m.closers, c) }

func (m *member) close() error {
	m.stopLoops()
	m.loops.Wait()
	var errs []error
	for i := len(m.closers) - 1; i >= 0; i-- {
		errs = append(errs, m.closers[i]())
	}
	m.closers = nil
	return errors.Join(errs...)
}

// openDir locks the data directory for this agent.
func (m *member) openDir() (err error) {
	if m.dir, err = disk.Open(m.cfg.DataDir); err == nil {
		m.onClose(m.dir.Close)
	}
	return err
}

func (m *member) openDisk(context.Context) (err error) {
	if err = m.openDir(); err != nil {
		return err
	}
	if m.cfg.Dev {
		if err = executor.ForgetOutput(m.cfg.DataDir); err != nil { // executions count from 1 again
			return err
		}
	}
	if m.file, err = openMemberFile(persistentDir(m.cfg)); err != nil {
		return err
	}
	if m.cfg.IsRemote() { // the first release cannot run it
		m.save("it may share a supervisor of the first release", func(n *memberState) { n.FirstRelease = false })
	} else if !m.cfg.Dev && (m.dir.HasNotes() || m.dir.Used() && m.file.get().Name == "") { // the first release has no member file
		m.save("after a restart, a downgrade to the first release may run jobs twice", func(n *memberState) { n.FirstRelease = true })
	}
	m.one.active = m.file.get().FirstRelease
	m.incarnation, err = m.dir.Incarnation(time.Now())
	return err
}

func (m *member) openTrust(context.Context) (err error) {
	if m.key, err = m.cfg.Key(); err != nil {
		return fmt.Errorf("encrypt %w", err)
	}
	if m.key == nil && m.cfg.Dev && !m.cfg.Insecure {
		m.key = make([]byte, 32)
		rand.Read(m.key)
	}
	m.vault = vault.New(m.key)
	m.trust, err = m.trustOf(m.cfg)
	return err
}

// trustOf returns the member's certificates and trusted authorities for a configuration.
func (m *member) trustOf(c config.Config) (*trust.Trust, error) {
	switch {
	case c.TLSCAFile != "":
		t, err := trust.FromFiles(c.TLSCAFile, c.TLSCertFile, c.TLSKeyFile)
		if err == nil && t.Member() != m.name {
			err = fmt.Errorf("tls-cert-file %s: the certificate is for member %q, but this is %q", c.TLSCertFile, t.Member(), m.name)
		}
		return t, err
	case m.key != nil:
		return trust.FromKey(m.key, m.name)
	}
	return trust.Insecure(), nil
}

func (m *member) openHost(context.Context) error {
	alarm := host.NewAlarm()
	m.onClose(alarm.Close)
	cfg := host.Config{
		Self: m.name, Incarnation: m.incarnation,
		Send:   func(to actors.Address, msg proto.Message) { m.peers.Send(to, m.traced(msg)) },
		Emit:   m.emit,
		Alarm:  alarm.Set,
		Failed: m.fail,
		Now:    m.opts.Now,
	}
	if s := m.opts.Simulation; s != nil {
		cfg.Chance, cfg.Knob = s.Chance, s.Knob
	}
	m.openRecording(&cfg)
	m.host = host.New(cfg)
	return nil
}

func (m *member) openGossip(ctx context.Context) (err error) {
	m.executors = executor.Kinds(m.executorOptions(m.cfg))
	if m.gossip, err = gossip.Open(ctx, m.gossipConfig()); err == nil {
		m.peers = mesh{m.gossip, m}
		m.onClose(m.gossip.Close)
	}
	return err
}

func (m *member) gossipConfig() gossip.Config {
	return gossip.Config{
		Name: m.name, Incarnation: m.incarnation, Server: m.cfg.Server, Expect: m.cfg.BootstrapExpect,
		Tags: m.cfg.Tags, Cluster: m.file.get().Cluster, Datacenter: m.cfg.Datacenter, Region: m.cfg.Region,
		Executors: m.executors, Slots: m.capacity(), Version: m.opts.Version, RPC: m.advertisedRPC(),
		Bind: net.JoinHostPort(m.bindHost, m.bindPort), Advertise: m.cfg.AdvertiseAddr, Key: m.key, Profile: m.cfg.Profile,
		Join: m.cfg.Join, RetryJoin: m.cfg.RetryJoin, RetryInterval: m.cfg.RetryInterval, RetryMax: m.cfg.RetryMax,
		Lost: m.cfg.SerfReconnectTimeout, Remember: filepath.Join(m.cfg.DataDir, "members"),
		Network: m.opts.Network, Deliver: m.host.Post, Changed: m.gossipChanged, Failed: m.fail, Log: m.logger("gossip"),
	}
}

func (m *member) openTransport(ctx context.Context) error {
	listener, err := m.opts.Network.Listen(ctx, net.JoinHostPort(m.bindHost, strconv.Itoa(m.cfg.RPCPort)))
	if err != nil {
		return fmt.Errorf("rpc-port: %w", err)
	}
	m.transport = transport.New(m.transportConfig(listener))
	m.onClose(m.transport.Close)
	return nil
}

func (m *member) transportConfig(listener net.Listener) transport.Config {
	return transport.Config{
		Self: m.name, Incarnation: m.incarnation,
		Network: m.opts.Network, Trust: m.trust, Listener: listener,
		Address: m.address, AwaitName: m.gossip.AwaitName, Cluster: func() string { return m.file.get().Cluster }, Unknown: m.gossip.Introduce, Deliver: m.receive,
		HTTP: http.HandlerFunc(m.serveMember),
		Log:  m.logger("transport"),
	}
}

// address returns the address of another member according to gossip.
func (m *member) address(name string) (address string, incarnation uint64, ok bool) {
	info, ok := m.gossip.Member(name)
	return info.RPC, info.Incarnation, ok && info.RPC != ""
}

// receive handles a message from another member.
func (m *member) receive(to string, msg proto.Message, _ *orrerypb.Envelope) {
	if known, ok := msg.(*orrerypb.LeaderKnown); ok {
		m.onLeader(known.GetTerm(), known.GetLeader())
	}
	if h, ok := msg.(*orrerypb.Heartbeat); ok && h.GetServer() && m.versions.recordHeartbeat(h) {
		wake(m.membersChanged)
	}
	if request, ok := msg.(*orrerypb.ClientRequest); ok && m.refuseStaleRead(request) {
		return
	}
	m.host.Post(to, msg)
}

func (m *member) openServer(context.Context) (err error) {
	if !m.cfg.Server {
		return nil
	}
	if m.state, err = m.openState(); err != nil {
		return err
	}
	m.onClose(m.state.Close)
	if m.raft, err = raftlog.Open(m.raftConfig()); err != nil {
		return err
	}
	m.onClose(m.raft.Close)
	m.recallDropped()
	m.openReplica()
	hooks, err := m.cfg.Hooks()
	if err != nil {
		return err
	}
	m.notifier = notify.New(m.notifyConfig(hooks))
	m.onClose(func() error { m.notifier.Close(); return nil })
	m.archive = archive.NewPort(m.opts.Network, func(w actors.ArchiveWritten) {
		m.host.Post(actors.ArchiverName, w)
		if w.Err == "" {
			wake(m.snapshots.wake)
		}
	})
	m.onClose(m.archive.Close)
	return nil
}

func (m *member) raftConfig() raftlog.Config {
	dir := filepath.Join(m.cfg.DataDir, "raft")
	if m.cfg.Dev {
		dir = "" // nothing is kept on disk
	}
	return raftlog.Config{
		Self: m.name, Address: m.gossip.Self().RPC, Dir: dir, Stream: m.transport.Raft(), Named: true,
		Expect: m.cfg.BootstrapExpect, Multiplier: m.cfg.RaftMultiplier, DeadAfter: raftlog.DefaultDeadAfter, Cluster: m.file.get().Cluster,
		Deliver: m.committed, Failed: m.fail, Watch: m.raftWatch(), SnapshotEvery: m.snapshotEvery(), Log: m.logger("raft"),
	}
}

func (m *member) notifyConfig(hooks notify.Hooks) notify.Config {
	return notify.Config{
		OpenSecret: m.vault.Open,
		Self:       m.name, Network: m.opts.Network, Hooks: hooks, Log: m.logger("notify"), Ask: m.host.Ask,
		Deliver: func(msg any) { m.host.Post(actors.NotifierName, msg) },
		Cluster: func() string { return m.file.get().Cluster },
		Leads:   func() bool { return m.leader.get() == m.name },
	}
}

// committed handles a message from the log.
func (m *member) committed(to string, msg any) {
	if changed, ok := msg.(store.LeaderChanged); ok {
		m.onLeader(changed.Term, changed.Leader)
		wake(m.leaderChanged)
		wake(m.membersChanged) // the leader names the cluster
	}
	if entry, ok := msg.(store.Committed); ok && m.opts.Simulation != nil {
		m.opts.Simulation.Committed(entry)
	}
	m.host.Post(to, msg)
}

func (m *member) executorOptions(c config.Config) executor.Options {
	return executor.Options{
		Member: m.name, DisableShell: c.DisableShell, DisableSu: c.DisableSu, RunAs: c.RunAs, JobEnv: c.JobEnv, Docker: c.Docker,
		OpenSecret: m.vault.Open, ResultsKey: m.vault.ResultsKey(), Plugins: m.pluginFolders(c), OneSupervisor: m.file.get().FirstRelease,
		Spool: spool.Limits{Total: c.SpoolMaxBytes, Age: c.SpoolMaxAge},
	}
}

func (m *member) openExecutor(ctx context.Context) (err error) {
	if m.executor, m.found, err = executor.Open(ctx, m.executorConfig()); err == nil {
		m.former = m.executor.Former()
		m.onClose(m.executor.Close)
		return nil
	}
	if full := disk.Writable(m.cfg.DataDir); full != nil { // on a full disk, the supervisor cannot even log why it failed
		return fmt.Errorf("data-dir %s: %w: free some space, and start again (%w)", m.cfg.DataDir, full, err)
	}
	return err
}

func (m *member) executorConfig() executor.Config {
	return executor.Config{
		Dir: m.cfg.DataDir, Release: m.opts.Version, Incarnation: m.incarnation, Options: m.executorOptions(m.cfg),
		Deliver: func(msg any) { m.outputs.observe(msg); m.host.Post(actors.ExecutorName, msg) },
		Log:     m.logger("executor"),
	}
}

func (m *member) openSources(context.Context) error {
	m.sources = watch.New(watch.Config{
		Network: m.opts.Network, Vault: m.vault, RunAs: m.cfg.RunAs, Dir: filepath.Join(m.cfg.DataDir, "arrivals"),
		Cluster: func() string { return m.file.get().Cluster },
		Deliver: func(msg any) { m.host.Post(actors.WatcherName, msg) },

		Upgraded: m.dir.Upgraded(),
	})
	m.onClose(func() error { m.sources.Stop(); return nil })
	return nil
}

// resources returns the member's resources, other than its slots.
func (m *member) resources() map[string]int64 {
	all := map[string]int64{orrery.ResourceCPU: int64(runtime.NumCPU()), orrery.ResourceMemory: host.Memory()}
	given, _ := m.cfg.Amounts() // the configuration was checked
	maps.Copy(all, given)
	return all
}

func (m *member) capacity() int { return cmp.Or(m.cfg.Slots, capacityPerCore*runtime.NumCPU()) }

// ports returns the actors' ports.
func (m *member) ports() actors.Ports {
	p := actors.Ports{
		Server:     m.cfg.Server,
		Supervisor: latenessSupervisor{tracingSupervisor{archivingSupervisor{m.executor, &m.outputs}, m}, m.observer.Metrics},
		Membership: m.peers,
		Sources:    m.sources,
		Executor: actors.ExecutorBoot{
			Processes: m.found, Former: m.former, Lineage: m.dir.Lineage(), Slots: m.capacity(), Resources: m.resources(), Executors: m.executors,
			Server: m.cfg.Server, Drains: m.isDraining(), Start: host.BootID(), RunAs: m.cfg.RunAs, Scoped: m.file.get().Scoped,
			DenseCalls: m.cfg.Slots == 0, PreparesCalls: true,
		},
		Roster: actors.RosterBoot{Member: actors.Member{
			Name: m.name, Incarnation: m.incarnation, Status: actors.MemberAlive, Server: m.cfg.Server, Tags: m.peers.tags(),
		}},
	}
	if m.file.get().FirstRelease {
		p.Supervisor = sharingSupervisor{p.Supervisor, m}
	}
	if m.cfg.Server {
		p.Executor.ApplyVersion = m.state.Offers()
		p.Log, p.State, p.Notify, p.Archive = m.raft, m.state, m.notifier, m.archive
		p.Replica, p.Diverged = m.replica, m.replica.diverged.Load()
	}
	return p
}

// start starts all parts.
func (m *member) start(ctx context.Context) error {
	if err := m.host.Start(m.ports()); err != nil {
		return err
	}
	m.onClose(func() error { m.host.Stop(); return nil })
	m.telemetry.Configure(telemetryOf(m.cfg))
	m.onClose(func() error { m.telemetry.Close(); return nil })
	m.executor.Begin()
	loops, cancel := context.WithCancel(context.WithoutCancel(ctx))
	m.stopLoops = cancel
	m.peers.start(loops)
	m.resumeRequests()
	m.loops.Go(func() { m.watchDisk(loops) })
	m.loops.Go(func() { m.outputs.sender.Run(loops) })
	m.warnPrivateTmp()
	return nil
}

// logger returns the logger for one part.
func (m *member) logger(name string) *slog.Logger { return m.log.With("part", name) }

// await polls until done returns true, or the timeout has passed.
func (m *member) await(what string, timeout time.Duration, done func() bool) {
	const interval = 20 * time.Millisecond
	for end := time.Now().Add(timeout); !done(); time.Sleep(interval) {
		if time.Now().After(end) {
			m.log.Warn("timed out waiting", "what", what, "waited", timeout)
			return
		}
	}
}

// handOver transfers leadership.
func (m *member) handOver() {
	if m.raft == nil || m.isOnlyServer() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handoverTimeout)
	defer cancel()
	if err := m.raft.Leave(ctx); err != nil {
		m.log.Warn("cannot transfer leadership", "error", err)
	}
}

// isOnlyServer reports whether this is the only raft server.
func (m *member) isOnlyServer() bool { return len(m.raft.Servers()) < 2 }

// isVoter reports whether this server is in the raft configuration.
func (m *member) isVoter() bool { return slices.Contains(m.raft.Servers(), m.name) }

// emit handles what the actors emit.
func (m *member) emit(actor string, event any) {
	if _, ok := event.(actors.Drained); ok {
		m.drained.Store(true)
	}
	if e, ok := event.(actors.ScopesChanged); ok && m.api != nil { // so rare that it may wait for the disk
		m.api.Auth.SetScoped(e.Scoped)
		m.save("after a restart, the API may need no token until a leader is reached", func(s *memberState) { s.Scoped = e.Scoped })
	}
	if e, ok := event.(actors.WorkersChanged); ok {
		m.workers.hub.SetWorkers(e)
	}
	if e, ok := event.(actors.CallsExpected); ok {
		m.executor.Expect(e)
	}
	if e, ok := event.(message.WatchesChanged); ok {
		m.sources.Keep(e.Triggers)
	}
	if actor == actors.ComparerName {
		m.replica.observe(event)
	}
	m.observer.Emit(actor, event)
	if e, ok := event.(*orrerypb.Event); ok {
		m.telemetry.Handle(e)
		if e.GetKind() == store.EventVersionRaised {
			m.versions.setState(uint32(e.GetVersion()))
		}
	}
	if m.opts.Simulation != nil {
		m.opts.Simulation.Emitted(actor, event)
	}
}
