package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
)

// Confinement returns where and as whom a job may run, or nil if nothing restricts that.
func (c *Catalog) Confinement(job *orrery.Job) *orrery.Confinement {
	return c.Scopes().Confine(job)
}

// Scopes returns the scopes that confine jobs.
func (c *Catalog) Scopes() orrery.Scopes { return c.definedScopes().Confining() }

// Placement is [orrery.Job.Placement] within the job's scope.
func (c *Catalog) Placement(job *orrery.Job, cfg orrery.ClusterConfig) orrery.Placement {
	p := job.Placement(cfg)
	p.Confinement = c.Confinement(job)
	return p
}

// migrateUsers notes that a cluster comes from an earlier release. Its jobs without a scope may depend on running as a
// scope's user, so they continue to, and the status warns of it.
func (c *transaction) migrateUsers(former uint32) {
	if former > feature.Basics.Version() &&
		!feature.Has(former, feature.ReservedUsers) &&
		c.Has(feature.ReservedUsers) {
		c.Meta.SharesUsers = true
	}
}
