package host

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
)

// ClusterTime returns the time by which the leader's actors work, or zero if they have none. It is valid only while
// this member leads.
func (h *Host) ClusterTime() time.Time {
	clock := h.clock.Load()
	if clock == nil {
		return time.Time{}
	}
	return clock.At(system.Boot())
}

// noteClock keeps the clock that a message gives to an actor of the leader.
func (h *Host) noteClock(msg any) {
	switch m := msg.(type) {
	case actors.LeadershipGained:
		h.clock.Store(&actors.Clock{Wall: m.Wall, Boot: m.Boot})
	case actors.ClockSet:
		h.clock.Store(&m.Clock)
	}
}
