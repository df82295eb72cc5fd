// Package supervisor is the process that owns a member's attempts. It starts them, enforces their
// timeouts and the lease, and keeps their results in a journal until the agent forgets them.
//
// Each agent starts its own supervisor, so that new attempts get its program and environment. The
// supervisors of earlier agents stay until their last attempt is forgotten. On Windows the
// supervisor is part of the agent, only makes calls, and ends with it.
//
// # When the supervisor dies
//
// Nothing would manage its processes, and the leader may start them elsewhere. So the kernel kills
// each when its supervisor exits (PR_SET_PDEATHSIG, on Linux), and the next supervisor kills the
// rest of their process groups before it answers agents. For the same reason, the agent kills a
// supervisor that is suspended or hangs. The attempts are reported with reason `restarted`: the
// leader counts them as lost, and on_lost decides what follows.
//
// Containers are the exception: they are detached, and the next supervisor takes them over.
package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/processor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// process is an attempt in the supervisor.
//
//	         free slot          started        exited
//	waiting ──────────▶ starting ───▶ running ────▶ recording ───▶ ended ──Forget──▶
//	   │                    │                           ▲
//	   └── End, lease over ─┴── cannot be started ──────┘
type process struct {
	run     *orrerypb.RunAttempt
	id      orrery.AttemptID
	fence   orrery.Fence
	leased  bool
	timeout time.Duration // the shorter of its timeouts; 0: none
	grace   time.Duration

	settings *supervisorpb.Settings // of the agent that started it; nil: it ended before this supervisor started
	secrets  map[string]string      // for run, until it has ended
	parents  []*orrerypb.Parent     // those of run with their tables, until it is planned

	step       step
	reason     orrery.Reason // why it is being terminated; the first reason counts
	stopped    time.Time     // since when
	cleanUp    func() error  // see task.Plan; nil: it is not detached
	out        *task.Output
	task       task.Task     // set once running
	started    chan struct{} // closed when task is set
	timers     []*time.Timer // for the timeout and KILL
	leaseTimer *time.Timer   // the next check of the lease
	startedAt  time.Duration // by the boot-time clock; 0: not started, or by an earlier supervisor
	result     orrery.Result // set once recording
	failure    string        // why it failed, in one line; set once recording
}

// step is the progress of a process.
type step uint8

const (
	waiting step = iota
	starting
	running
	recording // it has ended; the result is being recorded on disk
	ended
)

// leaseCheckInterval is the maximum interval between checks of the lease: timers stop while the machine
// sleeps, but the lease does not.
const leaseCheckInterval = 500 * time.Millisecond

// maxStarting bounds the attempts that start concurrently. More would only compete for the
// kernel.
const maxStarting = 4

// Supervisor manages the attempts of a member. Its state is protected by mu, which is not held
// during slow operations.
type Supervisor struct {
	release      string
	log          *slog.Logger
	executors    map[string]task.Planner
	journal      *journal
	spool        *spool.Dir
	done         chan struct{} // closed when it should end
	idle         time.Duration // how long it stays without an agent and processes
	survivors    []string      // processes of an earlier supervisor that it may not end
	now          func() time.Time
	boot         func() time.Duration
	onUnrecorded func() // called when the start of an attempt is missing from the journal

	processorTimeout time.Duration

	// planPluginCall plans the call of a plugin; nil: there are no processes here.
	planPluginCall func(
		plugin.Kind, string, plugin.Call, *orrerypb.RunAttempt, *supervisorpb.Settings,
	) (task.Plan, error)

	mu          sync.Mutex
	processes   map[orrery.Fence]*process
	toLaunch    []*process // in the order of their orders
	launchers   int        // goroutines that take them
	burst       burst
	settings    *supervisorpb.Settings
	leaseEnd    time.Duration // end of the lease, by host.Boot; 0: not set yet
	agent       *session      // nil: none is connected
	incarnation uint64        // of the latest agent
	served      bool          // an agent was connected before
	idleTimer   *time.Timer   // runs while there is no agent and no running process
	stopping    bool          // accepts no more attempts, and ends with the last one
	finished    bool          // done is closed
	conns       map[net.Conn]bool
	closed      bool // accepts no more connections
}

// Config configures a supervisor that runs inside another program.
type Config struct {
	Dir       string // the member's data directory
	Release   string
	Executors map[string]task.Planner
	Idle      time.Duration        // how long it stays without an agent and attempts
	Boot      func() time.Duration // the clock of the lease, such as host.Boot
	Log       *slog.Logger
}

