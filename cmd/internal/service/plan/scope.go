package plan

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// assignScope sets the scope of a job: that of its definition, else that of its list, else that of the existing job,
// else the home of its author. Applying a list never takes a job from another scope.
func assignScope(j *job.Job, current *orrerypb.JobView, list string, author access.Rights) error {
	declared, hasScope := j.Metadata[api.ScopeKey]
	existing := gateway.ScopeOf(current)
	switch {
	case hasScope && list != "" && declared != list:
		return check.Invalidf("the job has scope %q, but the list has scope %q", declared, list)
	case hasScope:
	case existing != "" && list != "" && existing != list:
		return check.Errorf(check.Conflict, "it belongs to scope %q: to move it, write scope: %s in its definition",
			existing, list)
	case existing != "":
		api.SetScope(j, existing, api.HasScopeInMetadata(current.GetRecord().GetJob().GetLabels()))
	case list != "":
		api.SetScope(j, list, true)
	case current == nil:
		home, err := author.Home()
		if home != "" {
			api.SetScope(j, home, false)
		}
		return err
	}
	return nil
}

// assignOwnScope is assignScope for a single job. Until a scope is defined, scopes are labels that a write replaces.
func assignOwnScope(c *gateway.Client, j *job.Job, k gateway.Catalog) error {
	if _, hasScope := j.Metadata[api.ScopeKey]; hasScope || (!k.Scoped && !c.Caller().FromState()) {
		return nil
	}
	current, err := c.LatestJob(j.Name)
	if err != nil && check.CodeOf(err) != check.NotFound {
		return err
	}
	return assignScope(j, current, "", c.Caller().Rights)
}

// assignNamedScope is assignScope for a calendar, or a pause of jobs. list is "" unless it is a defined scope: those
// that are only labels share their calendars. The scope "*" stands for none.
func assignNamedScope(c *gateway.Client, n *api.Named, k gateway.Catalog, list string) (err error) {
	if n.Kind() == api.KindScope || n.Kind() == api.KindResource || len(n.Members) > 0 {
		return nil
	}
	current, everywhere := k.Record(n.Kind(), n.Name()), c.Caller().Rights.May(access.RoleWrite, access.AllScopes)
	switch existing := wire.ScopeOf(current.GetNamed()); {
	case n.Scope == access.AllScopes:
		n.Scope = ""
	case n.Scope != "", everywhere && !k.Scoped && list == "":
	case existing != "" && list != "" && existing != list:
		return check.Errorf(check.Conflict, "it belongs to scope %q: to move it, write scope: %s in its definition",
			existing, list)
	case current != nil && (existing != "" || list == "" || !everywhere):
		n.Scope = existing
	case current != nil: // other scopes may rely on it
		c.Warn("", fmt.Sprintf(
			`%s %s stays for all scopes: write scope: %s in its definition to move it, or scope: "*" to keep it`,
			n.Kind(), n.Name(), list,
		))
	case list != "":
		n.Scope = list
	default:
		n.Scope, err = c.Caller().Rights.Home()
	}
	return err
}

// definedScope returns the name of a scope if the catalog or one of some definitions defines it, or else "".
func definedScope(name string, k gateway.Catalog, all []*definition.Definition) string {
	defines := func(d *definition.Definition) bool { return d.Named.Kind() == api.KindScope && d.Name() == name }
	if name != access.AllScopes && (k.Scope(name) != nil || slices.ContainsFunc(all, defines)) {
		return name
	}
	return ""
}

// scopeWarnings reports, for a job outside the defined scopes, a name that resembles one of theirs, and what their
// users mean for it.
func scopeWarnings(r roster, k gateway.Catalog, j job.Job) (all []string) {
	if !k.Scoped || k.Scope(j.Scope()) != nil {
		return nil
	}
	if near := check.Nearest(j.Scope(), k.ScopeNames()); near != "" && j.Scope() != "" {
		all = append(all, fmt.Sprintf("scope %s is not defined, so it is only a label; did you mean %s?",
			j.Scope(), near))
	}
	members, p := r.alive, placement.Placement{Tags: j.Tags, Scope: j.Scope()}
	if intrusion := k.Intrusion(&j, members); intrusion != "" {
		return append(all, intrusion)
	}
	if j.Elsewhere() || p.Shortfall(members) != "" { // checkInCluster or workerWarnings reports that
		return all
	}
	p.Confinement = k.Confine(&j)
	if p.Shortfall(members) != "" {
		all = append(all,
			"waits: "+p.Shortfall(members)+": give the job a scope, or add another user to the member's run-as")
	}
	return all
}

// checkScope rejects contradictory parameters.
func checkScope(d api.Declaration) error {
	switch {
	case d.Prune && d.Scope != "":
		return check.Invalidf("prune: only deletes jobs without a scope: use prune_scope to delete those of scope %q",
			d.Scope)
	case d.PruneScope && d.Scope == "":
		return check.Invalidf("prune_scope: scope is missing: expected the scope to prune")
	case (d.Prune || d.PruneScope) && d.Jobs == nil:
		return check.Invalidf(
			"jobs: missing: prune would delete all jobs; expected the jobs to keep, or [] to delete all",
		)
	}
	return nil
}
