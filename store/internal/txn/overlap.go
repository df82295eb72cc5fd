package txn

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/index"
)

// LeaveLine reports that an execution no longer waits for the resources of its version, if it did.
func (tx *Tx) LeaveLine(x *Execution) {
	if x.Ready && x.UsesResources() {
		tx.EmitExecution(x, &orrerypb.Event{Kind: event.LeftLine})
	}
}

// MayStart implements the overlap policy: it reports whether another execution in a lane may
// start next to those that occupy the job.
func MayStart(j *orrerypb.JobState, def *defs.Definition, policy orrery.Overlap, lane string) bool {
	occupying := j.Open - j.Waiting
	switch {
	case policy != orrery.OverlapAllow:
		return occupying == 0
	case def.Job.MaxParallel > 0 && occupying >= uint64(def.Job.MaxParallel):
		return false
	}
	return lane != index.LaneSerial || j.Serial == j.SerialWaiting
}
