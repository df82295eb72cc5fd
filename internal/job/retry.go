package job

import (
	"math"
	"math/bits"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Retry says how often, when and where a slot is retried.
type Retry struct {
	Max     int // further attempts; 0: none
	Backoff Backoff
	On      RetryOn
	Node    RetryNode
}

// Backoff is the delay between the end of an attempt and the start of the next.
type Backoff struct {
	Initial time.Duration // 0 is 5 s, or Max if that is shorter; NoTime with a Factor of 1000 is none
	Factor  int           // thousandths: 2000 doubles; 0 is 2000; at least 1000
	Max     time.Duration // 0 is 5 min, or Initial if that is longer
	Jitter  int           // thousandths of the delay, in both directions; 0 is 100; negative is none
}

// RetryOn says which outcomes of an attempt are retried.
type RetryOn uint8

const (
	RetryOnAny     RetryOn = iota // failed, timed out or lost
	RetryOnFailure                // failed or timed out
	RetryOnLost                   // lost
)

// RetryNode says where the next attempt runs.
type RetryNode uint8

const (
	RetryAny RetryNode = iota
	RetrySame
	RetryDifferent // never on the previous attempt's member, while another matches
)

const (
	defaultBackoffInitial = 5 * time.Second
	defaultBackoffFactor  = 2000
	defaultBackoffMax     = 5 * time.Minute
	defaultBackoffJitter  = 100
)

// WithDefaults returns b with zero fields set to their defaults. A default for Initial or Max
// never contradicts the other if that was given.
func (b Backoff) WithDefaults() Backoff {
	if b.Max > 0 {
		setDefault(&b.Initial, min(defaultBackoffInitial, b.Max))
	}
	setDefault(&b.Initial, defaultBackoffInitial)
	setDefault(&b.Factor, defaultBackoffFactor)
	setDefault(&b.Max, max(defaultBackoffMax, b.Initial))
	setDefault(&b.Jitter, defaultBackoffJitter)
	return b
}

// Again reports whether attempt n of a slot, counted from 1, is retried after it ended with
// how. For lost attempts, the result only matters if the job has OnLostRetry.
func (r Retry) Again(n int, how execution.Outcome) bool {
	if n > r.Max {
		return false
	}
	switch how {
	case execution.OutcomeFailed:
		return r.On != RetryOnLost
	case execution.OutcomeLost:
		return r.On != RetryOnFailure
	}
	return false
}

// Delay returns the time between the end of attempt n, counted from 1, and the start of attempt
// n+1. Its jitter is derived from identity, which names the slot of the execution: all servers
// compute the same delay, but jobs that failed together are spread out. b must be valid; the
// delay is then never negative, and at most Max plus jitter.
func (r Retry) Delay(n int, identity uint64) time.Duration {
	b := r.Backoff.WithDefaults()
	delay := b.nominal(n)
	spread := thousandths(delay, max(b.Jitter, 0))
	drawn, _ := bits.Mul64(execution.Mix(execution.Mix(identity)^uint64(n)), 2*uint64(spread)+1) // 0 to 2·spread
	return time.Duration(min(uint64(delay-spread)+drawn, math.MaxInt64))
}

// Patience returns how long an attempt that is pinned to one member waits for it after the
// back-off: the maximum back-off.
func (r Retry) Patience() time.Duration { return r.Backoff.WithDefaults().Max }

// nominal returns the delay after attempt n without jitter. A delay of so few nanoseconds that
// rounding cancels the factor does not grow.
func (b Backoff) nominal(n int) time.Duration {
	delay := min(b.Initial, b.Max)
	for range n - 1 {
		longer := thousandths(delay, b.Factor)
		if longer == delay || longer >= b.Max {
			return min(longer, b.Max)
		}
		delay = longer
	}
	return delay
}

// thousandths returns d·n/1000, rounded down, capped at the longest Duration.
func thousandths(d time.Duration, n int) time.Duration {
	high, low := bits.Mul64(uint64(d), uint64(n))
	if high >= 500 { // the quotient would not fit in 63 bits
		return math.MaxInt64
	}
	quotient, _ := bits.Div64(high, low, 1000)
	return time.Duration(quotient)
}
