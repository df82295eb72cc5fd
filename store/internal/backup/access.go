package backup

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Access means roles, tokens, remote workers and secrets. By default, a restore brings back no access that is known to
// be revoked. A cluster that restores its own backup keeps its current access. Any other cluster takes the backup's
// access, minus the revocations that the archive shows, plus what the caller of the restore needs to remain an admin.

// chooseAccess returns whether the restored state gets the access of the cluster or of the backup s. An explicit choice
// by the operator wins. If a missing cluster id leaves open whose backup it is, a cluster that has set up any access
// keeps it.
func chooseAccess(s *txn.State, as Raised, ownBackup bool) restore.Access {
	hasAccess := !as.Work.access.IsEmpty() || as.Work.catalog.Scoped()
	switch {
	case as.With.Access != restore.AccessByID:
		return as.With.Access
	case ownBackup, hasAccess && !knowsClusterIDs(s, as):
		return restore.AccessOfCluster
	}
	return restore.AccessOfSnapshot
}

// restoreAccess gives the restored state the access that chooseAccess has selected. It returns the backup's tokens, as
// scope/name, and the backup's remote workers that are valid again.
func (r *restorer) restoreAccess(tx *txn.Tx) (tokens, workers []string) {
	if r.report.plan.Access == restore.AccessOfCluster {
		keepClusterAccess(tx, r.witnesses, r.report)
	} else {
		// An operator who explicitly asks for the backup's access gets it without revocations or additions.
		explicit := r.as.With.Access == restore.AccessOfSnapshot
		if !explicit {
			repeatRevocations(tx, r.witnesses, r.report)
		}
		tx.Meta.LastToken = max(tx.Meta.LastToken, r.witnesses.replaced.meta.GetLastToken())
		tokens, workers = auth.Revive(tx.KV, tx.At)
		if !explicit {
			keepCallerAccess(tx, r.witnesses, r.report, r.as.With.Caller)
		}
	}
	r.report.plan.LocksOut = !isCallerAdmin(tx, r.witnesses, r.as.With.Caller)
	r.restoreSecrets(tx)
	r.reportSecrets(tx)
	return tokens, workers
}

// isCallerAdmin reports whether the caller of the restore is an admin of the whole cluster in the restored state.
func isCallerAdmin(tx *txn.Tx, w *witnesses, caller *orrerypb.Author) bool {
	return w.replaced.access.IsAdminIn(tx.State.Directory(tx.KV), caller, tx.At)
}

// keepCallerAccess adds the token or login of the restore's caller to the backup's access and, if needed, the role
// entry that makes the caller an admin. The caller must not be locked out: a staging cluster may just have received the
// jobs of production, and somebody has to pause them.
func keepCallerAccess(tx *txn.Tx, w *witnesses, rep *report, caller *orrerypb.Author) {
	replaced := w.replaced
	if credential := replaced.access.Credential(caller); credential != nil {
		name := auth.AddCredential(tx.KV, tx.Meta, credential)
		kept := subject{restore.KindLogin, name}
		if credential.Scope != "" {
			kept = subject{restore.KindToken, credential.Scope + "/" + name}
		}
		rep.addSubject(restore.Keep, kept, restore.OfCaller)
	}
	keepAdminEntry(tx, w, rep, caller)
}

// keepAdminEntry adds the role entry that made the caller an admin in the replaced state, unless the caller is one anyway.
func keepAdminEntry(tx *txn.Tx, w *witnesses, rep *report, caller *orrerypb.Author) {
	if isCallerAdmin(tx, w, caller) {
		return
	}
	replaced := w.replaced
	ref := defs.RefOf(wire.KindScope, access.AllScopes)
	inBackup, inCluster := defs.Current(tx.State.Catalog, ref), defs.Current(replaced.catalog, ref)
	scope := replaced.access.WithAdminEntry(inBackup, inCluster, caller)
	if scope != nil {
		copyNamed(tx, scope)
		rep.addSubject(restore.Keep, subject{restore.KindRoles, access.AllScopes}, restore.OfCaller)
	}
}

