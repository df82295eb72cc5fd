//go:build unix

package kubetest

import (
	"os/exec"
	"syscall"
)

// process is a program in a separate process group. The group dies when the program ends, or when this one does.
type process struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when it has ended
}

func startProcess(cmd *exec.Cmd) (*process, error) {
	// The guard's input ends even if the test crashes, and unlike Pdeathsig it reaches grandchildren.
	guard := exec.Command("/bin/sh", "-c", "trap '' TERM INT HUP; read line; kill -9 0")
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := guard.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := guard.Start(); err != nil {
		return nil, err
	}
	killGroup := func() {
		input.Close()
		_ = guard.Wait() // it kills itself
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: guard.Process.Pid}
	if err := cmd.Start(); err != nil {
		killGroup()
		return nil, err
	}
	p := &process{cmd: cmd, done: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // see wait
		killGroup()
		close(p.done)
	}()
	return p, nil
}

// signal does nothing after the end.
func (p *process) signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

// wait returns the exit code, or 128 plus the signal.
func (p *process) wait() int {
	<-p.done
	status := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}
