package message

import "github.com/orrery-scheduler/orrery/internal/health"

// HealthObserved tells the Executor that a part of its machine has become sick, or has recovered. The host sends it for
// the disks, and the Supervisor port for itself. A repeated message changes nothing.
type HealthObserved struct {
	Source health.Source
	State  health.State
}

// HealthChanged is emitted by the Executor when the health of its member has changed.
type HealthChanged struct{ State health.State }
