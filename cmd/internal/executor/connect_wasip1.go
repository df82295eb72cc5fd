package executor

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
)

// device is the sandbox's supervisor.
const device = "supervisor"

// openTimeout is the timeout for its first answer.
const openTimeout = 30 * time.Second

// find connects to the machine's supervisor, which always exists.
func (c *Client) find(ctx context.Context) ([]*peer, error) {
	peers, err := c.connectOnly(ctx, c.connect)
	if err == nil {
		_ = os.MkdirAll(supervisor.Dir(c.cfg.Dir, 1), 0o700) // without it, no earlier agents are known
		c.former = supervisor.RecordAgent(c.cfg.Dir, system.BootID(), c.cfg.Incarnation)
	}
	return peers, err
}

func (c *Client) connect(ctx context.Context) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	raw, err := network.Device(device)
	if err != nil {
		return nil, err
	}
	conn, err := c.hello(ctx, raw)
	switch {
	case err != nil:
		raw.Close()
		return nil, err
	case conn == nil:
		raw.Close()
		return nil, errors.Join(errors.New("the supervisor is not responding"), context.Cause(ctx))
	}
	return conn, nil
}
