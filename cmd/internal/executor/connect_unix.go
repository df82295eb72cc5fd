//go:build unix

package executor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
)

// maxSupervisors bounds the supervisors of a member: the agent's own, and those of earlier agents
// that still have attempts.
const maxSupervisors = 8

// supervisorDir is a numbered supervisor directory, with its lock, socket and journal. It may be empty.
type supervisorDir struct {
	c      *Client
	number int
	dir    string
}

// find connects to this agent's own supervisor, and to those of earlier agents that hold attempts.
func (c *Client) find(ctx context.Context) (peers []*peer, err error) {
	if err := platform.Conceal(); err != nil {
		return nil, err
	}
	defer func() {
		for _, p := range peers {
			if err != nil {
				p.conn.Close()
			}
		}
	}()
	var own *peer
	var free *supervisorDir
	shared := false // the supervisor is shared with an earlier agent
	for number := 1; number <= maxSupervisors; number++ {
		s := &supervisorDir{c, number, supervisor.Dir(c.cfg.Dir, number)}
		conn, err := s.connectExisting(ctx)
		died := err == nil && conn == nil && supervisor.HasResults(s.dir)
		if died { // a new one reports how the attempts ended
			conn, err = s.connectOrStart(ctx)
		}
		switch {
		case err != nil:
			return peers, err
		case conn != nil:
			peers = append(peers, s.peer(conn))
			if died {
				own = peers[len(peers)-1]
			}
		case free == nil:
			free = s
		}
	}
	switch {
	case own != nil:
	case free != nil:
		conn, err := free.connectOrStart(ctx)
		if err == nil {
			own = free.peer(conn)
			peers = append(peers, own)
			break
		}
		if ctx.Err() != nil || len(peers) == 0 || checkProtocol(peers[len(peers)-1].conn) != nil {
			return peers, err
		}
		own, shared = peers[len(peers)-1], true // on a full disk, it can still run a clean-up job
		c.cfg.Log.Warn("cannot start a supervisor: reusing that of an earlier agent, with its environment and limits",
			"error", err)
	default: // earlier agents ended quickly and left long-running jobs
		own, shared = peers[len(peers)-1], true
		if err := checkProtocol(own.conn); err != nil {
			return peers, err
		}
		c.cfg.Log.Warn(
			"too many supervisors of earlier agents still have attempts: reusing one, with its environment and limits",
			"supervisors",
			maxSupervisors,
		)
	}
	if shared {
		supervisor.ForgetAgents(c.cfg.Dir) // a supervisor of an older release may not record every start
	} else {
		c.former = supervisor.RecordAgent(c.cfg.Dir, system.BootID(), c.cfg.Incarnation)
	}
	for _, p := range peers {
		p.retiring = p != own
		if !p.conn.unansweredSince.IsZero() {
			c.former = nil // a start from an agent of an older release needs no permit, and may still begin
		}
	}
	return peers, nil
}

func (s *supervisorDir) peer(conn *connection) *peer {
	p := s.c.newPeer(conn, s.connectOrStart)
	p.process = s
	return p
}

func (s *supervisorDir) kill(pid int) error { return supervisor.KillWithJobs(s.dir, pid) }

func (s *supervisorDir) killJobs(pid int, fences []execution.Fence) (killed, exited []execution.Fence) {
	return supervisor.KillJobs(s.dir, pid, fences)
}

func (s *supervisorDir) recorded() (map[execution.Fence]*supervisorpb.Held, int) {
	return supervisor.Recorded(s.dir)
}

// connectExisting connects to an earlier agent's supervisor. It returns nil if there is none, or if it
// holds nothing and has ended.
func (s *supervisorDir) connectExisting(ctx context.Context) (*connection, error) {
	if _, err := os.Stat(s.dir); err != nil {
		return nil, nil
	}
	for {
		conn, err := s.connect(ctx, false)
		if conn == nil || len(conn.found) > 0 {
			return conn, err
		}
		conn.dismiss()
	}
}

// connectOrStart connects to the directory's supervisor. It starts one if none answers, or if the
// existing one is about to exit.
func (s *supervisorDir) connectOrStart(ctx context.Context) (*connection, error) {
	conn, err := s.connect(ctx, true)
	if err == nil {
		if err = checkProtocol(conn); err != nil {
			conn.Close()
		}
	}
	return conn, err
}

// checkProtocol returns an error if a supervisor must not receive attempts. One with an earlier protocol only finishes
// those that it has: it would ignore what it does not know, such as the user to run as.
func checkProtocol(conn *connection) error {
	if conn.protocol < supervisor.Protocol {
		return fmt.Errorf("the supervisor speaks protocol %d, and new attempts need %d: restart the agent with the installed version",
			conn.protocol, supervisor.Protocol)
	}
	return nil
}

// openTimeout is how long a new supervisor may take to answer, in addition to the HangTimeout of
// the previous one: it first kills the processes that were left behind.
const openTimeout = 30 * time.Second

