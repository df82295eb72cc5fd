package clocks

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// clockWindow is how long the fastest heartbeat serves as the reference for the others. That is longer than a queue
	// in the network stays full, and too short for the clocks to drift.
	clockWindow = 30 * time.Second

	// syncGrace is how long a machine may take after booting to synchronize its clock. Until then, a clock that is
	// behind does not count.
	syncGrace = 10 * time.Minute
)

// estimate tracks a member's wall clock by its heartbeats. The offset of a heartbeat is its arrival on the leader's
// boot-time clock minus its departure on the member's. The heartbeat with the smallest offset was the fastest, and
// any larger offset shows how much longer another heartbeat has traveled.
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

// bootOffset returns the offset of the fastest recent heartbeat.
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

	// On a fast link, a member has the grant for one heartbeat before it sends the next. An older grant shows a slow
	// link.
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

// unsynced reports whether a clock may not have been synchronized yet: its machine has just booted, the clock has never
// matched the cluster's time, and it is more than skew behind now.
func (r reading) unsynced(now time.Time, skew time.Duration) bool {
	return r.upFor < syncGrace && !r.clock.agreed && now.Sub(r.at) > skew
}

// readings returns what all trusted and known clocks show now. The leader's own clock comes first.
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
