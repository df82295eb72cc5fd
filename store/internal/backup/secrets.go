package backup

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// restoreSecrets decides, by the operator's choice of access, which secrets keep their values from the backup and which
// get their values from the replaced state.
func (r *restorer) restoreSecrets(tx *txn.Tx) {
	switch choice := r.as.With.Access; {
	case choice == restore.AccessOfSnapshot: // the operator wants the backup's secrets unchanged
	case r.report.plan.Access == restore.AccessOfSnapshot:
		reviewChangedSecrets(tx, r.witnesses, r.report)
	default:
		keepSecrets(tx, r.witnesses, r.report, r.witnesses.replaced.secrets)
	}
}

// keepSecrets writes current, some secrets of the replaced state, over the backup's secrets. The other secrets of the
// backup stay, since the restored jobs may need them. There are two exceptions: [revocableSecrets] that are known to
// have been removed or changed since, and secrets beyond the limit on their number.
func keepSecrets(tx *txn.Tx, w *witnesses, rep *report, current []*orrerypb.SecretRecord) {
	kept := map[string]bool{}
	revocable, changed := revocableSecrets(tx), changedSecrets(w)
	for _, secret := range current {
		tx.KV.Put(records.Secrets.Key(secret.Name), records.Encode(secret))
		kept[secret.Name] = true
	}
	for _, secret := range secrets.All(tx.KV) {
		switch {
		case kept[secret.Name]:
		case revocable[secret.Name] && (w.ownBackup || changed[secret.Name]):
			dropSecret(tx, rep, secret.Name)
		case tx.KV.Count(records.Secrets.Prefix) > secrets.MaxSecrets:
			tx.KV.Del(records.Secrets.Key(secret.Name))
		}
	}
}

// dropSecret deletes a secret of the backup, and lists it in the plan as revoked.
func dropSecret(tx *txn.Tx, rep *report, name string) {
	tx.KV.Del(records.Secrets.Key(name))
	rep.addSubject(restore.Drop, subject{restore.KindSecret, name}, restore.Revoked)
}

// reviewChangedSecrets handles the backup's secrets that the audit log shows as changed or removed since. Those among
// the [revocableSecrets] are deleted. Any other secret keeps its old value, and the plan lists it as outdated.
func reviewChangedSecrets(tx *txn.Tx, w *witnesses, rep *report) {
	revocable, changed := revocableSecrets(tx), changedSecrets(w)
	for _, secret := range secrets.All(tx.KV) {
		switch {
		case !changed[secret.Name]:
		case revocable[secret.Name]:
			dropSecret(tx, rep, secret.Name)
		default:
			rep.addSubject(restore.Revive, subject{restore.KindSecret, secret.Name}, restore.Outdated)
		}
	}
}

// changedSecrets returns the names of the secrets that the audit log shows as set or removed since the backup.
func changedSecrets(w *witnesses) map[string]bool {
	changed := map[string]bool{}
	for _, row := range restore.AuditIn(w.evidence) {
		if row.Action == action.SetSecret || row.Action == action.RemoveSecret {
			changed[row.About] = true
		}
	}
	return changed
}

// revocableSecrets reports, by name, whether changing or removing a secret takes something away from its holder: the
// right to start a job with a webhook's key, or the notifications that go to an address. Such an address is a stored
// receiver, a secret in the notify of a scope, or a secret in the URL of a job's own notification.
func revocableSecrets(tx *txn.Tx) map[string]bool {
	revocable := secretsUsedAs(tx.State, tx.KV, func(j job.Job) []string {
		before, after := job.Webhook{URL: j.Notify.Before.URL}, job.Webhook{URL: j.Notify.After.URL}
		return slices.Concat(j.CallSecrets(), before.SecretNames(), after.SecretNames())
	})
	for _, secret := range secrets.All(tx.KV) {
		if _, isReceiver := receiver.Of(secret); isReceiver {
			revocable[secret.Name] = true
		}
	}
	for _, ref := range defs.Refs(tx.State.Catalog, wire.KindScope) {
		for _, name := range wire.ToScope(defs.Current(tx.State.Catalog, ref).Named).NotifySecrets() {
			revocable[name] = true
		}
	}
	return revocable
}

// dropNotify removes the receivers from a scope of the backup, so that the cluster's own receivers get the
// notifications of its jobs. It does nothing if the backup lacks the scope.
func dropNotify(tx *txn.Tx, rep *report, ref string, reason restore.Reason) {
	scope := proto.CloneOf(defs.Current(tx.State.Catalog, ref))
	if len(scope.GetNamed().GetTeam().GetNotify()) == 0 {
		return
	}
	scope.Named.Team.Notify = nil
	copyNamed(tx, scope)
	rep.addSubject(restore.Drop, subject{restore.KindReceivers, scope.Named.Name}, reason)
}

// reportSecrets adds two kinds of secrets to the plan: secrets that the cluster cannot decrypt, and webhook keys that
// did not work before the restore but will afterwards.
func (r *restorer) reportSecrets(tx *txn.Tx) {
	callKeys, opens := callKeysOf(tx.State, tx.KV), r.as.With.Opens
	for _, secret := range secrets.All(tx.KV) {
		isKept := slices.ContainsFunc(r.witnesses.replaced.secrets, func(kept *orrerypb.SecretRecord) bool {
			return kept.Name == secret.Name && slices.Equal(kept.Sealed, secret.Sealed)
		})
		s := subject{restore.KindSecret, secret.Name}
		switch {
		case opens != nil && !opens(secret.Name, secret.Sealed):
			r.report.addSubject(restore.Unreadable, s, "")
		case callKeys[secret.Name] && !(isKept && r.witnesses.replaced.callKeys[secret.Name]):
			r.report.addSubject(restore.Revive, s, restore.CallKey)
		}
	}
}

// callKeysOf returns, by the name of each stored secret, whether the secret is a webhook key: one with which a caller
// can start a job.
func callKeysOf(s *txn.State, t *kv.Tx) map[string]bool {
	return secretsUsedAs(s, t, job.Job.CallSecrets)
}

// secretsUsedAs returns, by the name of each stored secret, whether use lists the secret for any job.
func secretsUsedAs(s *txn.State, t *kv.Tx, use func(job.Job) []string) map[string]bool {
	used := map[string]bool{}
	for _, secret := range secrets.All(t) {
		isUsedBy := func(uid uint64) bool {
			return slices.Contains(use(s.Definition(t, uid, load.Job(t, uid).Version).Job), secret.Name)
		}
		used[secret.Name] = slices.ContainsFunc(records.AllIDs(t, records.SecretUsers.Of(secret.Name)), isUsedBy)
	}
	return used
}
