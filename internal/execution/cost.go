package execution

import (
	"math"
	"time"
)

// Cost is what the processes of one or more attempts have used. The zero value means that it was not measured.
type Cost struct {
	CPU    time.Duration // user and system time of all processes
	Memory int64         // peak resident size of the largest process, in bytes

	// MemoryAtMost says that Memory is only an upper bound. Linux never reports less for a process than for the one
	// that started it.
	MemoryAtMost bool
}

// No machine lets one attempt reach these: a thousand cores for over a month, and a petabyte.
const (
	maxCPU    = 100 * 365 * 24 * time.Hour
	maxMemory = 1 << 50
)

// IsPossibleCost reports whether one attempt can have had that cost.
func IsPossibleCost(c Cost) bool {
	return c.CPU >= 0 && c.CPU <= maxCPU && c.Memory >= 0 && c.Memory <= maxMemory
}

// AddCosts returns the cost of both: the sum of their CPU times, which stops at the longest duration, and the larger
// process. Neither may be negative.
func AddCosts(a, b Cost) Cost {
	sum := a
	if b.Memory > a.Memory || (b.Memory == a.Memory && a.MemoryAtMost) {
		sum = b
	}
	sum.CPU = a.CPU + min(b.CPU, math.MaxInt64-a.CPU)
	return sum
}
