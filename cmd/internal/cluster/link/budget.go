package link

import (
	"context"
	"time"

	"golang.org/x/time/rate"
)

// bytesPerSecond is what a server reads from one worker, and the most that it reads at once.
const bytesPerSecond = 16 << 20

// Work that is not proportional to bytes counts as a share of that second.
const (
	costFrame   = bytesPerSecond / 8000 // a burst of a thousand calls passes at once
	costSealed  = bytesPerSecond / 2000 // each secret result takes two key agreements
	costUrgent  = bytesPerSecond / 200  // a heartbeat may make the leader visit all attempts of the worker
	costSession = bytesPerSecond / 50   // a session of streams starts several goroutines
	costProfile = bytesPerSecond / 10   // new tags make it place waiting work again
)

// Each booking is an entry in the log. Further ones are dropped, and their sender repeats them: if they waited, so
// would the heartbeats behind them.
const bookingsPerSecond, bookingBurst = 200, 1000

// budget slows down a worker that sends too much. It outlives the worker's links, so dialling again gains nothing.
// A nil budget has no limit.
type budget struct {
	limit    *rate.Limiter
	bookings *rate.Limiter
	counts   *counts
}

func newBudget(counts *counts) *budget {
	return &budget{
		rate.NewLimiter(bytesPerSecond, bytesPerSecond), rate.NewLimiter(bookingsPerSecond, bookingBurst), counts,
	}
}

// spend waits until the worker can afford a cost of at most bytesPerSecond, or ctx ends.
func (b *budget) spend(ctx context.Context, cost int) {
	if b == nil {
		return
	}
	now := time.Now()
	if wait := b.limit.ReserveN(now, cost).DelayFrom(now); wait > 0 {
		b.counts.throttled.Add(uint64(wait))
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}
