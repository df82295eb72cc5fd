//go:build linux

package live

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
)

// Options describe a cluster. Zero values mean the agent's defaults.
type Options struct {
	Programs Programs
	Servers  int                          // m1, m2, …
	Agents   int                          // after the servers
	Dir      string                       // must be empty; "" means a temporary directory that Close removes
	Tags     map[string]map[string]string // by member
	Settings map[string]any               // configuration keys for every member
	Own      map[string]map[string]any    // configuration keys by member
	Env      []string                     // NAME=VALUE for every member, besides this process's environment
	Token    string                       // of an admin: members require it, and their methods send it; "": none
	Seed     uint64                       // for random events on the links
	Direct   bool                         // no relays: faster, but links cannot fail

	// Size of a separate disk for each member in bytes, which needs root; 0 uses this machine's disk.
	Disk int64

	// Freezable makes those disks ext4 on loop devices instead of tmpfs, for [Member.FreezeDisk]. It needs mkfs.ext4.
	Freezable bool

	// TempOnDisk puts each member's temporary files, such as the results of jobs, on that member's disk too.
	TempOnDisk bool
}

// Cluster is a cluster on this machine. Its methods are safe for concurrent use; those of a Member are
// not.
type Cluster struct {
	Dir        string
	Links      *Links // between the members; no effect with Options.Direct
	ProcessLog string // a file for jobs to write to

	opts    Options
	marker  string // in the environment of every process of the cluster
	subnet  [2]byte
	claim   net.Listener // reserves the subnet
	members []*Member
	reaper  *exec.Cmd
	client  *http.Client
	temp    bool
	once    sync.Once

	mu     sync.Mutex
	clones []*Member
	key    string // value of encrypt for agents started from now on
}

// MaxMembers is the maximum number of members.
const MaxMembers = 100

// New returns a cluster whose members are not started yet. Call Close at the end.
func New(opts Options) (*Cluster, error) {
	if n := opts.Servers + opts.Agents; n < 1 || n > MaxMembers {
		return nil, fmt.Errorf("live cluster of %d members: want 1 to %d", n, MaxMembers)
	}
	if entries, err := os.ReadDir(opts.Dir); opts.Dir != "" && err == nil && len(entries) > 0 {
		return nil, fmt.Errorf("live cluster: %s is not empty", opts.Dir)
	}
	c := &Cluster{
		opts:   opts,
		Dir:    opts.Dir,
		Links:  newLinks(opts.Seed),
		marker: "orrery-live-" + hex.EncodeToString(randomBytes(6)),
	}
	if c.Dir == "" {
		dir, err := os.MkdirTemp("", "orrery-live-")
		if err != nil {
			return nil, fmt.Errorf("live cluster: %w", err)
		}
		c.Dir = dir
		c.temp = true
	}
	c.ProcessLog = filepath.Join(c.Dir, "proclog")
	c.client = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
	c.Rekey()
	err := c.open()
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("live cluster: %w", err)
	}
	return c, nil
}

// Rekey changes the cluster's secret. Running agents keep the previous one until they are restarted.
func (c *Cluster) Rekey() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.key = base64.StdEncoding.EncodeToString(randomBytes(32))
}

func (c *Cluster) secret() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.key
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return b
}

func (c *Cluster) open() error {
	if err := c.claimSubnet(); err != nil {
		return err
	}
	if err := c.startReaper(); err != nil {
		return err
	}
	for i := range c.opts.Servers + c.opts.Agents {
		m := &Member{
			Name:    fmt.Sprintf("m%d", i+1),
			Server:  i < c.opts.Servers,
			cluster: c,
			number:  i + 1,
			program: c.opts.Programs.Agent,
		}
		m.Dir = filepath.Join(c.Dir, m.Name)
		m.Tags = c.opts.Tags[m.Name]
		c.members = append(c.members, m)
	}
	for _, m := range c.members {
		if err := m.setUp(); err != nil {
			return err
		}
	}
	return nil
}

