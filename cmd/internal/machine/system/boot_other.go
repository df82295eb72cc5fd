//go:build !unix && !wasip1

package system

import "time"

var started = time.Now()

// Boot returns the time since the program's start, as no known clock here counts from boot and
// through sleep. A lease is shortened by the time that the machine slept, which is safe for the
// leader.
func Boot() time.Duration { return time.Since(started) }
