package gossip

import (
	"context"
	"slices"
	"testing"

	"github.com/hashicorp/serf/serf"
)

// ended is a cancelled context, for calls that must not block.
func ended(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

// Gone reports whether serf knows a member and that it is gone, also one that Members leaves out
// because its name was never accepted.
func (g *Gossip) Gone(name string) bool {
	return slices.ContainsFunc(g.serf.Members(), func(m serf.Member) bool {
		return m.Name == name && m.Status != serf.StatusAlive && m.Status != serf.StatusLeaving
	})
}

// Streams returns how many are open, in both directions.
func (g *Gossip) Streams() int {
	g.wire.mu.Lock()
	defer g.wire.mu.Unlock()
	return len(g.wire.streams)
}

// SaysGoodbye reports whether the member has started to announce its leave.
func (g *Gossip) SaysGoodbye() bool { return g.tags.get(tagLeft) != "" }
