package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/telemetry"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod/sweep"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/watch"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// capacityPerCore is the default number of concurrent attempts per core.
const capacityPerCore = 4

// member has the parts that every agent has, for one incarnation. A [clusterMember] or a [remoteWorker] embeds it, adds
// its own parts, and opens all of them. They are closed in reverse order.
type member struct {
	kind kind // the type that embeds this member

	opts        Options
	cfg         config.Config // at the start
	current     atomic.Pointer[config.Config]
	hashes      fileHashes // of the files that the configuration names; only reload uses it after the start
	log         *slog.Logger
	name        string
	incarnation uint64
	vault       *vault.Vault // decrypts the secrets of jobs
	memory      memoryGauge

	observer  *observe.Observer
	dir       *disk.Dir
	file      *memberFile
	recording *recording.Ring     // nil: recording is off
	recorder  *recording.Recorder // likewise
	host      *host.Host
	peers     peers
	telemetry *telemetry.Telemetry
	executor  *executor.Client
	sweeper   atomic.Pointer[sweep.Sweeper] // nil: it runs no pods
	outputs   outputs
	sources   *watch.Sources
	found     []actors.ProcessFound
	former    []uint64 // see executor.Client.Former
	executors []string // offered executors; only reload uses it after the start

	leader       leaderTracker
	leaveChanged chan struct{} // a request to leave was made or cancelled
	drained      atomic.Bool   // the leader assigns no more attempts
	disk         diskHealth
	health       atomic.Value          // see currentHealth
	engineError  atomic.Pointer[error] // see watchEngine; nil: none
	failures     chan error

	mu       sync.Mutex
	leaving  time.Time // when leaving was requested; zero: it was not
	leaveNow bool      // leave without waiting for attempts

	closers   []func() error
	loops     sync.WaitGroup
	stopLoops context.CancelFunc
}

// kind has the steps of a member's life in which a [clusterMember] and a [remoteWorker] differ.
type kind interface {
	// open opens all parts, including those of the member. After an error, [member.close] closes those already open.
	open(ctx context.Context) error

	// ports returns the actors' ports, and emit handles what the actors emit.
	ports() actors.Ports
	emit(actor string, event any)

	// connect contacts the other members, once the actors run. Its loops end with ctx.
	connect(ctx context.Context)

	// clusterID returns the id of the member's cluster, or "" if that is not known yet.
	clusterID() string

	// apiAddress returns the API's URL, or "" if there is no API.
	apiAddress() string

	// probeDisk tests whether the member can write to its data-dir, and may never return. logUnwritable returns at once
	// why the member cannot write to its raft log. For both, nil means no problem.
	probeDisk() error
	logUnwritable() error

	// A reload validates the configuration with checkConfig, applies the settings in order, and calls afterReload.
	checkConfig(next config.Config) error
	settings() []setting
	afterReload()

	// askAboutPods asks the leader what happens to pods.
	askAboutPods(ctx context.Context, q sweep.Question) ([]sweep.Verdict, error)

	// handOver transfers leadership, if the member has it.
	handOver()

	// depart announces that the member leaves permanently, and waits briefly until the cluster has removed it.
	depart()

	// prepareEnd does what a failure requires before the agent exits or starts again. It returns the error for [Run].
	prepareEnd(failure error) error
}

func newMember(o Options, k kind) *member {
	m := &member{
		kind: k, opts: o, cfg: o.Config, log: o.Log,
		observer:     observe.New(o.Log),
		leaveChanged: make(chan struct{}, 1),
		failures:     make(chan error, 1),
		stopLoops:    func() {},
	}
	m.outputs.disk = &m.disk
	m.leader.since = time.Now()
	m.current.Store(&o.Config)
	m.hashes = hashFiles(o.Config)
	return m
}

// openInOrder opens parts until one fails.
func openInOrder(ctx context.Context, parts ...func(context.Context) error) error {
	for _, open := range parts {
		if err := open(ctx); err != nil {
			return err
		}
	}
	return nil
}

// onClose registers how to close a part.
func (m *member) onClose(c func() error) { m.closers = append(m.closers, c) }

func (m *member) close() error {
	m.stopLoops()
	m.loops.Wait()
	var errs []error
	for _, closer := range slices.Backward(m.closers) {
		errs = append(errs, closer())
	}
	m.closers = nil
	return errors.Join(errs...)
}

// openDir locks the data directory for this agent.
func (m *member) openDir() (err error) {
	m.dir, err = disk.Open(m.cfg.DataDir)
	if err == nil {
		m.onClose(m.dir.Close)
	}
	return err
}

// openDisk locks the data directory, and reads the member file.
func (m *member) openDisk(context.Context) (err error) {
	if err := m.openDir(); err != nil {
		return err
	}
	if m.cfg.Dev {
		if err := executor.ForgetOutput(m.cfg.DataDir); err != nil { // executions count from 1 again
			return err
		}
	}
	m.file, err = openMemberFile(persistentDir(m.cfg))
	if err != nil {
		return err
	}
	m.file.disk = &m.disk
	return nil
}

