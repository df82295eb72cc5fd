package executor

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/host"
	"github.com/orrery-scheduler/orrery/cmd/internal/network"
)

// processes reports whether this system has processes for jobs; the sandbox does.
const processes = true

// spoolDir is where a supervisor would store output. The sandbox's stores none: only the output
// in results is kept.
const spoolDir = "spool"

// ownDir has the file of agents.
const ownDir = "supervisor"

// device is the sandbox's supervisor.
const device = "supervisor"

// openWithin is the timeout for its first answer.
const openWithin = 30 * time.Second

// find returns a line to the machine's supervisor, which always exists.
func (c *Client) find(ctx context.Context) ([]*line, error) {
	lines, err := c.only(ctx, c.connect)
	if err == nil {
		_ = os.MkdirAll(filepath.Join(c.cfg.Dir, ownDir), 0o700) // without it, no earlier agents are known
		c.former = noteAgent(c.cfg.Dir, host.BootID(), c.cfg.Incarnation)
	}
	return lines, err
}

func (c *Client) connect(ctx context.Context) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	conn, err := network.Device(device)
	if err != nil {
		return nil, err
	}
	l, err := c.hello(ctx, conn)
	switch {
	case err != nil:
		conn.Close()
		return nil, err
	case l == nil:
		conn.Close()
		return nil, errors.Join(errors.New("the supervisor of the machine does not answer"), context.Cause(ctx))
	}
	return l, nil
}
