package store

import "github.com/orrery-scheduler/orrery"

// Confinement returns where and as whom a job may run, or nil if its scope is not defined.
func (c *Catalog) Confinement(job *orrery.Job) *orrery.Confinement {
	if c == nil {
		return nil
	}
	return c.Scope(job.Scope()).Confine(job)
}

// Placement is [orrery.Job.Placement] within the job's scope.
func (c *Catalog) Placement(job *orrery.Job, cfg orrery.ClusterConfig) orrery.Placement {
	p := job.Placement(cfg)
	p.Confinement = c.Confinement(job)
	return p
}