// New returns a supervisor that starts no processes and does not listen: agents reach it through
// [Supervisor.Serve].
func New(cfg Config) (*Supervisor, error) {
	dir := Dir(cfg.Dir, 1)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	j, err := openJournal(filepath.Join(dir, journalFile), &supervisorpb.Life{})
	if err != nil {
		return nil, err
	}
	if err := j.reset(); err != nil {
		return nil, err
	}
	output, err := spool.Create(SpoolDir(cfg.Dir))
	if err != nil {
		j.close()
		return nil, err
	}
	s := newSupervisor(cfg.Release, cfg.Log, cfg.Executors, j, output, cfg.Idle)
	s.boot = cfg.Boot
	return s, nil
}

// Stop terminates all attempts and waits until their results are recorded.
func (s *Supervisor) Stop() {
	s.shutdown()
	<-s.done
}

// Close closes the journal.
func (s *Supervisor) Close() { s.journal.close() }

// newSupervisor returns a supervisor with the content of a journal. It does not listen yet.
func newSupervisor(
	release string, log *slog.Logger, kinds map[string]task.Planner, j *journal, dir *spool.Dir, idle time.Duration,
) *Supervisor {
	s := &Supervisor{
		release:          release,
		log:              log,
		executors:        kinds,
		journal:          j,
		spool:            dir,
		idle:             idle,
		now:              time.Now,
		boot:             host.Boot,
		onUnrecorded:     func() {},
		processorTimeout: defaultProcessorTimeout,
		done:             make(chan struct{}),
		processes:        map[orrery.Fence]*process{},
		settings:         &supervisorpb.Settings{},
		conns:            map[net.Conn]bool{},
	}
	for _, held := range j.found {
		id, fence := wire.ToAttempt(held.GetRun().GetAttempt())
		s.processes[fence] = &process{
			run:    held.GetRun(),
			id:     id,
			fence:  fence,
			step:   ended,
			result: wire.ToResult(held.GetEnded()),
		}
	}
	s.mu.Lock()
	s.checkIdle()
	s.mu.Unlock()
	return s
}

// start handles an order. For a known fence it repeats the answer.
func (s *Supervisor) start(o *supervisorpb.Start) {
	id, fence := wire.ToAttempt(o.GetRun().GetAttempt())
	if s.processes[fence] != nil {
		s.report(fence)
		return
	}
	p := &process{
		run:      task.WithoutTables(o.GetRun()),
		parents:  o.GetRun().GetParents(),
		id:       id,
		fence:    fence,
		leased:   o.GetLeased(),
		timeout:  time.Duration(o.GetTimeoutNs()),
		grace:    time.Duration(o.GetGraceNs()),
		settings: confined(s.settings, o.GetRun()),
		secrets:  o.GetSecrets(),
		out:      task.NewOutput(s.spool, id, o.GetRun(), o.GetSecrets()),
		started:  make(chan struct{}),
	}
	s.processes[fence] = p
	s.checkIdle()
	switch {
	case s.stopping:
		s.end(p, orrery.ReasonShutdown, task.Exit{})
	case s.leaseExpired(p):
		s.end(p, orrery.ReasonCutOff, task.Exit{})
	default:
		s.toLaunch = append(s.toLaunch, p)
		if s.launchers < maxStarting {
			s.launchers++
			go s.launchAll()
		}
	}
}

// launchAll starts attempts until none waits. A goroutine for each would have to grow its stack each time.
func (s *Supervisor) launchAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.toLaunch) > 0 {
		p := s.toLaunch[0]
		s.toLaunch[0], s.toLaunch = nil, s.toLaunch[1:]
		s.mu.Unlock()
		s.launch(p)
		s.mu.Lock()
	}
	s.launchers--
}

// confined returns the settings for an attempt: run-as has only the user that its scope allows, so files,
// certificates, plugins and su follow. If the member lacks that user, plan refuses the attempt.
func confined(settings *supervisorpb.Settings, run *orrerypb.RunAttempt) *supervisorpb.Settings {
	user, err := wire.ToConfinement(run.GetConfinement()).RunAs(settings.GetRunAs())
	if err == nil && user != settings.GetRunAs() {
		settings = proto.CloneOf(settings)
		settings.RunAs = user
	}
	return settings
}

// leaseExpired reports whether the lease no longer allows p to run, as TERM would be due.
func (s *Supervisor) leaseExpired(p *process) bool {
	return p.leased && s.boot() >= s.leaseEnd-p.grace
}

// pastStartDeadline reports whether p may no longer start: it waited too long, or this process was suspended.
func (s *Supervisor) pastStartDeadline(p *process) bool {
	by := time.Duration(p.run.GetStartByNs())
	return by != 0 && s.boot() >= by
}

