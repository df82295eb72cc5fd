package status

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// addScopes reports scopes that cannot work. It warns of scopes that do not keep their teams apart, and of tokens that
// are about to expire.
func (r *Reporter) addScopes(c *gateway.Client, s *api.Status) error {
	k, err := c.Catalog()
	if err != nil {
		return err
	}
	var open, shared, ending []string
	users, members := map[string]*access.Scope{}, c.Candidates()
	for _, name := range k.ScopeNames() {
		scope := k.Scope(name)
		for _, defect := range explain.Defects(c, scope, members) {
			about := subject{name: strings.TrimSuffix(name+":"+defect.Secret, ":"), scope: name}
			unworkableScope.report(s, about, "%s", defect.Text)
		}
		if scope.AllowsAnyUser() {
			open = append(open, fmt.Sprintf(
				"scope %s has run_as: any, so its jobs may run as the agent and take over the cluster: name its users",
				name,
			))
			continue
		}
		if scope.RunsAsRoot() {
			open = append(open, fmt.Sprintf("scope %s has root in run_as, so on a member that allows root, "+
				"its jobs could take over the cluster: name another user", name))
		}
		for _, entry := range scope.RunAs {
			user, _, _ := strings.Cut(entry, ":")
			if first := cmp.Or(users[user], scope); first != scope && mayShareMembers(first, scope) {
				shared = append(shared, fmt.Sprintf("scopes %s and %s both run as %s, so their jobs can read each "+
					"other's secrets: give each its own user",
					first.Name, name, user))
			}
			users[user] = cmp.Or(users[user], scope)
		}
	}
	if len(c.Caller().Rights.Where(access.RoleAdmin)) > 0 {
		tokens, _ := c.Tokens() // the other parts report a failure
		ending = endingTokens(tokens, time.Now())
	}
	for _, all := range [][]string{open, k.PipelineWarnings(), shared, ambiguousRoles(c, k), ending} {
		s.Warnings = append(s.Warnings, first(all)...)
	}
	return nil
}

// mayShareMembers reports whether a member can have the tags of two scopes.
func mayShareMembers(a, b *access.Scope) bool {
	return a.CheckJob(job.Job{Tags: b.Members}) == nil
}

// ambiguousRoles warns the admins of a scope of entries from an earlier release that a group can pass for.
func ambiguousRoles(c *gateway.Client, k gateway.Catalog) (warnings []string) {
	for _, name := range append([]string{access.AllScopes}, k.ScopeNames()...) {
		if warning := ambiguousRole(name, k.Record(api.KindScope, name)); warning != "" && c.Caller().Rights.May(access.RoleAdmin, name) {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// ambiguousRole returns the warning about the first such entry of a scope, or "".
func ambiguousRole(name string, scope *orrerypb.NamedRecord) string {
	entries := store.AmbiguousEntries(scope)
	if len(entries) == 0 {
		return ""
	}
	return fmt.Sprintf("scope %s gives a role to %[2]s, and so also to any group of that name: write user:%[2]s or group:%[2]s",
		name, entries[0])
}
