package executor

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/supervisortest"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	port "github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/supervisor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	model "github.com/orrery-scheduler/orrery/sim/process"
)

// TestConformanceInFakeTime runs the suite of the Supervisor port against the real client and
// supervisor in a synctest bubble, with exact timing and fake processes. TestConformance uses real
// ones.
func TestConformanceInFakeTime(t *testing.T) {
	supervisortest.Run(t, func(t *testing.T, test func(*testing.T, supervisortest.Machine)) {
		synctest.Test(t, func(t *testing.T) {
			m := newMachine(t)
			s := &realSupervisor{machine: m, dir: t.TempDir()}
			m.connect = s.connect
			m.cut = s.powerOn
			s.powerOn()
			defer m.Crash()
			test(t, m)
		})
	})
}

// machine implements the suite's Machine for clients in a bubble.
type machine struct {
	t       *testing.T
	start   time.Time
	connect func(c *Client, ctx context.Context) (*connection, error) // reaches the supervisor
	cut     func()                                                    // simulates a power loss and a restart
	agents  uint64
	agent   *Client
	inbox   Inbox

	mu    sync.Mutex
	does  map[execution.Fence]supervisortest.Process
	began map[execution.Fence]int
	runs  map[execution.Fence]bool
}

// Inbox buffers the messages that a client delivers from its goroutines until the test reads them.
type Inbox struct {
	Hear func(msg any)

	mu       sync.Mutex
	messages []any
}

// Deliver is the client's Config.Deliver.
func (i *Inbox) Deliver(msg any) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.messages = append(i.messages, msg)
}

// Take returns the messages since the last call.
func (i *Inbox) Take() []any {
	i.mu.Lock()
	defer i.mu.Unlock()
	reported := i.messages
	i.messages = nil
	return reported
}

// Listen passes the buffered messages to the test.
func (i *Inbox) Listen() {
	for _, msg := range i.Take() {
		i.Hear(msg)
	}
}

func newMachine(t *testing.T) *machine {
	return &machine{
		t:     t,
		start: time.Now(),
		does:  map[execution.Fence]supervisortest.Process{},
		began: map[execution.Fence]int{},
		runs:  map[execution.Fence]bool{},
	}
}

func (m *machine) Boot(hear func(msg any)) (actors.Supervisor, []actors.ProcessFound) {
	m.t.Helper()
	m.agents++
	agent, found, err := open(m.t.Context(), Config{
		Dir: m.t.TempDir(), Release: "r1", Incarnation: m.agents, Log: slog.New(slog.NewTextHandler(m.t.Output(), nil)),
		Deliver: m.inbox.Deliver,
	}, func(c *Client, ctx context.Context) ([]*peer, error) {
		c.boot = m.Now
		return c.connectOnly(ctx, func(ctx context.Context) (*connection, error) { return m.connect(c, ctx) })
	})
	if err != nil {
		m.t.Fatal(err)
	}
	m.agent = agent
	m.inbox.Hear = hear
	agent.Begin()
	return agent, found
}

func (m *machine) Crash() {
	m.agent.Crash()
	m.inbox.Take()
}

func (m *machine) PowerLoss() {
	m.Crash()
	m.mu.Lock()
	clear(m.runs)
	m.mu.Unlock()
	m.cut()
}

func (m *machine) Order(fence execution.Fence, p supervisortest.Process) *orrerypb.RunAttempt {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.does[fence] = p
	return &orrerypb.RunAttempt{
		Job:      "backup",
		Executor: "suite",
		Attempt:  &orrerypb.AttemptRef{Execution: uint64(fence), Fence: uint64(fence)},
	}
}

func (m *machine) Began(fence execution.Fence) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.began[fence]
}

func (m *machine) Runs(fence execution.Fence) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.runs[fence]
}

// pollInterval is the polling interval.
const pollInterval = time.Millisecond

func (m *machine) Now() time.Duration { return time.Since(m.start) }
func (*machine) Late() time.Duration  { return pollInterval }

func (m *machine) Until(within time.Duration, cond func() bool) bool {
	for end := m.Now() + within; ; time.Sleep(pollInterval) {
		synctest.Wait()
		m.inbox.Listen()
		if cond() {
			return true
		}
		if m.Now() >= end {
			return false
		}
	}
}

// realSupervisor is a machine with a real supervisor.
type realSupervisor struct {
	*machine
	dir        string
	lives      int // boots of the machine
	supervisor *supervisor.Supervisor
}

