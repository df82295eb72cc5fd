//go:build !unix && !wasip1

package executor

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/call"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
)

// hasProcesses reports whether this system has processes for jobs.
const hasProcesses = false

func (c *Client) find(ctx context.Context) ([]*peer, error) { return c.connectOnly(ctx, c.connect) }

// connect creates a supervisor within the agent: it only makes calls, and ends with the agent.
// The next one finds its journal.
func (c *Client) connect(ctx context.Context) (*connection, error) {
	s, err := supervisor.New(supervisor.Config{
		Dir: c.cfg.Dir, Release: c.cfg.Release, Executors: call.Executors(), Idle: time.Hour, Boot: host.Boot, Log: c.cfg.Log,
	})
	if err != nil {
		return nil, err
	}
	ours, theirs := net.Pipe()
	go func() {
		s.Serve(theirs)
		s.Stop()
		s.Close()
	}()
	conn, err := c.hello(ctx, ours)
	if conn == nil && err == nil {
		err = errors.New("the supervisor exited during startup")
	}
	return conn, err
}

// Separate does nothing: this system has only one supervisor.
func (c *Client) Separate(context.Context) error { return nil }
