package defs

import "github.com/orrery-scheduler/orrery"

// Confinement returns where and as whom a job may run, or nil if nothing restricts that.
func (c *Catalog) Confinement(job *orrery.Job) *orrery.Confinement {
	return c.Scopes().Confine(job)
}

// Scopes returns the scopes that confine jobs.
func (c *Catalog) Scopes() orrery.Scopes { return DefinedScopes(c).Confining() }

// Placement is [orrery.Job.Placement] within the job's scope.
func (c *Catalog) Placement(job *orrery.Job, cfg orrery.ClusterConfig) orrery.Placement {
	p := job.Placement(cfg)
	p.Confinement = c.Confinement(job)
	return p
}
