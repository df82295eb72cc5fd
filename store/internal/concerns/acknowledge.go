package concerns

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// acknowledgementOf returns the acknowledgement of a job, unless another scope gave it.
func acknowledgementOf(j *orrerypb.JobState) *orrerypb.Acknowledgement {
	if j.Acknowledgement.GetScope() != j.Scope {
		return nil
	}
	return j.Acknowledgement
}

// ConcernOf returns a concern about a job that persists, with only what all kinds have.
func ConcernOf(j *orrerypb.JobState, kind attention.Kind, now time.Time) *orrerypb.Concern {
	return &orrerypb.Concern{
		Job:             j.Name,
		Uid:             j.Uid,
		Scope:           j.Scope,
		Kind:            kind,
		AtNs:            now.UnixNano(),
		Culprit:         j.Name,
		Acknowledgement: acknowledgementOf(j),
	}
}