// claimSubnet reserves 256 addresses that no other cluster uses.
func (c *Cluster) claimSubnet() error {
	var err error
	for range 100 {
		copy(c.subnet[:], randomBytes(2))
		if c.subnet[0] == 0 {
			continue
		}
		c.claim, err = net.Listen("tcp", c.address(254)+":"+gossipPort)
		if err == nil {
			return nil
		}
	}
	return fmt.Errorf("find addresses for the members: %w", err)
}

func (c *Cluster) address(last int) string {
	return fmt.Sprintf("127.%d.%d.%d", c.subnet[0], c.subnet[1], last)
}

// FreeAddress returns one of about ten unused addresses of the cluster.
func (c *Cluster) FreeAddress(n int) string { return c.address(240 + n) }

// reap waits for its parent to exit, kills all processes of the cluster and removes its directory, so that even a
// killed test leaves nothing behind.
const reap = `cat >/dev/null
for d in "$1"/*/disk; do mountpoint -q "$d" && fsfreeze -u "$d" 2>/dev/null; done
for round in 1 2 3; do
	for e in /proc/[0-9]*/environ; do
		if grep -qs "$0" "$e"; then p=${e#/proc/}; kill -9 "${p%/environ}" 2>/dev/null; fi
	done
done
for d in "$1"/*/disk; do umount -l "$d" 2>/dev/null; done
if [ "$2" = temp ]; then rm -rf "$1"; fi`

func (c *Cluster) startReaper() error {
	kind := "given"
	if c.temp {
		kind = "temp"
	}
	c.reaper = exec.Command("sh", "-c", reap, c.marker, c.Dir, kind)
	c.reaper.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // protect it from ^C
	if _, err := c.reaper.StdinPipe(); err != nil {
		return err
	}
	return c.reaper.Start()
}

// Close kills all processes of the cluster and removes its files. It may be called twice.
func (c *Cluster) Close() error {
	var errs []error
	c.once.Do(func() {
		c.Links.HealAll() // so that nothing blocks on a cut
		for _, m := range c.machines() {
			errs = append(errs, m.ThawDisk()) // a process that waits for a frozen disk cannot be killed
		}
		errs = append(errs, KillMarked(c.marker))
		for _, m := range c.machines() {
			errs = append(errs, m.close())
		}
		if c.claim != nil {
			errs = append(errs, c.claim.Close())
		}
		c.client.CloseIdleConnections()
		if c.temp {
			errs = append(errs, os.RemoveAll(c.Dir))
		}
		if c.reaper != nil && c.reaper.Process != nil {
			c.reaper.Process.Kill()
			c.reaper.Wait() // the error only reports the kill
		}
	})
	return errors.Join(errs...)
}

// machines returns the members and their clones.
func (c *Cluster) machines() []*Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Concat(c.members, c.clones)
}

// Members lists the members, servers first.
func (c *Cluster) Members() []*Member { return slices.Clone(c.members) }

// Servers returns the servers.
func (c *Cluster) Servers() []*Member {
	return slices.DeleteFunc(c.Members(), func(m *Member) bool { return !m.Server })
}

// Member returns the member called name, or nil.
func (c *Cluster) Member(name string) *Member {
	for _, m := range c.members {
		if m.Name == name {
			return m
		}
	}
	return nil
}

// Start starts every member that is not running.
func (c *Cluster) Start() error {
	for _, m := range c.members {
		if m.Up() {
			continue
		}
		if err := m.Start(); err != nil {
			return err
		}
	}
	return nil
}

// Ready waits until all running members answer and agree on a leader, which it returns.
func (c *Cluster) Ready(ctx context.Context) (leader *Member, err error) {
	err = Poll(ctx, 20*time.Millisecond, func() error {
		leader, err = c.agreedLeader(ctx)
		return err
	})
	if err != nil {
		err = fmt.Errorf("the cluster is not ready: %w", err)
	}
	return leader, err
}

