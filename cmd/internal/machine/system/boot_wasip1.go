package system

import (
	"fmt"
	"time"
)

// clockTimeGet reads a WASI clock into nanoseconds and returns an errno.
//
//go:wasmimport wasi_snapshot_preview1 clock_time_get
func clockTimeGet(clock uint32, precision uint64, nanoseconds *uint64) uint32

// Boot returns the time since the machine's boot: the monotonic clock, which simulated machines
// start at boot for every agent.
func Boot() time.Duration {
	const monotonic = 1
	var now uint64
	if errno := clockTimeGet(monotonic, 1, &now); errno != 0 {
		panic(fmt.Sprintf("cannot read the boot clock: error %d", errno))
	}
	return time.Duration(now)
}
