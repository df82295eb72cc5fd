package defs

import (
	"maps"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Capacity returns the capacity of one of the cluster's resources. For any other name ok is false:
// that is a resource of members.
func (c *Catalog) Capacity(name string) (n int64, ok bool) {
	if scope, isQuota := orrery.ScopeOfRuns(name); isQuota {
		return c.Scope(scope).Quota(orrery.QuotaRuns)
	}
	record := Current(c, RefOf(wire.KindResource, name))
	return record.GetNamed().GetCapacity(), record != nil
}

// Uses returns what a run of a job uses: what the job names, and its scope's quota of runs. The map must
// not be modified.
func (c *Catalog) Uses(job *orrery.Job) map[string]int64 {
	if !LimitsRuns(c, job.Scope()) {
		return job.Uses
	}
	return withQuota(job.Uses, job.Scope())
}

// UsesOf is [Catalog.Uses] for an open execution. It needs no catalog, so that indices depend on single records.
func UsesOf(x *orrerypb.ExecutionRecord, def *Definition) map[string]int64 {
	if !x.UnderQuota {
		return def.Job.Uses
	}
	return withQuota(def.Job.Uses, x.Scope)
}

func withQuota(uses map[string]int64, scope string) map[string]int64 {
	all := map[string]int64{orrery.RunsResource(scope): 1}
	maps.Copy(all, uses)
	return all
}
