package edits

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkUUIDs rejects writes after which two jobs would have the same UUID.
func checkUUIDs(tx *txn.Tx, puts []*orrerypb.PutJob, deletes []*orrerypb.DeleteJob) *orrerypb.Answer {
	changes, taken := map[string]bool{}, map[string]bool{}
	for _, put := range puts {
		changes[put.Job.GetName()] = true
	}
	for _, d := range deletes {
		changes[d.Name] = true
	}
	for _, put := range puts {
		uuid := orrery.Job{Executor: put.Job.GetExecutor(), ExecutorConfig: put.Job.GetExecutorConfig()}.UUIDHash()
		if uuid == "" || !tx.State.Has(feature.Ungated) {
			continue
		}
		uid, has := records.FirstID(tx.KV, records.UUIDs.Of(uuid))
		if taken[uuid] || (has && !changes[tx.Job(uid).Name]) {
			return apply.Refuse(orrery.Conflict, "job %q: another job has the same uuid: expected a new one, or none",
				put.Job.GetName())
		}
		taken[uuid] = true
	}
	return nil
}
