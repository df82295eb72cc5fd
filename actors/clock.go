package actors

import (
	"cmp"
	"slices"
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Clock is the cluster's time, as a function of a machine's boot-time clock. All leader actors
// have the same one, from the Store, so jumps of a wall clock do not affect them. The zero
// Clock is unknown.
type Clock struct {
	Wall time.Time // at Boot
	Boot time.Duration
	Owed time.Duration // a correction that begins at Boot, and is made gradually
}

// slewing is how many times longer than itself a gradual correction takes: schedules hardly
// notice it, and it exceeds the drift of any working clock.
const slewing = 20

// Known reports whether the time is known.
func (c Clock) Known() bool { return !c.Wall.IsZero() }

// At returns the time when the boot-time clock shows boot, or zero if it is unknown. It never
// decreases.
func (c Clock) At(boot time.Duration) time.Time {
	if !c.Known() {
		return time.Time{}
	}
	passed := boot - c.Boot
	made := max(0, passed/slewing)
	return c.Wall.Add(passed + max(-made, min(c.Owed, made)))
}

// corrected reports whether the gradual correction is complete.
func (c Clock) corrected(boot time.Duration) bool { return boot-c.Boot >= slewing*c.Owed.Abs() }

// set returns the clock after a correction in one step.
func (c Clock) set(by time.Duration) Clock {
	if c.Known() {
		c.Wall = c.Wall.Add(by)
	}
	return c
}

// leaderClock is the cluster's time for an actor of the leader.
type leaderClock struct {
	env Env
	Clock
	term   uint64
	gained time.Duration // by Boot
	ahead  time.Duration // how far the stamps of earlier leaders were ahead
}

func newLeaderClock(env Env, gained LeadershipGained) leaderClock {
	return leaderClock{
		env: env, Clock: Clock{Wall: gained.Wall, Boot: gained.Boot},
		term: gained.Term, gained: gained.Boot, ahead: max(0, gained.LastAt.Sub(gained.Wall)),
	}
}

// now returns the time for stamping commands and judging due times.
func (c leaderClock) now() time.Time { return c.At(c.env.Boot()) }

// leaderTime returns the time for judging timers.
func (c leaderClock) leaderTime() store.LeaderTime {
	return store.LeaderTime{Now: c.now(), Term: c.term, Gained: c.At(c.gained), Ahead: c.ahead}
}

// This file keeps the cluster's time. It passes from leader to leader: each grant tells it, and
// each heartbeat tells it back, so a new leader usually knows it. Only if no member does, it is
// computed from the members' clocks. From then on it follows their median.

const (
	// noSkew is how far the median may be off without a correction: the usual error of clocks
	// that are synchronized.
	noSkew = 10 * time.Millisecond

	// unsetFor is how long a machine may take after its start to synchronize its clock. Until
	// then, a clock that is behind does not count.
	unsetFor = 10 * time.Minute

	// shortly is how soon after the last stamp in the log a clock can only be by being right.
	shortly = time.Minute
)

// memberClock is a member's wall clock. A heartbeat contains its sending time. Its travel time
// is only known relative to the fastest recent one, by the boot-time clocks of both.
type memberClock struct {
	known  bool
	least  time.Duration // minimum difference of the boot-time clocks in this window
	former time.Duration // and in the previous one
	since  time.Duration // start of the window

	shows time.Time     // at the last heartbeat
	at    time.Duration // of its arrival, by Boot
	up    time.Duration // how long its machine had run

	agreed bool // it has shown the cluster's time, so it is synchronized
}

// clockWindow is how long a fastest heartbeat serves as the reference: longer than a queue may
// stay full, and too short for the clocks to drift.
const clockWindow = 30 * time.Second

func (c *memberClock) heard(h *orrerypb.Heartbeat, boot time.Duration) {
	way := boot - time.Duration(h.GetSentNs())
	switch {
	case !c.known:
		c.known, c.least, c.former, c.since = true, way, way, boot
	case boot-c.since >= clockWindow:
		c.former, c.least, c.since = c.least, way, boot
	}
	c.least = min(c.least, way)
	c.shows, c.at, c.up = wire.Time(h.GetWallNs()).Add(way-min(c.least, c.former)), boot, time.Duration(h.GetSentNs())
}

// reading is what a clock shows now.
type reading struct {
	at    time.Time
	up    time.Duration // how long its machine has run
	clock *memberClock
}

// unset reports whether a clock may not have been set since its machine's start.
func (r reading) unset(now time.Time, skew time.Duration) bool {
	return r.up < unsetFor && !r.clock.agreed && now.Sub(r.at) > skew
}

// clocks returns the readings of all clocks that are known, with this member's first.
func (d *Dispatcher) clocks() []reading {
	boot := d.env.Boot()
	all := []reading{{d.env.Now(), boot, &d.own}}
	for _, m := range d.membersByName() {
		if m.confirmed && m.clock.known && m.name != d.env.Self() {
			all = append(all, reading{m.clock.shows.Add(boot - m.clock.at), m.clock.up, &m.clock})
		}
	}
	return all
}

// hearTime takes over the time from a member that knows it, if this leader does not.
func (d *Dispatcher) hearTime(h *orrerypb.Heartbeat) {
	if !d.clock.Known() && h.GetTimeNs() != 0 && h.GetClockSet() == d.clockSet {
		d.setClock(Clock{Wall: wire.Time(h.GetTimeNs()), Boot: d.env.Boot()})
	}
}

// findTime computes the time from the members' clocks, because nobody knows it: all agents have
// just started. It needs a majority of the servers, and takes the median. If two clocks are in
// the middle, the last stamp in the log decides: one that is behind it is wrong, and the only one
// that is shortly after it is right. Else the machine that has run longer decides.
func (d *Dispatcher) findTime() {
	if !d.heardMajority() {
		return
	}
	all := slices.DeleteFunc(d.clocks(), func(r reading) bool { return r.unset(d.lastAt, d.config.MaxClockSkew) })
	if len(all) == 0 {
		d.setClock(Clock{Wall: d.lastAt, Boot: d.env.Boot()})
		return
	}
	slices.SortStableFunc(all, func(a, b reading) int { return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.up, b.up)) })
	median, other := all[(len(all)-1)/2], all[len(all)/2]
	decided := median.at.Sub(d.lastAt) <= shortly && other.at.Sub(d.lastAt) > shortly
	if median.at.Before(d.lastAt.Add(-d.config.MaxClockSkew)) || !decided && median.up < other.up {
		median = other
	}
	d.setClock(Clock{Wall: median.at, Boot: d.env.Boot()})
}

