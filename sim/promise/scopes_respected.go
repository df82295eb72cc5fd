package promise

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
)

// scopesRespected checks that no attempt is placed on a member that its scope forbids, and that no process runs there,
// or as another user than the scope's. In a new cluster, no other job runs as a scope's user. It has its own reading of
// a scope.
func scopesRespected(t *checker) {
	t.checkDisclosures()
	l := t.ledger()
	confined := len(l.catalogs[len(l.catalogs)-1].scopes) > 0 || len(t.trusted()) < len(t.Members)
	for _, x := range l.executions {
		if x.version == nil || (!confined && x.version.def.Scope() == "") || x.elsewhere() || !t.covers(x.job.name) {
			continue
		}
		for _, a := range slices.Concat(x.attempts, x.withdrawn) {
			t.checks++
			if why := l.catalogAt(a.assigned).forbids(cmp.Or(a.version, x.version), t.member(a.member)); why != "" {
				t.violation(a.assigned.at, "attempt %v of %s was placed on %s at %s, which %s",
					a.id, x.job.name, a.member, moment(a.assigned.at), why)
			}
		}
		for _, p := range l.processes[x.id] {
			t.checks++
			if why := t.processFault(x.version, p); why != "" {
				t.violation(p.Started, "attempt %v of %s ran on %s at %s, which %s",
					p.Attempt, x.job.name, p.Member, moment(p.Started), why)
			}
		}
	}
}

// processFault says why a process was outside its scope, or returns "". An order that was under way when the scope
// changed may still arrive while the member's lease lasts.
func (t *checker) processFault(v *version, p *Process) (why string) {
	for _, c := range slices.Backward(t.ledger().catalogs) {
		if c.at > p.Started {
			continue
		}
		fault := c.forbids(v, t.member(p.Member))
		if user := c.userOf(v); fault == "" && user != "" && user != p.User {
			fault = "ran it as " + cmp.Or(p.User, "the agent's user") + " instead of " + user
		}
		if owner := c.ownerOf(v, t.member(p.Member), p.User); fault == "" && owner != "" {
			fault = "ran it as " + p.User + ", a user of the scope " + owner
		}
		if fault == "" {
			return ""
		}
		why = cmp.Or(why, fault)
		if c.at < p.Started-t.Config.WithDefaults().LostAfter {
			break
		}
	}
	return why
}

// forbids says why a job or its scope does not admit a member, or returns "".
func (c *catalog) forbids(v *version, m Member) string {
	if !c.names(v, m) {
		return "is a remote worker that it does not name"
	}
	scope := c.scopes[v.def.Scope()]
	for key, value := range scope.Members {
		if m.Tags[key] != value {
			return "is not a member of the scope " + scope.Name
		}
	}
	if user := c.userOf(v); user != "" && !slices.Contains(strings.Split(m.RunAs, ","), user) {
		return "lacks the user " + user
	}
	users := strings.Split(m.RunAs, ",")
	if su := v.def.ExecutorConfig["su"]; su != "" && slices.Contains(users, su) {
		users = []string{su}
	}
	if !slices.ContainsFunc(users, func(user string) bool { return c.ownerOf(v, m, user) == "" }) {
		return "has only users of scopes for it"
	}
	return ""
}

// ownerOf returns the scope that reserves a user of a member against a job, or "".
func (c *catalog) ownerOf(v *version, m Member, user string) string {
	if _, defined := c.scopes[v.def.Scope()]; defined {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(c.scopes)) {
		scope, isMember := c.scopes[name], true
		for key, value := range scope.Members {
			isMember = isMember && m.Tags[key] == value
		}
		if scope.ReservesUsers && isMember && slices.Contains(scope.RunAs, user) {
			return name
		}
	}
	return ""
}

// userOf returns the user that a job must run as, or "".
func (c *catalog) userOf(v *version) string {
	users := c.scopes[v.def.Scope()].RunAs
	switch su := v.def.ExecutorConfig["su"]; {
	case len(users) == 0 || users[0] == access.AnyUser:
		return ""
	case slices.Contains(users, su):
		return su
	}
	return users[0]
}
