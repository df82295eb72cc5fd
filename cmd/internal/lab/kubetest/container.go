//go:build unix

package kubetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	idleImage  = "idle"
	maxMessage = 4096 // bytes that the kubelet reads from the end of a termination message
)

// container does for one container what the runtime does.
type container struct {
	spec       Container
	id, dir    string
	log        *containerLog
	onEnd      func()
	term       sync.Once
	reaper     sync.WaitGroup
	process    *process // nil until it starts, and for the image idle
	pullFailed bool

	mu      sync.Mutex
	current State
}

func newContainer(pod Pod, spec Container, dir string, onEnd func()) *container {
	name := pod.UID + "-" + spec.Name
	c := &container{spec: spec, id: "kubetest://" + name, dir: filepath.Join(dir, name), log: newLog(), onEnd: onEnd}
	c.current.Waiting = &Details{Reason: "ContainerCreating"}
	if len(pod.Spec.InitContainers) > 0 {
		c.current.Waiting.Reason = "PodInitializing"
	}
	return c
}

func (c *container) state() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current
}

func (c *container) setState(s State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.current = s
}

func (c *container) runs() bool          { return c.state().Running != nil }
func (c *container) ended() bool         { return c.state().Terminated != nil }
func (c *container) succeeded() bool     { return c.ended() && c.state().Terminated.ExitCode == 0 }
func (c *container) isSidecar() bool     { return c.spec.RestartPolicy == "Always" }
func (c *container) messagePath() string { return filepath.Join(c.dir, "termination-log") }

// letsNextStart is for init containers.
func (c *container) letsNextStart() bool {
	return c.succeeded() || (c.isSidecar() && c.state().Waiting == nil)
}

// start leaves the container running or terminated. cmd is nil for the image idle.
func (c *container) start(cmd *exec.Cmd) {
	if cmd == nil {
		c.log.copyFrom(strings.NewReader("idle\n"))
		c.setState(State{Running: &Details{StartedAt: time.Now()}})
		return
	}
	if err := c.spawn(cmd); err != nil {
		c.setState(State{Terminated: &Details{
			ExitCode: 128, Reason: "StartError", Message: "unable to start container process: " + err.Error(),
			ContainerID: c.id, StartedAt: time.Unix(0, 0), FinishedAt: time.Now(),
		}})
		c.log.close()
		c.onEnd()
	}
}

func (c *container) spawn(cmd *exec.Cmd) error {
	output, input, err := os.Pipe()
	if err != nil {
		return err
	}
	defer input.Close()
	cmd.Stdout = input
	cmd.Stderr = input
	c.process, err = startProcess(cmd)
	if err != nil {
		output.Close()
		return err
	}
	c.setState(State{Running: &Details{StartedAt: time.Now()}})
	c.reaper.Go(func() {
		defer output.Close()
		c.log.copyFrom(output)
		c.exit(c.process.wait())
	})
	return nil
}

func (c *container) signal(s syscall.Signal) {
	if c.process == nil {
		c.exit(128 + int(s))
		return
	}
	c.process.signal(s)
}

// exit records the end, and reports whether the container was running.
func (c *container) exit(code int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current.Running == nil {
		return false
	}
	end := &Details{
		ExitCode: code, Reason: "Completed", Message: tail(c.messagePath(), maxMessage),
		ContainerID: c.id, StartedAt: c.current.Running.StartedAt, FinishedAt: time.Now(),
	}
	if code != 0 {
		end.Reason = "Error"
		if end.Message == "" && c.spec.TerminationMessagePolicy == "FallbackToLogsOnError" {
			end.Message = c.log.asMessage()
		}
	}
	c.current = State{Terminated: end}
	c.log.close()
	c.onEnd()
	return true
}
