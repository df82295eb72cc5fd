package backup

import (
	"slices"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/upgrade"
)

// A restore brings back no access that is known to be revoked. A cluster that restores its own backup knows all of
// that, and keeps its roles, tokens, remote workers and secrets. Another takes those of the backup, less what the
// archive has seen revoked, and keeps only what the access of the caller rests on.

// chooseAccess returns whose access the restored state has. If the ids do not tell, a cluster keeps what it has.
func (r *restorer) chooseAccess() restore.Access {
	hasAccess := !r.as.Work.access.IsEmpty() || r.as.Work.catalog.Scoped()
	switch {
	case r.as.With.Access == restore.AccessByUse:
		if hasAccess || r.as.Above.UID != 0 {
			return restore.AccessOfCluster
		}
	case r.as.With.Access != restore.AccessByID:
		return r.as.With.Access
	case r.plan.Own, hasAccess && !r.knowsIDs():
		return restore.AccessOfCluster
	}
	return restore.AccessOfSnapshot
}

// settleAccess returns the tokens and workers of the backup that are valid again.
func (c backupTransaction) settleAccess() (tokens, workers []string) {
	if c.plan.Access == restore.AccessOfCluster {
		c.keepAccess()
	} else {
		c.revokeAgain()
		c.Meta.LastToken = max(c.Meta.LastToken, c.as.Work.meta.GetLastToken())
		tokens, workers = access.Revive(c.KV, c.At)
		c.keepCaller()
	}
	c.plan.LocksOut = !c.isCallerAdmin()
	c.settleSecrets()
	c.nameSecrets()
	return tokens, workers
}

func (c backupTransaction) isCallerAdmin() bool {
	return c.as.Work.access.IsAdminIn(c.State.Directory(c.KV), c.as.With.Caller, c.At)
}

// keepCaller adds the caller's access to that of the backup, unless the operator has asked for the backup's alone. The
// caller must be able to go on, for example to pause the jobs of production that a staging cluster has just received.
func (c backupTransaction) keepCaller() {
	if c.as.With.Access == restore.AccessOfSnapshot {
		return
	}
	replaced, caller := c.as.Work, c.as.With.Caller
	if credential := replaced.access.Credential(caller); credential != nil {
		c.raiseFor(feature.Scopes)
		name := access.AddCredential(c.KV, c.Meta, credential)
		kept := subject{restore.KindLogin, name}
		if credential.Scope != "" {
			kept = subject{restore.KindToken, credential.Scope + "/" + name}
		}
		c.name(restore.Keep, kept, restore.OfCaller)
	}
	if c.isCallerAdmin() {
		return
	}
	ref := defs.RefOf(wire.KindScope, orrery.AllScopes)
	scope := replaced.access.WithAdminEntry(defs.Current(c.State.Catalog, ref), defs.Current(replaced.catalog, ref), caller)
	if scope != nil {
		c.raiseFor(feature.Scopes)
		restoreNamed(c.Tx, scope)
		c.name(restore.Keep, subject{restore.KindRoles, orrery.AllScopes}, restore.OfCaller)
	}
}

// settleSecrets decides between the secrets of the two states.
func (c backupTransaction) settleSecrets() {
	switch choice := c.as.With.Access; {
	case choice == restore.AccessOfSnapshot:
	case choice == restore.AccessByUse && c.plan.Own: // a webhook's key that was rotated must not work again
		callKeys := callKeys(c.State, c.KV)
		isOrdinary := func(secret *orrerypb.SecretRecord) bool { return !callKeys[secret.Name] }
		c.keepSecrets(slices.DeleteFunc(slices.Clone(c.as.Work.secrets), isOrdinary))
	case choice == restore.AccessByUse, c.plan.Access == restore.AccessOfSnapshot:
		c.revokeSecretsAgain()
	default:
		c.keepSecrets(c.as.Work.secrets)
	}
}

// raiseFor raises the version for something of the replaced state. All servers offer its version. That takes one step:
// a stop at version 7 would give the definitions its rules.
func (c backupTransaction) raiseFor(f feature.Feature) {
	upgrade.RaiseVersion(c.Tx, &orrerypb.RaiseVersion{Version: max(f.Version(), c.as.Work.meta.GetVersion())})
}

// keepAccess writes the scopes, tokens and remote workers of the replaced state. Scopes that only the backup has keep
// confining their jobs, but give no roles.
func (c backupTransaction) keepAccess() {
	replaced := c.as.Work
	if replaced.catalog.Scoped() || replaced.access.HasTokens() {
		upgrade.RaiseVersion(c.Tx, &orrerypb.RaiseVersion{Version: feature.Scopes.Version()})
	}
	if replaced.access.HasWorkers() {
		c.raiseFor(feature.Workers)
	}
	replaced.access.Replace(c.KV, c.Meta)
	for _, ref := range defs.Refs(c.State.Catalog, wire.KindScope) {
		if defs.Current(replaced.catalog, ref) == nil {
			c.dropRoles(ref, restore.NotInCluster)
		}
	}
	for _, ref := range defs.Refs(replaced.catalog, wire.KindScope) {
		scope := defs.Current(replaced.catalog, ref)
		if access.AdmitsPrograms(scope.Named.Team) {
			c.raiseFor(feature.Pipelines)
		}
		if len(scope.Named.Team.GetQuotas()) > 0 {
			c.raiseFor(feature.Quotas)
		}
		restoreNamed(c.Tx, scope)
	}
}

