// Package hosting wraps actors for protoactor-go. Only the two hosts import it, the simulator's and the agent's: the
// library links 190 packages, which code that only names a message should not carry.
package hosting

import (
	"github.com/asynkron/protoactor-go/actor"

	"github.com/orrery-scheduler/orrery/actors"
)

// Props wraps an actor for protoactor. The host chooses the supervision and must fail fast: a
// panic means a bug, which a restart with fresh state would hide. The member must end.
func Props(newActor func() actors.Actor, opts ...actor.PropsOption) *actor.Props {
	return actor.PropsFromProducer(func() actor.Actor { return hosted{newActor()} }, opts...)
}

// hosted adapts an [actors.Actor] to protoactor.
type hosted struct{ actor actors.Actor }

// Receive forwards all messages except protoactor's own: the host manages the actor's life
// cycle.
func (h hosted) Receive(c actor.Context) {
	switch msg := c.Message().(type) {
	case *actor.Started, *actor.Stopping, *actor.Stopped, *actor.Restarting:
	default:
		h.actor.Receive(msg)
	}
}
