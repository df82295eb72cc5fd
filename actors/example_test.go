package actors_test

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/actors"
)

// printEnv is an Env that prints the messages that an actor sends. It implements only what this
// example needs.
type printEnv struct{ actors.Env }

func (printEnv) Send(to actors.Address, msg any) { fmt.Printf("to %s: %+v\n", to.Actor, msg) }

// An actor is a plain struct: it can be driven by calling Receive, and all its effects appear at
// its Env. Here a Chain becomes active and asks the Store for work.
func Example() {
	chain := actors.NewChain(printEnv{})
	chain.Receive(actors.Start{})
	chain.Receive(actors.LeadershipGained{Term: 1})
	// Output:
	// to store: {ReplyTo:chain Ref:2 Limit:512}
}
