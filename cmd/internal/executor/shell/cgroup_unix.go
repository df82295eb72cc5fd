//go:build unix

package shell

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// cgroups creates a cgroup (Linux, version 2) for each attempt below the supervisor's own, if
// permitted. It finds processes that left their group, and limits memory. Everything else works
// without it.
type cgroups struct {
	dir string
	log *slog.Logger

	mu       sync.Mutex
	released []string // whose attempts have ended, but perhaps not their processes
}

// openCgroups returns the cgroups of the supervisor that dir identifies, or nil. It
// kills processes that an earlier supervisor left in them.
func openCgroups(dir string, log *slog.Logger) *cgroups {
	own, err := ownCgroup()
	if err != nil {
		log.Info("attempts run without cgroups", "reason", err)
		return nil
	}
	if path, err := filepath.Abs(dir); err == nil {
		dir = path
	}

	name := sha256.Sum256([]byte(dir))
	g := &cgroups{dir: filepath.Join(own, fmt.Sprintf("orrery-%x", name[:6])), log: log}
	if err := os.Mkdir(g.dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		log.Info("attempts run without cgroups", "reason", err)
		return nil
	}
	// Memory limits need the controller to be delegated, which a cgroup that contains processes
	// cannot do. If this fails, the process group is polled instead.
	_ = os.WriteFile(filepath.Join(own, "cgroup.subtree_control"), []byte("+memory"), 0)
	_ = os.WriteFile(filepath.Join(g.dir, "cgroup.subtree_control"), []byte("+memory"), 0)
	left, _ := filepath.Glob(filepath.Join(g.dir, "[0-9]*"))
	for _, path := range left {
		(&cgroup{path: path, parent: g}).remove()
	}
	kept, _ := filepath.Glob(filepath.Join(g.dir, keepPrefix+"*"))
	g.release(kept...)
	return g
}

// keepPrefix marks cgroups whose processes may outlive their attempt and this supervisor.
const keepPrefix = "keep-"

// kill ends the processes in the cgroup of an attempt without a recorded end; others may stay.
func (g *cgroups) kill(fence execution.Fence) {
	if g != nil {
		(&cgroup{path: g.path(fence, true), parent: g}).remove()
	}
}

func (g *cgroups) path(fence execution.Fence, keep bool) string {
	name := strconv.FormatUint(uint64(fence), 10)
	if keep {
		name = keepPrefix + name
	}
	return filepath.Join(g.dir, name)
}

// release removes cgroups of ended attempts, now or when their processes have ended. Other cgroups
// are not touched: an empty one may belong to an attempt that is about to start.
func (g *cgroups) release(paths ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.released = slices.DeleteFunc(append(g.released, paths...), func(path string) bool {
		err := os.Remove(path) // the kernel refuses if it has processes
		return err == nil || errors.Is(err, fs.ErrNotExist)
	})
}

// ownCgroup returns the directory of this process's cgroup.
func ownCgroup() (string, error) {
	b, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	path, found := "", false
	for line := range strings.Lines(string(b)) {
		if p, ok := strings.CutPrefix(strings.TrimSpace(line), "0::"); ok {
			path, found = p, true
		}
	}
	mounts, err := os.Open("/proc/self/mountinfo")
	if err != nil {
		return "", err
	}
	defer mounts.Close()
	for lines := bufio.NewScanner(mounts); found && lines.Scan(); {
		before, after, _ := strings.Cut(lines.Text(), " - ")
		if fields := strings.Fields(before); strings.HasPrefix(after, "cgroup2 ") && len(fields) > 4 {
			return filepath.Join(fields[4], path), nil
		}
	}
	return "", errors.New("cgroup v2 is not available")
}

func (g *cgroups) close() {
	if g != nil {
		_ = os.Remove(g.dir) // the next supervisor handles the rest
	}
}

