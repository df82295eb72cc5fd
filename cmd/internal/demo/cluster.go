//go:build unix

package demo

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

const (
	servers = 3

	// downtime is how long a member stays down: long enough to see the cluster work without it.
	downtime = 10 * time.Second

	// stopTimeout is how long jobs get to end before their supervisor is killed.
	stopTimeout = 15 * time.Second
)

// memberNames has the servers first.
var memberNames = []string{"server-1", "server-2", "server-3", "worker"}

// cluster is three servers and a worker. Unlike lab/live it needs neither /proc nor more addresses than 127.0.0.1,
// which macOS lacks.
type cluster struct {
	program string
	dir     string // holds all files, and is HOME and TMPDIR of all processes
	token   string // of an admin; a cluster with scopes has no anonymous callers
	say     func(format string, args ...any)
	members []*member // the servers first

	// serving is the server that gets the user's requests: one that the next killLeader does not kill.
	serving atomic.Pointer[member]

	janitor *exec.Cmd // leads the process group of the agents

	// All agents inherit the pipe's end held. So released ends when the last of them has exited.
	held, released *os.File

	stopping chan struct{}
	keepers  sync.WaitGroup
	mu       sync.Mutex // guards the members' processes, and orders their starts before stopping
}

type member struct {
	name              string
	http, gossip, rpc string // addresses
	api               *client.Client
	process           *os.Process // nil while it is down
}

// sweep is the janitor's script. If the demo is killed, its input ends, and it stops the agents and
// removes their files. It does that twice, as an agent that is slow to stop may write more.
const sweep = `trap '' TERM HUP; read -r _; kill 0; sleep 5; rm -rf "$0"; sleep 25; rm -rf "$0"`

// newCluster prepares a cluster. Unless it fails, the caller must call stop.
func newCluster(program string, say func(string, ...any)) (_ *cluster, err error) {
	c := &cluster{program: program, token: auth.NewToken(), say: say, stopping: make(chan struct{})}
	free, err := freeAddresses(3 * len(memberNames))
	if err != nil {
		return nil, err
	}
	for i, name := range memberNames {
		m := &member{name: name, http: free[3*i], gossip: free[3*i+1], rpc: free[3*i+2]}
		m.api, err = client.New(client.Config{Address: m.http, Token: c.token})
		if err != nil {
			return nil, err
		}
		c.members = append(c.members, m)
	}
	c.serving.Store(c.members[0])
	c.dir, err = os.MkdirTemp("", "orrery-demo-")
	if err != nil {
		return nil, fmt.Errorf("%w: set TMPDIR to a folder that you can write to", err)
	}
	if err := c.prepare(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(c.dir))
	}
	return c, nil
}

// prepare writes the members' configurations and starts the janitor.
func (c *cluster) prepare() error {
	dir, err := filepath.Abs(c.dir)
	if err != nil {
		return err
	}
	c.dir = dir
	secret := make([]byte, 32)
	rand.Read(secret) // never fails
	for _, m := range c.members {
		text, _ := json.Marshal(c.settings(m, base64.StdEncoding.EncodeToString(secret)))
		if err := os.WriteFile(c.path(m, ".json"), text, 0o600); err != nil {
			return err
		}
	}
	c.released, c.held, err = os.Pipe()
	if err != nil {
		return err
	}
	c.janitor = exec.Command("/bin/sh", "-c", sweep, c.dir)
	c.janitor.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so Ctrl-C reaches only the demo
	if _, err := c.janitor.StdinPipe(); err != nil {
		return err
	}
	return c.janitor.Start()
}

func (c *cluster) settings(m *member, secret string) map[string]any {
	_, rpc, _ := net.SplitHostPort(m.rpc)
	s := map[string]any{
		"node-name":      m.name,
		"data-dir":       c.path(m, ""),
		"encrypt":        secret,
		"api-token":      []string{auth.TokenLine("you", "admin", c.token)},
		"stop":           "end",
		"log-level":      "warn",
		"slots":          16,
		"http-addr":      m.http,
		"bind-addr":      m.gossip,
		"rpc-port":       json.Number(rpc),
		"retry-interval": "200ms",
	}
	var join []string
	for _, server := range c.members[:servers] {
		join = append(join, server.gossip)
	}
	s["retry-join"] = join
	if slices.Index(c.members, m) < servers {
		s["server"] = true
		s["bootstrap-expect"] = servers
	}
	return s
}

// spareFollower directs the user's requests to another server than the leader.
func (c *cluster) spareFollower(leader *member) {
	c.serving.CompareAndSwap(leader, c.members[(slices.Index(c.members, leader)+1)%servers])
}

// path returns a member's data directory, or with a suffix one of its files.
func (c *cluster) path(m *member, suffix string) string { return filepath.Join(c.dir, m.name+suffix) }

// confine keeps a process from the user's settings and the terminal's signals, and makes it end with the cluster.
func (c *cluster) confine(cmd *exec.Cmd) {
	cmd.Env = environment(c.dir)
	cmd.Dir = c.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: c.janitor.Process.Pid}
}

// environment returns the variables of a process whose files belong in dir.
func environment(dir string) []string {
	return []string{"PATH=" + cmp.Or(os.Getenv("PATH"), "/usr/bin:/bin"), "HOME=" + dir, "TMPDIR=" + dir}
}

