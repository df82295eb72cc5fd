//go:build linux

package live

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/source"
)

// Build has the options for building the programs of a cluster.
type Build struct {
	Race    bool   // with the race detector
	Version string // the agent's version; "" keeps the default
}

// Programs are the executables that a cluster runs.
type Programs struct {
	Agent string // cmd/orrery
	Job   string // cmd/internal/lab/live/job
}

// built holds the programs that this process has built.
var built = struct {
	sync.Mutex
	programs map[Build]Programs
}{programs: map[Build]Programs{}}

// Make builds the programs from the sources that [source.Find] returns, once for each process: even a build that is up
// to date takes a second. A failed build is tried again by the next call. Errors include the compiler's output.
func (b Build) Make(ctx context.Context) (Programs, error) {
	built.Lock()
	defer built.Unlock()
	if p, ok := built.programs[b]; ok {
		return p, nil
	}
	p, err := b.compile(ctx)
	if err == nil {
		built.programs[b] = p
	}
	return p, err
}

func (b Build) compile(ctx context.Context) (Programs, error) {
	tree, err := source.Find(ctx)
	if err != nil {
		return Programs{}, fmt.Errorf("build the agent: %w", err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return Programs{}, fmt.Errorf("build the agent: %w", err)
	}
	name := "plain"
	if b.Race {
		name = "race"
	}
	if b.Version != "" {
		name += "-" + b.Version
	}
	// One folder for each checkout, so that a build in another does not replace the agents of a running cluster.
	dir := filepath.Join(cache, "orrery-live", fmt.Sprintf("%s-%08x", name, crc32.ChecksumIEEE([]byte(tree.Root))))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Programs{}, fmt.Errorf("build the agent: %w", err)
	}
	unlock, err := source.Lock(filepath.Join(dir, "lock"))
	if err != nil {
		return Programs{}, fmt.Errorf("build the agent: %w", err)
	}
	defer unlock()
	p := Programs{Agent: filepath.Join(dir, "orrery"), Job: filepath.Join(dir, "job")}
	args := []string{}
	if b.Race {
		args = append(args, "-race")
	}
	if b.Version != "" {
		args = append(args, "-ldflags=-X main.version="+b.Version)
	}
	if err := goBuild(ctx, tree.Root, p.Agent, "./cmd/orrery", args...); err != nil {
		return Programs{}, err
	}
	return p, goBuild(ctx, tree.Root, p.Job, "./cmd/internal/lab/live/job", "-ldflags=-s -w")
}

func goBuild(ctx context.Context, dir, to, pkg string, args ...string) error {
	_, err := source.Go(ctx, dir, nil, slices.Concat([]string{"build"}, args, []string{"-o", to, pkg})...)
	return err
}

// The rest of this file starts, finds and kills processes with Linux-only mechanisms.

// parent starts processes that die with this one. The kernel kills them when the thread that started them exits, so
// one thread starts them all and never exits.
type parent struct{ requests chan func() }

var forker = sync.OnceValue(func() *parent {
	p := &parent{requests: make(chan func())}
	go func() {
		runtime.LockOSThread()
		for request := range p.requests {
			request()
		}
	}()
	return p
})

// start starts cmd, which is killed when this process exits for any reason.
func (p *parent) start(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	done := make(chan error)
	p.requests <- func() { done <- cmd.Start() }
	return <-done
}

// marked returns the processes with marker in their environment, regardless of their parent.
func marked(marker string) []int {
	var pids []int
	for _, pid := range allPIDs() {
		environ, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
		if err == nil && bytes.Contains(environ, []byte(marker)) && pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	return pids
}

func allPIDs() []int {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil
	}
	var pids []int
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// KillMarked kills all processes with marker in their environment, including any that start meanwhile.
func KillMarked(marker string) error {
	const rounds = 2000 // ten seconds on an idle machine; on a busy one, the search alone can take that long
	for round := 1; ; round++ {
		pids := marked(marker)
		if len(pids) == 0 {
			return nil
		}
		for _, pid := range pids {
			syscall.Kill(pid, syscall.SIGKILL)
		}
		if round == rounds {
			return fmt.Errorf("processes %v outlive SIGKILL", pids)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// Gone returns a channel that is closed once the process has exited, or immediately if it does not exist. The process
// need not be a child.
func Gone(pid int) <-chan struct{} {
	exited := make(chan struct{})
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		close(exited)
		return exited
	}
	go func() {
		defer close(exited)
		defer unix.Close(fd)
		for {
			n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
			if n > 0 || (err != nil && !errors.Is(err, unix.EINTR)) {
				return
			}
		}
	}()
	return exited
}
