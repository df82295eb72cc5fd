package backup

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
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
	case choice == restore.AccessByUse && r.witnesses.ownBackup:
		// Old clients expect the backup's secrets, but a webhook key that was rotated must not work again.
		callKeys := callKeysOf(tx.State, tx.KV)
		isOrdinary := func(secret *orrerypb.SecretRecord) bool { return !callKeys[secret.Name] }
		currentKeys := slices.DeleteFunc(slices.Clone(r.witnesses.replaced.secrets), isOrdinary)
		keepSecrets(tx, r.witnesses, r.report, currentKeys)
	case choice == restore.AccessByUse, r.report.plan.Access == restore.AccessOfSnapshot:
		reviewChangedSecrets(tx, r.witnesses, r.report)
	default:
		keepSecrets(tx, r.witnesses, r.report, r.witnesses.replaced.secrets)
	}
}

// keepSecrets writes current, some secrets of the replaced state, over the backup's secrets. The other secrets of the
// backup stay, since the restored jobs may need them. There are two exceptions: webhook keys that the cluster has
// removed since its own backup, and secrets beyond the limit on their number.
func keepSecrets(tx *txn.Tx, w *witnesses, rep *report, current []*orrerypb.SecretRecord) {
	kept, callKeys := map[string]bool{}, callKeysOf(tx.State, tx.KV)
	for _, secret := range current {
		raiseVersionFor(tx, w, feature.Secrets)
		tx.KV.Put(records.Secrets.Key(secret.Name), records.Encode(secret))
		kept[secret.Name] = true
	}
	for _, secret := range secrets.All(tx.KV) {
		switch {
		case kept[secret.Name]:
		case callKeys[secret.Name] && w.ownBackup:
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

// reviewChangedSecrets handles the backup's secrets that the audit log shows as changed or removed since. A webhook key
// is deleted, so that its old value cannot start jobs. Any other secret keeps its old value, and the plan lists it as
// outdated.
func reviewChangedSecrets(tx *txn.Tx, w *witnesses, rep *report) {
	callKeys := callKeysOf(tx.State, tx.KV)
	for _, row := range restore.AuditIn(w.evidence) {
		if row.Action == action.SetSecret || row.Action == action.RemoveSecret {
			switch secret := (subject{restore.KindSecret, row.About}); {
			case rep.explained[secret] || secrets.Load(tx.KV, row.About) == nil:
			case callKeys[row.About]:
				dropSecret(tx, rep, row.About)
			default:
				rep.addSubject(restore.Revive, secret, restore.Outdated)
			}
		}
	}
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
	keys := map[string]bool{}
	for _, secret := range secrets.All(t) {
		isKeyOf := func(uid uint64) bool {
			return slices.Contains(s.Definition(t, uid, load.Job(t, uid).Version).Job.CallSecrets(), secret.Name)
		}
		keys[secret.Name] = slices.ContainsFunc(records.AllIDs(t, records.SecretUsers.Of(secret.Name)), isKeyOf)
	}
	return keys
}