// freeAddresses returns n loopback addresses that are free for TCP and UDP. They lie below the ports that the system
// hands out, so that no connection takes one while its member is down.
func freeAddresses(n int) (free []string, err error) {
	const first, count = 20_000, 12_000
	for _, offset := range mathrand.Perm(count)[:50*n] {
		address := "127.0.0.1:" + strconv.Itoa(first+offset)
		if err = checkFree(address); err != nil {
			continue
		}
		if free = append(free, address); len(free) == n {
			return free, nil
		}
	}
	return nil, fmt.Errorf("find %d free ports from %d to %d: %w", n, first, first+count-1, err)
}

func checkFree(address string) error {
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}
	return udp.Close()
}

// start starts the members, and waits until they form a cluster.
func (c *cluster) start(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for _, m := range c.members {
		c.keepers.Go(func() {
			for {
				err := c.runAgent(m)
				select {
				case <-c.stopping:
					return
				default:
				}
				if ctx.Err() == nil { // start is still waiting
					log, _ := os.ReadFile(c.path(m, ".log"))
					fail(fmt.Errorf("%s has exited (%v): %s", m.name, err, bytes.TrimSpace(log)))
					return
				}
				c.say("%s is down, and restarts in %v.", m.name, downtime)
				select {
				case <-c.stopping:
					return
				case <-time.After(downtime):
					c.say("%s restarts.", m.name)
				}
			}
		})
	}
	return poll(ctx, func() error {
		leader, err := c.leaderOfAll(ctx)
		c.spareFollower(leader)
		return err
	})
}

// runAgent runs a member's agent until it exits, unless the cluster is stopping.
func (c *cluster) runAgent(m *member) error {
	log, err := os.Create(c.path(m, ".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(c.program, "agent", "--config", c.path(m, ".json"))
	cmd.ExtraFiles = []*os.File{c.held}
	cmd.Stdout = log
	cmd.Stderr = log
	c.confine(cmd)
	c.mu.Lock()
	select {
	case <-c.stopping:
		err = errors.New("the demo is stopping")
	default:
		err = cmd.Start()
	}
	m.process = cmd.Process
	c.mu.Unlock()
	if err != nil {
		return err
	}
	err = cmd.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	m.process = nil
	return err
}

// leaderOfAll returns the leader, if all members are up and the cluster can spare a server.
func (c *cluster) leaderOfAll(ctx context.Context) (*member, error) {
	for _, m := range c.members {
		if _, err := m.api.Ready(ctx); err != nil {
			return nil, fmt.Errorf("%s is not ready", m.name)
		}
	}
	s, err := c.serving.Load().api.Status(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(c.members, func(m *member) bool { return m.name == s.Leader })
	if i < 0 || s.Members < len(c.members) || s.Servers < servers || len(s.Failed) > 0 || s.NoSpare {
		return nil, errors.New("not all members have joined")
	}
	return c.members[i], nil
}

// killLeader kills the leader's agent as kill -9 does, waits for its successor, and says what has happened.
func (c *cluster) killLeader(ctx context.Context) (string, error) {
	leader, err := c.leaderOfAll(ctx)
	if err != nil {
		return "", fmt.Errorf("%w: try again in a few seconds", err)
	}
	c.spareFollower(leader)
	c.mu.Lock()
	process := leader.process
	c.mu.Unlock()
	if process == nil || process.Kill() != nil {
		return "", fmt.Errorf("%s is already down", leader.name)
	}
	killed, successor := time.Now(), ""
	err = poll(ctx, func() error {
		s, err := c.serving.Load().api.Status(ctx)
		if successor = s.Leader; err == nil && (successor == "" || successor == leader.name) {
			return errors.New("no server has taken over")
		}
		return err
	})
	if err != nil {
		return "", fmt.Errorf("killed %s: %w", leader.name, err)
	}
	return fmt.Sprintf("Killed the leader %s. %s took over within %.1f s.",
		leader.name, successor, time.Since(killed).Seconds()), nil
}

// stop ends all processes and removes all files.
func (c *cluster) stop() error {
	c.mu.Lock()
	close(c.stopping)
	_ = syscall.Kill(-c.janitor.Process.Pid, syscall.SIGKILL) // the agents have nothing worth saving
	c.mu.Unlock()
	_ = c.janitor.Wait() // only reports the kill
	c.keepers.Wait()
	c.held.Close()
	defer c.released.Close()
	return errors.Join(c.stopSupervisors(), os.RemoveAll(c.dir))
}

// stopSupervisors ends the supervisors, which outlive their agents, and with them the jobs. One may just be starting,
// so it repeats that until no process is left.
func (c *cluster) stopSupervisors() error {
	for began := time.Now(); ; {
		late, running := time.Since(began) > stopTimeout, false
		var dirs []string
		for _, m := range c.members {
			dirs = append(dirs, supervisor.Dirs(c.path(m, ""))...) // a restarted agent may have a second one
		}
		for _, dir := range dirs {
			running = running || supervisor.HasProcess(dir)
			if late {
				_ = supervisor.Kill(dir)
			} else {
				_ = supervisor.Terminate(dir) // fails if the member never had one
			}
		}
		time.Sleep(pollInterval)
		_ = c.released.SetReadDeadline(time.Now().Add(pollInterval))
		if _, err := c.released.Read(make([]byte, 512)); errors.Is(err, io.EOF) && !running {
			return nil
		} else if late {
			return fmt.Errorf("a process that a job has started did not end within %v, and may still be running",
				stopTimeout)
		}
	}
}

const pollInterval = 50 * time.Millisecond

// poll calls try until it succeeds or ctx ends.
func poll(ctx context.Context, try func() error) error {
	for {
		err := try()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return fmt.Errorf("%w (%w)", context.Cause(ctx), err)
		}
	}
}
