package access

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Role is what someone may do in a scope. Each role includes those before it.
type Role uint8

const (
	RoleNone  Role = iota
	RolePing       // report the runs of jobs elsewhere; only for tokens
	RoleRead       // see jobs, executions, output, calendars and pauses
	RoleRun        // run and cancel jobs
	RoleWrite      // change them, and secrets
	RoleAdmin      // change roles, receivers and tokens, and see the audit log
)

var roleNames = []string{"none", "ping", "read", "run", "write", "admin"}

func (r Role) String() string { return roleNames[min(r, RoleAdmin)] }

// ParseRole is the inverse of String, except for RoleNone. The error has code Invalid.
func ParseRole(text string) (Role, error) {
	if i := slices.Index(roleNames, text); i > 0 {
		return Role(i), nil
	}
	return RoleNone, check.Invalidf("role %s: expected %s", check.Quote(text), check.OrList(roleNames[1:]))
}

// AllScopes is the name of the cluster as a scope. A role in it applies to every scope, to whatever has
// none, and to the cluster itself.
const AllScopes = "*"

// Rights are the roles of a caller, by scope. nil allows nothing.
type Rights map[string]Role

// May reports whether the caller has a role in a scope. What has no scope, "", needs the role in AllScopes.
func (r Rights) May(role Role, scope string) bool { return r[AllScopes] >= role || r[scope] >= role }

// Check returns nil if May allows it, or else an Error with code Forbidden that names the role and the scope.
func (r Rights) Check(role Role, scope string) error {
	switch {
	case r.May(role, scope):
		return nil
	case scope == "" || scope == AllScopes:
		return check.Errorf(check.Forbidden, "this needs the role %s in the whole cluster (scope *)", role)
	}
	return check.Errorf(check.Forbidden, "this needs the role %s in scope %s", role, check.Quote(scope))
}

// Where returns the scopes in which the caller was given at least a role, sorted.
func (r Rights) Where(role Role) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r)), func(scope string) bool { return r[scope] < role })
}

// Narrow returns the rights without lower roles than the given one, and without other scopes. "" and
// AllScopes keep all scopes.
func (r Rights) Narrow(role Role, scope string) Rights {
	left := maps.Clone(r)
	if scope != "" && scope != AllScopes {
		left = Rights{scope: max(r[AllScopes], r[scope])}
	}
	maps.DeleteFunc(left, func(_ string, has Role) bool { return has < role })
	return left
}

// Home returns the scope of something new that names none: "" if the caller may write in the whole cluster,
// else the only scope in which it may. For a caller who may write nowhere, reading counts. The error has
// code Invalid, and lists the scopes if there are several.
func (r Rights) Home() (string, error) {
	scopes := r.Where(RoleWrite)
	if len(scopes) == 0 {
		scopes = r.Where(RoleRead)
	}
	switch {
	case len(scopes) == 0 || slices.Contains(scopes, AllScopes):
		return "", nil
	case len(scopes) > 1:
		return "", check.Invalidf("scope: missing: expected %s", check.OrList(scopes))
	}
	return scopes[0], nil
}
