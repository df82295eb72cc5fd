package httpapi

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

// withLoginWarnings adds to a status how this member's configuration may give roles to the wrong people. Only the
// member that the client has reached adds them, and only for admins of the cluster: they describe a way in.
func (c *call) withLoginWarnings(s api.Status) api.Status {
	if c.who.Forwarded || !c.who.IsAdmin() {
		return s
	}
	s.Warnings = slices.Clip(s.Warnings)
	if l := c.api.Auth.logins.Load(); l != nil && l.provider.Warning() != "" {
		s.Warnings = append(s.Warnings, fmt.Sprintf("member %s: %s", c.api.self, l.provider.Warning()))
	}
	if c.api.Auth.vouching.Identity == "" && c.hasProxyToken() {
		s.Warnings = append(s.Warnings,
			fmt.Sprintf("member %s splits a proxy's %s at commas, so a group named a,b counts as the groups a and b: "+
				"set proxy-identity to %s, or to %s if nobody can give a group such a name",
				c.api.self, headerGroups, IdentityIDToken, IdentityHeaders))
	}
	return s
}

// hasProxyToken reports whether the configuration or the state has a token of the role proxy.
func (c *call) hasProxyToken() bool {
	if slices.ContainsFunc(*c.api.Auth.tokens.Load(), func(t auth.Token) bool { return t.Proxy }) {
		return true
	}
	if !c.api.Auth.scoped.Load() { // people have no roles
		return false
	}
	tokens, _ := c.client().Tokens() // the status reports a failure
	return slices.ContainsFunc(tokens, func(t api.Token) bool { return t.Role == api.RoleProxy })
}
