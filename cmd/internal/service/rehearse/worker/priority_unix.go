//go:build unix

package worker

import (
	"os/exec"
	"syscall"
)

// lowest is the niceness with the lowest priority.
const lowest = 19

// ownGroup makes cmd run in a new process group.
func ownGroup(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// lowerPriority lowers the priority of this process. It sets that of the group, because on Linux the
// priority of a process only applies to one thread.
func lowerPriority() {
	if syscall.Getpgrp() == syscall.Getpid() {
		_ = syscall.Setpriority(syscall.PRIO_PGRP, 0, lowest) // lowering it is always allowed
	}
}
