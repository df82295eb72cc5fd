// Package executor runs attempts: shell commands, containers, pods, plugins and calls to servers. Attempts
// belong to a supervisor process, which the agent starts and controls through a socket in its data
// directory. The supervisor outlives the agent, so attempts survive its crashes, hangs and upgrades.
//
// This package is the agent's side: [Client] implements actors.Supervisor. It knows nothing about
// the cluster; the Executor actor decides whether an attempt starts, and under which fence.
//
// Each package in this list imports only packages below it:
//
//	executor      the agent's client of its supervisors
//	supervisor    the process that owns attempts: timeouts, lease, journal
//	call          the http, grpc, kafka, nats and rabbitmq executors
//	docker        the docker executor
//	pod           the kubernetes executor
//	shell         the shell executor and plugins: process groups and cgroups
//	processor     the log, syslog and fluent processors
//	task          what an executor implements, and the output and identity of an attempt
//	platform      users and processes, by operating system
//	offload       copies of output in the archive
//	spool         the output of attempts on disk
//	diskqueue     disk operations whose callers do not hang with the disk
//	supervisorpb  the messages between agent and supervisor
//
// The options of executors and processors are declared in internal/option/table.go.
package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/call"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/docker"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/processor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Options are an operator's settings for attempts on a member.
type Options struct {
	Member string // the member's name, passed to processors

	DisableShell bool // no shell attempts
	DisableSu    bool // reject attempts that name a user to run as

	// RunAs is the user for all attempts, "user" or "user:group", each a name or number; "" is
	// the agent's own. More may follow, separated by commas, which a job can select by su.
	// Root cannot be the first, and the agent's own user is not allowed. The agent needs CAP_SETUID,
	// CAP_SETGID and CAP_KILL; otherwise Open fails.
	//
	// Files named by attempts are read and written with that user's permissions.
	RunAs string

	// Docker is the socket of Docker or Podman, such as unix:///run/docker.sock; "": no containers.
	// Open checks only its form, as the engine may start later.
	Docker string

	// KubernetesNamespace is the namespace for pods; "": no pods. Kubeconfig is the file that says how to reach it;
	// "": as the service account of the member's own pod. Open reads the credentials, but sends no request.
	KubernetesNamespace, Kubeconfig string

	// JobEnv names additional variables of the agent that jobs inherit. NAME* matches a prefix.
	JobEnv []string

	// ResultsKey is the public key with which secret results are sealed. nil: they are only masked.
	ResultsKey []byte

	// OpenSecret decrypts a secret of the cluster. Its errors contain no value, and are
	// reported as those of attempts. nil: there are no secrets.
	OpenSecret func(name string, sealed []byte) (string, error)

	Spool spool.Limits // for stored output

	// Plugins are the plugin directories, searched in order.
	Plugins []string
}

// Kinds returns the executors that a member with these options offers, by name.
func Kinds(o Options) []string {
	kinds := slices.Sorted(maps.Keys(call.Executors()))
	if !o.DisableShell {
		kinds = append(kinds, option.ExecutorShell)
	}
	if o.Docker != "" {
		kinds = append(kinds, option.ExecutorDocker)
	}
	if o.KubernetesNamespace != "" {
		kinds = append(kinds, option.ExecutorKubernetes)
	}
	for _, name := range plugin.Names(o.Plugins, plugin.Executor) {
		if name == option.ExecutorKubernetes {
			name = option.PluginKubernetes
		}
		set, ours := option.OfExecutor(name)
		if !ours || set.Later || set.Plugin || supervisor.MissingSetting(name, o.settings()) != "" {
			// Dkron includes plugins for some of ours.
			kinds = append(kinds, name)
		}
	}
	return kinds
}

func (o Options) settings() *supervisorpb.Settings {
	return &supervisorpb.Settings{
		DisableShell:      o.DisableShell,
		DisableSu:         o.DisableSu,
		SpoolAttemptBytes: o.Spool.Attempt,
		SpoolMaxBytes:     o.Spool.Total,
		SpoolMaxAgeNs:     int64(o.Spool.Age),
		RunAs:             o.RunAs,
		PluginDirs:        o.Plugins,
		Member:            o.Member,
		JobEnv:            o.JobEnv,
		Docker:            o.Docker,
		ResultsKey:        o.ResultsKey,

		KubernetesNamespace: o.KubernetesNamespace,
		Kubeconfig:          o.Kubeconfig,
	}
}

