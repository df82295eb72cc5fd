//go:build linux

package live

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

// Member is one machine of a cluster: its address, its disk, and its processes.
//
//	down ─Start─▶ up ─Pause─▶ paused ─Resume─▶ up
//	  ▲           │ Kill, Stop, PowerLoss
//	  └───────────┘
type Member struct {
	Name   string
	Server bool
	Dir    string // holds all of its files
	Tags   map[string]string

	cluster *Cluster
	number  int
	moves   int
	program string
	mounted bool
	frozen  bool // its disk

	mu     sync.Mutex
	relay  *relay
	life   *life
	paused bool
	key    string // the cluster's secret that the agent was started with
}

// life is one run of the agent.
type life struct {
	cmd      *exec.Cmd
	expected atomic.Bool   // the exit is intended
	exited   chan struct{} // closed when it has exited
	exitErr  error         // the exit status, once exited is closed
}

// Address returns the address on which the agent listens.
func (m *Member) Address() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.back()
}

func (m *Member) back() string { return m.cluster.address(m.number + moveOffset*m.moves) }

// moveOffset is the distance between the old and the new address of a member that moves. Clusters with more members
// cannot move any, because addresses would collide.
const moveOffset = 16

// front returns the advertised address.
func (m *Member) front() string {
	if m.cluster.opts.Direct {
		return m.back()
	}
	return m.cluster.address(128 + m.number + moveOffset*m.moves)
}

// Advertised returns the address that other members use.
func (m *Member) Advertised() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.front()
}

// URL returns the address of its API, without a trailing slash.
func (m *Member) URL() string { return "http://" + net.JoinHostPort(m.Address(), httpPort) }

// LogFile returns the log file that all runs of its agent share.
func (m *Member) LogFile() string { return filepath.Join(m.Dir, "agent.log") }

// Recording returns its recording directory.
func (m *Member) Recording() string { return filepath.Join(m.DataDir(), "recording") }

// DataDir returns its data directory.
func (m *Member) DataDir() string { return filepath.Join(m.Dir, "disk", "data") }

// setUp creates the member's directory, disk and relay.
func (m *Member) setUp() error {
	disk := filepath.Join(m.Dir, "disk")
	if err := os.MkdirAll(disk, 0o700); err != nil {
		return err
	}
	if size := m.cluster.opts.Disk; size > 0 {
		if err := m.mount(disk, size); err != nil {
			return fmt.Errorf("mount a disk of %d bytes for %s (needs root): %w", size, m.Name, err)
		}
		m.mounted = true
	}
	return m.openRelay()
}

// mount mounts a new file system at dir. The kernel frees a loop device when its file system is unmounted.
func (m *Member) mount(dir string, size int64) error {
	if !m.cluster.opts.Freezable {
		return unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d,mode=700", size))
	}
	image := dir + ".img"
	if err := runTool("mkfs.ext4", "-q", "-b", "4096", image, fmt.Sprint(size>>10, "k")); err != nil {
		return err
	}
	return runTool("mount", "-o", "loop", image, dir)
}

func runTool(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return nil
}

func (m *Member) openRelay() error {
	if m.cluster.opts.Direct {
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &relay{
		to:     m.Name,
		front:  m.front(),
		back:   m.back(),
		links:  m.cluster.Links,
		ctx:    ctx,
		cancel: cancel,
		conns:  map[net.Conn]bool{},
		dialer: m.cluster.memberOfConn,
		source: m.cluster.memberAt,
		sender: m.cluster.socket,
	}
	if err := r.listen(); err != nil {
		return err
	}
	m.mu.Lock()
	m.relay = r
	m.mu.Unlock()
	r.start()
	return nil
}

func (m *Member) close() error {
	m.Kill() // a process has no marker while it calls exec
	if m.relay != nil {
		m.relay.close()
	}
	if m.mounted {
		return unix.Unmount(filepath.Join(m.Dir, "disk"), unix.MNT_DETACH)
	}
	return nil
}

// current returns the latest life of the agent, or nil if it never ran.
func (m *Member) current() *life {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.life
}

// Up reports whether the agent is running, even if paused.
func (m *Member) Up() bool {
	l := m.current()
	if l == nil {
		return false
	}
	select {
	case <-l.exited:
		return false
	default:
		return true
	}
}

// Outdated reports whether the agent still uses an earlier secret of the cluster.
func (m *Member) Outdated() bool {
	m.mu.Lock()
	key := m.key
	m.mu.Unlock()
	return m.Up() && key != m.cluster.secret()
}

// Paused reports whether the agent was stopped by Pause.
func (m *Member) Paused() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.paused
}

