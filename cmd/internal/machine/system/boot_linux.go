package system

import (
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Boot returns the time since the machine's boot, including suspension. It never decreases.
//
// Actors call it constantly, and the kernel's boot clock costs a system call. Go's monotonic clock
// does not, but stops while the machine sleeps. So the offset between them is cached, and measured
// again when the wall clock jumps, as it does after a sleep.
func Boot() time.Duration {
	now := time.Now()
	awake := now.Sub(started)
	jumped := time.Duration(now.UnixNano()-started.UnixNano()) - awake
	a := cachedOffset.Load()
	if a == nil || (jumped-a.jumped).Abs() > clockNoise {
		a = a.remeasure(jumped)
	}
	return awake + a.by
}

var started = time.Now()

// cachedOffset is the cached offset of the boot clock from Go's monotonic clock.
var cachedOffset atomic.Pointer[bootOffset]

type bootOffset struct {
	by     time.Duration
	jumped time.Duration // the wall clock's total jump at the time of measurement
}

// clockNoise exceeds the time between two clock readings. Shorter sleeps are not counted.
const clockNoise = time.Millisecond

// remeasure measures the offset. Only a sleep increases it; smaller differences are noise.
func (a *bootOffset) remeasure(jumped time.Duration) *bootOffset {
	fresh := &bootOffset{jumped: jumped}
	quickest := time.Duration(math.MaxInt64)
	for range 5 {
		before := time.Since(started)
		boot := bootTime()
		if took := time.Since(started) - before; took < quickest {
			quickest = took
			fresh.by = boot - before - took/2
		}
	}
	if a != nil && fresh.by-a.by < clockNoise {
		fresh.by = a.by
	}
	if !cachedOffset.CompareAndSwap(a, fresh) {
		return cachedOffset.Load()
	}
	return fresh
}

func bootTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("cannot read the boot clock: " + err.Error()) // Linux has it since 2.6.39
	}
	return time.Duration(t.Nano())
}