// launch starts p.
func (s *Supervisor) launch(p *process) {
	plan, err := s.plan(p)

	s.mu.Lock()
	p.parents = nil
	switch {
	case p.step != waiting: // already stopped
	case s.leaseExpired(p):
		s.end(p, orrery.ReasonCutOff, task.Exit{})
	case s.pastStartDeadline(p):
		s.end(p, orrery.ReasonStartDeadline, task.Exit{})
	case errors.Is(err, task.ErrNoItems):
		s.end(p, orrery.ReasonParameters, task.Exit{Code: task.ExitNotStarted, Message: err.Error()})
	case err != nil:
		s.end(p, orrery.ReasonStartFailed, task.Exit{Code: task.ExitNotStarted, Message: err.Error()})
	default:
		p.timeout = shorter(p.timeout, plan.Timeout)
		p.step = starting
		p.cleanUp = plan.CleanUp
		p.result.Started, p.startedAt = s.now().Round(0), s.boot()
		s.recordChange(p)
	}
	proceed := p.step == starting
	s.mu.Unlock()
	if !proceed {
		return
	}

	if err := s.journal.recordStart(p.run); err != nil {
		s.log.Error("cannot record the start of an attempt", "job", p.run.GetJob(), "attempt", p.id, "error", err)
		s.onUnrecorded()
	}
	t, err := plan.Start(p.out, func(e task.Exit) { s.exited(p, e) })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started(p, t, err, 0)
}

// started handles the outcome of a plan's Start. elapsed is the part of p's timeout that has passed.
func (s *Supervisor) started(p *process, t task.Task, err error, elapsed time.Duration) {
	if err != nil {
		s.end(p, orrery.ReasonStartFailed, task.Exit{Code: task.ExitNotStarted, Message: err.Error()})
		return
	}
	p.step = running
	p.task = t
	close(p.started)
	if s.agent != nil {
		s.agent.enqueue(p.fence) // not urgent: reported with the next answer
	}
	if reason := p.reason; reason != "" {
		s.term(p, reason)
	}
	if p.timeout > 0 {
		p.timers = append(p.timers, time.AfterFunc(p.timeout-elapsed, func() { s.timedOut(p) }))
	}
	s.enforceLease(p)
}

// plan parses p's options. Only the plan contains the values of secrets and of secret
// parameters, and the tables of the parents: run is reported and recorded without them.
func (s *Supervisor) plan(p *process) (task.Plan, error) {
	kind := s.executors[p.run.GetExecutor()]
	if kind == nil || (p.run.GetExecutor() == orrery.ExecutorDocker && p.settings.GetDocker() == "") {
		// A plugin may have that name.
		kind = s.planPlugin
	}
	if _, err := wire.ToConfinement(p.run.GetConfinement()).RunAs(p.settings.GetRunAs()); err != nil {
		return task.Plan{}, err
	}
	if _, err := processor.Parse(p.run.GetProcessors(), p.settings); err != nil {
		return task.Plan{}, err
	}
	params := map[string]string{}
	maps.Copy(params, p.run.GetParams().GetPlain())
	for name := range p.run.GetParams().GetSealed() {
		params[name] = p.secrets[orrery.SealedName(name)]
	}
	withDate := maps.Clone(params)
	withDate[orrery.DateParam] = orrery.Date(p.run.GetDate()).String()
	if p.run.GetLegacy() {
		withDate = nil
	}
	config, err := option.FillAllowing(
		p.run.GetExecutor(), p.run.GetExecutorConfig(), p.secrets, withDate, p.run.GetSlashParams(),
	)
	if err != nil {
		return task.Plan{}, err
	}
	run := proto.CloneOf(p.run)
	run.ExecutorConfig = config
	run.Parents = p.parents
	run.Params = &orrerypb.Values{Plain: params}
	return kind(run, p.settings)
}

// shorter returns the shorter of two durations, where 0 means none.
func shorter(a, b time.Duration) time.Duration {
	if a == 0 || (b != 0 && b < a) {
		return b
	}
	return a
}

func (s *Supervisor) timedOut(p *process) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop(p, orrery.ReasonTimeout)
}

// stop sends TERM, and KILL after the process's grace. A process that has not started never
// will. The first reason counts; later orders have no effect.
func (s *Supervisor) stop(p *process, reason orrery.Reason) {
	if p == nil || p.step >= recording || p.reason != "" {
		return
	}
	switch p.step {
	case waiting:
		s.end(p, reason, task.Exit{})
	case starting:
		p.reason = reason
	case running:
		s.term(p, reason)
	}
}

