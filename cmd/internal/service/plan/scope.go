package plan

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// assignScope sets the scope of a job: that of its definition, else that of its list, else that of the existing job,
// else the home of its author. Applying a list never takes a job from another scope.
func assignScope(job *orrery.Job, current *orrerypb.JobView, list string, author orrery.Rights) error {
	declared, hasScope := job.Metadata[api.ScopeKey]
	existing := gateway.ScopeOf(current)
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

// assignOwnScope is assignScope for a single job. Until a scope is defined, scopes are labels that a write replaces.
func assignOwnScope(c *gateway.Client, job *orrery.Job, k gateway.Catalog) error {
	if _, hasScope := job.Metadata[api.ScopeKey]; hasScope || !k.Scoped && !c.Caller().FromState() {
		return nil
	}
	current, err := c.LatestJob(job.Name)
	if err != nil && orrery.CodeOf(err) != orrery.NotFound {
		return err
	}
	return assignScope(job, current, "", c.Caller().Rights)
}

// assignNamedScope gives a calendar, or a pause of jobs, the scope that it lacks, unless its author may write in the
// whole cluster: that of the existing one, or else the author's home.
func assignNamedScope(c *gateway.Client, n *api.Named, k gateway.Catalog) (err error) {
	if n.Scope != "" || n.Kind() == api.KindResource || len(n.Members) > 0 || c.Caller().Rights.May(orrery.RoleWrite, orrery.AllScopes) {
		return nil
	}
	if current := k.Record(n.Kind(), n.Name()); current != nil {
		n.Scope = wire.ScopeOf(current.GetNamed())
	} else {
		n.Scope, err = c.Caller().Rights.Home()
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
