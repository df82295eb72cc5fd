package actor

import (
	"time"

	"github.com/orrery-scheduler/orrery/store"
)

// Clock is the cluster's time, as a function of a machine's boot-time clock. All actors of the leader get the same
// Clock from the Store, so jumps of a wall clock do not affect them. The zero Clock means that the time is unknown.
type Clock struct {
	Wall time.Time // the cluster's time when the boot-time clock shows Boot
	Boot time.Duration
	Owed time.Duration // a correction that is applied gradually (slewed), starting at Boot
}

// slewFactor is the ratio of a slew's duration to its size: correcting one second takes twenty. Schedules hardly
// notice that rate, and it exceeds the drift of any working clock.
const slewFactor = 20

// SlowDelivery is longer than a message between members usually takes. Clocks are compared by messages, so a smaller
// difference between two clocks may be only the delay of a message.
const SlowDelivery = 250 * time.Millisecond

// Known reports whether the time is known.
func (c Clock) Known() bool { return !c.Wall.IsZero() }

// At returns the cluster's time when the boot-time clock shows boot, or zero if the time is unknown. The result never
// decreases as boot grows.
func (c Clock) At(boot time.Duration) time.Time {
	if !c.Known() {
		return time.Time{}
	}
	passed := boot - c.Boot
	made := max(0, passed/slewFactor)
	return c.Wall.Add(passed + max(-made, min(c.Owed, made)))
}

// SlewEnd returns when a clock has applied all of the correction c.Owed.
func SlewEnd(c Clock) Uptime { return Uptime(c.Boot + slewFactor*c.Owed.Abs()) }

// StillOwed returns the part of the correction c.Owed that a clock has yet to apply.
func StillOwed(c Clock, now Uptime) time.Duration {
	made := max(0, (time.Duration(now)-c.Boot)/slewFactor)
	return c.Owed - max(-made, min(c.Owed, made))
}

// Until returns how long a timer must run from the boot time now, for a clock to show a time when it fires. It is shorter
// than the difference while the clock slews forward. While the clock slews back, the timer fires early.
func Until(c Clock, now Uptime, at time.Time) time.Duration {
	left := at.Sub(c.At(time.Duration(now)))
	return left - max(0, min(StillOwed(c, now), left/(slewFactor+1)))
}

// StepClock returns a clock that is ahead of c by the given amount. An unknown clock stays unknown.
func StepClock(c Clock, by time.Duration) Clock {
	if c.Known() {
		c.Wall = c.Wall.Add(by)
	}
	return c
}

// LeaderClock reads the cluster's time for one actor of the leader. The actor replaces Clock on each [ClockSet].
type LeaderClock struct {
	env Env
	Clock
	term   uint64
	gained Uptime        // when the leadership began
	ahead  time.Duration // how far the stamps of earlier leaders were ahead of the cluster's time at that moment
}

// NewLeaderClock returns the clock with which a leadership begins.
func NewLeaderClock(env Env, gained LeadershipGained) LeaderClock {
	return LeaderClock{
		env: env, Clock: Clock{Wall: gained.Wall, Boot: gained.Boot},
		term: gained.Term, gained: Uptime(gained.Boot), ahead: max(0, gained.LastAt.Sub(gained.Wall)),
	}
}

// Now returns the time for stamping commands and judging due times, or zero if the time is unknown.
func (c LeaderClock) Now() time.Time { return c.At(c.env.Boot()) }

// Until is the function [Until] for the present.
func (c LeaderClock) Until(at time.Time) time.Duration { return Until(c.Clock, UptimeOf(c.env), at) }

// LeaderTime returns what the state needs to decide which of its stored timers have expired.
func (c LeaderClock) LeaderTime() store.LeaderTime {
	return store.LeaderTime{Now: c.Now(), Term: c.term, Gained: c.At(time.Duration(c.gained)), Ahead: c.ahead}
}
