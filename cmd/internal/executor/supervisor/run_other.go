//go:build !unix && !wasip1

package supervisor

import (
	"context"
	"fmt"
)

// Options are the options of a supervisor process.
type Options struct {
	Dir     string
	Number  int
	Release string
}

// Run fails: this system has no processes, and the agent is its own supervisor.
func Run(context.Context, Options) error {
	return fmt.Errorf("supervise: not supported on this system: the agent makes calls itself, and runs no shell jobs")
}
