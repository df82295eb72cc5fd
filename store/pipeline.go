package store

import (
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The state keeps no token of a pipeline. A member signs one with the references of the pipelines that an ID token
// matches, and its roles are theirs as of each request.

// programs are what the scopes give to tokens and pipelines.
type programs struct {
	pipelines map[string]orrery.Role // by reference
	readers   map[string][]string    // the scopes that have an entry in read_tokens, by entry
}

func programsOf(scopes map[string]*orrery.Scope) programs {
	p := programs{map[string]orrery.Role{}, map[string][]string{}}
	for _, name := range slices.Sorted(maps.Keys(scopes)) {
		for _, pipeline := range scopes[name].Pipelines {
			p.pipelines[pipeline.Reference(name)] = pipeline.Role
		}
		for _, entry := range scopes[name].ReadTokens {
			p.readers[entry] = append(p.readers[entry], name)
		}
	}
	return p
}

// grant adds the role of a token or pipeline to rights, and read in the scopes that list it.
func (p programs) grant(rights orrery.Rights, scope, name string, role orrery.Role) {
	if rights[scope] = max(rights[scope], role); role < orrery.RoleRead {
		return
	}
	for _, other := range slices.Concat(p.readers[scope+"/"+name], p.readers[scope+"/*"]) {
		rights[other] = max(rights[other], orrery.RoleRead)
	}
}

// grantsOfToken returns the roles of a token that is no login.
func (c *Catalog) grantsOfToken(token *orrerypb.TokenRecord) []*orrerypb.Grant {
	rights := orrery.Rights{}
	c.orEmpty().programs.grant(rights, token.Scope, token.Name, orrery.Role(token.Role))
	return asGrants(rights)
}

// grantsOfPipelines returns the roles of the pipelines that still exist. The error is Forbidden if none does.
func (c *Catalog) grantsOfPipelines(references []string) ([]*orrerypb.Grant, error) {
	p, rights := c.orEmpty().programs, orrery.Rights{}
	for _, reference := range references {
		if role, exists := p.pipelines[reference]; exists {
			parts := strings.Split(reference, "/")
			p.grant(rights, parts[0], parts[1], role)
		}
	}
	if len(rights) == 0 {
		return nil, orrery.Errorf(orrery.Forbidden, "the pipeline of this token was changed or removed")
	}
	return asGrants(rights), nil
}

func asGrants(rights orrery.Rights) (all []*orrerypb.Grant) {
	for _, scope := range rights.Where(orrery.RolePing) {
		all = append(all, &orrerypb.Grant{Scope: scope, Role: uint32(rights[scope])})
	}
	return all
}

// homesOf returns the scopes to which a token or the token of pipelines belongs, or nil for other authors.
func homesOf(t *tx, author *orrerypb.Author) (scopes []string) {
	if scope := loadToken(t, author.GetToken()).GetScope(); scope != "" {
		return []string{scope}
	}
	for _, reference := range author.GetPipelines() {
		scopes = append(scopes, strings.Split(reference, "/")[0])
	}
	return scopes
}

// checkIssuers lets only the cluster's admins add an issuer to a scope, since members connect to it.
func (c *transaction) checkIssuers(next, former *orrerypb.Scope) error {
	for _, p := range next.GetPipelines() {
		known := slices.ContainsFunc(former.GetPipelines(), func(other *orrerypb.Pipeline) bool { return other.Issuer == p.Issuer })
		if err := c.Rights.Check(orrery.RoleAdmin, orrery.AllScopes); !known && err != nil && c.Has(feature.Pipelines) {
			return orrery.Errorf(orrery.Forbidden, "pipelines: members would fetch keys from %s, which is new to this scope: %v", p.Issuer, err)
		}
	}
	return nil
}

// admitsPrograms reports whether a scope has keys that a server before feature.Pipelines would ignore.
func admitsPrograms(scope *orrerypb.Scope) bool {
	return len(scope.GetPipelines())+len(scope.GetReadTokens()) > 0
}