// cgroup is the cgroup of one attempt. Methods on nil do nothing.
type cgroup struct {
	path    string
	removed bool
	memory  bool
	parent  *cgroups
}

// create creates a cgroup, or returns nil if that is not possible. If keep is set, its processes
// may stay.
func (g *cgroups) create(fence execution.Fence, memLimit int64, keep bool) *cgroup {
	if g == nil {
		return nil
	}
	if keep {
		g.release()
	}
	c := &cgroup{path: g.path(fence, keep), parent: g}
	err := os.Mkdir(c.path, 0o755)
	if err != nil { // it exists, or its parent no longer does
		err = os.MkdirAll(c.path, 0o755)
	}
	if err != nil {
		g.log.Warn("an attempt runs without a cgroup", "error", err)
		return nil
	}
	if memLimit > 0 {
		c.memory = c.set("memory.max", strconv.FormatInt(memLimit, 10)) == nil
		_ = c.set("memory.oom.group", "1")
		_ = c.set("memory.swap.max", "0")
	}
	return c
}

// open returns a descriptor of its directory, which the caller must close.
func (c *cgroup) open() (fd int, ok bool) {
	if c == nil {
		return 0, false
	}
	fd, err := unix.Open(c.path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	return fd, err == nil
}

func (c *cgroup) set(file, value string) error {
	return os.WriteFile(filepath.Join(c.path, file), []byte(value), 0)
}

// add moves a process into the cgroup that could not start there. Processes that it has
// already started are not included; the process group finds them.
func (c *cgroup) add(pid int) error {
	err := c.set("cgroup.procs", strconv.Itoa(pid))
	if errors.Is(err, unix.ESRCH) {
		return nil // it has ended
	}
	return err
}

// limitsMemory reports whether the kernel enforces the memory limit.
func (c *cgroup) limitsMemory() bool { return c != nil && c.memory }

// processes returns the ids of its processes.
func (c *cgroup) processes() (pids []int) {
	if c == nil {
		return nil
	}
	text, _ := os.ReadFile(filepath.Join(c.path, "cgroup.procs"))
	for pid := range strings.FieldsSeq(string(text)) {
		n, _ := strconv.Atoi(pid)
		pids = append(pids, n)
	}
	return pids
}

// kill returns false if the kernel cannot do it: before Linux 5.14, the process group is killed
// instead.
func (c *cgroup) kill() bool { return c != nil && c.set("cgroup.kill", "1") == nil }

// oomReason returns a message if the kernel killed the attempt at its memory limit, else "".
func (c *cgroup) oomReason() string {
	if !c.limitsMemory() {
		return ""
	}
	events, _ := os.ReadFile(filepath.Join(c.path, "memory.events"))
	for line := range strings.Lines(string(events)) {
		if n, ok := strings.CutPrefix(strings.TrimSpace(line), "oom_kill "); ok && n != "0" {
			return "killed: out of memory (mem_limit)"
		}
	}
	return ""
}

// release lets the remaining processes run. The cgroup is removed when they have ended.
func (c *cgroup) release() {
	if c != nil {
		c.parent.release(c.path)
	}
}

// removeIfEmpty removes the cgroup if it has no processes, which one system call finds out. A cgroup
// with a memory limit stays, for oomReason.
func (c *cgroup) removeIfEmpty() bool {
	if c == nil || c.memory {
		return false
	}
	c.removed = unix.Rmdir(c.path) == nil
	return c.removed
}

// remove ends the remaining processes and removes the cgroup.
func (c *cgroup) remove() {
	if c == nil || c.removed {
		return
	}
	c.kill()
	var err error
	for range 100 { // killed processes take a moment to disappear
		if err = os.Remove(c.path); err == nil || errors.Is(err, fs.ErrNotExist) {
			return
		}
		time.Sleep(5 * time.Millisecond)
	}
	c.parent.log.Warn("cannot remove a cgroup", "error", err) // the next supervisor tries again
}
