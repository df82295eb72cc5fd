package clocks

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// skewTolerance is how far the median may differ from the cluster's time without a correction. It is the usual
	// error of clocks that are synchronized.
	skewTolerance = 10 * time.Millisecond

	// stepAfter is how long the median must differ by more than max_clock_skew before the time steps. A wrong step
	// starts work that is not due, or holds all work up, and a time server's error is often over in seconds.
	stepAfter = 10 * time.Second
)

// Follow corrects the cluster's time toward the median of the members' clocks. It slews a small offset. It corrects a
// large offset by a step through the log, once the offset has lasted for stepAfter. The time must be known.
func (k *Keeper) Follow() {
	now, skew := k.lead.Uptime(), k.lead.Config.MaxClockSkew
	off := k.medianOffset()
	lasted := k.offset.observe(off, skew, now)
	switch behindLog := k.lastStamp.Sub(k.lead.Now()) > skew; {
	case k.stepping:
	case behindLog:
		k.proposeStep(0) // an earlier leader was ahead, and a step of zero brings the state back to the current time
	case off.Abs() > skew:
		k.lead.Env.Emit(actor.ProbeClockOff)
		if lasted >= stepAfter || k.lead.Env.Knob(actor.KnobStepAtOnce) {
			k.proposeStep(off)
		}
	case off.Abs() > skewTolerance && now >= actor.SlewEnd(k.lead.Clock):
		// The slew starts one heartbeat from now, so that the old and the new clock agree while the new one is
		// distributed.
		from := time.Duration(now) + k.lead.Config.HeartbeatEvery
		k.publish(actor.Clock{Wall: k.lead.Clock.At(from), Boot: from, Owed: off})
	case (off - actor.StillOwed(k.lead.Clock, now)).Abs() > actor.SlowDelivery:
		// The clocks have changed during a slew, which would take the time to where they no longer are. The new slew
		// starts at once, since the two clocks agree only at that moment.
		k.lead.Env.Emit(actor.ProbeSlewReplaced)
		k.publish(actor.Clock{Wall: k.lead.Clock.At(time.Duration(now)), Boot: time.Duration(now), Owed: off})
	}
}

// lastingOffset remembers since when the median has been far from the cluster's time. It is zero while the two agree.
type lastingOffset struct {
	off   time.Duration // the offset when it was first seen
	since actor.Uptime
}

// observe returns for how long the median's offset has been close to off, or 0 if off is within skew.
func (l *lastingOffset) observe(off, skew time.Duration, now actor.Uptime) time.Duration {
	switch {
	case off.Abs() <= skew:
		*l = lastingOffset{}
		return 0
	case l.off == 0 || (off-l.off).Abs() > max(skew, l.off.Abs()/2):
		*l = lastingOffset{off, now}
	}
	return now.Sub(l.since)
}

// medianOffset returns how far the median of the clocks is ahead of the cluster's time, or 0 if that time lies between
// the two middle clocks. It also records which clocks agree with the cluster's time.
func (k *Keeper) medianOffset() time.Duration {
	now, skew := k.lead.Now(), k.lead.Config.MaxClockSkew
	readings := k.readings()
	common, mostAgree := agreement(readings, skew)
	var off []time.Duration
	for _, r := range readings {
		// A clock counts as behind only by the amount that a slow link cannot explain.
		r.at = r.at.Add(max(0, min(r.clock.delay, now.Sub(r.at))))
		switch {
		case r.at.Sub(now).Abs() <= skew:
			r.clock.agreed = true
		case mostAgree && r.at.Sub(common).Abs() <= skew: // unsynchronized clocks would not be wrong by the same amount
		case r.unsynced(now, skew):
			r.at = now
		}
		off = append(off, r.at.Sub(now))
	}
	// A member whose clock cannot be read counts as agreeing until it is lost. So only a majority of all members
	// changes the time, and not a majority of the few that the leader hears.
	for _, m := range k.members.All() {
		status := m.Roster.Status
		votes := status <= placement.MemberSuspect || (status == placement.MemberFailed && k.lead.Uptime() < m.Session.Deadline)
		if k.isTrustedPeer(m) && m.Listed && votes && !k.canRead(m) {
			off = append(off, 0)
		}
	}
	slices.Sort(off)
	return min(max(0, off[(len(off)-1)/2]), off[len(off)/2])
}

// agreement sorts the readings and returns their median. mostAgree says that a majority of the readings, and at least
// two, are within skew of the median.
func agreement(readings []reading, skew time.Duration) (median time.Time, mostAgree bool) {
	slices.SortFunc(readings, func(a, b reading) int { return a.at.Compare(b.at) })
	median = readings[len(readings)/2].at
	agree := 0
	for _, r := range readings {
		if r.at.Sub(median).Abs() <= skew {
			agree++
		}
	}
	return median, agree > 1 && 2*agree > len(readings)
}

// StepProposal is a pending SetClock command.
type StepProposal struct{}

// proposeStep steps the time through the log, so that all servers adjust the stored times that depend on it.
func (k *Keeper) proposeStep(by time.Duration) {
	k.stepping = true
	step := &orrerypb.SetClock{ByNs: int64(by), ClockSet: k.stepIndex}
	k.lead.Propose(&orrerypb.Command{Body: &orrerypb.Command_SetClock{SetClock: step}}, StepProposal{})
}

// Proposed handles any outcome of a step. If the step was applied, the new clock comes from the Store. If not, the next
// call of Follow decides again.
func (k *Keeper) Proposed() { k.stepping = false }
