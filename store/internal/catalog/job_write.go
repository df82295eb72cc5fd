package catalog

import (
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// SetEdges updates the indices of a job's needs, secrets, named definitions and watches from its former version to the
// current one.
func SetEdges(tx *txn.Tx, j *txn.Job, former *defs.Definition) {
	setWatches(tx, j, former)
	if former != nil {
		for _, edge := range index.KeysOfDefinition(former) {
			tx.KV.Del(edge.Key)
		}
		for _, secret := range former.Record.Secrets {
			tx.KV.Del(records.SecretUsers.Key(secret, j.Uid))
		}
		for _, ref := range defs.RefsUsedBy(former) {
			tx.SetUser(ref, j.Uid, false)
		}
	}
	if j.Deleted {
		return
	}
	for _, edge := range index.KeysOfDefinition(j.Def) {
		tx.KV.Put(edge.Key, edge.Value)
	}
	for _, secret := range j.Def.Record.Secrets {
		tx.KV.Put(records.SecretUsers.Key(secret, j.Uid), "")
	}
	for _, ref := range defs.RefsUsedBy(j.Def) {
		tx.SetUser(ref, j.Uid, true)
	}
}