// ForgetOutput deletes all stored output in a member's data directory. The spool directory stays,
// as a supervisor may still use it.
func ForgetOutput(dir string) error {
	left, err := filepath.Glob(filepath.Join(supervisor.SpoolDir(dir), "*"))
	for _, file := range left {
		err = errors.Join(err, os.Remove(file))
	}
	return err
}

// Config configures a client.
type Config struct {
	Dir         string // the member's data directory
	Release     string // of this agent, sent to supervisors
	Incarnation uint64 // of this agent; the supervisor obeys the latest
	Options     Options

	// Command starts a supervisor for Dir; `--number N` is appended for additional ones. nil
	// means this program with `supervise --dir Dir`.
	Command []string

	// HangTimeout is how long a supervisor may be silent before it is replaced; 0 is 20 seconds.
	// A supervisor is not replaced while it has an attempt that may still run.
	HangTimeout time.Duration

	// Deliver receives the supervisor's messages for the Executor, after Begin. It is never
	// called concurrently.
	Deliver func(msg any)

	Log *slog.Logger
}

// Client is the agent's side of its supervisors. Its methods never block; while a supervisor is
// unreachable, orders are kept as a set no larger than the Executor's attempts.
//
// Each agent starts its own supervisor, so that new attempts get its program, environment and
// limits. The supervisors of earlier agents stay until their last attempt has ended and was
// forgotten.
type Client struct {
	cfg       Config
	spool     *spool.Spool
	forwarder *processor.Forwarder
	former    []uint64        // see Former
	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	boot      func() time.Duration // the clock of leases and permits

	healthMu sync.Mutex   // keeps the reports of health in order; taken before deliverMu and mu
	reported health.State // what the Executor was last sent

	deliverMu sync.Mutex // held during deliveries

	mu      sync.Mutex    // also protects the plugins in cfg.Options
	peers   []*peer       // one per supervisor: the agent's own gets new attempts
	lease   time.Duration // 0: not set yet
	began   bool
	closing bool

	tests    map[execution.Fence]chan execution.Result // test runs whose end is awaited
	lastTest execution.Fence
}

var _ actors.Supervisor = (*Client)(nil)

// Open finds the member's supervisors, starts one, and returns what they hold. Nothing is
// delivered before Begin.
func Open(ctx context.Context, cfg Config) (*Client, []actors.ProcessFound, error) {
	return open(ctx, cfg, (*Client).find)
}

// open is Open with a custom way to find supervisors.
func open(
	ctx context.Context, cfg Config, find func(c *Client, ctx context.Context) ([]*peer, error),
) (*Client, []actors.ProcessFound, error) {
	cfg.HangTimeout = cmp.Or(cfg.HangTimeout, 20*time.Second)
	c := &Client{cfg: cfg, boot: system.Boot, tests: map[execution.Fence]chan execution.Result{}}
	c.spool = spool.Open(supervisor.SpoolDir(cfg.Dir), c.Running)
	c.forwarder = processor.NewForwarder(cfg.Log, c.spool, cfg.Options.RunAs)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	err := platform.CheckRunAs(cfg.Options.RunAs)
	if err == nil && cfg.Options.Docker != "" {
		_, err = docker.Socket(cfg.Options.Docker)
	}
	if err == nil && cfg.Options.KubernetesNamespace != "" {
		_, err = kube.Connect(cfg.Options.Kubeconfig)
	}
	if err == nil {
		c.peers, err = find(c, ctx)
	}
	if err != nil {
		c.cancel()
		return nil, nil, fmt.Errorf("open executor: %w", err)
	}
	var found []actors.ProcessFound
	for _, p := range c.peers {
		found = append(found, p.found()...)
	}
	slices.SortFunc(found, func(a, b actors.ProcessFound) int {
		return cmp.Compare(a.Run.GetAttempt().GetFence(), b.Run.GetAttempt().GetFence())
	})
	return c, c.dropTests(found), nil
}

// Begin starts deliveries. Call it once, when the Executor exists.
func (c *Client) Begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.began && !c.closing {
		c.began = true
		for _, p := range c.peers {
			go p.run()
		}
	}
}

// Spool returns the output of attempts on this member.
func (c *Client) Spool() *spool.Spool { return c.spool }

// Former returns the incarnations of earlier agents whose attempts are fully accounted for: Open
// found every attempt that they started and did not forget.
func (c *Client) Former() []uint64 { return c.former }

