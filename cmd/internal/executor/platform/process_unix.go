//go:build unix

// Package platform hides the differences between operating systems: which user an attempt runs
// as, and how processes are started and found. Linux offers the most control, other Unix systems
// only have process groups, and the rest have neither users nor processes.
package platform

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// System contains features that only some Unix systems have.
type System interface {
	// AdoptOrphans makes this process the parent of orphaned descendants.
	AdoptOrphans() error
	// DieWithParent ends a process with the thread that starts it.
	DieWithParent(a *syscall.SysProcAttr)
	// StartInCgroup starts a process in the cgroup whose directory is open as fd.
	StartInCgroup(a *syscall.SysProcAttr, fd int)
	// DropCapabilities prevents child processes of this thread from inheriting the right to become
	// another user.
	DropCapabilities()
	// HasCgroups reports whether cgroups exist.
	HasCgroups() bool
	// Each calls f for every visible process.
	Each(run Runner, f func(Process))
	// Markable returns the ids of all processes that may have a mark. Unlike Each, it reads nothing about them.
	Markable() []int
	// MarkChildren gives a mark to this process until unmark is called, so that the children that it starts meanwhile
	// inherit the mark. Calls must not overlap.
	MarkChildren(m Mark) (unmark func())
	// MarkOf returns the mark of any process. The result for a process without one equals no [NewMark].
	MarkOf(pid int) Mark
	// Adopted returns the adopted processes that have a mark, which must not be 0.
	Adopted(m Mark) []Process
	// NextEnded returns a child that has ended, without reaping it, and its process group, or 0 if that is unknown.
	// pid is 0 if there is none, and -1 if the system cannot tell.
	NextEnded() (pid, pgid int)
	// InheritedMemory returns up to how many bytes the peak that is reported for a child may be that of this process.
	InheritedMemory() int64
}

// anyChild is the pid with which wait4 takes any child.
const anyChild = -1

// KillWithParent arranges that cmd is killed when this process dies, if the system supports that.
func KillWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{}
	Current().DieWithParent(cmd.SysProcAttr)
}

// Runner runs a helper program and returns its output.
type Runner func(*exec.Cmd) ([]byte, error)

// Process is a process as reported by the system.
type Process struct {
	PID, PGID, Session int
	Name               string // of its program; may be truncated
	RSS                int64  // bytes in memory
}

func (p Process) String() string { return fmt.Sprintf("%s (pid %d)", p.Name, p.PID) }

// Portable supports every Unix: process groups, and ps. Processes that leave their group cannot
// be found.
type Portable struct{}

func (Portable) AdoptOrphans() error                     { return nil }
func (Portable) DieWithParent(*syscall.SysProcAttr)      {}
func (Portable) StartInCgroup(*syscall.SysProcAttr, int) {}
func (Portable) DropCapabilities()                       {}
func (Portable) HasCgroups() bool                        { return false }
func (Portable) NextEnded() (pid, pgid int)              { return anyChild, 0 }
func (Portable) InheritedMemory() int64                  { return 0 }
func (Portable) Markable() []int                         { return nil }
func (Portable) MarkChildren(Mark) (unmark func())       { return func() {} }
func (Portable) MarkOf(int) Mark                         { return 0 }
func (Portable) Adopted(Mark) []Process                  { return nil }

func (Portable) Each(run Runner, f func(Process)) {
	path, err := exec.LookPath("ps")
	if err != nil {
		return
	}
	text, _ := run(&exec.Cmd{
		Path: path,
		Args: []string{"ps", "-A", "-o", "pid=", "-o", "pgid=", "-o", "rss=", "-o", "stat=", "-o", "comm="},
	})
	for lines := bufio.NewScanner(bytes.NewReader(text)); lines.Scan(); {
		if m, ok := parsePS(lines.Text()); ok {
			m.Session, _ = unix.Getsid(m.PID)
			f(m)
		}
	}
}

// parsePS parses a line of ps. Ended processes are skipped.
func parsePS(line string) (m Process, ok bool) {
	fields := strings.Fields(line)
	if len(fields) < 5 || fields[3][0] == 'Z' {
		return m, false
	}
	pid, err := strconv.Atoi(fields[0])
	pgid, err2 := strconv.Atoi(fields[1])
	kilobytes, err3 := strconv.ParseInt(fields[2], 10, 64)
	name := strings.Join(fields[4:], " ")
	return Process{
		PID:  pid,
		PGID: pgid,
		RSS:  kilobytes << 10,
		Name: name[strings.LastIndexByte(name, '/')+1:],
	}, err == nil && err2 == nil && err3 == nil
}

// closeOnExec prevents child processes from inheriting open files, except for the first three.
func closeOnExec() error {
	open, err := os.ReadDir("/dev/fd")
	for _, entry := range open {
		if fd, _ := strconv.Atoi(entry.Name()); fd > 2 {
			unix.CloseOnExec(fd)
		}
	}
	return err
}

// maxSocketPath is safely below the limit for socket paths on all systems.
const maxSocketPath = 100

// SocketPath returns the path of a directory's socket, through a link if it would be too long. It
// is valid until done is called.
func SocketPath(dir, name string) (path string, done func(), err error) {
	path = filepath.Join(dir, name)
	if len(path) <= maxSocketPath {
		return path, func() {}, nil
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return "", nil, err
	}
	short, done, err := shortPath(dir)
	return filepath.Join(short, name), done, err
}

// linkTo returns a short path for a directory: a link in a temporary directory.
func linkTo(dir string) (name string, done func(), err error) {
	temporary, err := os.MkdirTemp("", "orrery")
	if err != nil {
		return "", nil, err
	}
	done = func() { os.RemoveAll(temporary) }
	name = filepath.Join(temporary, "d")
	if err := os.Symlink(dir, name); err != nil {
		done()
		return "", nil, err
	}
	return name, done, nil
}
