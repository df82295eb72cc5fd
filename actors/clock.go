package actors

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Clock is the cluster's time, as a function of a machine's boot-time clock. All leader actors get
// the same Clock from the Store, so jumps of a wall clock do not affect them. The zero Clock is
// unknown.
type Clock struct {
	Wall time.Time // at Boot
	Boot time.Duration
	Owed time.Duration // a correction that is slewed in, starting at Boot
}

// slewFactor is the ratio of a slew's duration to its size. Schedules hardly notice that rate, and
// it exceeds the drift of any working clock.
const slewFactor = 20

// Known reports whether the time is known.
func (c Clock) Known() bool { return !c.Wall.IsZero() }

// At returns the time when the boot-time clock shows boot, or zero if it is unknown. It never
// decreases.
func (c Clock) At(boot time.Duration) time.Time {
	if !c.Known() {
		return time.Time{}
	}
	passed := boot - c.Boot
	made := max(0, passed/slewFactor)
	return c.Wall.Add(passed + max(-made, min(c.Owed, made)))
}

// corrected reports whether the slew is complete.
func (c Clock) corrected(boot time.Duration) bool { return boot-c.Boot >= slewFactor*c.Owed.Abs() }

// stepped returns the clock after a step.
func (c Clock) stepped(by time.Duration) Clock {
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

// The cluster's time passes from leader to leader: each grant carries it and each heartbeat returns
// it, so a new leader usually knows it. If no server knows the time, the leader computes it from
// the members' wall clocks. From then on the time follows their median.

const (
	// skewTolerance is how far the median may be off without a correction: the usual error of clocks
	// that are synchronized.
	skewTolerance = 10 * time.Millisecond

	// syncGrace is how long a machine may take after its start to synchronize its clock. Until
	// then, a clock that is behind does not count.
	syncGrace = 10 * time.Minute

	// stepAfter is how long the median must be off by more than max_clock_skew before the time steps. A step
	// starts work that is not due, or holds all work up, and a time server's error is often over in seconds.
	stepAfter = 10 * time.Second

	// nearStamp is how far past the last stamp in the log a clock may be and still be taken as right.
	nearStamp = time.Minute
)

// memberClock estimates a member's wall clock from its heartbeats. A heartbeat's delay is only
// known relative to the fastest recent one, by the boot-time clocks of both sides.
type memberClock struct {
	known         bool
	minOffset     time.Duration // minimum difference of the boot-time clocks in this window
	prevMinOffset time.Duration // the minimum in the previous window
	since         time.Duration // start of the window

	wall   time.Time     // the wall clock at the last heartbeat
	at     time.Duration // when that arrived, by Boot
	uptime time.Duration // the machine's uptime
	delay  time.Duration // how long that heartbeat may have traveled, if the link is slow; else 0

	agreed bool // it has matched the cluster's time, so it is synchronized
}

// clockWindow is how long a fastest heartbeat serves as the reference: longer than a queue may
// stay full, and too short for the clocks to drift.
const clockWindow = 30 * time.Second

// observe reads the clock from a heartbeat that arrived at boot. On a fast link, a member has the grant for its
// previous heartbeat before it sends the next; an older grant shows a slow link.
func (c *memberClock) observe(h *orrerypb.Heartbeat, boot, every time.Duration) {
	offset := boot - time.Duration(h.GetSentNs())
	switch {
	case !c.known:
		c.known = true
		c.minOffset = offset
		c.prevMinOffset = offset
		c.since = boot
	case boot-c.since >= clockWindow:
		c.prevMinOffset = c.minOffset
		c.minOffset = offset
		c.since = boot
	}
	c.minOffset = min(c.minOffset, offset)
	c.wall = wire.Time(h.GetWallNs()).Add(offset - min(c.minOffset, c.prevMinOffset))
	c.at = boot
	c.uptime = time.Duration(h.GetSentNs())
	c.delay = sinceGranted(h)
	if c.delay < every+minOffsetChange {
		c.delay = 0
	}
}

// reading is what a clock shows now.
type reading struct {
	at     time.Time
	uptime time.Duration // the machine's uptime
	clock  *memberClock
}

// unsynced reports whether a clock may not have been synchronized since its machine booted.
func (r reading) unsynced(now time.Time, skew time.Duration) bool {
	return r.uptime < syncGrace && !r.clock.agreed && now.Sub(r.at) > skew
}

// clocks returns the readings of all clocks that are known, with this member's first.
func (d *Dispatcher) clocks() []reading {
	boot := d.env.Boot()
	all := []reading{{d.env.Now(), boot, &d.ownClock}}
	for _, m := range d.membersByName() {
		if m.confirmed && m.clock.known && d.clockCounts(m) {
			all = append(all, reading{m.clock.wall.Add(boot - m.clock.at), m.clock.uptime, &m.clock})
		}
	}
	return all
}

// clockCounts reports whether a member is another one whose clock is trusted.
func (d *Dispatcher) clockCounts(m *member) bool {
	return m.name != d.env.Self() && (!m.remote() || d.env.Knob(KnobCountWorkerClocks))
}

// adoptTime adopts the cluster's time from a server's heartbeat, if this leader does not know it.
func (d *Dispatcher) adoptTime(h *orrerypb.Heartbeat) {
	if !d.clock.Known() && h.GetServer() && h.GetTimeNs() != 0 && h.GetClockSet() == d.clockSet {
		d.setClock(Clock{Wall: wire.Time(h.GetTimeNs()), Boot: d.env.Boot()})
	}
}

// findTime computes the time from the members' clocks when no server knows it, because they all
// have just started. It needs a majority of the servers, and takes the median. Between two middle
// clocks, the last stamp in the log decides: a clock that is behind that stamp is wrong, and if
// only one clock is shortly after it, that clock is right. Otherwise see breaksTie.
func (d *Dispatcher) findTime() {
	raising := d.raiseEmptyState()
	if raising || !d.heardMajority() {
		return
	}
	all := slices.DeleteFunc(d.clocks(), func(r reading) bool { return r.unsynced(d.lastAt, d.config.MaxClockSkew) })
	if len(all) == 0 {
		d.setClock(Clock{Wall: d.lastAt, Boot: d.env.Boot()})
		return
	}
	slices.SortStableFunc(all, func(a, b reading) int {
		return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.uptime, b.uptime))
	})
	median, other := all[(len(all)-1)/2], all[len(all)/2]
	decided := median.at.Sub(d.lastAt) <= nearStamp && other.at.Sub(d.lastAt) > nearStamp
	if median.at.Before(d.lastAt.Add(-d.config.MaxClockSkew)) || (!decided && d.breaksTie(other, median)) {
		median = other
	}
	median.clock.agreed = true // if it is set back, that is a correction
	d.setClock(Clock{Wall: median.at, Boot: d.env.Boot()})
}

