package defs

import (
	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
)

// Scoped reports whether any scope is defined.
func (c *Catalog) Scoped() bool { return DefinedScopes(c).Scoped() }

// Scope returns the definition of a scope. It returns nil for "", for [orrery.AllScopes], and for a name that jobs use
// as a mere label without a definition. The result is shared and must not be modified.
func (c *Catalog) Scope(name string) *orrery.Scope { return DefinedScopes(c).Scope(name) }

// Scopes returns the defined scopes, in the form that decides where and as whom their jobs may run.
func (c *Catalog) Scopes() orrery.Scopes { return DefinedScopes(c).Confining() }

// DefinedScopes returns the defined scopes, in the form that access control needs. The result is never nil, and must
// not be modified.
func DefinedScopes(c *Catalog) *access.Scopes { return &OrEmpty(c).scopes }

// Confinement returns where and as whom a job may run, or nil if nothing restricts that.
func (c *Catalog) Confinement(job *orrery.Job) *orrery.Confinement {
	return c.Scopes().Confine(job)
}

// Placement returns the rules for choosing a job's members: [orrery.Job.Placement], with the restrictions of the job's
// scope.
func (c *Catalog) Placement(job *orrery.Job, cfg orrery.ClusterConfig) orrery.Placement {
	p := job.Placement(cfg)
	p.Confinement = c.Confinement(job)
	return p
}

// parseScopes sets c.scopes from the latest version of every scope.
func (c *Catalog) parseScopes() {
	var current []*orrerypb.NamedRecord
	for _, ref := range Refs(c, wire.KindScope) {
		current = append(current, Current(c, ref))
	}
	c.scopes = access.ParseScopes(current)
}
