package edits

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkScope rejects a job that asks for members, a user or secrets outside its scope, whoever writes it.
func checkScope(tx *txn.Tx, put *orrerypb.PutJob) *orrerypb.Answer {
	return apply.Refusal(confine(tx, put.Job, put.Secrets, tx.State.Catalog.Scope(facts.ScopeOfJob(put.Job))))
}

// confine checks a job and its secrets against the definition of its scope, which may be nil. Secrets
// that are not set yet are checked when an attempt gets them.
func confine(tx *txn.Tx, job *orrerypb.Job, secretNames []string, definition *orrery.Scope) error {
	for _, name := range secretNames {
		secret := secrets.Load(tx.KV, name)
		if secret != nil && !orrery.MayUseSecret(facts.ScopeOfJob(job), definition, name, secret.Scope) {
			return orrery.Invalidf("secret %q is not for this job: expected a secret of the job's scope, or one without a scope that the scope lists in secrets", name)
		}
	}
	if definition == nil {
		return nil
	}
	return definition.CheckJob(wire.ToJob(job))
}

// checkContents rejects a version of a scope that its jobs would violate, and a calendar or resource that moves to a
// scope other than that of its users. former is nil for a new definition.
func checkContents(tx *txn.Tx, named, former *orrerypb.Named) *orrerypb.Answer {
	switch {
	case named.Kind == wire.KindScope &&
		named.Name != orrery.AllScopes &&
		(former == nil || !access.SameConfinement(former.Team, named.Team)):
		definition := wire.ToScope(named)
		var first error
		broken := slices.DeleteFunc(catalog.JobsIn(tx, named.Name), func(uid uint64) bool {
			record := load.Definition(tx.KV, uid, load.Job(tx.KV, uid).Version)
			err := confine(tx, record.Job, record.Secrets, &definition)
			if first == nil && err != nil {
				first = orrery.Invalidf("job %s: %v", record.Job.Name, err)
			}
			return err == nil
		})
		if first != nil {
			return apply.Refuse(orrery.Conflict, "scope %q does not fit these jobs: %s; change them first (%v)",
				named.Name, apply.JoinNames(tx.ShownNames(broken)), first)
		}
	case named.Kind == wire.KindResource && named.Scope != "" && named.Scope != former.GetScope():
		return checkResourceUsers(tx, named)
	case named.Kind == wire.KindCalendar && named.Scope != "" && named.Scope != former.GetScope():
		ref := defs.RefOf(named.Kind, named.Name)
		others := tx.ShownNames(slices.DeleteFunc(records.AllIDs(tx.KV, records.Users.Of(ref)), func(uid uint64) bool {
			return tx.ScopeOf(uid) == named.Scope
		}))
		for _, pause := range defs.PausesNaming(tx.State.Catalog, ref) {
			if defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, pause)).Named.Pause.GetScope() != named.Scope {
				others = append(others, "a pause")
			}
		}
		if len(others) > 0 {
			return apply.Refuse(orrery.Conflict,
				"calendar %q is used outside scope %s, by %s; remove it from their days first",
				named.Name, named.Scope, apply.JoinNames(others))
		}
	}
	return nil
}
