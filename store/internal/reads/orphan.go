package reads

import (
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// maxOrphansListed bounds the executions that a count names.
const maxOrphansListed = 100

// orphaned returns the oldest executions with an orphaned attempt.
func orphaned(q txn.Query) (ids []uint64) {
	q.KV.Scan(records.Orphans.Prefix, "", func(key, _ string) bool {
		if x := (&lazy.Execution{Query: q, ID: records.LastNumber(key)}); x.Visible() {
			ids = append(ids, x.ID)
		}
		return len(ids) < maxOrphansListed
	})
	return ids
}
