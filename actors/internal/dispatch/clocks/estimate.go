package clocks

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// clockWindow is the period over which the fastest heartbeat is chosen, against which the delay of other heartbeats
	// is measured. The period outlasts network congestion, but is too short for clocks to drift apart.
	clockWindow = 30 * time.Second

	// syncGrace is how long a machine may take after booting to synchronize its wall clock. During that time, a clock
	// that is behind is taken to be not yet set, and is ignored.
	syncGrace = 10 * time.Minute
)

// estimate is the leader's estimate of one member's wall clock: the wall time in the member's latest heartbeat,
// corrected for that heartbeat's delay in the network.
//
// The delay is measured with boot-time clocks, which count from a machine's boot and never jump. A heartbeat's offset
// is its arrival time on the leader's boot-time clock minus its send time on the member's boot-time clock. The fastest
// heartbeat has the smallest offset, and a heartbeat whose offset is 30 ms larger has traveled 30 ms longer.
type estimate struct {
	known         bool          // a heartbeat has been observed
	minOffset     time.Duration // the smallest offset in the current window
	prevMinOffset time.Duration // the smallest offset in the previous window
	windowStart   actor.Uptime

	heardAt actor.Uptime  // when the latest heartbeat arrived
	wall    time.Time     // what the member's wall clock showed at heardAt
	upFor   time.Duration // how long the member's machine had been up
	delay   time.Duration // on a slow link, how long the latest heartbeat may have traveled; otherwise 0

	agreed bool // the clock has matched the cluster's time at least once, so it is synchronized
}

// bootOffset returns how far the leader's boot-time clock is ahead of the member's boot-time clock, as measured by the
// fastest recent heartbeat.
func (e *estimate) bootOffset() time.Duration { return min(e.minOffset, e.prevMinOffset) }

// observe updates the estimate from a heartbeat that has arrived now.
func (e *estimate) observe(h *orrerypb.Heartbeat, now actor.Uptime, heartbeatEvery time.Duration) {
	offset := time.Duration(now) - time.Duration(h.GetSentNs())
	switch {
	case !e.known:
		e.known = true
		e.minOffset = offset
		e.prevMinOffset = offset
		e.windowStart = now
	case now.Sub(e.windowStart) >= clockWindow:
		e.prevMinOffset = e.minOffset
		e.minOffset = offset
		e.windowStart = now
	}
	e.minOffset = min(e.minOffset, offset)
	e.wall = wire.Time(h.GetWallNs()).Add(offset - e.bootOffset())
	e.heardAt = now
	e.upFor = time.Duration(h.GetSentNs())

	// The leader answers a heartbeat with a grant, which renews the member's lease. On a fast link, the grant arrives
	// before the member sends its next heartbeat. So a heartbeat that names an older grant shows a slow link.
	e.delay = members.GrantAge(h)
	if e.delay < heartbeatEvery+actor.SlowDelivery {
		e.delay = 0
	}
}

// reading is what one member's wall clock shows now.
type reading struct {
	at    time.Time
	upFor time.Duration // how long the member's machine has been up
	clock *estimate
}

// unsynced reports whether a wall clock may not have been synchronized yet: its machine has just booted, the clock has
// never matched the cluster's time, and it lags behind the given time by more than the allowed skew.
func (r reading) unsynced(now time.Time, skew time.Duration) bool {
	return r.upFor < syncGrace && !r.clock.agreed && now.Sub(r.at) > skew
}

// readings returns the current time on the leader's wall clock, followed by the estimated time of each other member
// whose clock is known. Remote workers are not trusted, and are left out.
func (k *Keeper) readings() []reading {
	now := k.lead.Uptime()
	all := []reading{{k.lead.Env.Now(), time.Duration(now), &k.own}}
	for _, m := range k.members.All() {
		if k.canRead(m) && k.isTrustedPeer(m) {
			e := k.estimates[m]
			all = append(all, reading{e.wall.Add(now.Sub(e.heardAt)), e.upFor, e})
		}
	}
	return all
}

// canRead reports whether a member has a confirmed session, and its clock has an estimate.
func (k *Keeper) canRead(m *members.Member) bool { return m.Session.Confirmed && k.estimates[m] != nil }

// isTrustedPeer reports whether a member is neither the leader itself nor a remote worker.
func (k *Keeper) isTrustedPeer(m *members.Member) bool {
	return !k.members.IsSelf(m) && (!m.IsRemote() || k.lead.Env.Knob(actor.KnobCountWorkerClocks))
}
