package defs

import (
	"maps"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Capacity returns the capacity of a cluster-wide resource, or of the resource that stands for a scope's quota of runs.
// ok is false for any other name, which then denotes a resource that individual members provide.
func (c *Catalog) Capacity(name string) (n int64, ok bool) {
	if scope, isQuota := access.ScopeOfRuns(name); isQuota {
		return c.Scope(scope).Quota(access.QuotaRuns)
	}
	record := Current(c, RefOf(wire.KindResource, name))
	return record.GetNamed().GetCapacity(), record != nil
}

// Uses returns the amount of each resource that a run of a job needs. If the job's scope has a quota of runs, the
// result includes one unit of the resource that stands for that quota. The map must not be modified.
func (c *Catalog) Uses(j *job.Job) map[string]int64 {
	if !LimitsRuns(c, j.Scope()) {
		return j.Uses
	}
	return withQuota(j.Uses, j.Scope())
}

// UsesOf is like [Catalog.Uses], for an open execution and its version of the job. Whether a quota applies is read from
// the execution instead of the catalog, so that a change of the catalog cannot silently change the execution's index
// keys.
func UsesOf(x *orrerypb.ExecutionRecord, def *Definition) map[string]int64 {
	if !x.UnderQuota {
		return def.Job.Uses
	}
	return withQuota(def.Job.Uses, x.Scope)
}

// LimitsRuns reports whether a scope has a quota that limits how many of its executions run at once.
func LimitsRuns(c *Catalog, scope string) bool {
	_, ok := c.Scope(scope).Quota(access.QuotaRuns)
	return ok
}

// withQuota returns a copy of uses with one unit of the scope's quota of runs added.
func withQuota(uses map[string]int64, scope string) map[string]int64 {
	all := map[string]int64{access.RunsResource(scope): 1}
	maps.Copy(all, uses)
	return all
}
