package networktest

import (
	"os"
	"syscall"
)

// holdForks keeps this process from forking until release is called. A child has a copy of each open socket until it
// executes its program, so the port would stay in use after Close.
func holdForks() (release func()) {
	if self, err := os.FindProcess(os.Getpid()); err == nil { // on its first use, package os forks without the lock
		_ = self.Release()
	}
	syscall.ForkLock.RLock()
	return syscall.ForkLock.RUnlock
}
