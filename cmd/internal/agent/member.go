package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
	"github.com/orrery-scheduler/orrery/cmd/internal/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/disk"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/host"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/cmd/internal/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/telemetry"
	"github.com/orrery-scheduler/orrery/cmd/internal/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/vault"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// slotsPerCore is the default number of concurrent attempts per core.
const slotsPerCore = 4

// member contains the parts of one life of an agent, in the order of opening. They are closed
// in reverse.
type member struct {
	opts        Options
	cfg         config.Config // at the start
	inForce     atomic.Pointer[config.Config]
	contents    contents // of the files that inForce names; only reload uses it after the start
	log         *slog.Logger
	name        string
	incarnation uint64
	key         []byte       // the cluster's secret; nil: none
	vault       *vault.Vault // decrypts the secrets of jobs with that key
	bindHost    string       // an IP address for the gossip and the RPC; "": all of the machine
	bindPort    string       // of the gossip

	observer  *observe.Observer
	dir       *disk.Dir
	memo      *memo
	trust     *trust.Trust
	state     *store.State        // servers only, as are raft and notifier
	recording *recording.Ring     // nil: recording is off
	recorder  *recording.Recorder // likewise
	host      *host.Host
	gossip    *gossip.Gossip
	transport *transport.Transport
	raft      *raftlog.Log
	notifier  *notify.Sender
	telemetry *telemetry.Telemetry
	executor  *executor.Client
	found     []actors.ProcessFound
	former    []uint64 // agents before this one whose orders are all known
	offers    []string // offered executors; only reload uses it after the start
	api       *httpapi.API
	web       *web

	served time.Time // when a server of this agent's cluster was last alive
	next   string    // the cluster that it moves to

	leader   leaderSeen
	changed  chan struct{} // gossip has changed
	led      chan struct{} // the log reports a change of leader
	minded   chan struct{} // the operator wants the member to leave, or to stay
	drained  atomic.Bool   // the leader assigns no more attempts
	full     room
	one      oneSupervisor
	versions versions
	failures chan error

	mu      sync.Mutex
	leaving time.Time // when it was told to leave; zero: it was not
	hurry   bool      // leave without waiting for attempts

	closers []func() error
	loops   sync.WaitGroup
	ending  context.CancelFunc // of the loops
}

func newMember(o Options) *member {
	m := &member{
		opts: o, cfg: o.Config, log: o.Log,
		observer: observe.New(o.Log),
		changed:  make(chan struct{}, 1), led: make(chan struct{}, 1), minded: make(chan struct{}, 1), failures: make(chan error, 1),
		ending: func() {},
	}
	m.leader.since = time.Now()
	m.served = time.Now()
	m.inForce.Store(&o.Config)
	m.contents = contentsOf(o.Config)
	return m
}

// open opens all parts. After an error, close closes those already open.
func (m *member) open(ctx context.Context) error {
	for _, part := range []func(context.Context) error{
		m.openDisk, m.openName, m.openTrust, m.openAddress, m.openHost, m.openGossip, m.openTransport, m.openServer, m.openExecutor, m.openAPI,
	} {
		if err := part(ctx); err != nil {
			return err
		}
	}
	m.measure()
	return nil
}

// closes registers how to close a part.
func (m *member) closes(c func() error) { m.closers = append(m.closers, c) }

