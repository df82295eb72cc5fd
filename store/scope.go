package store

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func (c *Catalog) parseScopes() {
	c.scopes, c.grants = map[string]*orrery.Scope{}, map[string][]orrery.Grant{}
	for _, ref := range c.refs(wire.KindScope) {
		scope := wire.ToScope(c.current(ref).Named)
		c.scopes[scope.Name] = &scope
		for _, grant := range scope.Grants() {
			c.grants[grant.Group] = append(c.grants[grant.Group], grant)
		}
	}
}

// Scope returns the definition that confines the jobs of a scope, or nil if the scope is only a label, "" or
// [orrery.AllScopes]. It is shared and must not be modified.
func (c *Catalog) Scope(name string) *orrery.Scope {
	if name == orrery.AllScopes {
		return nil
	}
	return c.orEmpty().scopes[name]
}

// Scoped reports whether any scope is defined.
func (c *Catalog) Scoped() bool { return len(c.orEmpty().scopes) > 0 }

// grantsOf returns the highest role in each scope of a person who is in the given groups, by scope.
func (c *Catalog) grantsOf(groups []string) (all []*orrerypb.Grant) {
	best := map[string]orrery.Grant{}
	for _, group := range append(slices.Clone(groups), orrery.Everyone) {
		for _, grant := range c.orEmpty().grants[orrery.FoldGroup(group)] {
			if grant.Role > best[grant.Scope].Role {
				best[grant.Scope] = grant
			}
		}
	}
	for _, scope := range slices.Sorted(maps.Keys(best)) {
		all = append(all, &orrerypb.Grant{Scope: scope, Role: uint32(best[scope].Role), Group: best[scope].Group})
	}
	return all
}

// migrateScopes copies the scopes of jobs from their definitions into their states.
func (c *transaction) migrateScopes() {
	c.flush()
	for _, uid := range allIDs(c.t, jobSpace) {
		if scope, _ := peekEntry((&lazyJob{q: query{s: c.s, t: c.t}, uid: uid}).job(), jobMetadata, orrery.ScopeKey); scope != "" {
			c.job(uid).Scope = scope
			c.saveJob(c.job(uid))
		}
	}
}