func (m *member) openHost(context.Context) error {
	alarm := host.NewAlarm()
	m.onClose(alarm.Close)
	cfg := host.Config{
		Self: m.name, Incarnation: m.incarnation,
		Send:   func(to actors.Address, msg proto.Message) { m.peers.Send(to, m.traced(msg)) },
		Emit:   m.kind.emit,
		Alarm:  alarm.Set,
		Failed: m.fail,
		Now:    m.opts.Now,
	}
	if s := m.opts.Simulation; s != nil {
		cfg.Chance = s.Chance
		cfg.Knob = s.Knob
	}
	m.openRecording(&cfg)
	m.host = host.New(cfg)
	return nil
}

func (m *member) executorOptions(c config.Config) executor.Options {
	return executor.Options{
		Member:       m.name,
		DisableShell: c.DisableShell,
		DisableSu:    c.DisableSu,
		RunAs:        c.RunAs,
		JobEnv:       c.JobEnv,
		Docker:       c.Docker,
		OpenSecret:   m.vault.Open,
		ResultsKey:   m.vault.ResultsKey(),
		Plugins:      m.pluginFolders(c),
		Spool:        spool.Limits{Total: c.SpoolMaxBytes, Age: c.SpoolMaxAge},

		KubernetesNamespace: c.KubernetesNamespace,
		Kubeconfig:          c.Kubeconfig,
	}
}

func (m *member) openExecutor(ctx context.Context) (err error) {
	m.executor, m.found, err = executor.Open(ctx, m.executorConfig())
	if err == nil {
		m.former = m.executor.Former()
		m.dropForeign()
		m.onClose(m.executor.Close)
		return nil
	}
	if full := disk.Writable(m.cfg.DataDir); full != nil {
		// On a full disk, the supervisor cannot even log why it failed.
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

// memoryShortage returns the agent's use of memory if that is near its limit, and otherwise nil.
func (m *member) memoryShortage() *api.MemoryUse {
	return m.memory.shortage(time.Now(), system.OwnMemory, m.log)
}

// resources returns the member's resources, other than its slots.
func (m *member) resources() map[string]int64 {
	all := map[string]int64{placement.ResourceCPU: int64(runtime.NumCPU()), placement.ResourceMemory: system.Memory()}
	given, _ := m.cfg.Amounts() // the configuration was checked
	maps.Copy(all, given)
	return all
}

func (m *member) capacity() int { return cmp.Or(m.cfg.Slots, capacityPerCore*runtime.NumCPU()) }

// commonPorts returns the actors' ports that every member has.
func (m *member) commonPorts() actors.Ports {
	return actors.Ports{
		Server: m.cfg.Server,
		Supervisor: latenessSupervisor{
			tracingSupervisor{archivingSupervisor{settlingSupervisor{m.executor, m}, &m.outputs}, m},
			m.observer.Metrics,
		},
		Membership: m.peers,
		Sources:    m.sources,
		Executor: actors.ExecutorBoot{
			Processes:  m.found,
			Former:     m.former,
			Lineage:    m.dir.Lineage(),
			Slots:      m.capacity(),
			Resources:  m.resources(),
			Executors:  m.executors,
			Server:     m.cfg.Server,
			Drains:     m.isDraining(),
			Start:      system.BootID(),
			RunAs:      m.cfg.RunAs,
			OnlySu:     m.onlySu(),
			Scoped:     m.file.get().Scoped,
			DenseCalls: m.cfg.Slots == 0,
		},
		Roster: actors.RosterBoot{Member: actors.Member{
			Name:        m.name,
			Incarnation: m.incarnation,
			Status:      placement.MemberAlive,
			Server:      m.cfg.Server,
			Tags:        m.peers.tags(),
		}},
	}
}

// start starts all parts.
func (m *member) start(ctx context.Context) error {
	if err := m.host.Start(m.kind.ports()); err != nil {
		return err
	}
	m.onClose(func() error { m.host.Stop(); return nil })
	m.telemetry.Configure(telemetryOf(m.cfg))
	m.onClose(func() error { m.telemetry.Close(); return nil })
	m.executor.Begin()
	loops, cancel := context.WithCancel(context.WithoutCancel(ctx))
	m.stopLoops = cancel
	m.kind.connect(loops)
	m.resumeRequests()
	m.loops.Go(func() { m.watchDisk(loops) })
	m.loops.Go(func() { m.watchEngine(loops) })
	m.loops.Go(func() { m.outputs.sender.Run(loops) })
	m.warnPrivateTmp()
	return m.startSweeper(loops)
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

// handleEvent does what every member does with an event of its actors.
func (m *member) handleEvent(actor string, event any) {
	switch e := event.(type) {
	case actors.Drained:
		m.drained.Store(true)
	case actors.CallsExpected:
		m.executor.Expect(e)
	case message.HealthChanged:
		m.healthChanged(e.State)
	case message.WatchesChanged:
		m.sources.Keep(e.Triggers)
	}
	m.observer.Emit(actor, event)
	if e, ok := event.(*orrerypb.Event); ok {
		m.telemetry.Handle(e)
	}
	if m.opts.Simulation != nil {
		m.opts.Simulation.Emitted(actor, event)
	}
}

// onlySu returns [placement.Candidate.OnlySu].
func (m *member) onlySu() string {
	if m.cfg.DisableSu {
		return placement.NoSu
	}
	return platform.OnlyUser()
}
