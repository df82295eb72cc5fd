package placement

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// EventWorkerChanged is the kind of the event for a remote worker that has come or gone, or whose record has changed in
// another way. It has the member and the admission.
const EventWorkerChanged = "worker_changed"

// The actions of audit rows about the life of a remote worker.
const (
	ActionForgetWorker  = "forget_worker"
	ActionResignWorker  = "resign_worker"
	ActionCopiedKey     = "copied_key"
	ActionExpectAbsence = "expect_absence"
)

const (
	minAbsence = 10 * time.Second     // a worker may need that long to replace a silent link
	maxAbsence = 366 * 24 * time.Hour // a seasonal shop
)

// CheckAbsence checks how long a remote worker may be away, as the value of a field. Zero is valid, and means that the
// field is not set. The error has code Invalid.
func CheckAbsence(field string, d time.Duration) error {
	if d != 0 && (d < minAbsence || d > maxAbsence) {
		return check.Valuef(field, "%v: expected at least %v, and at most a year", d, minAbsence)
	}
	return nil
}
