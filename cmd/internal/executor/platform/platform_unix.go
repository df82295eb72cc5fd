//go:build unix && !linux

package platform

import (
	"os"
	"syscall"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Current returns the features of this system.
func Current() System { return Portable{} }

func canSetGroups() bool { return os.Geteuid() == 0 }

// shortPath returns a short path for a directory, valid until done is called.
func shortPath(dir string) (name string, done func(), err error) { return linkTo(dir) }

// Conceal prevents jobs from inheriting open files of this process, such as a key file.
func Conceal() error { return closeOnExec() }

// UserFor returns the user for an attempt: the job's choice, or else the supervisor's own.
func UserFor(su, _ string) (User, error) {
	if su == "" {
		return currentUser(), nil
	}
	return findUser("su", su)
}

// Do calls f with the supervisor's file permissions: only Linux has permissions per thread.
func (User) Do(f func() error) error { return f() }

// CheckRunAs rejects any run-as setting: it needs Linux.
func CheckRunAs(runAs string) error {
	if runAs != "" {
		return check.Invalidf(
			"run-as %q: only supported on Linux: remove it, and start the agent as the user for its jobs",
			runAs,
		)
	}
	return nil
}

// Pipe returns the descriptors of a new pipe, which child processes do not inherit.
func Pipe() (ends [2]int, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err = syscall.Pipe(ends[:]); err == nil {
		syscall.CloseOnExec(ends[0])
		syscall.CloseOnExec(ends[1])
	}
	return ends, err
}