// Running reports whether an attempt was started or found and has not ended, as far as is
// known.
func (c *Client) Running(id execution.AttemptID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		for _, a := range p.attempts {
			if a.running && attemptID(a) == id {
				return true
			}
		}
	}
	return false
}

// Count returns the number of running attempts.
func (c *Client) Count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for _, p := range c.peers {
		n += p.count()
	}
	return n
}

// Held returns the number of attempts that run, or whose result the leader has not confirmed.
func (c *Client) Held() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for _, p := range c.peers {
		for _, a := range p.attempts {
			if !a.forget {
				n++
			}
		}
	}
	return n
}

// EndAll ends all running attempts, when the member stops.
func (c *Client) EndAll(reason execution.Reason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		for _, fence := range slices.Sorted(maps.Keys(p.attempts)) {
			if a := p.attempts[fence]; a.running && a.end == "" {
				a.stop(reason)
				p.markDirty(fence)
			}
		}
	}
}

// SetPlugins sets the plugin directories for new attempts.
func (c *Client) SetPlugins(folders []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cfg.Options.Plugins = folders
	for _, p := range c.peers {
		p.sendSettings = true
		p.notify()
	}
}

func (c *Client) settings() *supervisorpb.Settings {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cfg.Options.settings()
}

// Start starts a process. See actors.Supervisor for this and the following methods.
func (c *Client) Start(order actors.StartProcess) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, fence := wire.ToAttempt(order.Run.GetAttempt())
	p, a := c.lookup(fence)
	if a == nil {
		p = c.own()
		a = p.attempt(fence)
	}
	if a.run != nil {
		return // a new supervisor might not know it
	}
	a.run = order.Run
	a.ordered = !a.reported
	a.orderedAt = time.Now()
	a.running = true
	a.leased = order.Leased
	a.limit(order.Timeout, order.Grace)
	a.start = &supervisorpb.Start{
		Run:       order.Run,
		Leased:    order.Leased,
		TimeoutNs: int64(order.Timeout),
		GraceNs:   int64(order.Grace),
	}
	p.markDirty(fence)
}

// own returns the supervisor that gets new attempts.
func (c *Client) own() *peer {
	return c.peers[slices.IndexFunc(c.peers, func(p *peer) bool { return !p.retiring })]
}

// Expect lets the supervisor connect for the calls of a burst. It replaces an earlier one that is still unsent.
func (c *Client) Expect(burst actors.CallsExpected) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.own()
	p.expected, p.expectedAt = burst.Calls, time.Now().Add(burst.In)
	p.notify()
}

func (c *Client) End(fence execution.Fence, reason execution.Reason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p, a := c.lookup(fence); a != nil && a.end == "" { // the first reason counts
		a.stop(reason)
		p.markDirty(fence)
	}
}

func (c *Client) SetLease(until time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lease = until
	for _, p := range c.peers {
		p.sendLease = true
		p.notify()
	}
}

func (c *Client) SetLeased(fence execution.Fence, leased bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p, a := c.lookup(fence); a != nil {
		a.leased = leased
		a.setLeased = true
		p.markDirty(fence)
	}
}

func (c *Client) Forget(fence execution.Fence) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p, a := c.lookup(fence); a != nil && !a.running {
		a.forget = true
		p.markForgotten(fence)
	}
}

// lookup returns the attempt with a fence and its supervisor, or nil.
func (c *Client) lookup(fence execution.Fence) (*peer, *attempt) {
	for _, p := range c.peers {
		if a := p.attempts[fence]; a != nil {
			return p, a
		}
	}
	return nil, nil
}

// closeTimeout is how long Close waits for pending orders to reach the supervisors.
const closeTimeout = 5 * time.Second

// Close disconnects from the supervisors, whose attempts continue. Supervisors without attempts
// end. Nothing is delivered after it returns.
func (c *Client) Close() error {
	c.mu.Lock()
	began, peers := c.began, slices.Clone(c.peers)
	first := !c.closing
	c.closing = true
	c.mu.Unlock()
	deadline := time.After(closeTimeout)
	for _, p := range peers {
		if !began && first {
			go p.closeUnstarted()
		}
		p.notify()
	}
	for _, p := range peers {
		select { // send pending orders first
		case <-p.stopped:
		case <-deadline:
			c.cancel()
			<-p.stopped
		}
	}
	c.cancel()
	if first {
		c.forwarder.Close(closeTimeout)
	}
	return nil
}

