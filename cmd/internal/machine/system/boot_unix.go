//go:build unix && !linux

package system

import (
	"time"

	"golang.org/x/sys/unix"
)

// Boot returns the time since an instant that is the same for all processes until the next
// boot. On macOS it includes sleep. On FreeBSD it does not, which shortens leases and is safe
// for the leader.
func Boot() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		panic("cannot read the monotonic clock: " + err.Error()) // macOS and FreeBSD have had it for ten years
	}
	return time.Duration(t.Nano())
}