// agreedLeader returns the leader if all running members name the same one.
func (c *Cluster) agreedLeader(ctx context.Context) (*Member, error) {
	name := ""
	for _, m := range c.members {
		if !m.Up() {
			if err := m.Died(); err != nil {
				return nil, Final{err}
			}
			continue
		}
		theirs, err := m.LeaderSeen(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.Name, err)
		}
		if name == "" {
			name = theirs
		}
		if name != theirs {
			return nil, fmt.Errorf("%s follows %q, others follow %q", m.Name, theirs, name)
		}
	}
	leader := c.Member(name)
	if leader == nil {
		return nil, errors.New("no leader")
	}
	if ok, err := leader.Leads(ctx); err != nil || !ok {
		return nil, fmt.Errorf("%s does not confirm that it is the leader (%v)", name, err)
	}
	return leader, nil
}

// Leader returns a server that believes it is the leader, or nil. If there are several, as in a partition,
// it returns the one that most servers follow.
func (c *Cluster) Leader(ctx context.Context) *Member {
	var leads []*Member
	followers := map[string]int{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, m := range c.Servers() {
		if !m.Up() || m.Paused() {
			continue
		}
		all.Go(func() {
			ok, err := m.Leads(ctx)
			theirs, _ := m.LeaderSeen(ctx)
			mu.Lock()
			defer mu.Unlock()
			followers[theirs]++
			if err == nil && ok {
				leads = append(leads, m)
			}
		})
	}
	all.Wait()
	if len(leads) == 0 {
		return nil
	}
	return slices.MaxFunc(leads, func(a, b *Member) int { return followers[a.Name] - followers[b.Name] })
}

// Tail returns the last lines of every member's log, for failed tests.
func (c *Cluster) Tail(lines int) string {
	var b strings.Builder
	for _, m := range c.machines() {
		text, err := os.ReadFile(m.LogFile())
		if err != nil {
			continue
		}
		all := strings.Split(strings.TrimSpace(string(text)), "\n")
		fmt.Fprintf(&b, "%s (%d lines):\n\t%s\n",
			filepath.Base(m.Dir), len(all), strings.Join(all[max(0, len(all)-lines):], "\n\t"))
	}
	return b.String()
}

// Pairs returns all links from some members to others.
func Pairs(from, to []string) []Pair {
	var pairs []Pair
	for _, f := range from {
		for _, t := range to {
			if f != t {
				pairs = append(pairs, Pair{f, t})
			}
		}
	}
	return pairs
}

// Names lists the members' names.
func (c *Cluster) Names() []string {
	names := make([]string, len(c.members))
	for i, m := range c.members {
		names[i] = m.Name
	}
	return names
}

// memberOfConn returns the member whose agent owns the other end of a connection.
func (c *Cluster) memberOfConn(local, remote net.Addr) (string, bool) {
	machines := c.machines()
	pids := make([]int, 0, len(machines))
	for _, m := range machines {
		pids = append(pids, m.PID())
	}
	pid := owner(addrPort(local), addrPort(remote), pids)
	for i, p := range pids {
		if p == pid && pid != 0 {
			return machines[i].Name, true
		}
	}
	return "", false
}

// memberAt returns the member with an address.
func (c *Cluster) memberAt(ip netip.Addr) (string, bool) {
	for _, m := range c.machines() {
		if m.Address() == ip.String() {
			return m.Name, true
		}
	}
	return "", false
}

// socket returns the socket at a member's advertised address, from which its packets are sent to others.
func (c *Cluster) socket(member string) net.PacketConn {
	m := c.Member(member)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.relay == nil {
		return nil
	}
	return m.relay.packets
}

// Final is an error that makes Poll give up.
type Final struct{ Err error }

func (f Final) Error() string { return f.Err.Error() }

// Poll calls try until it returns nil or a [Final] error, or ctx is done. It returns the last error.
func Poll(ctx context.Context, every time.Duration, try func() error) error {
	for {
		err := try()
		var final Final
		switch {
		case err == nil:
			return nil
		case errors.As(err, &final):
			return final.Err
		}
		select {
		case <-time.After(every):
		case <-ctx.Done():
			return fmt.Errorf("%w (last: %w)", context.Cause(ctx), err)
		}
	}
}

// bugs matches panics and data races in the output of Go programs.
var bugs = regexp.MustCompile(`(?m)^(WARNING: DATA RACE|panic: |fatal error: ).*(\n.*){0,30}`)

// Bugs returns the panics and data races in the logs of agents and supervisors, by member.
func (c *Cluster) Bugs() map[string]string {
	found := map[string]string{}
	for _, m := range c.machines() {
		logs, _ := filepath.Glob(filepath.Join(m.DataDir(), "supervisor", "*")) // the pattern is valid
		nested, _ := filepath.Glob(filepath.Join(m.DataDir(), "supervisor", "*", "*"))
		for _, file := range append(append(logs, nested...), m.LogFile()) {
			if text, err := os.ReadFile(file); err == nil {
				if bug := bugs.Find(text); bug != nil {
					found[filepath.Base(m.Dir)] = string(bug)
				}
			}
		}
	}
	return found
}

// KeepRecordings saves the recordings of all members, running or not, in a new file in dir for sim replay. An empty
// dir means the system's temporary directory.
func (c *Cluster) KeepRecordings(dir string) (path string, err error) {
	f, err := os.CreateTemp(dir, "orrery-*.recording")
	if err != nil {
		return "", err
	}
	return f.Name(), errors.Join(c.saveRecordings(f), f.Close())
}

func (c *Cluster) saveRecordings(to io.Writer) error {
	for _, m := range c.members {
		parts, err := recording.Load([]string{m.Recording()})
		if err != nil {
			continue // it never ran, or its disk is gone
		}
		for _, p := range parts {
			if err := p.Copy(to, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// maxClones is the number of addresses reserved for clones.
const maxClones = 11

// Namesake returns another machine with the member's name, another address and an empty disk.
// It is not one of [Cluster.Members] and is not started yet.
func (c *Cluster) Namesake(m *Member) (*Member, error) {
	other := &Member{Name: m.Name, Server: m.Server, Tags: m.Tags, cluster: c, program: m.program}
	c.mu.Lock()
	c.clones = append(c.clones, other)
	number := len(c.clones)
	other.number = MaxMembers + number
	other.Dir = filepath.Join(c.Dir, fmt.Sprint("clone", number))
	c.mu.Unlock()
	if number > maxClones {
		return nil, fmt.Errorf("another machine named %s: there are already %d clones", m.Name, maxClones)
	}
	if err := other.setUp(); err != nil {
		return nil, fmt.Errorf("another machine named %s: %w", m.Name, err)
	}
	return other, nil
}

// Clone returns a namesake with a copy of the member's disk, like a machine created from an
// image of the first. The member is paused while its files are copied.
func (c *Cluster) Clone(m *Member) (*Member, error) {
	clone, err := c.Namesake(m)
	if err != nil {
		return nil, err
	}
	if m.Up() && !m.Paused() { // otherwise the files would be inconsistent
		m.Pause()
		defer m.Resume()
	}
	if err := copyFiles(m.DataDir(), clone.DataDir()); err != nil {
		return nil, fmt.Errorf("clone %s: %w", m.Name, err)
	}
	return clone, nil
}

// copyFiles copies a data directory. It omits the supervisor's files, which belong to the original machine.
func copyFiles(from, to string) error {
	return filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(to, strings.TrimPrefix(path, from))
		switch {
		case e.IsDir() && e.Name() == "supervisor":
			return filepath.SkipDir
		case e.IsDir():
			return os.MkdirAll(target, 0o700)
		case !e.Type().IsRegular():
			return nil
		}
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(target, b, 0o600)
	})
}
