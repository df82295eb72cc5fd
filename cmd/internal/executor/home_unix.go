//go:build unix

package executor

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/host"
)

// maxSupervisors bounds the supervisors of a member: the agent's own, and those of earlier agents
// that still have attempts.
const maxSupervisors = 8

// home is the folder of a supervisor, with its lock, socket and journal. It may be empty.
type home struct {
	c      *Client
	number int
	dir    string
}

// homeDir returns the folder of a member's supervisor by number. All releases look for the
// first one at the same path; the others are below it.
func homeDir(dataDir string, number int) string {
	dir := filepath.Join(dataDir, ownDir)
	if number > 1 {
		dir = filepath.Join(dir, strconv.Itoa(number))
	}
	return dir
}

// find returns lines to the supervisors of earlier agents that hold attempts, and to this
// agent's own.
func (c *Client) find(ctx context.Context) (lines []*line, err error) {
	if err := conceal(); err != nil {
		return nil, err
	}
	defer func() {
		for _, l := range lines {
			if err != nil {
				l.conn.Close()
			}
		}
	}()
	var own *line
	var free *home
	shared := false // with an earlier agent
	for number := 1; number <= maxSupervisors; number++ {
		p := &home{c, number, homeDir(c.cfg.Dir, number)}
		conn, err := p.visit(ctx)
		died := err == nil && conn == nil && holdsNotes(p.dir)
		if died { // another one reports how the attempts ended
			conn, err = p.connect(ctx)
		}
		switch {
		case err != nil:
			return lines, err
		case conn != nil:
			lines = append(lines, p.line(conn))
			if one := c.cfg.Options.OneSupervisor; one && number == 1 && c.suits(conn) == nil || died && !one {
				own, shared = lines[len(lines)-1], !died
			}
		case free == nil:
			free = p
		}
	}
	switch {
	case own != nil:
	case free != nil:
		conn, err := free.connect(ctx)
		if err != nil {
			return lines, err
		}
		own = free.line(conn)
		lines = append(lines, own)
	default: // earlier agents ended quickly and left long-running jobs
		own, shared = lines[len(lines)-1], true
		if err := c.suits(own.conn); err != nil {
			return lines, err
		}
		c.cfg.Log.Warn("supervisors of earlier agents still have attempts: new ones run under one of them, with its environment and limits", "supervisors", maxSupervisors)
	}
	if shared {
		forgetAgents(c.cfg.Dir) // that supervisor may be of a release that notes less
	} else {
		c.former = noteAgent(c.cfg.Dir, host.BootID(), c.cfg.Incarnation)
	}
	for _, l := range lines {
		l.former = l != own
	}
	return lines, nil
}

func (p *home) line(conn *link) *line {
	l := p.c.newLine(conn, p.connect)
	l.end = p.end
	return l
}

// visit connects to an earlier agent's supervisor. It returns nil if there is none, or if it
// holds nothing and has ended.
func (p *home) visit(ctx context.Context) (*link, error) {
	if _, err := os.Stat(p.dir); err != nil {
		return nil, nil
	}
	for {
		conn, err := p.meet(ctx, false)
		if conn == nil || len(conn.found) > 0 {
			return conn, err
		}
		conn.dismiss()
	}
}

// connect connects to the supervisor there. It starts one if none answers, or the existing
// one is about to end.
func (p *home) connect(ctx context.Context) (*link, error) {
	conn, err := p.meet(ctx, true)
	if err == nil {
		if err = p.c.suits(conn); err != nil {
			conn.Close()
		}
	}
	return conn, err
}

// suits reports whether a supervisor may receive attempts: one of an earlier release would run
// all as the agent's user. That can happen after a downgrade.
func (c *Client) suits(conn *link) error {
	if c.cfg.Options.RunAs != "" && conn.protocol < withUsers {
		return fmt.Errorf("the supervisor speaks protocol %d, run-as needs %d: restart the agent with the program that is installed", conn.protocol, withUsers)
	}
	return nil
}

// openWithin is how long a new supervisor may take to answer, in addition to the client's
// patience with the previous one: it first kills what that left behind.
const openWithin = 30 * time.Second

