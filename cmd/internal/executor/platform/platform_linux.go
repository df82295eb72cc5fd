package platform

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// Current returns the features of this system.
func Current() System { return linux{} }

// linux finds processes through /proc.
type linux struct{}

func (linux) AdoptOrphans() error {
	return os.NewSyscallError("prctl PR_SET_CHILD_SUBREAPER", unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0))
}

func (linux) DieWithParent(a *syscall.SysProcAttr) { a.Pdeathsig = syscall.SIGKILL }

func (linux) StartInCgroup(a *syscall.SysProcAttr, fd int) {
	a.UseCgroupFD = true
	a.CgroupFD = fd
}

// DropCapabilities drops the inheritable capabilities: an agent that is not root needs them to run
// jobs as other users, and its jobs must not have them.
func (linux) DropCapabilities() {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	err := unix.Capget(&header, &sets[0])
	sets[0].Inheritable, sets[1].Inheritable = 0, 0 // this also drops the ambient ones
	if err == nil {
		err = unix.Capset(&header, &sets[0])
	}
	if err != nil {
		panic("executor: drop capabilities: " + err.Error())
	}
}

func (linux) HasCgroups() bool { return true }

func (linux) Each(_ Runner, f func(Process)) {
	for _, pid := range processIDs() {
		if p, runs := readProcess(pid); runs {
			f(p)
		}
	}
}

// processIDs returns the ids of all visible processes.
func processIDs() (pids []int) {
	proc, err := os.Open("/proc")
	if err != nil {
		return nil
	}
	defer proc.Close()
	names, _ := proc.Readdirnames(-1)
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// readProcess describes a process, unless it has ended.
func readProcess(pid int) (p Process, runs bool) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return Process{}, false
	}
	// The program's name, in brackets, may contain anything.
	begin, end := bytes.IndexByte(stat, '('), bytes.LastIndexByte(stat, ')')
	fields := bytes.Fields(stat[end+1:])
	if len(fields) < 22 || fields[0][0] == 'Z' || fields[0][0] == 'X' {
		return Process{}, false
	}
	number := func(i int) int64 {
		n, _ := strconv.ParseInt(string(fields[i]), 10, 64)
		return n
	}
	return Process{
		PID: pid, PGID: int(number(2)), Session: int(number(3)), Name: string(stat[begin+1 : end]),
		RSS: number(21) * int64(os.Getpagesize()),
	}, true
}

// capable reports whether this process has a capability.
func capable(capability int) bool {
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && sets[capability/32].Effective&(1<<(capability%32)) != 0
}

func canSetGroups() bool { return capable(unix.CAP_SETGID) }

// shortPath returns a short path for a directory, valid until done is called.
func shortPath(dir string) (name string, done func(), err error) {
	d, err := os.Open(dir)
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("/proc/self/fd/%d", d.Fd()), func() { d.Close() }, nil
}

// Conceal protects this process from its jobs. Open files, such as a key file, are not
// inherited. Its environment, memory and files cannot be read by processes of the same user,
// except root.
//
// GOTRACEBACK=crash requests a core dump, which would then not be written: in that case
// everything stays readable.
func Conceal() error {
	if os.Getenv("GOTRACEBACK") != "crash" {
		if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
			return os.NewSyscallError("prctl PR_SET_DUMPABLE", err)
		}
	}
	if unix.CloseRange(3, math.MaxInt32, unix.CLOSE_RANGE_CLOEXEC) == nil {
		return nil
	}
	return closeOnExec() // before Linux 5.11
}

// UserFor returns the user for an attempt. With run-as, that is the first user listed, or the one
// among them that su selects: with a free choice, a job could select the agent's user. Without
// run-as it is su, or else the supervisor's own user.
func UserFor(su, runAs string) (User, error) {
	if runAs == "" {
		if su == "" {
			return currentUser(), nil
		}
		return findUser("su", su)
	}
	all, err := parseRunAs(runAs)
	if err != nil || su == "" {
		return all[0], err
	}
	wanted, err := findUser("su", su)
	if err != nil {
		return User{}, err
	}
	if !slices.ContainsFunc(all, func(u User) bool {
		return u.Credential.Uid == wanted.Credential.Uid && u.Credential.Gid == wanted.Credential.Gid
	}) {
		return User{}, check.Invalidf("su %q: this member only runs jobs as %s (run-as)", su, runAs)
	}
	return wanted, nil
}

// parseRunAs parses run-as. It always returns at least one user, even with an error.
func parseRunAs(runAs string) ([]User, error) {
	var all []User
	for text := range strings.SplitSeq(runAs, ",") {
		text = strings.TrimSpace(text)
		u, err := findUser("run-as", text)
		if err == nil && text != placement.Root && (u.Credential.Uid == 0 || int(u.Credential.Uid) == os.Geteuid()) {
			err = check.Invalidf("run-as %q: jobs could do everything the agent can: expected a user other than the agent's own, or else root by that name", text)
		}
		all = append(all, u)
		if err != nil {
			return all, err
		}
	}
	return all, nil
}

// CheckRunAs verifies that the agent can enforce run-as: the users exist, and it may start and
// signal their processes.
func CheckRunAs(runAs string) error {
	if runAs == "" {
		return nil
	}
	if _, err := parseRunAs(runAs); err != nil {
		return err
	}
	if first, _, _ := strings.Cut(runAs, ","); strings.TrimSpace(first) == placement.Root {
		return check.Invalidf("run-as %q: jobs without su would run as root: expected another user first, as in jobs,root", runAs)
	}
	var missing []string
	for _, needed := range []struct {
		name       string
		capability int
	}{{"CAP_KILL", unix.CAP_KILL}, {"CAP_SETGID", unix.CAP_SETGID}, {"CAP_SETUID", unix.CAP_SETUID}} {
		if !capable(needed.capability) {
			missing = append(missing, needed.name)
		}
	}
	if missing != nil {
		return check.Invalidf("run-as %q: the agent cannot run jobs as another user: it lacks %s: start it as root, or set AmbientCapabilities= in systemd",
			runAs, strings.Join(missing, ", "))
	}
	return nil
}

// Do calls f with the user's file permissions instead of the supervisor's.
func (u User) Do(f func() error) error {
	if u.Credential == nil {
		return f()
	}
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread is useless afterwards and ends
		err := u.assumeFileIdentity()
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

// assumeFileIdentity gives this thread the user's file permissions only: with the user's identity,
// it could receive signals from the user's processes.
func (u User) assumeFileIdentity() error {
	groups := make([]int, 0, len(u.Credential.Groups))
	for _, id := range u.Credential.Groups {
		groups = append(groups, int(id))
	}
	if err := unix.Setgroups(groups); err != nil && !u.Credential.NoSetGroups {
		return fmt.Errorf("become %s: %w", u.Name, os.NewSyscallError("setgroups", err))
	}
	uid, gid := int(u.Credential.Uid), int(u.Credential.Gid)
	_ = unix.Setfsgid(gid) // these only return the previous value, not an error
	_ = unix.Setfsuid(uid)
	isGid, _ := unix.SetfsgidRetGid(gid)
	isUid, _ := unix.SetfsuidRetUid(uid)
	if isGid != gid || isUid != uid {
		return fmt.Errorf("become %s: %w", u.Name, os.NewSyscallError("setfsuid", unix.EPERM))
	}
	none := [2]unix.CapUserData{}
	return unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0])
}

// Pipe returns the descriptors of a new pipe, which child processes do not inherit.
func Pipe() (ends [2]int, err error) {
	err = unix.Pipe2(ends[:], unix.O_CLOEXEC)
	return ends, err
}
