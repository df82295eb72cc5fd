package index

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

// ExpiryOf returns when a state before version 3 may delete a job: ephemeral ones after their
// first success, others after the end of their schedule; 0 means never.
func ExpiryOf(j *orrerypb.JobState, def *defs.Definition, hasJobEnds bool) int64 {
	switch {
	case j.Deleted || hasJobEnds:
		return 0
	case def.Record.Job.Ephemeral && j.SuccessCount > 0:
		return j.LastSuccessNs
	}
	return def.Record.Job.ExpiresAtNs
}
