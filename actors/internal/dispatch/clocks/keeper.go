package clocks

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Keeper finds and corrects the cluster's time during one leadership.
type Keeper struct {
	lead    *leadership.State
	members *members.Table

	stepIndex uint64
	lastStamp time.Time
	stepping  bool
	offset    lastingOffset

	estimates members.Map[estimate]
	own       estimate // stands for the leader's own clock, which is read directly; only the field agreed is used
}

// NewKeeper returns a Keeper that knows no clocks.
func NewKeeper(lead *leadership.State, table *members.Table) *Keeper {
	return &Keeper{lead: lead, members: table}
}

// Begin adopts what the Store knows about the time when a leadership begins.
func (k *Keeper) Begin(m actor.LeadershipGained) {
	k.lead.Clock = actor.Clock{Wall: m.Wall, Boot: m.Boot}
	k.stepIndex = m.ClockSet
	k.lastStamp = m.LastAt
}

// StepIndex returns the log index of the last entry that stepped the time, or 0. A time that a member has learned under
// another index is outdated.
func (k *Keeper) StepIndex() uint64 { return k.stepIndex }

// LastStamp returns the latest stamp that earlier leaders have left in the state. It is zero in a new cluster, and
// after this leader has stepped the time.
func (k *Keeper) LastStamp() time.Time { return k.lastStamp }

// IsStepping reports whether a step has been proposed, which means that the current time is known to be wrong.
func (k *Keeper) IsStepping() bool { return k.stepping }

// Set adopts a clock from the Store. If a step has moved a known time, Set returns the size of the step and true.
func (k *Keeper) Set(m actor.ClockSet) (by time.Duration, stepped bool) {
	before := k.lead.Clock
	k.lead.Clock = m.Clock
	if m.Index == k.stepIndex {
		return 0, false
	}
	k.stepIndex = m.Index
	k.lastStamp = time.Time{}
	k.offset = lastingOffset{}
	boot := k.lead.Env.Boot()
	if !before.Known() || !m.Clock.Known() {
		return 0, false
	}
	return m.Clock.At(boot).Sub(before.At(boot)), true
}

// NoteStampAhead records that the state has a stamp in the future, which [Keeper.Follow] then corrects.
func (k *Keeper) NoteStampAhead(stamp time.Time) { k.lastStamp = stamp }

// Observe updates the estimate of a member's clock from a heartbeat. A leader that does not know the cluster's time
// adopts it from the heartbeat of a server that does.
func (k *Keeper) Observe(m *members.Member, h *orrerypb.Heartbeat) {
	k.estimates.Of(m).observe(h, m.Session.HeardAt, k.lead.Config.HeartbeatEvery)
	if !k.lead.Clock.Known() && h.GetServer() && h.GetTimeNs() != 0 && h.GetClockSet() == k.stepIndex {
		k.publish(actor.Clock{Wall: wire.Time(h.GetTimeNs()), Boot: k.lead.Env.Boot()})
	}
}

// Forget discards the estimate of a member's clock.
func (k *Keeper) Forget(m *members.Member) { delete(k.estimates, m) }

// MemberBootAt returns what a member's boot-time clock will show at a time of the cluster. The result is too early by
// the delay of the member's fastest recent heartbeat. known is false before the session's first heartbeat is observed.
func (k *Keeper) MemberBootAt(m *members.Member, at time.Time) (boot time.Duration, known bool) {
	e := k.estimates[m]
	if e == nil {
		return 0, false
	}
	left := at.Sub(k.lead.Now())
	return k.lead.Env.Boot() + left - e.bootOffset(), true
}

// publish sets the clock of all actors of the leader. The clock goes through the Store, so that the actors receive it
// in order with the Store's messages about the leadership.
func (k *Keeper) publish(c actor.Clock) {
	k.lead.Clock = c
	k.lead.Env.Send(actor.Address{Actor: actor.StoreName}, actor.SetClock{Term: k.lead.Term, Clock: c})
}