// runProcessors handles the processors that run in the agent. After a crash of the agent, this may
// happen twice.
func (c *Client) runProcessors(run *orrerypb.RunAttempt, r execution.Result) {
	if r.Reason == execution.ReasonRefused && r.Started.IsZero() { // the attempt will run later, or elsewhere
		return
	}
	processor.Log(c.cfg.Log, c.spool, run, r)
	c.forwarder.Forward(run, r)
}

func (c *Client) deliver(msg any) {
	c.deliverMu.Lock()
	defer c.deliverMu.Unlock()
	if !c.handleTest(msg) {
		c.cfg.Deliver(msg)
	}
}

// ForgetEnded forgets the results of all ended attempts, even unconfirmed ones. It is for a member
// whose cluster no longer exists.
func (c *Client) ForgetEnded() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		for fence, a := range p.attempts {
			if !a.running {
				a.forget = true
				p.markDirty(fence)
			}
		}
	}
}

// A test run is an attempt that the cluster does not know. It runs under the member's supervisor like
// any other, with the same user, limits and masks, but is not reported to the Executor.

// TestRun runs one attempt and passes its output to each. It sets the attempt's numbers itself. If ctx ends
// or each fails, the attempt is cancelled. It returns when the process has ended and its output is
// deleted; the error is Unavailable if the client was closed before that.
func (c *Client) TestRun(
	ctx context.Context, run *orrerypb.RunAttempt, each func(spool.Record) error,
) (execution.Result, error) {
	ended := make(chan execution.Result, 1)
	c.mu.Lock()
	c.lastTest = max(c.lastTest+1, task.FirstTest+execution.Fence(time.Now().UnixMicro())) // unique across restarts
	fence := c.lastTest
	c.tests[fence] = ended
	c.mu.Unlock()

	id := testID(fence)
	run = proto.CloneOf(run)
	run.Attempt = wire.FromAttempt(id, fence)
	c.Start(actors.StartProcess{
		Run:     run,
		Leased:  run.GetExclusive() && run.GetRestartable(),
		Timeout: time.Duration(run.GetTimeoutNs()),
		Grace:   time.Duration(run.GetKillGraceNs()),
	})
	_, err := c.spool.Follow(ctx, id, spool.Any, 0, each)
	unwritten := check.CodeOf(err) == check.NotFound
	if err != nil && !unwritten {
		c.End(fence, execution.ReasonUser)
	}
	select {
	case r := <-ended:
		if unwritten && len(r.Output) > 0 { // it never reached the supervisor
			_ = each(spool.Record{Stream: spool.Stderr, At: r.Finished, Data: r.Output})
		}
		c.forgetTest(fence)
		return r, nil
	case <-c.ctx.Done():
		return execution.Result{}, check.Errorf(check.Unavailable, "the member stopped during the test run")
	}
}

func testID(fence execution.Fence) execution.AttemptID {
	return execution.AttemptID{Execution: execution.ID(fence), N: 1}
}

// handleTest handles a message of the supervisor and reports true if it is about a test run.
func (c *Client) handleTest(msg any) bool {
	switch m := msg.(type) {
	case actors.ProcessStarted:
		return task.IsTest(m.Fence)
	case actors.ProcessEnded:
		if !task.IsTest(m.Fence) {
			return false
		}
		c.mu.Lock()
		ended := c.tests[m.Fence]
		c.mu.Unlock()
		if ended == nil { // an earlier agent started it
			c.forgetTest(m.Fence)
		} else if len(ended) == 0 {
			ended <- m.Result
		}
		return true
	}
	return false
}

func (c *Client) forgetTest(fence execution.Fence) {
	if err := c.spool.Remove(testID(fence)); err != nil {
		c.cfg.Log.Warn("cannot delete the output of a test run", "error", err)
	}
	c.mu.Lock()
	delete(c.tests, fence)
	c.mu.Unlock()
	c.Forget(fence)
}

// dropTests ends the test runs of earlier agents, since their clients are gone, and returns the other
// processes.
func (c *Client) dropTests(found []actors.ProcessFound) []actors.ProcessFound {
	return slices.DeleteFunc(found, func(p actors.ProcessFound) bool {
		_, fence := wire.ToAttempt(p.Run.GetAttempt())
		switch {
		case !task.IsTest(fence):
			return false
		case p.Ended == nil:
			c.End(fence, execution.ReasonRestarted)
		default:
			c.forgetTest(fence)
		}
		return true
	})
}