// dropRoles takes the roles, pipelines and read_tokens from a scope of the backup, if it has that scope.
func (c backupTransaction) dropRoles(ref string, reason restore.Reason) {
	scope := protobuf.CloneOf(defs.Current(c.State.Catalog, ref))
	team := scope.GetNamed().GetTeam()
	if len(team.GetRoles()) == 0 && !access.AdmitsPrograms(team) {
		return
	}
	team.Roles = nil
	team.Pipelines = nil
	team.ReadTokens = nil
	restoreNamed(c.Tx, scope)
	c.name(restore.Drop, subject{restore.KindRoles, scope.Named.Name}, reason)
}

// keepSecrets writes secrets of the replaced state. Those that only the backup has come back for its jobs, unless
// they are the keys of webhooks that the cluster has removed, or there is no room for them.
func (c backupTransaction) keepSecrets(current []*orrerypb.SecretRecord) {
	kept, callKeys := map[string]bool{}, callKeys(c.State, c.KV)
	for _, secret := range current {
		c.raiseFor(feature.Secrets)
		c.KV.Put(records.Secrets.Key(secret.Name), records.Encode(secret))
		kept[secret.Name] = true
	}
	for _, secret := range secrets.All(c.KV) {
		switch {
		case kept[secret.Name]:
		case callKeys[secret.Name] && c.plan.Own:
			c.dropSecret(secret.Name)
		case c.KV.Count(records.Secrets.Prefix) > secrets.MaxSecrets:
			c.KV.Del(records.Secrets.Key(secret.Name))
		}
	}
}

func (c backupTransaction) dropSecret(name string) {
	c.KV.Del(records.Secrets.Key(name))
	c.name(restore.Drop, subject{restore.KindSecret, name}, restore.Revoked)
}

// revokeAgain repeats the revocations since the backup, unless the operator has asked for the backup's access. The
// audit log does not say what a scope was changed to, so any change counts as one.
func (c backupTransaction) revokeAgain() {
	if c.as.With.Access == restore.AccessOfSnapshot {
		return
	}
	for _, row := range restore.AuditIn(c.evidence) {
		switch row.Action {
		case action.RevokeToken:
			if access.DropToken(c.KV, row.Scope, row.About) {
				c.name(restore.Drop, subject{restore.KindToken, row.Scope + "/" + row.About}, restore.Revoked)
			}
		case action.RemoveMember, placement.ActionForgetWorker, placement.ActionResignWorker:
			if access.VoidWorker(c.KV, row.About, c.At, row.Action != action.RemoveMember) {
				c.name(restore.Drop, subject{restore.KindWorker, row.About}, restore.Revoked)
			}
		case action.PutScope, action.DeleteScope:
			c.dropRoles(defs.RefOf(wire.KindScope, row.About), restore.Revoked)
		}
	}
}

// revokeSecretsAgain drops the keys of webhooks that have changed since the backup, and names other secrets that have.
func (c backupTransaction) revokeSecretsAgain() {
	callKeys := callKeys(c.State, c.KV)
	for _, row := range restore.AuditIn(c.evidence) {
		if row.Action == action.SetSecret || row.Action == action.RemoveSecret {
			switch secret := (subject{restore.KindSecret, row.About}); {
			case c.named[secret] || secrets.Load(c.KV, row.About) == nil:
			case callKeys[row.About]:
				c.dropSecret(row.About)
			default:
				c.name(restore.Revive, secret, restore.Outdated)
			}
		}
	}
}

// nameSecrets adds the secrets to the plan that cannot be read, and those that let callers start jobs again.
func (c backupTransaction) nameSecrets() {
	callKeys, opens := callKeys(c.State, c.KV), c.as.With.Opens
	for _, secret := range secrets.All(c.KV) {
		isKept := slices.ContainsFunc(c.as.Work.secrets, func(kept *orrerypb.SecretRecord) bool {
			return kept.Name == secret.Name && slices.Equal(kept.Sealed, secret.Sealed)
		})
		s := subject{restore.KindSecret, secret.Name}
		switch {
		case opens != nil && !opens(secret.Name, secret.Sealed):
			c.name(restore.Unreadable, s, "")
		case callKeys[secret.Name] && !(isKept && c.as.Work.callKeys[secret.Name]):
			c.name(restore.Revive, s, restore.CallKey)
		}
	}
}

// callKeys returns the names of the secrets that are set, and with which callers start jobs.
func callKeys(s *txn.State, t *kv.Tx) map[string]bool {
	keys := map[string]bool{}
	for _, secret := range secrets.All(t) {
		isKeyOf := func(uid uint64) bool {
			return slices.Contains(s.Definition(t, uid, load.Job(t, uid).Version).Job.CallSecrets(), secret.Name)
		}
		keys[secret.Name] = slices.ContainsFunc(records.AllIDs(t, records.SecretUsers.Of(secret.Name)), isKeyOf)
	}
	return keys
}
