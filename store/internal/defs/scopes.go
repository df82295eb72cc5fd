package defs

import (
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
)

// Scoped reports whether any scope is defined.
func (c *Catalog) Scoped() bool { return DefinedScopes(c).Scoped() }

// Scope returns the definition of a scope. It returns nil for "", for [access.AllScopes], and for a name that jobs use
// as a mere label without a definition. The result is shared and must not be modified.
func (c *Catalog) Scope(name string) *access.Scope { return DefinedScopes(c).Scope(name) }

// Scopes returns the defined scopes, in the form that decides where and as whom their jobs may run.
func (c *Catalog) Scopes() access.Scopes { return DefinedScopes(c).Confining() }

// DefinedScopes returns the defined scopes, in the form that access control needs. The result is never nil, and must
// not be modified.
func DefinedScopes(c *Catalog) *auth.Scopes { return &OrEmpty(c).scopes }

// Confinement returns where and as whom a job may run, or nil if nothing restricts that.
func (c *Catalog) Confinement(j *job.Job) *placement.Confinement {
	return c.Scopes().Confine(j)
}

// Placement returns the rules for choosing a job's members: [job.Job.Placement], with the restrictions of the job's
// scope.
func (c *Catalog) Placement(j *job.Job, cfg job.ClusterConfig) placement.Placement {
	p := j.Placement(cfg)
	p.Confinement = c.Confinement(j)
	return p
}

// parseScopes sets c.scopes from the latest version of every scope.
func (c *Catalog) parseScopes() {
	var current []*orrerypb.NamedRecord
	for _, ref := range Refs(c, wire.KindScope) {
		current = append(current, Current(c, ref))
	}
	c.scopes = auth.ParseScopes(current)
}
