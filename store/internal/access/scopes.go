package access

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

// Scopes is the parsed form of the defined scopes. It is immutable. The zero value has none.
type Scopes struct {
	byName    map[string]*orrery.Scope
	confining orrery.Scopes             // the same, for placing jobs
	grants    map[string][]orrery.Grant // by the entry of a person that gets them
	pipelines map[string]orrery.Role    // by reference
	readers   map[string][]string       // the scopes that have an entry in read_tokens, by entry
}

// ParseScopes parses the current versions of the scopes, which must be sorted by name.
func ParseScopes(current []*orrerypb.NamedRecord) Scopes {
	s := Scopes{
		byName:    map[string]*orrery.Scope{},
		grants:    map[string][]orrery.Grant{},
		pipelines: map[string]orrery.Role{},
		readers:   map[string][]string{},
	}
	var all []orrery.Scope
	for _, record := range current {
		scope := wire.ToScope(record.Named)
		scope.ReservesUsers = record.ReservesUsers
		s.byName[scope.Name] = &scope
		all = append(all, scope)
		ambiguous := AmbiguousEntries(record)
		for _, grant := range scope.Grants() {
			s.grants[grant.Group] = append(s.grants[grant.Group], grant)
			if slices.Contains(ambiguous, grant.Group) {
				asGroup := orrery.GroupPrefix + grant.Group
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
	s.confining = orrery.NewScopes(all)
	return s
}

// Scoped reports whether any scope is defined.
func (s *Scopes) Scoped() bool { return len(s.byName) > 0 }

// Scope returns the definition that confines the jobs of a scope, or nil if the scope is only a label, "" or
// [orrery.AllScopes]. It is shared and must not be modified.
func (s *Scopes) Scope(name string) *orrery.Scope { return s.confining.Named(name) }

// Confining returns the scopes that confine jobs.
func (s *Scopes) Confining() orrery.Scopes { return s.confining }

// ByName returns all definitions, including that of [orrery.AllScopes]. They are shared and must not be modified.
func (s *Scopes) ByName() map[string]*orrery.Scope { return s.byName }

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
		return orrery.Errorf(orrery.Forbidden, "once a scope is defined, every request needs a token: "+addAdminToken)
	}
	next := command.Named.Team
	sameLimits := former != nil && SameConfinement(former.Team, next) &&
		maps.Equal(former.Team.GetQuotas(), next.GetQuotas())
	var ofCluster error
	if command.Delete || !sameLimits {
		ofCluster = c.Rights.Check(orrery.RoleAdmin, orrery.AllScopes)
	}
	ofScope := c.CheckRole(orrery.RoleAdmin, command.Named.Name, nil)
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