// powerOn starts a supervisor with a copy of the previous one's journal.
func (s *realSupervisor) powerOn() {
	path := filepath.Join(supervisor.Dir(s.dir, 1), "journal")
	written, err := os.ReadFile(path)
	if err == nil {
		err = os.Remove(path) // the previous supervisor may still write to it
	}
	if err == nil {
		err = os.WriteFile(path, written, 0o600)
	}
	if err != nil && !os.IsNotExist(err) {
		s.t.Fatal(err)
	}
	s.mu.Lock()
	s.lives++
	s.mu.Unlock()
	s.supervisor, err = supervisor.New(supervisor.Config{
		Dir:       s.dir,
		Release:   "r1",
		Executors: map[string]task.Planner{"suite": s.plan},
		Idle:      1000 * time.Hour,
		Boot:      s.Now,
		Log:       slog.New(slog.DiscardHandler),
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(s.supervisor.Close)
}

func (s *realSupervisor) connect(c *Client, ctx context.Context) (*connection, error) {
	ours, theirs := net.Pipe()
	go s.supervisor.Serve(theirs)
	conn, err := c.hello(ctx, ours)
	if conn == nil && err == nil {
		err = errors.New("no answer")
	}
	return conn, err
}

func (s *realSupervisor) plan(run *orrerypb.RunAttempt, _ *supervisorpb.Settings) (task.Plan, error) {
	return task.Plan{Start: func(out *task.Output, ended func(task.Exit)) (task.Task, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		fence := fenceIn(run)
		does := s.does[fence]
		if does.Missing {
			return nil, os.ErrNotExist
		}
		s.began[fence]++
		s.runs[fence] = true
		out.WriteAll([]byte(does.Output))
		p := &fakeProcess{s: s, life: s.lives, fence: fence, ignores: does.IgnoresTERM, ended: ended}
		if !does.Hangs {
			go p.end(does.ExitCode)
		}
		return p, nil
	}}, nil
}

func fenceIn(run *orrerypb.RunAttempt) execution.Fence {
	return execution.Fence(run.GetAttempt().GetFence())
}

// fakeProcess is a fake process.
type fakeProcess struct {
	s       *realSupervisor
	life    int // the boot of the machine in which it started
	fence   execution.Fence
	ignores bool // TERM
	ended   func(task.Exit)
}

func (p *fakeProcess) Term() bool {
	if !p.ignores {
		p.end(128 + 15)
	}
	return true
}

func (p *fakeProcess) Kill() { p.end(128 + 9) }

func (p *fakeProcess) end(code int) {
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	if p.life == p.s.lives && p.s.runs[p.fence] {
		p.s.runs[p.fence] = false
		go p.ended(task.Exit{Code: code})
	}
}

// TestSandboxConformance runs the suite of the Supervisor port against the real client, connected to
// the sandbox's supervisor by the real protocol.
func TestSandboxConformance(t *testing.T) {
	supervisortest.Run(t, func(t *testing.T, test func(*testing.T, supervisortest.Machine)) {
		synctest.Test(t, func(t *testing.T) {
			s := &sandboxed{machine: newMachine(t)}
			s.machine.connect = s.connect
			s.cut = s.powerLoss
			s.processes = model.New(s, rand.New(rand.NewPCG(1, 2)), s.plan)
			defer func() {
				s.Crash()
				if s.wrong != nil {
					t.Error(s.wrong)
				}
			}()
			test(t, s.machine)
		})
	})
}

// sandboxed is the sandbox's side of the protocol, on top of the process model. The machine's mu is
// held for all calls into and out of the model.
type sandboxed struct {
	*machine
	processes *model.Supervisor
	agents    *port.Port // of the newest connection
	wrong     error      // a protocol error of the agent
}

func (s *sandboxed) Boot() time.Duration { return s.Now() }
func (s *sandboxed) Wall() time.Time     { return time.Now().Round(0) }
func (s *sandboxed) Deliver(msg any)     { s.agents.Deliver(msg) }

func (s *sandboxed) After(d time.Duration, f func()) func() {
	t := time.AfterFunc(d, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		f()
	})
	return func() { t.Stop() }
}

func (s *sandboxed) Started(p *model.Process) {
	s.began[fenceIn(p.Run)]++
	s.runs[fenceIn(p.Run)] = true
}

func (s *sandboxed) Ended(p *model.Process) { s.runs[fenceIn(p.Run)] = false }

func (s *sandboxed) plan(run *orrerypb.RunAttempt) model.Plan {
	does := s.does[fenceIn(run)]
	return model.Plan{
		StartFails:  does.Missing,
		Output:      []byte(does.Output),
		ExitCode:    does.ExitCode,
		Hangs:       does.Hangs,
		IgnoresTERM: does.IgnoresTERM,
	}
}

func (s *sandboxed) powerLoss() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.processes.PowerLoss()
}

// connect connects an agent to the supervisor.
func (s *sandboxed) connect(c *Client, ctx context.Context) (*connection, error) {
	ours, theirs := net.Pipe()
	answers := make(chan []byte, 1000)
	s.mu.Lock()
	end := port.New(s.processes, func(b []byte) { answers <- b })
	s.agents = end
	s.mu.Unlock()
	gone := make(chan struct{})
	go func() {
		defer theirs.Close()
		for {
			select {
			case b := <-answers:
				if _, err := theirs.Write(b); err != nil {
					return
				}
			case <-gone:
				return
			}
		}
	}()
	go func() {
		defer close(gone)
		piece := make([]byte, 7) // orders come in pieces
		for {
			n, err := theirs.Read(piece)
			s.mu.Lock()
			if err != nil {
				end.Close()
			} else if err := end.Receive(piece[:n]); err != nil {
				s.wrong = err
			}
			s.mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
	conn, err := c.hello(ctx, ours)
	if conn == nil && err == nil {
		err = errors.New("no answer")
	}
	return conn, err
}

// Crash stops a client as if the agent had died: unsent orders are lost.
func (c *Client) Crash() {
	c.cancel()
	c.mu.Lock()
	peers := slices.Clone(c.peers)
	c.mu.Unlock()
	for _, p := range peers {
		<-p.stopped
	}
}
