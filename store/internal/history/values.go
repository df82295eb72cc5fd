package history

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// keepValues stores their values in the closed executions of a version that is about to be dropped with its defaults.
func keepValues(tx *txn.Tx, j *txn.Job, version uint64) {
	if !tx.Has(feature.KeptValues) {
		return
	}
	def := tx.State.Definition(tx.KV, j.Uid, version)
	if def == nil || len(def.Job.Params) == 0 {
		return
	}
	for _, id := range load.AllClosedIDs(tx.KV, j.Uid) {
		if jobVersionOf(tx, id) == version {
			x := tx.Execution(id)
			x.Values = values.ForLists(def, x.ExecutionRecord)
			tx.Save(x)
		}
	}
}

// jobVersionOf returns the JobVersion of an execution without decoding it.
func jobVersionOf(tx *txn.Tx, id uint64) uint64 {
	if x, isLoaded := tx.Executions[id]; isLoaded {
		return x.JobVersion
	}
	record, _ := tx.KV.Get(records.Executions.Key(id))
	return peek.Number(record, field.ExecutionVersion)
}