// connect connects to the directory's supervisor, and kills it if it is silent for HangTimeout and cannot be adopted.
// If there is no supervisor, connect starts one if start is set, and otherwise returns nil.
func (s *supervisorDir) connect(ctx context.Context, start bool) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, s.c.cfg.HangTimeout+openTimeout)
	defer cancel()
	var started *startedSupervisor
	var wait time.Duration
	for since := time.Now(); ; {
		conn, err := s.dial(ctx, !start)
		if conn != nil || err != nil {
			return conn, err
		}
		switch {
		case ctx.Err() != nil:
			started.abandon()
			return nil, fmt.Errorf("no supervisor answers in %s: %w", s.dir, context.Cause(ctx))
		case supervisor.IsRunning(s.dir): // it is about to answer, or to end
			if time.Since(since) < s.c.cfg.HangTimeout {
				break
			}
			s.c.cfg.Log.Error("supervisor is not responding: killing it and its attempts", "dir", s.dir)
			if err := supervisor.Kill(s.dir); err != nil {
				return nil, err
			}
			since = time.Now()
		case started != nil && !started.ended():
		case !start:
			return nil, nil
		default:
			if err := started.failed(); err != nil {
				return nil, err
			}
			if started, err = s.start(started); err != nil {
				return nil, err
			}
			since = time.Now()
		}
		wait = min(wait+time.Millisecond, 50*time.Millisecond)
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
}

// dial connects to the listening supervisor. It returns nil if there is none, or it is ending. If adopt is set, the
// journal may answer for a silent supervisor.
func (s *supervisorDir) dial(ctx context.Context, adopt bool) (*connection, error) {
	raw, err := supervisor.Dial(ctx, s.dir)
	if err != nil {
		return nil, nil
	}
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	deadline := time.Now().Add(s.c.cfg.HangTimeout)
	_ = raw.SetDeadline(deadline)
	defer raw.SetDeadline(time.Time{})
	conn := s.c.sendHello(raw)
	if adopt {
		s.adoptIfSilent(conn)
	}
	if !conn.unansweredSince.IsZero() {
		return conn, nil
	}
	_ = raw.SetDeadline(deadline)
	conn, err = s.c.readWelcome(conn)
	if conn == nil {
		raw.Close()
	}
	return conn, err
}

// adoptIfSilent waits [health.Stall] for the supervisor to answer the Hello. If no answer comes, it fills conn with the
// attempts in the supervisor's journal, provided that the journal has some and can be trusted. No further attempt can
// begin there: the previous agent's permission to start attempts has expired by then (see supervisor/permit.go).
func (s *supervisorDir) adoptIfSilent(conn *connection) {
	since := time.Now()
	_ = conn.SetReadDeadline(since.Add(health.Stall))
	if _, err := conn.r.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) {
		return
	}
	attempts, pid := s.recorded()
	if len(attempts) == 0 {
		return
	}
	conn.pid = pid
	conn.protocol = supervisor.ProtocolPermits
	conn.found = slices.Collect(maps.Values(attempts))
	conn.unansweredSince = since
	s.c.cfg.Log.Warn("the supervisor of an earlier agent is silent: its attempts continue", "dir", s.dir)
}

// startedSupervisor is a supervisor process that is starting.
type startedSupervisor struct {
	process *os.Process
	exited  chan struct{}
	err     error // valid once exited is closed
	stderr  *os.File
	tries   int
}

// maxTries bounds the starts of a supervisor that ends before it answers.
const maxTries = 3

func (child *startedSupervisor) ended() bool {
	select {
	case <-child.exited:
		return true
	default:
		return false
	}
}

// abandon kills a supervisor that has not answered, if there is one. It has got no attempt yet, and would keep
// writing to the data directory after the agent has ended.
func (child *startedSupervisor) abandon() {
	if child == nil {
		return
	}
	_ = child.process.Kill() // it may have exited
	select {
	case <-child.exited:
	case <-time.After(closeTimeout): // its disk hangs
	}
}

// failed returns why no supervisor can be started, if that is certain.
func (child *startedSupervisor) failed() error {
	if child == nil || child.tries < maxTries {
		return nil
	}
	stderr, _ := os.ReadFile(child.stderr.Name())
	return fmt.Errorf("supervisor exited during startup (%v): %s", child.err, strings.TrimSpace(string(stderr)))
}

// start starts a supervisor in its own session, so that it does not receive the agent's
// signals.
func (s *supervisorDir) start(before *startedSupervisor) (*startedSupervisor, error) {
	command := s.c.cfg.Command
	if command == nil {
		self, err := os.Executable()
		if err != nil {
			return nil, fmt.Errorf("find the supervisor's program: %w", err)
		}
		command = []string{self, "supervise", "--dir", s.c.cfg.Dir}
	}
	if s.number > 1 {
		command = append(command[:len(command):len(command)], "--number", strconv.Itoa(s.number))
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, err
	}
	stderr, err := supervisor.CreateStderr(s.dir)
	if err != nil {
		return nil, err
	}
	defer stderr.Close()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = task.WithoutAgentVariables(os.Environ())
	cmd.Stdout = stderr
	cmd.Stderr = stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start supervisor: %w", err)
	}
	child := &startedSupervisor{process: cmd.Process, exited: make(chan struct{}), stderr: stderr, tries: 1}
	if before != nil {
		child.tries += before.tries
	}
	go func() { // ends with the supervisor, possibly after the agent
		child.err = cmd.Wait()
		close(child.exited)
	}()
	return child, nil
}