// PID returns the process id of the agent, or 0.
func (m *Member) PID() int {
	if !m.Up() {
		return 0
	}
	return m.current().cmd.Process.Pid
}

// Died returns an error if the agent exited unexpectedly.
func (m *Member) Died() error {
	l := m.current()
	if l == nil || m.Up() || l.expected.Load() {
		return nil
	}
	return fmt.Errorf("the agent of %s has exited: %w\n%s", m.Name, l.exitErr, m.logTail())
}

// logTail returns the end of the log.
func (m *Member) logTail() string {
	text, _ := os.ReadFile(m.LogFile())
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return "\t" + strings.Join(lines[max(0, len(lines)-10):], "\n\t")
}

// settings returns the configuration of the member.
func (m *Member) settings() map[string]any {
	c := m.cluster
	var join []string
	for _, other := range c.members {
		join = append(join, net.JoinHostPort(other.front(), gossipPort))
	}
	s := map[string]any{
		"node-name": m.Name, "server": m.Server, "data-dir": m.DataDir(), "encrypt": m.key,
		"bind-addr": net.JoinHostPort(m.back(), gossipPort), "advertise-addr": net.JoinHostPort(m.front(), gossipPort),
		"rpc-port": 6868, "http-addr": net.JoinHostPort(m.back(), httpPort),
		"retry-join": join, "retry-interval": "1s", "log-level": "debug",
	}
	if m.Server {
		s["bootstrap-expect"] = c.opts.Servers
	}
	if len(m.Tags) > 0 {
		s["tags"] = m.Tags
	}
	if c.opts.Token != "" {
		s["api-token"] = []string{auth.TokenLine("admin", "admin", c.opts.Token)}
	} else {
		s["allow-anonymous"] = true
	}
	maps.Copy(s, c.opts.Settings)
	maps.Copy(s, c.opts.Own[m.Name])
	return s
}

