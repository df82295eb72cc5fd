//go:build linux

package live

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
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

// Make builds the programs from the sources that [source.Find] returns, unless they are up to date. Errors include
// the compiler's output.
func (b Build) Make(ctx context.Context) (Programs, error) {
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

// killMarked kills all processes with marker in their environment, including any that start meanwhile.
func killMarked(marker string) error {
	const timeout = 10 * time.Second
	for end := time.Now().Add(timeout); ; {
		pids := marked(marker)
		if len(pids) == 0 {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("processes %v outlive SIGKILL for %v", pids, timeout)
		}
		for _, pid := range pids {
			syscall.Kill(pid, syscall.SIGKILL)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// owner returns which of the given processes has a TCP connection, or 0. local and remote are as
// that process sees them.
func owner(local, remote netip.AddrPort, pids []int) int {
	inode := inodeOf(local, remote)
	if inode == "" {
		return 0
	}
	link := "socket:[" + inode + "]"
	for _, pid := range pids {
		dir := fmt.Sprintf("/proc/%d/fd", pid)
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue
		}
		for _, e := range entries {
			if to, err := os.Readlink(filepath.Join(dir, e.Name())); err == nil && to == link {
				return pid
			}
		}
	}
	return 0
}

// inodeOf returns the inode of a connection, or "" if the kernel does not know it.
func inodeOf(local, remote netip.AddrPort) string {
	f, err := os.Open("/proc/net/tcp")
	if err != nil {
		return ""
	}
	defer f.Close()
	ours, theirs := tableAddr(local), tableAddr(remote)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if fields := strings.Fields(lines.Text()); len(fields) > 9 && fields[1] == ours && fields[2] == theirs {
			return fields[9]
		}
	}
	return ""
}

// tableAddr formats an address as in /proc/net/tcp, with the bytes of the IP reversed.
func tableAddr(a netip.AddrPort) string {
	ip := a.Addr().Unmap().As4()
	return fmt.Sprintf("%02X%02X%02X%02X:%04X", ip[3], ip[2], ip[1], ip[0], a.Port())
}

func addrPort(a net.Addr) netip.AddrPort {
	if t, ok := a.(*net.TCPAddr); ok {
		return t.AddrPort()
	}
	return netip.AddrPort{}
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
			if n > 0 || err != nil && !errors.Is(err, unix.EINTR) {
				return
			}
		}
	}()
	return exited
}
