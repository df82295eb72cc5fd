//go:build unix

package program

import (
	"os/exec"
	"syscall"
)

// killAsGroup makes a cancellation also end the children of a script. Its own session denies it a terminal to ask on.
func killAsGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
