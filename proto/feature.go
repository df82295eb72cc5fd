package proto

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// OfferedFeatures returns what the sender of a heartbeat can run. Members up to 1.1.0 do not say, so their release is
// inferred from what they do send.
func OfferedFeatures(h *orrerypb.Heartbeat) placement.Features {
	switch {
	case h.GetFeatures() != 0:
		return placement.Features(h.GetFeatures())
	case h.GetKnowsParams() && h.GetKnowsItems():
		return placement.FeaturesOf(placement.Release110)
	case h.GetKnowsParams():
		return placement.FeaturesOf(placement.Release100)
	case h.GetBoot() != "", slices.Contains(h.GetExecutors(), option.ExecutorGRPC): // not every system has a boot id
		return placement.FeaturesOf(placement.Release48d6b2b)
	}
	return placement.FeaturesOf(placement.Release1879a41)
}

// ParentFeatures returns what an execution of a job needs of its members to take what its parents have handed on. x may
// be nil.
func ParentFeatures(x *orrerypb.ExecutionRecord, j *job.Job) placement.Features {
	sealed := slices.ContainsFunc(x.GetParents(), func(p *orrerypb.Parent) bool {
		return len(p.GetSealed().GetSealed()) > 0
	})
	if sealed && j.TakesParams() {
		return placement.SecretResults
	}
	return 0
}