// breaksTie reports whether one middle clock is preferred to the other: it has the longer uptime. But a single server
// does not wait for its workers, so it keeps its own clock against one that differs, whichever it has heard so far.
func (d *Dispatcher) breaksTie(one, other reading) bool {
	hasOwn := one.clock == &d.ownClock || other.clock == &d.ownClock
	if hasOwn && len(d.log.Servers()) == 1 && one.at.Sub(other.at).Abs() > d.config.MaxClockSkew {
		return one.clock == &d.ownClock
	}
	return one.uptime > other.uptime
}

func (d *Dispatcher) heardMajority() bool {
	servers, heard := d.log.Servers(), 0
	for _, name := range servers {
		if m := d.members[name]; name == d.env.Self() || (m != nil && m.confirmed) {
			heard++
		}
	}
	return 2*heard > len(servers)
}

// setClock sets the clock of all leader actors. It goes through the Store, so that it is ordered
// with their leadership messages.
func (d *Dispatcher) setClock(c Clock) {
	d.clock.Clock = c
	d.env.Send(Address{Actor: StoreName}, SetClock{d.term, c})
}

// followClocks corrects the time toward the median of the members' clocks. It slews a small offset.
// It corrects a large offset by a step through the log, once the offset has lasted for stepAfter.
func (d *Dispatcher) followClocks() {
	boot, off := d.env.Boot(), d.medianOffset()
	lasted := d.offset.observe(off, d.config.MaxClockSkew, boot)
	switch behindLog := d.lastAt.Sub(d.clock.now()) > d.config.MaxClockSkew; {
	case d.stepping:
	case behindLog && !feature.Has(d.version, feature.SetClock):
		// An older state records no steps, so a wrong step could not be taken back. There the time only
		// moves forward, and only if both the log and the clocks say that it is behind.
		if off > 0 && lasted >= stepAfter {
			d.setClock(Clock{Wall: d.clock.now().Add(off), Boot: boot})
		}
	case behindLog:
		d.stepClock(0) // an earlier leader was ahead
	case off.Abs() > d.config.MaxClockSkew:
		d.env.Emit(ProbeClockOff)
		if lasted >= stepAfter || d.env.Knob(KnobStepAtOnce) {
			d.stepClock(off)
		}
	case off.Abs() > skewTolerance && d.clock.corrected(boot):
		// The slew starts later, so that all copies of the clock agree until then.
		from := boot + d.config.HeartbeatEvery
		d.setClock(Clock{Wall: d.clock.At(from), Boot: from, Owed: off})
	}
}

