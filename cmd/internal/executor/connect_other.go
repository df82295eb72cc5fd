//go:build !unix && !wasip1

package executor

import (
	"context"
	"errors"
)

// errNoSupervisor is why no agent runs on this system. Only the client commands of orrery do.
var errNoSupervisor = errors.New("the supervisor needs Unix")

func (c *Client) find(context.Context) ([]*peer, error) { return nil, errNoSupervisor }

func (c *Client) connect(context.Context) (*connection, error) { return nil, errNoSupervisor }
