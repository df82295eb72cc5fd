package platform

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// A [Mark] is stored as the soft limit on file locks, which Linux has ignored since 2.4.25. An environment variable
// would not do. Daemons clear or overwrite their environment, that of another user cannot be read, and programs such
// as `at` copy it to processes that are no descendants.

func (linux) Markable() []int { return processIDs() }

func (linux) MarkChildren(m Mark) (unmark func()) {
	var usual unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_LOCKS, &usual); err != nil || m == 0 {
		return func() {}
	}
	// This fails if somebody has set a hard limit. The children then have no mark.
	_ = unix.Setrlimit(unix.RLIMIT_LOCKS, &unix.Rlimit{Cur: uint64(m), Max: usual.Max})
	return func() { _ = unix.Setrlimit(unix.RLIMIT_LOCKS, &usual) }
}

func (linux) MarkOf(pid int) (m Mark) {
	limits, _ := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pid)) // unlike prlimit, this works for any user's process
	_, soft, _ := strings.Cut(string(limits), "\nMax file locks")
	_, _ = fmt.Sscan(soft, &m) // usually it is "unlimited"
	return m
}

func (l linux) Adopted(m Mark) (all []Process) {
	children, _ := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/children", os.Getpid()))
	for child := range strings.FieldsSeq(string(children)) {
		pid, _ := strconv.Atoi(child)
		if l.MarkOf(pid) != m {
			continue
		}
		if p, runs := readProcess(pid); runs {
			all = append(all, p)
		}
	}
	return all
}