// lastingOffset is a large offset of the median, as first seen. The zero value is none.
type lastingOffset struct {
	off   time.Duration
	since time.Duration // by Boot
}

// observe returns for how long the median has been off by about this much, or 0 if it is within skew.
func (l *lastingOffset) observe(off, skew, boot time.Duration) time.Duration {
	switch {
	case off.Abs() <= skew:
		*l = lastingOffset{}
		return 0
	case l.off == 0 || (off-l.off).Abs() > max(skew, l.off.Abs()/2):
		*l = lastingOffset{off, boot}
	}
	return boot - l.since
}

// medianOffset returns how far the median is ahead of the time, or 0 if the time lies between the two middle clocks.
// A silent member counts as agreeing until it is lost, so only a majority of all members changes the time. A clock
// counts as behind only by the amount that a slow link cannot explain. medianOffset also records which clocks agree
// with the time.
func (d *Dispatcher) medianOffset() time.Duration {
	now, clocks := d.clock.now(), d.clocks()
	common, most := agreement(clocks, d.config.MaxClockSkew)
	var off []time.Duration
	for _, r := range clocks {
		r.at = r.at.Add(max(0, min(r.clock.delay, now.Sub(r.at))))
		switch {
		case r.at.Sub(now).Abs() <= d.config.MaxClockSkew:
			r.clock.agreed = true
		case most && r.at.Sub(common).Abs() <= d.config.MaxClockSkew: // a majority is not wrong by the same amount
		case r.unsynced(now, d.config.MaxClockSkew):
			r.at = now
		}
		off = append(off, r.at.Sub(now))
	}
	for _, m := range d.members {
		votes := m.roster.Status <= MemberSuspect || (m.roster.Status == MemberFailed && d.env.Boot() < m.deadline)
		if d.clockCounts(m) && m.known && votes && !(m.confirmed && m.clock.known) {
			off = append(off, 0)
		}
	}
	slices.Sort(off)
	return min(max(0, off[(len(off)-1)/2]), off[len(off)/2])
}

// agreement returns the time on which most clocks agree, if they do.
func agreement(clocks []reading, skew time.Duration) (common time.Time, most bool) {
	slices.SortFunc(clocks, func(a, b reading) int { return a.at.Compare(b.at) })
	common = clocks[len(clocks)/2].at // a majority includes the median
	agree := 0
	for _, r := range clocks {
		if r.at.Sub(common).Abs() <= skew {
			agree++
		}
	}
	return common, agree > 1 && 2*agree > len(clocks)
}

// stepClock sets the time through the log, so that all servers adjust what they measure by it.
func (d *Dispatcher) stepClock(by time.Duration) {
	if !feature.Has(d.version, feature.SetClock) {
		return
	}
	d.stepping = true
	d.propose(&orrerypb.Command{
		Body: &orrerypb.Command_SetClock{SetClock: &orrerypb.SetClock{ByNs: int64(by), ClockSet: d.clockSet}},
	}, clockProposed{})
}

type clockProposed struct{}

func (clockProposed) settle(d *Dispatcher, _ Proposed) { d.stepping = false }