// meet connects to the supervisor there, and ends one that is silent for longer than the
// client's patience. If there is none, it starts one or returns nil.
func (p *home) meet(ctx context.Context, start bool) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, p.c.cfg.Patience+openWithin)
	defer cancel()
	var started *startedSupervisor
	var wait time.Duration
	for since := time.Now(); ; {
		l, err := p.call(ctx)
		if l != nil || err != nil {
			return l, err
		}
		switch {
		case ctx.Err() != nil:
			return nil, fmt.Errorf("no supervisor answers in %s: %w", p.dir, context.Cause(ctx))
		case supervised(p.dir): // it is about to answer, or to end
			if time.Since(since) < p.c.cfg.Patience {
				break
			}
			p.c.cfg.Log.Error("a supervisor does not answer: ending it and its attempts", "dir", p.dir)
			if err := p.end(); err != nil {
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
			if started, err = p.start(started); err != nil {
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

// call connects to the listening supervisor. It returns nil if there is none, or it is ending.
func (p *home) call(ctx context.Context) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, p.c.cfg.Patience)
	defer cancel()
	conn, err := dial(ctx, p.dir)
	if err != nil {
		return nil, nil
	}
	l, err := p.c.hello(ctx, conn)
	if l == nil {
		conn.Close()
	}
	return l, err
}

func dial(ctx context.Context, dir string) (net.Conn, error) {
	path, done, err := socketPath(dir)
	if err != nil {
		return nil, err
	}
	defer done()
	var d net.Dialer
	return d.DialContext(ctx, "unix", path)
}

// holdsNotes reports whether an ended supervisor left results to report.
func holdsNotes(dir string) bool {
	j, err := openJournal(filepath.Join(dir, journalFile), nil)
	return err != nil || len(j.notes) > 0
}

// supervised reports whether the folder has a running supervisor, even an unresponsive one.
func supervised(dir string) bool {
	lock, err := tryLock(dir)
	if lock != nil {
		_ = unix.Flock(int(lock.Fd()), unix.LOCK_UN) // a process that is just being started has a copy of the file
		lock.Close()
	}
	return lock == nil && err == nil
}

// end kills the supervisor there, and with it its attempts. It does not wait.
func (p *home) end() error {
	text, err := os.ReadFile(filepath.Join(p.dir, lockFile))
	if err != nil {
		return err
	}
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	// The lock's owner wrote its process id there at once, and leads its own session.
	if session, err := unix.Getsid(pid); pid <= 1 || err != nil || session != pid || !supervised(p.dir) {
		return nil
	}
	if err := unix.Kill(pid, unix.SIGKILL); err != nil {
		return fmt.Errorf("end the supervisor in %s, pid %d: %w", p.dir, pid, err)
	}
	return nil
}

// startedSupervisor is a supervisor process that is starting.
type startedSupervisor struct {
	exited chan struct{}
	err    error // valid once exited is closed
	stderr *os.File
	tries  int
}

// maxTries bounds the starts of a supervisor that ends before it answers.
const maxTries = 3

func (s *startedSupervisor) ended() bool {
	select {
	case <-s.exited:
		return true
	default:
		return false
	}
}

// failed returns why no supervisor can be started, if that is certain.
func (s *startedSupervisor) failed() error {
	if s == nil || s.tries < maxTries {
		return nil
	}
	said, _ := os.ReadFile(s.stderr.Name())
	return fmt.Errorf("supervisor ends at once (%v): %s", s.err, strings.TrimSpace(string(said)))
}

// start starts a supervisor in its own session, so that it does not receive the agent's
// signals.
func (p *home) start(before *startedSupervisor) (*startedSupervisor, error) {
	command := p.c.cfg.Command
	if command == nil {
		self, err := os.Executable()
		if err != nil {
			return nil, fmt.Errorf("find the supervisor's program: %w", err)
		}
		command = []string{self, "supervise", "--dir", p.c.cfg.Dir}
	}
	if p.number > 1 {
		command = append(command[:len(command):len(command)], "--number", strconv.Itoa(p.number))
	}
	if err := os.MkdirAll(p.dir, 0o700); err != nil {
		return nil, err
	}
	stderr, err := os.OpenFile(filepath.Join(p.dir, "stderr"), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer stderr.Close()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = withoutOurs(os.Environ())
	cmd.Stdout, cmd.Stderr = stderr, stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start supervisor: %w", err)
	}
	s := &startedSupervisor{exited: make(chan struct{}), stderr: stderr, tries: 1}
	if before != nil {
		s.tries += before.tries
	}
	go func() { // ends with the supervisor, possibly after the agent
		s.err = cmd.Wait()
		close(s.exited)
	}()
	return s, nil
}