// term sends TERM, and KILL later. If the process had already ended by itself, its result does
// not change, however long its remaining output takes.
func (s *Supervisor) term(p *process, reason orrery.Reason) {
	p.reason = ""
	if p.task.Term() {
		p.reason = reason
		p.stopped = cmp.Or(p.stopped, time.Now().Round(0))
		p.timers = append(p.timers, time.AfterFunc(p.grace, p.task.Kill))
		s.recordChange(p)
	}
}

// setLease sets the time by which all leased processes must have ended. The latest call counts,
// whether earlier or later; a TERM already sent cannot be undone.
func (s *Supervisor) setLease(until time.Duration) {
	earlier := until < s.leaseEnd
	s.leaseEnd = until
	for _, fence := range s.fences() {
		s.recordChange(s.processes[fence])
		if earlier { // the existing checks will notice an extension
			s.enforceLease(s.processes[fence])
		}
	}
}

// setLeased changes whether the lease ends a process.
func (s *Supervisor) setLeased(fence orrery.Fence, leased bool) {
	if p := s.processes[fence]; p != nil && p.leased != leased {
		p.leased = leased
		s.recordChange(p)
		s.enforceLease(p)
	}
}

// enforceLease applies the lease to p: TERM at its grace before the end, and KILL at the end, even if
// another order allowed more time. It schedules the next check.
func (s *Supervisor) enforceLease(p *process) {
	if p.leaseTimer != nil {
		p.leaseTimer.Stop()
		p.leaseTimer = nil
	}
	if !p.leased || p.step != running {
		return
	}
	left := s.leaseEnd - s.boot()
	switch {
	case left <= 0:
		s.stop(p, orrery.ReasonCutOff)
		p.task.Kill()
		return
	case left <= p.grace:
		s.stop(p, orrery.ReasonCutOff)
	default:
		left -= p.grace
	}
	p.leaseTimer = time.AfterFunc(min(left, leaseCheckInterval), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.enforceLease(p)
	})
}

// exitForced is reported for a terminated process that exited with 0, as it did not finish its
// work.
const exitForced = 128 + 15

// exited handles the exit of a started process. If the process was terminated, the reason for the
// termination counts, regardless of its exit code, unless it turns out to have ended before.
func (s *Supervisor) exited(p *process, e task.Exit) {
	<-p.started
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case p.reason != "" && (e.At.IsZero() || e.At.After(p.stopped)):
		e.Code = cmp.Or(e.Code, exitForced)
		s.end(p, p.reason, e)
	case e.Reason != "":
		s.end(p, e.Reason, e)
	case e.Code == 0 && e.BadResults != nil:
		s.end(p, orrery.ReasonResults, task.Exit{Message: p.out.Masks.Apply(e.BadResults.Error()), Cost: e.Cost})
	case e.Code == 0:
		s.end(p, orrery.ReasonNone, e)
	default:
		s.end(p, orrery.ReasonExit, e)
	}
}

// end handles any end of a process. The agent is informed once it is recorded.
func (s *Supervisor) end(p *process, reason orrery.Reason, e task.Exit) {
	for _, t := range p.timers {
		t.Stop()
	}
	p.step = recording
	p.result.Reason = reason
	p.result.ExitCode = e.Code
	p.result.Cost = e.Cost
	p.result.Succeeded = reason == orrery.ReasonNone
	switch {
	case p.startedAt != 0: // the wall clock may have jumped since
		p.result.Finished = p.result.Started.Add(s.boot() - p.startedAt)
	case e.At.After(p.result.Started):
		p.result.Finished = e.At
	default:
		p.result.Finished = s.now().Round(0)
	}
	if reason == orrery.ReasonStartFailed {
		p.result.Started = time.Time{}
	}
	p.failure = p.failureLine(reason, e)
	if wait := s.burst.quietFor(p.run); wait > 0 {
		time.AfterFunc(wait, func() { s.finalize(p, e.Results) })
		return
	}
	go s.finalize(p, e.Results)
}