func (d *Dispatcher) heardMajority() bool {
	servers, heard := d.log.Servers(), 0
	for _, name := range servers {
		if m := d.members[name]; name == d.env.Self() || m != nil && m.confirmed {
			heard++
		}
	}
	return 2*heard > len(servers)
}

// setClock gives all leader actors a clock. From the Store, it arrives in the order of their
// leadership.
func (d *Dispatcher) setClock(c Clock) {
	d.clock.Clock = c
	d.env.Send(Address{Actor: StoreName}, SetClock{d.term, c})
}

// followClocks corrects the time if it differs from the median of the members' clocks: by a
// little gradually, by much in one step, through the log.
func (d *Dispatcher) followClocks() {
	boot := d.env.Boot()
	switch off := d.offMedian(); {
	case d.setting:
	case d.lastAt.Sub(d.clock.now()) > d.config.MaxClockSkew:
		d.step(0) // an earlier leader was ahead
	case off.Abs() > d.config.MaxClockSkew:
		d.env.Emit(ProbeClockOff)
		d.step(off)
	case off.Abs() > noSkew && d.clock.corrected(boot):
		// It begins later, so that until then all copies of the clock agree.
		from := boot + d.config.HeartbeatEvery
		d.setClock(Clock{Wall: d.clock.At(from), Boot: from, Owed: off})
	}
}

// offMedian returns how far the median is ahead of the time; 0 if the time is between the two in
// the middle. A member that was not heard counts as if its clock were right, so only a
// majority of all changes the time. It notes which clocks agree.
func (d *Dispatcher) offMedian() time.Duration {
	now, clocks := d.clock.now(), d.clocks()
	common, most := agreement(clocks, d.config.MaxClockSkew)
	var off []time.Duration
	for _, r := range clocks {
		switch {
		case r.at.Sub(now).Abs() <= d.config.MaxClockSkew:
			r.clock.agreed = true
		case most && r.at.Sub(common).Abs() <= d.config.MaxClockSkew: // so many are not wrong by the same
		case r.unset(now, d.config.MaxClockSkew):
			r.at = now
		}
		off = append(off, r.at.Sub(now))
	}
	for _, m := range d.members {
		if m.name != d.env.Self() && m.known && m.roster.Status <= MemberSuspect && !(m.confirmed && m.clock.known) {
			off = append(off, 0)
		}
	}
	slices.Sort(off)
	return min(max(0, off[(len(off)-1)/2]), off[len(off)/2])
}

// agreement returns the time on which most clocks agree, if they do.
func agreement(clocks []reading, skew time.Duration) (common time.Time, most bool) {
	slices.SortFunc(clocks, func(a, b reading) int { return a.at.Compare(b.at) })
	common = clocks[len(clocks)/2].at // is among them
	agree := 0
	for _, r := range clocks {
		if r.at.Sub(common).Abs() <= skew {
			agree++
		}
	}
	return common, agree > 1 && 2*agree > len(clocks)
}

// step sets the time through the log, so that all servers adjust what they measure by it.
func (d *Dispatcher) step(by time.Duration) {
	if !store.KnowsSetClock(d.version) {
		return
	}
	d.setting = true
	d.propose(&orrerypb.Command{Body: &orrerypb.Command_SetClock{SetClock: &orrerypb.SetClock{ByNs: int64(by), ClockSet: d.clockSet}}}, clockProposed{})
}

type clockProposed struct{}

func (clockProposed) settle(d *Dispatcher, _ Proposed) { d.setting = false }
