package actors

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/message"
)

// healthMeter combines what is known about a machine into its one state of health.
type healthMeter struct {
	observed [2]health.State // by health.Source
	state    health.State
}

// observeHealth records an observation, and announces the member's health if that has changed.
func (x *Executor) observeHealth(m message.HealthObserved) {
	x.health.observed[m.Source] = m.State
	state := cmp.Or(x.health.observed[:]...)
	if state != x.health.state {
		x.health.state = state
		x.env.Emit(message.HealthChanged{State: state})
	}
}
