package task

import (
	"context"
	"sync/atomic"
)

// Stopping is the [Task] of a container or a pod. It only records what is asked, and the goroutine that follows the
// attempt carries that out.
type Stopping struct {
	Termed, Killed context.Context // end with Term and Kill; Kill ends both
	Exited         atomic.Bool     // the follower sets it when the work has ended by itself

	term, kill context.CancelFunc
}

// NewStopping returns that of a task that nobody has asked to end.
func NewStopping() *Stopping {
	s := &Stopping{}
	s.Killed, s.kill = context.WithCancel(context.Background())
	s.Termed, s.term = context.WithCancel(s.Killed)
	return s
}

// Term implements [Task].
func (s *Stopping) Term() bool {
	if s.Exited.Load() {
		return false
	}
	s.term()
	return true
}

// Kill implements [Task].
func (s *Stopping) Kill() { s.kill() }
