package edits

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MigrateLegacy keeps what the inference needs to know about the version that the state was raised from.
func MigrateLegacy(tx *txn.Tx, former uint32) {
	if former == feature.Scopes.Version() && tx.Has(feature.Legacy) {
		tx.Meta.BeganAtSix = !txn.HasOlderAudit(tx.KV)
	}
}

// writesLegacyKnown reports whether the job of a write says for itself if it is legacy. Members of older releases
// may still accept writes.
func writesLegacyKnown(tx *txn.Tx) bool {
	return tx.Has(feature.Legacy) && (tx.Author == nil || tx.Author.Way != "")
}

// toggled returns the record of the version that enables or disables a job.
func toggled(tx *txn.Tx, j *txn.Job, disabled bool) *orrerypb.JobRecord {
	stored := load.Definition(tx.KV, j.Uid, j.Version) // j.def has it as it is shown
	record := &orrerypb.JobRecord{Job: facts.WithDisabled(stored.Job, disabled), Secrets: stored.Secrets, Admin: stored.Admin}
	if tx.Has(feature.Legacy) {
		record.LegacyKnown, record.LegacyKept = true, tx.State.IsLegacy(tx.KV, stored)
	}
	if tx.Has(feature.Rules) {
		record.Rules = uint32(tx.State.RulesOf(stored))
	}
	if stored.Job.Approval != nil {
		record.Editor = cmp.Or(life.EditorOf(stored), &orrerypb.Author{})
	}
	return record
}

// PredatesRelease1 reports whether a record that a query returned was certainly written by 48d6b2b, or is legacy.
// Unlike Legacy, it also holds for jobs to which that makes no difference.
func PredatesRelease1(record *orrerypb.JobRecord) bool {
	return record.GetJob().GetLegacy() || record.GetLegacyKept() ||
		(record.GetAuthor() != nil && record.Author.Way == "" && !record.LegacyKnown)
}
