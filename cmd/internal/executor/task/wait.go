package task

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Wait is a running attempt whose pod cannot start or end yet.
type Wait struct {
	Execution uint64
	Fence     execution.Fence
	Job       string
	Text      string    // the cause and the cure, in one line without secrets
	Since     time.Time // by its member's clock
}