func (m *member) close() error {
	m.ending()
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
		m.closes(m.dir.Close)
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
	if m.memo, err = openMemo(keptIn(m.cfg)); err != nil {
		return err
	}
	if !m.cfg.Dev && (m.dir.HasNotes() || m.dir.Used() && m.memo.get().Name == "") { // that release has no memo
		m.note("after a restart, going back to the first release may run jobs twice", func(n *noted) { n.FirstRelease = true })
	}
	m.one.yes = m.memo.get().FirstRelease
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
	m.closes(alarm.Close)
	cfg := host.Config{
		Self: m.name, Incarnation: m.incarnation,
		Send:   func(to actors.Address, msg proto.Message) { m.transport.Send(to, m.traced(msg)) },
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
	m.offers = executor.Kinds(m.executorOptions(m.cfg))
	if m.gossip, err = gossip.Open(ctx, m.gossipConfig()); err == nil {
		m.closes(m.gossip.Close)
	}
	return err
}

func (m *member) gossipConfig() gossip.Config {
	return gossip.Config{
		Name: m.name, Incarnation: m.incarnation, Server: m.cfg.Server, Expect: m.cfg.BootstrapExpect,
		Tags: m.cfg.Tags, Cluster: m.memo.get().Cluster, Datacenter: m.cfg.Datacenter, Region: m.cfg.Region,
		Executors: m.offers, Slots: m.slots(), Version: m.opts.Version, RPC: m.advertisedRPC(),
		Bind: net.JoinHostPort(m.bindHost, m.bindPort), Advertise: m.cfg.AdvertiseAddr, Key: m.key, Profile: m.cfg.Profile,
		Join: m.cfg.Join, RetryJoin: m.cfg.RetryJoin, RetryInterval: m.cfg.RetryInterval, RetryMax: m.cfg.RetryMax,
		Lost: m.cfg.SerfReconnectTimeout, Remember: filepath.Join(m.cfg.DataDir, "members"),
		Network: m.opts.Network, Deliver: m.host.Post, Changed: m.gossipChanged, Failed: m.fail, Log: m.part("gossip"),
	}
}

func (m *member) openTransport(ctx context.Context) error {
	listener, err := m.opts.Network.Listen(ctx, net.JoinHostPort(m.bindHost, strconv.Itoa(m.cfg.RPCPort)))
	if err != nil {
		return fmt.Errorf("rpc-port: %w", err)
	}
	m.transport = transport.New(m.transportConfig(listener))
	m.closes(m.transport.Close)
	return nil
}

func (m *member) transportConfig(listener net.Listener) transport.Config {
	return transport.Config{
		Self: m.name, Incarnation: m.incarnation,
		Network: m.opts.Network, Trust: m.trust, Listener: listener,
		Address: m.address, AwaitName: m.gossip.AwaitName, Cluster: func() string { return m.memo.get().Cluster }, Unknown: m.gossip.Introduce, Deliver: m.receive,
		HTTP: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { m.api.Members().ServeHTTP(w, r) }),
		Log:  m.part("transport"),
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
		m.heardLeader(known.GetTerm(), known.GetLeader())
	}
	if h, ok := msg.(*orrerypb.Heartbeat); ok && h.GetServer() && m.versions.hear(h) {
		wake(m.changed)
	}
	if asked, ok := msg.(*orrerypb.ClientRequest); ok && m.turnsAway(asked) {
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
	m.closes(m.state.Close)
	if m.raft, err = raftlog.Open(m.raftConfig()); err != nil {
		return err
	}
	m.closes(m.raft.Close)
	hooks, err := m.cfg.Hooks()
	if err != nil {
		return err
	}
	m.notifier = notify.New(m.notifyConfig(hooks))
	m.closes(func() error { m.notifier.Close(); return nil })
	return nil
}

func (m *member) raftConfig() raftlog.Config {
	dir := filepath.Join(m.cfg.DataDir, "raft")
	if m.cfg.Dev {
		dir = "" // nothing is kept on disk
	}
	return raftlog.Config{
		Self: m.name, Address: m.gossip.Self().RPC, Dir: dir, Stream: m.transport.Raft(), Named: true,
		Expect: m.cfg.BootstrapExpect, Multiplier: m.cfg.RaftMultiplier, DeadAfter: raftlog.DefaultDeadAfter, Cluster: m.memo.get().Cluster,
		Deliver: m.committed, Failed: m.fail, Watch: m.watch(), SnapshotEvery: m.snapshotEvery(), Log: m.part("raft"),
	}
}

func (m *member) notifyConfig(hooks notify.Hooks) notify.Config {
	return notify.Config{
		OpenSecret: m.vault.Open,
		Self:       m.name, Network: m.opts.Network, Hooks: hooks, Log: m.part("notify"), Ask: m.host.Ask,
		Deliver: func(msg any) { m.host.Post(actors.NotifierName, msg) },
		Cluster: func() string { return m.memo.get().Cluster },
		Leads:   func() bool { return m.leader.get() == m.name },
	}
}

// committed handles a message from the log.
func (m *member) committed(to string, msg any) {
	if changed, ok := msg.(store.LeaderChanged); ok {
		m.heardLeader(changed.Term, changed.Leader)
		wake(m.led)
		wake(m.changed) // the leader names the cluster
	}
	if entry, ok := msg.(store.Committed); ok && m.opts.Simulation != nil {
		m.opts.Simulation.Committed(entry)
	}
	m.host.Post(to, msg)
}

func (m *member) executorOptions(c config.Config) executor.Options {
	return executor.Options{
		Member: m.name, DisableShell: c.DisableShell, DisableSu: c.DisableSu, RunAs: c.RunAs, JobEnv: c.JobEnv,
		OpenSecret: m.vault.Open, Plugins: m.pluginFolders(c), OneSupervisor: m.memo.get().FirstRelease,
		Spool: spool.Limits{Total: c.SpoolMaxBytes, Age: c.SpoolMaxAge},
	}
}

func (m *member) openExecutor(ctx context.Context) (err error) {
	if m.executor, m.found, err = executor.Open(ctx, m.executorConfig()); err == nil {
		m.former = m.executor.Former()
		m.closes(m.executor.Close)
		return nil
	}
	if full := disk.Writable(m.cfg.DataDir); full != nil { // a supervisor can write down no better reason
		return fmt.Errorf("data-dir %s: %w: free some space, and start again (%w)", m.cfg.DataDir, full, err)
	}
	return err
}

func (m *member) executorConfig() executor.Config {
	return executor.Config{
		Dir: m.cfg.DataDir, Release: m.opts.Version, Incarnation: m.incarnation, Options: m.executorOptions(m.cfg),
		Deliver: func(msg any) { m.host.Post(actors.ExecutorName, msg) },
		Log:     m.part("executor"),
	}
}

func (m *member) slots() int { return cmp.Or(m.cfg.Slots, slotsPerCore*runtime.NumCPU()) }

// ports returns the actors' ports.
func (m *member) ports() actors.Ports {
	info := m.gossip.Self()
	p := actors.Ports{
		Server:     m.cfg.Server,
		Supervisor: lateness{traces{m.executor, m}, m.observer.Metrics},
		Membership: m.gossip,
		Executor: actors.ExecutorBoot{
			Processes: m.found, Former: m.former, Slots: m.slots(), Executors: m.offers,
			Server: m.cfg.Server, Drains: m.drains(), Start: host.BootID(),
		},
		Roster: actors.RosterBoot{Member: actors.Member{
			Name: m.name, Incarnation: m.incarnation, Status: actors.MemberAlive, Server: m.cfg.Server, Tags: info.Tags,
		}},
	}
	if m.memo.get().FirstRelease {
		p.Supervisor = sharing{p.Supervisor, m}
	}
	if m.cfg.Server {
		p.Executor.ApplyVersion = m.state.Offers()
		p.Log, p.State, p.Notify = m.raft, m.state, m.notifier
	}
	return p
}

// start starts all parts.
func (m *member) start(ctx context.Context) error {
	if err := m.host.Start(m.ports()); err != nil {
		return err
	}
	m.closes(func() error { m.host.Stop(); return nil })
	m.telemetry.Become(telemetryOf(m.cfg))
	m.closes(func() error { m.telemetry.Close(); return nil })
	m.executor.Begin()
	m.transport.Start()
	if m.raft != nil {
		m.raft.Start()
	}
	m.gossip.Start()
	m.web.start(m.fail)
	m.goOn()
	loops, cancel := context.WithCancel(context.WithoutCancel(ctx))
	m.ending = cancel
	m.loops.Go(func() { m.reconcile(loops) })
	m.loops.Go(func() { outlive(loops, m.unheard, m.fail) })
	m.loops.Go(func() { m.watchDisk(loops) })
	m.loops.Go(func() { watchWaits(loops, &m.leader, m.waits, m.log) })
	if m.raft != nil {
		m.loops.Go(func() { m.configure(loops) })
	}
	if m.memo.get().FirstRelease {
		m.loops.Go(func() { m.awaitUpgrade(loops) })
	}
	m.log.Info("agent started", "member", m.name, "incarnation", m.incarnation, "server", m.cfg.Server, "version", m.opts.Version,
		"gossip", m.gossip.Self().Address, "rpc", m.gossip.Self().RPC, "api", m.apiAddress())
	if who := m.whoMayRun(); who != "" {
		m.log.Warn(who)
	}
	m.warnOfTmp()
	m.loops.Go(func() { m.watchCertificates(loops) })
	return nil
}

// part returns the logger for one part.
func (m *member) part(name string) *slog.Logger { return m.log.With("part", name) }

// await polls until done returns true, or patience has passed.
func (m *member) await(what string, patience time.Duration, done func() bool) {
	const often = 20 * time.Millisecond
	for end := time.Now().Add(patience); !done(); time.Sleep(often) {
		if time.Now().After(end) {
			m.log.Warn("stopped waiting", "what", what, "waited", patience)
			return
		}
	}
}

// handOver transfers leadership.
func (m *member) handOver() {
	if m.raft == nil || m.alone() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handoverTakes)
	defer cancel()
	if err := m.raft.Leave(ctx); err != nil {
		m.log.Warn("leadership not handed over", "error", err)
	}
}

// alone reports whether the log has no other server.
func (m *member) alone() bool { return len(m.raft.Servers()) < 2 }

// votes reports whether this server is in the log.
func (m *member) votes() bool {
	for _, name := range m.raft.Servers() {
		if name == m.name {
			return true
		}
	}
	return false
}

// emit handles what the actors emit.
func (m *member) emit(actor string, event any) {
	if _, ok := event.(actors.Drained); ok {
		m.drained.Store(true)
	}
	m.observer.Emit(actor, event)
	if e, ok := event.(*orrerypb.Event); ok {
		m.telemetry.Hear(e)
		if e.GetKind() == store.EventVersionRaised {
			m.versions.setState(uint32(e.GetVersion()))
		}
	}
	if m.opts.Simulation != nil {
		m.opts.Simulation.Emitted(actor, event)
	}
}
