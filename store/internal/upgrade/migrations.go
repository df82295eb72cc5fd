package upgrade

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// migrateLegacy records whether release 1.0.0 created the cluster, when the state leaves that release's version. If so,
// a job record without an author cannot stem from an earlier release, and is not treated as legacy. The answer is
// stored because it is read from the audit log, which is trimmed over time.
func migrateLegacy(tx *txn.Tx, former uint32) {
	if former == feature.Scopes.Version() && tx.Has(feature.Legacy) {
		tx.Meta.BeganAtSix = !txn.HasOlderAudit(tx.KV)
	}
}

// migrateUsers exempts an upgraded cluster from the rule that reserves a scope's operating-system users for that
// scope's jobs. Existing jobs without a scope may rely on running as such a user, so they still can, and the cluster's
// status warns about it. A new cluster, which is raised from the first version, gets no exemption.
func migrateUsers(tx *txn.Tx, former uint32) {
	if former > feature.Basics.Version() &&
		!feature.Has(former, feature.ReservedUsers) &&
		tx.Has(feature.ReservedUsers) {
		tx.Meta.SharesUsers = true
	}
}

// migrateElsewhere indexes the jobs that named the executor "elsewhere" before version 6 gave that name a meaning. It
// adds the index keys for the jobs' UUIDs, and the timers for the default deadlines of their open executions.
func migrateElsewhere(tx *txn.Tx) {
	tx.Flush() // the scans must see the earlier commands of this entry
	for _, uid := range records.AllIDs(tx.KV, records.Jobs.Prefix) {
		if peek.Bytes(tx.State.JobRow(tx.KV, uid).Job(), field.JobExecutor) != option.ExecutorElsewhere {
			continue
		}
		j := tx.Job(uid)
		j.Def = tx.State.Definition(tx.KV, uid, j.Version)
		catalog.ReindexJob(tx, j, nil)
	}
	for _, id := range records.AllIDs(tx.KV, records.Open.Prefix) {
		if x := tx.Execution(id); x.Def.Job.Elsewhere() {
			x.Def = tx.State.Definition(tx.KV, x.Uid, x.JobVersion)
			x.IndexKeys = nil // makes SaveExecution write all index keys
			tx.SaveExecution(x)
		}
	}
}

// migrateScopes copies each job's scope from the metadata of its definition into its state.
func migrateScopes(tx *txn.Tx) {
	tx.Flush() // the scan must see the earlier commands of this entry
	for _, uid := range records.AllIDs(tx.KV, records.Jobs.Prefix) {
		scope, _ := peek.Entry(tx.State.JobRow(tx.KV, uid).Job(), field.JobMetadata, job.ScopeKey)
		if scope != "" {
			tx.Job(uid).Scope = scope
			tx.SaveJob(tx.Job(uid))
		}
	}
}
