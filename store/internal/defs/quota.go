package defs

import "github.com/orrery-scheduler/orrery"

// LimitsRuns reports whether a scope has a quota of runs.
func LimitsRuns(c *Catalog, scope string) bool {
	_, ok := c.Scope(scope).Quota(orrery.QuotaRuns)
	return ok
}
