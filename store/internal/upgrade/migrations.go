package upgrade

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// migrateUsers notes that a cluster comes from an earlier release. Its jobs without a scope may depend on running as a
// scope's user, so they continue to, and the status warns of it.
func migrateUsers(tx *txn.Tx, former uint32) {
	if former > feature.Basics.Version() &&
		!feature.Has(former, feature.ReservedUsers) &&
		tx.Has(feature.ReservedUsers) {
		tx.Meta.SharesUsers = true
	}
}

// migrateElsewhere adds the index keys that jobs lack whose executor was "elsewhere" before version 6:
// their UUIDs, and the timers of their default deadlines.
func migrateElsewhere(tx *txn.Tx) {
	tx.Flush()
	for _, uid := range records.AllIDs(tx.KV, records.Jobs.Prefix) {
		if peek.Bytes(tx.State.JobRow(tx.KV, uid).Job(), field.JobExecutor) != orrery.ExecutorElsewhere {
			continue
		}
		j := tx.Job(uid)
		j.Def = tx.State.Definition(tx.KV, uid, j.Version)
		catalog.ReindexJob(tx, j, nil)
	}
	for _, id := range records.AllIDs(tx.KV, records.Open.Prefix) {
		if x := tx.Execution(id); x.Def.Job.Elsewhere() {
			x.Def = tx.State.Definition(tx.KV, x.Uid, x.JobVersion)
			x.IndexKeys = nil
			tx.Save(x)
		}
	}
}

// migrateScopes copies the scopes of jobs from their definitions into their states.
func migrateScopes(tx *txn.Tx) {
	tx.Flush()
	for _, uid := range records.AllIDs(tx.KV, records.Jobs.Prefix) {
		scope, _ := peek.Entry(tx.State.JobRow(tx.KV, uid).Job(), field.JobMetadata, orrery.ScopeKey)
		if scope != "" {
			tx.Job(uid).Scope = scope
			tx.SaveJob(tx.Job(uid))
		}
	}
}
