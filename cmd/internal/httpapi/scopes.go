package httpapi

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// scopeOf returns the scope of an existing job.
func scopeOf(v *orrerypb.JobView) string { return v.GetRecord().GetJob().GetMetadata()[api.ScopeKey] }

// assignScope sets the scope of a job: that of its definition, else that of its list, else that of the existing job,
// else the home of its author. Applying a list never takes a job from another scope.
func assignScope(job *orrery.Job, current *orrerypb.JobView, list string, author orrery.Rights) error {
	declared, hasScope := job.Metadata[api.ScopeKey]
	existing := scopeOf(current)
	switch {
	case hasScope && list != "" && declared != list:
		return orrery.Invalidf("the job has scope %q, but the list has scope %q", declared, list)
	case hasScope:
	case existing != "" && list != "" && existing != list:
		return orrery.Errorf(orrery.Conflict, "it belongs to scope %q: to move it, write scope: %s in its definition", existing, list)
	case existing != "":
		api.SetScope(job, existing, api.HasScopeInMetadata(current.GetRecord().GetJob().GetLabels()))
	case list != "":
		api.SetScope(job, list, true)
	case current == nil:
		home, err := author.Home()
		if home != "" {
			api.SetScope(job, home, false)
		}
		return err
	}
	return nil
}

// assignScope is [assignScope] for a single job. Until a scope is defined, scopes are labels that a write replaces.
func (c *call) assignScope(job *orrery.Job, k catalog) error {
	if _, hasScope := job.Metadata[api.ScopeKey]; hasScope || !k.status.GetScoped() && !c.who.fromState() {
		return nil
	}
	current, err := c.latestJob(job.Name)
	if err != nil && orrery.CodeOf(err) != orrery.NotFound {
		return err
	}
	return assignScope(job, current, "", c.who.rights)
}

// assignNamedScope gives a calendar, or a pause of jobs, the scope that it lacks, unless its author may write in the
// whole cluster: that of the existing one, or else the author's home.
func (c *call) assignNamedScope(n *api.Named, k catalog) (err error) {
	if n.Scope != "" || n.Kind() == api.KindResource || len(n.Members) > 0 || c.who.rights.May(orrery.RoleWrite, orrery.AllScopes) {
		return nil
	}
	if current := k.records[namedKey{n.Kind(), n.Name()}]; current != nil {
		n.Scope = wire.ScopeOf(current.GetNamed())
	} else {
		n.Scope, err = c.who.rights.Home()
	}
	return err
}

// checkScope rejects contradictory parameters. Pruning a scope has its own parameter because older servers,
// which ignore scopes, would apply prune to all jobs.
func checkScope(d api.Declaration) error {
	switch {
	case d.Prune && d.Scope != "":
		return orrery.Invalidf("prune: only deletes jobs without a scope: use prune_scope to delete those of scope %q", d.Scope)
	case d.PruneScope && d.Scope == "":
		return orrery.Invalidf("prune_scope: scope is missing: expected the scope to prune")
	case (d.Prune || d.PruneScope) && d.Jobs == nil:
		return orrery.Invalidf("jobs: missing: prune would delete all jobs; expected the jobs to keep, or [] to delete all")
	}
	return nil
}

// shownTo returns the catalog without the definitions that a reader may not see. Pauses without a scope stay in
// force, since they may hold the reader's jobs.
func (k catalog) shownTo(r reader) catalog {
	if k.rights, k.whole = r.rights, k.cfg; r.rights.May(orrery.RoleRead, orrery.AllScopes) {
		return k
	}
	k.records, k.unreadable = maps.Clone(k.records), maps.Clone(k.unreadable)
	var calendars []string
	for key, record := range k.records {
		if store.Shows(r.rights, record.GetNamed()) {
			continue
		}
		switch delete(k.records, key); key.kind {
		case api.KindCalendar:
			calendars = append(calendars, key.name)
		case api.KindPause:
			delete(k.unreadable, key.name)
		}
	}
	if calendars != nil {
		k.cfg.Calendars = k.cfg.Calendars.Without(calendars...)
	}
	k.pauses = slices.DeleteFunc(slices.Clone(k.pauses), func(p *orrery.PausePlan) bool { return p.Scope != "" && !k.showsPause(p) })
	return k
}

func (k catalog) showsPause(p *orrery.PausePlan) bool {
	return k.records[namedKey{api.KindPause, p.Name}] != nil
}

// shownPauses returns the pauses that the reader may see.
func (k catalog) shownPauses() orrery.Pauses {
	return slices.DeleteFunc(slices.Clone(k.pauses), func(p *orrery.PausePlan) bool { return !k.showsPause(p) })
}