// finalize records on disk how p ended, and then reports it, even if the disk fails: the leader
// records it too.
func (s *Supervisor) finalize(p *process, results map[string]string) {
	s.setResults(p, results)
	p.out.Flush()
	p.out.Spool.Failed(p.failure)
	truncated, err := p.out.Spool.Close()
	if err != nil {
		s.log.Warn("stored output is incomplete", "job", p.run.GetJob(), "attempt", p.id, "error", err)
	}
	p.setOutput(p.out.Tail, truncated)
	s.runProcessors(p, truncated)
	s.recordEnd(p)
	if p.cleanUp != nil {
		s.cleanUp(p, p.cleanUp)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p.step = ended
	p.out = nil
	p.task = nil
	p.timers = nil
	p.secrets = nil
	p.cleanUp = nil
	s.report(p.fence)
	s.checkIdle()
}

// recordEnd records how p ended for the next supervisor.
func (s *Supervisor) recordEnd(p *process) {
	if err := s.journal.recordEnd(&supervisorpb.Held{Run: p.run, Ended: wire.FromResult(p.result)}); err != nil {
		s.log.Error("cannot record the result of an attempt", "job", p.run.GetJob(), "attempt", p.id, "error", err)
	}
}

// forget drops what is known about an ended process.
func (s *Supervisor) forget(fence orrery.Fence) {
	p := s.processes[fence]
	if p == nil || p.step != ended {
		return
	}
	delete(s.processes, fence)
	if err := s.journal.forget(fence); err != nil {
		// Reported again to the next agent, which forgets it.
		s.log.Error("cannot remove a result from the journal", "attempt", p.id, "error", err)
	}
	s.checkIdle()
}

// checkIdle ends the supervisor when it is no longer needed: nothing runs, and no agent was
// connected for a while.
func (s *Supervisor) checkIdle() {
	if s.idleTimer != nil {
		s.idleTimer.Stop()
		s.idleTimer = nil
	}
	switch {
	case s.stopping && !s.busy():
		s.finish()
	case s.agent == nil && !s.busy(): // results that were not forgotten are in the journal
		var t *time.Timer
		t = time.AfterFunc(s.idle, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.idleTimer == t {
				s.finish()
			}
		})
		s.idleTimer = t
	}
}

// busy reports whether any process has not ended.
func (s *Supervisor) busy() bool {
	for _, p := range s.processes {
		if p.step != ended {
			return true
		}
	}
	return false
}

func (s *Supervisor) finish() {
	if !s.finished {
		s.finished = true
		close(s.done)
	}
}

// shutdown ends all processes with their grace, and then the supervisor.
func (s *Supervisor) shutdown() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopping = true
	for _, fence := range s.fences() {
		s.stop(s.processes[fence], orrery.ReasonShutdown)
	}
	s.checkIdle()
}

// report schedules a report about a process to the agent.
func (s *Supervisor) report(fence orrery.Fence) {
	if s.agent != nil {
		s.agent.report(fence)
	}
}

// held returns the state of a process for an agent.
func (p *process) held() *supervisorpb.Held {
	h := &supervisorpb.Held{Run: p.run}
	if p.step == ended {
		h.Ended = wire.FromResult(p.result)
	}
	return h
}

// fences returns the known fences, oldest first.
func (s *Supervisor) fences() []orrery.Fence { return slices.Sorted(maps.Keys(s.processes)) }

// failureLine returns the first line in the record of a failed attempt.
func (p *process) failureLine(reason orrery.Reason, e task.Exit) string {
	line, end := "", "killed"
	switch {
	case e.Survived:
		end = "asked to stop"
	case orrery.IsCall(p.run.GetExecutor()):
		end = "aborted"
	}
	switch reason {
	case orrery.ReasonNone:
		return ""
	case orrery.ReasonExit, orrery.ReasonStartFailed, orrery.ReasonResults, orrery.ReasonParameters:
		line = cmp.Or(e.Message, fmt.Sprintf("exit status %d", e.Code))
	case e.Reason:
		line = e.Message
	case orrery.ReasonTimeout:
		line = end + " after its timeout of " + text.FormatDuration(p.timeout)
		if e.Step != "" {
			line += ": could not " + e.Step
		}
	default:
		line = end + ": " + describeReason(reason)
		if p.result.Started.IsZero() {
			line = "not started: " + describeReason(reason)
		}
	}
	if e.Survived {
		line += "; it is still running as another user, whose processes this member cannot kill"
	}
	return task.OneLine(p.out.Masks.Apply(line))
}

// describeReason explains why an attempt was ended.
func describeReason(reason orrery.Reason) string {
	switch reason {
	case orrery.ReasonUser:
		return "it was cancelled"
	case orrery.ReasonReplaced:
		return "a newer execution replaced it"
	case orrery.ReasonDeadline:
		return "its execution reached its deadline"
	case orrery.ReasonStartDeadline:
		return "its start_deadline passed"
	case orrery.ReasonDeleted:
		return "its job was deleted"
	case orrery.ReasonCutOff:
		return "this member lost contact with the leader, which may start it elsewhere"
	case orrery.ReasonShutdown:
		return "this member was stopped"
	case orrery.ReasonRestarted:
		return "the supervisor of its member ended"
	}
	return strings.ReplaceAll(string(reason), "_", " ")
}
