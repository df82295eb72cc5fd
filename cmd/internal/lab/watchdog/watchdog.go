// Package watchdog turns a run of the simulator that panics or hangs into a result, so that a search can go on.
package watchdog

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// The limits count ticks and not time, so a process that is suspended or gets no CPU does not seem to hang.
const (
	tick = 100 * time.Millisecond

	// patience is a hundred times what the judges need for a usual run. They do not poll.
	patience = int64(2 * time.Minute / tick)

	// grace is the patience once the search should have ended.
	grace = int64(20 * time.Second / tick)
)

// hung is the bug of a run that was given up.
const hung = "the run or one of its judges takes too long, and may be in an endless loop"

// Run returns the result of work, which must poll stop regularly, and return soon after that reports the end of ctx.
// If work panics, or polls nothing for two minutes (20 s once ctx has ended), Run returns a description of that bug
// instead. Work that hangs keeps its goroutine.
func Run[T any](ctx context.Context, work func(stop func() bool) T) (result T, bug string) {
	var silent atomic.Int64 // ticks since the last poll
	done, panicked := make(chan T, 1), make(chan string, 1)
	go func() {
		defer func() {
			if reason := recover(); reason != nil {
				panicked <- fmt.Sprint(reason)
			}
		}()
		done <- work(func() bool {
			silent.Store(0)
			return ctx.Err() != nil
		})
	}()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case result = <-done:
			return result, ""
		case bug = <-panicked:
			return result, bug
		case <-ticker.C:
			ticks := silent.Add(1)
			if ticks >= patience || (ticks >= grace && ctx.Err() != nil) {
				return result, hung
			}
		}
	}
}
