package edits

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// permitPut checks the author's role in a job's current scope and in its new scope. The author must also
// be able to read the jobs that it begins to depend on, since it gets their output.
func permitPut(tx *txn.Tx, put *orrerypb.PutJob) (err error) {
	job := put.GetJob()
	if j := tx.JobNamed(job.GetName()); j != nil {
		err = tx.CheckRole(orrery.RoleWrite, j.Scope, apply.NameTaken("job", j.Name))
	}
	for _, need := range addedNeeds(tx, job) {
		if parent := tx.JobNamed(need.Job); parent != nil && !tx.Rights.May(orrery.RoleRead, parent.Scope) {
			err = cmp.Or(err, error(orrery.Errorf(orrery.NotFound, "specified parent job not found: %q", need.Job)))
		}
	}
	return cmp.Or(err, tx.CheckRole(orrery.RoleWrite, facts.ScopeOfJob(job), nil))
}

// addedNeeds returns the needs and waits of a job that its stored version lacks. In another scope, all are new.
func addedNeeds(tx *txn.Tx, job *orrerypb.Job) []*orrerypb.Need {
	stored := tx.StoredJob(job.GetName())
	if !tx.Has(feature.KeptNeeds) || facts.ScopeOfJob(stored) != facts.ScopeOfJob(job) {
		stored = nil
	}
	return slices.Concat(
		without(job.GetNeeds(), NamesOfNeeds(stored.GetNeeds())...),
		without(job.GetWaitFor(), NamesOfNeeds(stored.GetWaitFor())...),
	)
}

// without returns a copy of needs without those of some jobs.
func without(needs []*orrerypb.Need, jobs ...string) []*orrerypb.Need {
	return slices.DeleteFunc(slices.Clone(needs), func(need *orrerypb.Need) bool {
		return slices.Contains(jobs, need.Job)
	})
}

// permitNamed checks the role write in a definition's current scope and in its new scope.
func permitNamed(tx *txn.Tx, command *orrerypb.WriteNamed) (err error) {
	named := command.Named
	writes := !command.Delete && !command.Resume
	former := defs.Current(tx.State.Catalog, defs.RefOf(named.GetKind(), named.GetName())).GetNamed()
	switch {
	case named.GetKind() == wire.KindScope:
		return access.PermitScope(&tx.Context, command, former)
	case former == nil:
	case txn.SeesNamed(tx.Rights, former):
		err = tx.CheckRole(orrery.RoleWrite, wire.ScopeOf(former), nil)
	case writes:
		return apply.NameTaken(named.Kind, named.Name)
	default:
		return orrery.Errorf(orrery.NotFound, "no %s %q", named.Kind, named.Name)
	}
	if writes {
		return cmp.Or(err, tx.CheckRole(orrery.RoleWrite, wire.ScopeOf(named), nil))
	}
	return err
}