// keepClusterAccess writes the scopes, tokens and remote workers of the replaced state over those of the backup. A
// scope that only the backup has still confines its jobs, but no longer grants any roles.
func keepClusterAccess(tx *txn.Tx, w *witnesses, rep *report) {
	replaced := w.replaced
	replaced.access.Replace(tx.KV, tx.Meta)
	for _, ref := range defs.Refs(tx.State.Catalog, wire.KindScope) {
		if defs.Current(replaced.catalog, ref) == nil {
			dropRoles(tx, rep, ref, restore.NotInCluster)
			dropNotify(tx, rep, ref, restore.NotInCluster)
		}
	}
	for _, ref := range defs.Refs(replaced.catalog, wire.KindScope) {
		copyNamed(tx, defs.Current(replaced.catalog, ref))
	}
}

// dropRoles removes the roles, pipelines and read_tokens from a scope of the backup, so that the scope grants nothing.
// It does nothing if the backup lacks the scope.
func dropRoles(tx *txn.Tx, rep *report, ref string, reason restore.Reason) {
	scope := proto.CloneOf(defs.Current(tx.State.Catalog, ref))
	team := scope.GetNamed().GetTeam()
	if len(team.GetRoles()) == 0 && !auth.AdmitsPrograms(team) {
		return
	}
	team.Roles = nil
	team.Pipelines = nil
	team.ReadTokens = nil
	copyNamed(tx, scope)
	rep.addSubject(restore.Drop, subject{restore.KindRoles, scope.Named.Name}, reason)
}

// repeatRevocations revokes the tokens, remote workers and roles that the audit log shows as revoked since the backup.
// An audit row does not say how a scope was changed, so any change of a scope removes all its roles.
func repeatRevocations(tx *txn.Tx, w *witnesses, rep *report) {
	for _, row := range restore.AuditIn(w.evidence) {
		switch row.Action {
		case action.RevokeToken:
			if auth.DropToken(tx.KV, row.Scope, row.About) {
				rep.addSubject(restore.Drop, subject{restore.KindToken, row.Scope + "/" + row.About}, restore.Revoked)
			}
		case action.RemoveMember, placement.ActionForgetWorker, placement.ActionResignWorker:
			if auth.VoidWorker(tx.KV, row.About, tx.At, row.Action != action.RemoveMember) {
				rep.addSubject(restore.Drop, subject{restore.KindWorker, row.About}, restore.Revoked)
			}
		case action.PutScope, action.DeleteScope:
			dropRoles(tx, rep, defs.RefOf(wire.KindScope, row.About), restore.Revoked)
			dropNotify(tx, rep, defs.RefOf(wire.KindScope, row.About), restore.Revoked)
		}
	}
}

// keepFormerScopes records the scopes that were deleted since the backup, so that a later scope of the same name cannot
// read their history. If the backup still has the scope and its name was not reused, the restore undoes the deletion
// instead. keepFormerScopes must run before the scopes of the replaced state are written, while the catalog is still
// the backup's.
func keepFormerScopes(tx *txn.Tx, w *witnesses) {
	var deletions []*orrerypb.FormerScope
	deleted, reused := map[string]bool{}, map[string]bool{}
	for _, entry := range restore.AuditIn(w.evidence) {
		if former := catalog.FormerScopeFromAudit(entry); former != nil {
			deletions = append(deletions, former)
			deleted[former.Name] = true
		} else if entry.Action == action.PutScope && deleted[entry.About] {
			reused[entry.About] = true
		}
	}
	if w.ownBackup {
		deletions = w.replaced.formerScopes
	}
	for _, former := range deletions {
		isReused := reused[former.Name] || w.replaced.catalog.Scope(former.Name) != nil
		if isReused || tx.State.Catalog.Scope(former.Name) == nil {
			catalog.PutFormerScope(tx, former)
		}
	}
}
