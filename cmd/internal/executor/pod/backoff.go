package pod

import (
	"context"
	"math/rand/v2"
	"time"
)

// backoff is the delay before a request is repeated. It doubles with each sleep, from the zero value on.
type backoff time.Duration

const (
	minBackoff = 200 * time.Millisecond
	maxBackoff = 10 * time.Second // 500 pods that wait for their quota send about 70 requests a second
)

// sleep waits for half to all of the delay, and reports false if ctx ends first.
func (b *backoff) sleep(ctx context.Context) bool {
	delay := min(max(2*time.Duration(*b), minBackoff), maxBackoff)
	*b = backoff(delay)
	select {
	case <-time.After(delay - rand.N(delay/2)):
		return true
	case <-ctx.Done():
		return false
	}
}
