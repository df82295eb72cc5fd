package auth

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// The state keeps no token of a pipeline. A member signs one with the references of the pipelines that an ID token
// matches, and its roles are theirs as of each request.

// grantProgram adds the role of a token or pipeline to rights, and read in the scopes that list it.
func (s *Scopes) grantProgram(rights access.Rights, scope, name string, role access.Role) {
	rights[scope] = max(rights[scope], role)
	if role < access.RoleRead {
		return
	}
	for _, other := range slices.Concat(s.readers[scope+"/"+name], s.readers[scope+"/*"]) {
		rights[other] = max(rights[other], access.RoleRead)
	}
}

// grantsOfToken returns the roles of a token that is not a login.
func (s *Scopes) grantsOfToken(token *orrerypb.TokenRecord) []*orrerypb.Grant {
	rights := access.Rights{}
	s.grantProgram(rights, token.Scope, token.Name, access.Role(token.Role))
	return asGrants(rights)
}

// grantsOfPipelines returns the roles of the pipelines that still exist. The error is Forbidden if none does.
func (s *Scopes) grantsOfPipelines(references []string) ([]*orrerypb.Grant, error) {
	rights := access.Rights{}
	for _, reference := range references {
		if role, exists := s.pipelines[reference]; exists {
			parts := strings.Split(reference, "/")
			s.grantProgram(rights, parts[0], parts[1], role)
		}
	}
	if len(rights) == 0 {
		return nil, check.Errorf(check.Forbidden, "the pipeline of this token was changed or removed")
	}
	return asGrants(rights), nil
}

func asGrants(rights access.Rights) (all []*orrerypb.Grant) {
	for _, scope := range rights.Where(access.RolePing) {
		all = append(all, &orrerypb.Grant{Scope: scope, Role: uint32(rights[scope])})
	}
	return all
}

// checkIssuers lets only the cluster's admins add an issuer to a scope, since members connect to it.
func checkIssuers(c *apply.Context, next, former *orrerypb.Scope) error {
	err := c.Rights.Check(access.RoleAdmin, access.AllScopes)
	if err == nil {
		return nil
	}
	for _, p := range next.GetPipelines() {
		sameIssuer := func(other *orrerypb.Pipeline) bool { return other.Issuer == p.Issuer }
		if !slices.ContainsFunc(former.GetPipelines(), sameIssuer) {
			return check.Errorf(check.Forbidden,
				"pipelines: members would fetch keys from %s, which is new to this scope: %v", p.Issuer, err)
		}
	}
	return nil
}

// AdmitsPrograms reports whether a scope admits pipelines or workers.
func AdmitsPrograms(scope *orrerypb.Scope) bool {
	return len(scope.GetPipelines())+len(scope.GetReadTokens()) > 0
}
