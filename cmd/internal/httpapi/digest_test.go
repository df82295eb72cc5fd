package httpapi

import (
	"fmt"
	"sync/atomic"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// busy is a backend whose events come from the test.
type busy struct {
	alone
	events    chan *orrerypb.Event
	listeners *atomic.Int32
}

func newBusy() busy {
	return busy{events: make(chan *orrerypb.Event), listeners: new(atomic.Int32)}
}

func (b busy) Events(uint64, uint32) (<-chan *orrerypb.Event, bool, func()) {
	b.listeners.Add(1)
	return b.events, true, func() { b.listeners.Add(-1) }
}

// steps sends the events of executions that succeed.
func (b busy) steps(from, to int) {
	for id := uint64(from); id < uint64(to); id++ {
		e := func(kind string) *orrerypb.Event {
			return &orrerypb.Event{Index: id, Kind: kind, Job: fmt.Sprintf("job-%d", id%10), Execution: id}
		}
		assigned := e(store.EventAttemptAssigned)
		assigned.Member = "h1"
		assigned.Attempt = &orrerypb.AttemptRef{Execution: id, N: 1}
		closed := e(store.EventExecutionClosed)
		closed.Outcome = uint32(execution.OutcomeSucceeded)
		for _, event := range []*orrerypb.Event{
			e(store.EventExecutionCreated), e(store.EventExecutionReady), assigned, e(store.EventAttemptEnded), closed,
		} {
			b.events <- event
		}
	}
}