// redact hides the addresses and keys of a scope's receivers from all but its admins. References to secrets stay.
func (k catalog) redact(named *orrerypb.Named) *orrerypb.Named {
	if len(named.GetTeam().GetNotify()) == 0 || k.rights.May(orrery.RoleAdmin, named.GetName()) {
		return named
	}
	named = proto.CloneOf(named)
	for i, line := range named.Team.Notify {
		fields := strings.Fields(line)
		for n, field := range fields {
			if n > 0 && !strings.HasPrefix(field, "secret://") {
				fields[n] = orrery.Redacted
			}
		}
		named.Team.Notify[i] = strings.Join(fields, " ")
	}
	return named
}

// scope returns the definition that confines the jobs of a scope, or nil.
func (k catalog) scope(name string) *orrery.Scope {
	if record := k.records[namedKey{api.KindScope, name}]; record != nil && name != orrery.AllScopes {
		return new(wire.ToScope(record.GetNamed()))
	}
	return nil
}

// scopeNames returns the names of the defined scopes, sorted, without [orrery.AllScopes].
func (k catalog) scopeNames() (names []string) {
	for key := range k.records {
		if key.kind == api.KindScope && key.name != orrery.AllScopes {
			names = append(names, key.name)
		}
	}
	slices.Sort(names)
	return names
}

// checkJob is what the state checks of a job in its scope, except for its secrets.
func (k catalog) checkJob(job orrery.Job) error {
	if scope := k.scope(job.Scope()); scope != nil {
		return scope.CheckJob(job)
	}
	return nil
}

// addRoles adds the caller's roles and the scopes that it can choose from.
func (c *call) addRoles(s *api.Session) {
	highest := orrery.RoleNone
	s.Roles, s.Scopes = []api.Grant{}, []string{}
	for _, scope := range c.who.rights.Where(orrery.RolePing) {
		grant := api.Grant{Scope: scope, Role: c.who.rights[scope].String()}
		if i := slices.IndexFunc(c.who.grants, func(g *orrerypb.Grant) bool { return g.GetScope() == scope }); i >= 0 {
			grant.Group = c.who.grants[i].GetGroup()
		}
		s.Roles, highest = append(s.Roles, grant), max(highest, c.who.rights[scope])
	}
	s.Scope = highest.String()
	if c.api.opts.Out == nil && (c.api.scoped.Load() || c.who.fromState()) {
		k, _ := c.api.catalog(c.r.Context()) // without the state there is nothing to choose
		s.Scopes = append(s.Scopes, k.scopeNames()...)
	}
}

// tokenNotice is how long before its end a status names a token.
const tokenNotice = 14 * 24 * time.Hour

// addScopes warns of scopes that do not keep their teams apart, and of tokens that are about to expire.
func (a *API) addScopes(c *call, s *api.Status) error {
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	var older, open, shared, ending []string
	reports := a.backend.Standing().Reports
	for _, m := range a.candidates() {
		if reports[m.Member].NoParams && len(k.scopeNames()) > 0 {
			older = append(older, fmt.Sprintf("member %s has a release without scopes, so it takes none of their jobs, and may show them to its callers: upgrade it", m.Member))
		}
	}
	users := map[string]*orrery.Scope{}
	for _, name := range k.scopeNames() {
		scope := k.scope(name)
		if scope.AllowsAnyUser() {
			open = append(open, fmt.Sprintf("scope %s has run_as: any, so its jobs may run as the agent and take over the cluster: name its users", name))
			continue
		}
		for _, entry := range scope.RunAs {
			user, _, _ := strings.Cut(entry, ":")
			if first := cmp.Or(users[user], scope); first != scope && mayShareMembers(first, scope) {
				shared = append(shared, fmt.Sprintf("scopes %s and %s both run as %s, so their jobs can read each other's secrets: give each its own user", first.Name, name, user))
			}
			users[user] = cmp.Or(users[user], scope)
		}
	}
	if len(c.who.rights.Where(orrery.RoleAdmin)) > 0 && store.KnowsScopes(k.status.GetVersion()) {
		tokens, _ := a.tokensOf(c.r.Context()) // the other parts report a failure
		for _, t := range tokens {
			if left := time.Until(t.ExpiresAt); t.Scope != "" && 0 < left && left < min(tokenNotice, t.ExpiresAt.Sub(t.CreatedAt)/2) {
				ending = append(ending, fmt.Sprintf("token %s of scope %s expires on %s: create its successor", t.Name, t.Scope, t.ExpiresAt.Format(time.DateOnly)))
			}
		}
	}
	for _, all := range [][]string{older, open, shared, ending} {
		s.Warnings = append(s.Warnings, all[:min(len(all), maxStatusItems)]...)
	}
	return nil
}

// mayShareMembers reports whether a member can have the tags of two scopes.
func mayShareMembers(a, b *orrery.Scope) bool {
	return a.CheckJob(orrery.Job{Tags: b.Members}) == nil
}
