package sim

import (
	"math/rand/v2"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
)

// machineClock maps the world's time to the two clocks of a machine. The boot-time clock
// runs slightly fast or slow, like any quartz. The wall clock is slightly off, like any
// clock set by a time server. A fault can make both run at a wrong speed, or set the wall
// clock to a wrong time.
//
// The mapping is piecewise linear; the fields describe the current piece.
type machineClock struct {
	since  time.Duration // the world's time at which this piece began
	boot   time.Duration // the boot-time clock at that time
	offset time.Duration // how far the wall clock was ahead at that time
	quartz int64         // natural error of the boot-time clock, in millionths; positive is fast
	drift  int64         // error of both clocks by a fault, in millionths; positive is fast
}

// The errors of clocks without faults: the offset of NTP over a bad network, and the usual
// tolerance of quartz.
const (
	maxOffset = 50 * time.Millisecond
	maxQuartz = 50
)

// drawClock returns the clock of a machine that has been running for a while.
func drawClock(chance *rand.Rand) machineClock {
	return machineClock{
		offset: netsim.Between(chance, 0, 2*maxOffset) - maxOffset,
		quartz: int64(netsim.Below(chance, 2*maxQuartz+1)) - maxQuartz,
		boot:   netsim.Between(chance, 0, 30*24*time.Hour),
	}
}

// bootTime returns the boot-time clock at a time of the world.
func (c *machineClock) bootTime(now time.Duration) time.Duration {
	return c.boot + c.toLocal(now-c.since)
}

// ahead returns how far the wall clock is ahead at a time of the world.
func (c *machineClock) ahead(now time.Duration) time.Duration {
	return c.offset + millionths(now-c.since, c.drift)
}

// adjust starts a new piece with a new offset of the wall clock and a new drift of both
// clocks.
func (c *machineClock) adjust(now, ahead time.Duration, drift int64) {
	*c = machineClock{since: now, boot: c.bootTime(now), offset: ahead, quartz: c.quartz, drift: drift}
}

// toLocal converts a duration in the world to one on the boot-time clock.
func (c *machineClock) toLocal(d time.Duration) time.Duration {
	return d + millionths(d, c.quartz+c.drift)
}

// due returns the first time of the world, from now on, at which the boot-time clock has advanced by d.
func (c *machineClock) due(now, d time.Duration) time.Duration {
	return max(now, c.since+c.toWorld(c.toLocal(now-c.since)+max(d, 0)))
}

// toWorld converts a duration on the boot-time clock to one in the world. It rounds up, so
// that no timer fires early by the machine's own clock.
func (c *machineClock) toWorld(d time.Duration) time.Duration {
	world := d / time.Duration(1_000_000+c.quartz+c.drift) * 1_000_000 // a lower bound
	for c.toLocal(world) < d {
		world += max(1, d-c.toLocal(world))
	}
	for c.toLocal(world-1) >= d && world > 0 {
		world--
	}
	return world
}

// millionths returns ppm millionths of d, rounded towards zero.
func millionths(d time.Duration, ppm int64) time.Duration {
	const million = 1_000_000
	return time.Duration(int64(d/million)*ppm + int64(d%million)*ppm/million)
}
