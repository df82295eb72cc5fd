package auth

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

// Scopes is the parsed form of the defined scopes. It is immutable. The zero value has none.
type Scopes struct {
	byName    map[string]*access.Scope
	confining access.Scopes             // the same, for placing jobs
	grants    map[string][]access.Grant // by the entry of a person that gets them
	pipelines map[string]access.Role    // by reference
	readers   map[string][]string       // the scopes that have an entry in read_tokens, by entry
}

// ParseScopes parses the current versions of the scopes, which must be sorted by name.
func ParseScopes(current []*orrerypb.NamedRecord) Scopes {
	s := Scopes{
		byName:    map[string]*access.Scope{},
		grants:    map[string][]access.Grant{},
		pipelines: map[string]access.Role{},
		readers:   map[string][]string{},
	}
	var all []access.Scope
	for _, record := range current {
		scope := wire.ToScope(record.Named)
		scope.ReservesUsers = record.ReservesUsers
		s.byName[scope.Name] = &scope
		all = append(all, scope)
		ambiguous := AmbiguousEntries(record)
		for _, grant := range scope.Grants() {
			s.grants[grant.Group] = append(s.grants[grant.Group], grant)
			if slices.Contains(ambiguous, grant.Group) {
				asGroup := access.GroupPrefix + grant.Group
				s.grants[asGroup] = append(s.grants[asGroup], grant)
			}
		}
		for _, pipeline := range scope.Pipelines {
			s.pipelines[pipeline.Reference(scope.Name)] = pipeline.Role
		}
		for _, entry := range scope.ReadTokens {
			s.readers[entry] = append(s.readers[entry], scope.Name)
		}
	}
	s.confining = access.NewScopes(all)
	return s
}

// Scoped reports whether any scope is defined.
func (s *Scopes) Scoped() bool { return len(s.byName) > 0 }

// Scope returns the definition that confines the jobs of a scope, or nil if the scope is only a label, "" or
// [access.AllScopes]. It is shared and must not be modified.
func (s *Scopes) Scope(name string) *access.Scope { return s.confining.Named(name) }

// Confining returns the scopes that confine jobs.
func (s *Scopes) Confining() access.Scopes { return s.confining }

// ByName returns all definitions, including that of [access.AllScopes]. They are shared and must not be modified.
func (s *Scopes) ByName() map[string]*access.Scope { return s.byName }

// SameConfinement reports whether two definitions of a scope give its jobs the same members, users and secrets.
func SameConfinement(a, b *orrerypb.Scope) bool {
	return maps.Equal(a.GetMembers(), b.GetMembers()) &&
		slices.Equal(a.GetRunAs(), b.GetRunAs()) &&
		slices.Equal(a.GetSecrets(), b.GetSecrets())
}

// PermitScope checks that the author may write or delete a scope. former is nil for a new one. A scope's own admins may
// change neither its confinement nor its quotas.
func PermitScope(c *apply.Context, command *orrerypb.WriteNamed, former *orrerypb.Named) error {
	if c.Author.Way == WayAnonymous {
		return check.Errorf(check.Forbidden, "once a scope is defined, every request needs a token: "+addAdminToken)
	}
	next := command.Named.Team
	sameLimits := former != nil && SameConfinement(former.Team, next) &&
		maps.Equal(former.Team.GetQuotas(), next.GetQuotas())
	var ofCluster error
	if command.Delete || !sameLimits {
		ofCluster = c.Rights.Check(access.RoleAdmin, access.AllScopes)
	}
	ofScope := c.CheckRole(access.RoleAdmin, command.Named.Name, nil)
	return cmp.Or(ofCluster, ofScope, checkIssuers(c, next, former.GetTeam()))
}

const addAdminToken = "add an api-token with the role admin to the configuration, and use that"

// Holdings names the valid tokens and the remote workers that a scope has at a time, for a refusal.
func Holdings(t *kv.Tx, scope string, at int64) (names []string) {
	for _, token := range findTokens(t, func(record string) bool { return peek.Bytes(record, tokenScope) == scope }) {
		if token.ExpiresNs > at {
			names = append(names, "token "+token.Name)
		}
	}
	for _, w := range FindWorkers(t, "") {
		if IsMember(w) && w.Scope == scope {
			names = append(names, "worker "+w.Name)
		}
	}
	return names
}
