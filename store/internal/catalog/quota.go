package catalog

import (
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// followQuota applies a quota of runs that was added or removed to the open executions of its scope. Those that wait
// for members enter the line, or leave it.
func followQuota(tx *txn.Tx, scope string) {
	tx.Flush() // the records are read as stored
	for _, id := range records.AllIDs(tx.KV, records.Open.Prefix) {
		if stored, _ := tx.KV.Get(records.Executions.Key(id)); peek.Bytes(stored, field.ExecutionScope) != scope {
			continue
		}
		x := tx.Execution(id)
		moves := x.Ready && !x.Elsewhere && len(x.Def.Job.Uses) == 0
		if moves {
			tx.LeaveLine(x)
		}
		x.UnderQuota = tx.IsUnderQuota(x)
		tx.Save(x)
		if moves {
			tx.EmitReady(x)
		}
	}
}
