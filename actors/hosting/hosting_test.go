package hosting

import (
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/orrery-scheduler/orrery/actors"
)

// passedTo is an actor that keeps what it is given.
type passedTo struct{ got []any }

func (n *passedTo) Receive(msg any) { n.got = append(n.got, msg) }

// messageContext is the part of protoactor's context that returns the message.
type messageContext struct {
	actor.Context
	msg any
}

func (c messageContext) Message() any { return c.msg }

func TestNothingOfProtoactorReachesAnActorAndNothingElseIsLost(t *testing.T) {
	n := &passedTo{}
	h := hosted{n}
	for _, msg := range []any{
		&actor.Started{}, actors.Start{}, &actor.Restarting{}, nil, 7, &actor.Stopping{}, actors.Happened{Index: 1}, &actor.Stopped{},
	} {
		h.Receive(messageContext{msg: msg})
	}
	if len(n.got) != 4 || n.got[0] != (actors.Start{}) || n.got[1] != nil || n.got[2] != 7 || n.got[3].(actors.Happened).Index != 1 {
		t.Fatalf("it got %v", n.got)
	}
	if Props(func() actors.Actor { return n }) == nil {
		t.Fatal("no props")
	}
}