// Start starts the agent without waiting until it answers. By default, the arguments are `agent` and the
// configuration.
func (m *Member) Start(args ...string) error {
	if m.Up() {
		return fmt.Errorf("%s is already running", m.Name)
	}
	m.mu.Lock()
	m.key = m.cluster.secret()
	m.mu.Unlock()
	text, err := json.MarshalIndent(m.settings(), "", "  ")
	if err != nil {
		return err
	}
	config := filepath.Join(m.Dir, "orrery.json")
	if err := os.WriteFile(config, text, 0o600); err != nil {
		return err
	}
	log, err := os.OpenFile(m.LogFile(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	fmt.Fprintf(log, "--- %s starts at %s\n", m.Name, time.Now().Format(time.RFC3339Nano))
	if len(args) == 0 {
		args = []string{"agent", "--config", config}
	}
	cmd := exec.Command(m.program, args...)
	cmd.Dir = m.Dir
	cmd.Stdout = log
	cmd.Stderr = log
	// Otherwise only root could read the environment.
	cmd.Env = append(environ(), "LIVE_MEMBER="+m.marker(), "ORRERY_JOB_ENV=LIVE_MEMBER", "GOTRACEBACK=crash")
	cmd.Env = append(cmd.Env, m.cluster.opts.Env...)
	if m.cluster.opts.TempOnDisk {
		cmd.Env = append(cmd.Env, "TMPDIR="+filepath.Join(m.Dir, "disk"))
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := forker().start(cmd); err != nil {
		return fmt.Errorf("start %s: %w", m.Name, err)
	}
	l := &life{cmd: cmd, exited: make(chan struct{})}
	go func() {
		defer close(l.exited)
		l.exitErr = cmd.Wait()
	}()
	m.mu.Lock()
	m.life = l
	m.paused = false
	m.mu.Unlock()
	m.cluster.Links.EndFault(m.powerCut())
	return nil
}

// marker returns the string that marks the machine's processes in their environment.
func (m *Member) marker() string { return m.cluster.marker + "/" + filepath.Base(m.Dir) + "/" }

// environ returns this process's environment without agent settings.
func environ() []string {
	return slices.DeleteFunc(os.Environ(), func(s string) bool {
		return strings.HasPrefix(s, "ORRERY_") || strings.HasPrefix(s, "DKRON_") || strings.HasPrefix(s, "GOCOVERDIR=")
	})
}

// Kill kills the agent. Its supervisor and jobs keep running.
func (m *Member) Kill() { m.signal(syscall.SIGKILL) }

// Stop shuts the agent down and waits for it to exit.
func (m *Member) Stop(ctx context.Context) error {
	l := m.signal(syscall.SIGTERM)
	if l == nil {
		return nil
	}
	select {
	case <-l.exited:
		return l.exitErr
	case <-ctx.Done():
		return fmt.Errorf("%s has not exited after SIGTERM: %w", m.Name, context.Cause(ctx))
	}
}

// Leave makes the agent leave the cluster and waits for it to exit.
func (m *Member) Leave(ctx context.Context) error {
	l := m.current()
	l.expected.Store(true)
	if err := m.Call(ctx, "POST", "/v1/leave", nil, nil); err != nil {
		return err
	}
	select {
	case <-l.exited:
		return l.exitErr
	case <-ctx.Done():
		return fmt.Errorf("%s has not exited after it was asked to leave: %w", m.Name, context.Cause(ctx))
	}
}

// signal sends the agent a terminating signal, and after SIGKILL waits for it to exit. It returns nil if the agent
// was not running.
func (m *Member) signal(s syscall.Signal) *life {
	l := m.current()
	if l == nil || !m.Up() {
		return nil
	}
	l.expected.Store(true)
	l.cmd.Process.Signal(s)
	if s == syscall.SIGKILL {
		<-l.exited
	}
	return l
}

// Pause freezes the agent until Resume; its supervisor and jobs keep running.
func (m *Member) Pause()  { m.setPaused(true, syscall.SIGSTOP) }
func (m *Member) Resume() { m.setPaused(false, syscall.SIGCONT) }

func (m *Member) setPaused(paused bool, s syscall.Signal) {
	if !m.Up() {
		return
	}
	m.current().cmd.Process.Signal(s)
	m.mu.Lock()
	m.paused = paused
	m.mu.Unlock()
}

// PowerLoss kills all processes of the member, and lets its connections hang instead of closing them. Unsynced writes
// are not lost, because the kernel survives.
func (m *Member) PowerLoss() error {
	if l := m.current(); l != nil {
		l.expected.Store(true)
	}
	others := m.cluster.Names()
	m.cluster.Links.Cut(m.powerCut(), append(Pairs([]string{m.Name}, others), Pairs(others, []string{m.Name})...)...)
	if err := KillMarked(m.marker()); err != nil {
		return err
	}
	if l := m.current(); l != nil {
		<-l.exited
	}
	return nil
}

// powerCut returns the name of the cut that hides a powered-off machine from the others.
func (m *Member) powerCut() string { return "dark " + filepath.Base(m.Dir) }

// Processes returns the ids of the member's processes: agent, supervisor and jobs.
func (m *Member) Processes() []int { return marked(m.marker()) }

// Wipe removes the member's data. Its processes must have exited.
func (m *Member) Wipe() error {
	if pids := m.Processes(); len(pids) > 0 {
		return fmt.Errorf("wipe %s: its processes %v are still running", m.Name, pids)
	}
	return os.RemoveAll(m.DataDir())
}

// Move changes the member's address. Its agent must not be running.
func (m *Member) Move() error {
	if m.Up() {
		return fmt.Errorf("move %s: it is running", m.Name)
	}
	if len(m.cluster.members) > moveOffset || m.moves == 5 {
		return fmt.Errorf("move %s (moved %d times, %d members): out of addresses",
			m.Name, m.moves, len(m.cluster.members))
	}
	if m.relay != nil {
		m.relay.close()
	}
	m.mu.Lock()
	m.moves++
	m.mu.Unlock()
	return m.openRelay()
}

// Upgrade sets the executable for the agent's next start.
func (m *Member) Upgrade(program string) { m.program = program }

// FreezeDisk makes all writes to the member's disk wait until ThawDisk is called, or the cluster is closed. It requires
// [Options.Freezable].
func (m *Member) FreezeDisk() error {
	if !m.mounted { // fsfreeze would freeze this machine's own disk
		return fmt.Errorf("freeze the disk of %s: it has no separate disk", m.Name)
	}
	err := runTool("fsfreeze", "-f", filepath.Join(m.Dir, "disk"))
	if err == nil {
		m.frozen = true
	}
	return err
}

// ThawDisk ends FreezeDisk. It does nothing if the disk is not frozen.
func (m *Member) ThawDisk() error {
	if !m.frozen {
		return nil
	}
	err := runTool("fsfreeze", "-u", filepath.Join(m.Dir, "disk"))
	m.frozen = err != nil
	return err
}

// FillDisk fills the member's disk until FreeDisk is called. It requires [Options.Disk].
func (m *Member) FillDisk() error {
	if !m.mounted {
		return fmt.Errorf("fill the disk of %s: it has no separate disk", m.Name)
	}
	f, err := os.OpenFile(m.ballast(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	for size := 1 << 20; size > 0; {
		if _, err := f.Write(bytes.Repeat([]byte{1}, size)); errors.Is(err, unix.ENOSPC) {
			size /= 2
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (m *Member) FreeDisk() error {
	err := os.Remove(m.ballast())
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

func (m *Member) ballast() string { return filepath.Join(m.Dir, "disk", "ballast") }

// StatusError is an unsuccessful API response.
type StatusError struct {
	Status int
	Text   string
}

func (e StatusError) Error() string { return fmt.Sprintf("%d: %s", e.Status, e.Text) }

// Call sends a request to the member's API. Unless nil, body is sent as JSON, and the
// response is decoded into answer. An unsuccessful status is a [StatusError]; after any
// other error, the result is unknown.
func (m *Member) Call(ctx context.Context, method, path string, body, answer any) error {
	_, err := m.CallWith(ctx, method, path, nil, body, answer)
	return err
}

// CallWith is like Call with request headers, and returns those of the response.
func (m *Member) CallWith(
	ctx context.Context, method, path string, header http.Header, body, answer any,
) (http.Header, error) {
	var sent []byte
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		sent, header = text, header.Clone()
		if header == nil {
			header = http.Header{}
		}
		header.Set("Content-Type", "application/json")
	}
	status, respHeader, text, err := m.Exchange(ctx, method, path, header, sent)
	if err != nil {
		return respHeader, err
	}
	if status/100 != 2 {
		return respHeader, StatusError{status, strings.TrimSpace(string(text))}
	}
	if answer == nil {
		return respHeader, nil
	}
	if err := json.Unmarshal(text, answer); err != nil {
		return respHeader, fmt.Errorf("%s %s: %w", method, path, err)
	}
	return respHeader, nil
}

// Exchange sends a raw request to the member's API and returns the response. After an
// error, the result is unknown.
func (m *Member) Exchange(
	ctx context.Context, method, path string, header http.Header, body []byte,
) (status int, respHeader http.Header, text []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, method, m.URL()+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, nil, err
	}
	if token := m.cluster.opts.Token; token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	maps.Copy(r.Header, header)
	response, err := m.cluster.client.Do(r)
	if err != nil {
		return 0, nil, nil, err
	}
	defer response.Body.Close()
	text, err = io.ReadAll(response.Body)
	return response.StatusCode, response.Header, text, err
}

// LeaderSeen returns the leader according to the member, or "".
func (m *Member) LeaderSeen(ctx context.Context) (string, error) {
	var leader struct{ Name string }
	err := m.Call(ctx, "GET", "/v1/leader", nil, &leader)
	if errors.As(err, new(StatusError)) {
		return "", nil
	}
	return leader.Name, err
}

// Leads reports whether the member believes it is the leader.
func (m *Member) Leads(ctx context.Context) (bool, error) {
	err := m.Call(ctx, "GET", "/v1/isleader", nil, nil)
	if errors.As(err, new(StatusError)) {
		return false, nil
	}
	return err == nil, err
}

// Applied returns the index of the last entry that the server has applied.
func (m *Member) Applied(ctx context.Context) (uint64, error) {
	header, err := m.CallWith(ctx, "GET", "/v1/jobs?_start=0&_end=1", nil, nil, nil)
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(header.Get("X-Orrery-Index"), 10, 64)
}

// Snapshot returns the server's state in the format of a backup.
func (m *Member) Snapshot(ctx context.Context) ([]byte, error) {
	status, _, text, err := m.Exchange(ctx, "GET", "/v1/snapshot", nil, nil)
	if err == nil && status != http.StatusOK {
		err = StatusError{status, strings.TrimSpace(string(text))}
	}
	return text, err
}
