// Package pace spreads work that can wait, such as a snapshot, over the time that it has to spare. In one piece, it
// would take a processor for some tenths of a second, and starts would wait for it.
package pace

import (
	"context"
	"time"
)

// Pace is the pauses between the steps of some work. The zero value has none.
type Pace struct {
	pause time.Duration
	until time.Time
}

// New returns a pace with pauses of one length. They end once spare has passed, so they delay the work by no more.
func New(pause, spare time.Duration) Pace { return Pace{pause, time.Now().Add(spare)} }

// Pause waits for the next step, or until ctx ends.
func (p Pace) Pause(ctx context.Context) {
	pause := min(p.pause, time.Until(p.until))
	if pause <= 0 {
		return
	}
	select {
	case <-time.After(pause):
	case <-ctx.Done():
	}
}
