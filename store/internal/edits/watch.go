package edits

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkWatches rejects writes that would exceed MaxWatches, or a scope's share of them.
func checkWatches(tx *txn.Tx, puts ...*orrerypb.PutJob) *orrerypb.Answer {
	n, added := tx.KV.Count(records.Watches.Prefix), map[string]int64{}
	count := func(job *orrerypb.Job, sign int) {
		if watches := sign * len(catalog.WatchKeys(0, job)); watches != 0 {
			n, added[facts.ScopeOfJob(job)] = n+watches, added[facts.ScopeOfJob(job)]+int64(watches)
		}
	}
	for _, put := range puts {
		count(put.Job, 1)
		count(tx.StoredJob(put.Job.GetName()), -1)
	}
	if n > limits.MaxWatches {
		return apply.Refuse(orrery.Conflict,
			"triggers: the cluster would watch %d folders and topics, and at most %d are accepted", n, limits.MaxWatches)
	}
	if len(added) == 0 || !tx.State.Teams().Exist() {
		return nil
	}
	tx.Flush() // updates the index
	has := limits.WatchesByScope(tx.State, tx.KV)
	for _, scope := range slices.Sorted(maps.Keys(added)) {
		f := teams.Fill{Own: has[scope], All: int64(n) - added[scope], Limit: limits.MaxWatches}
		refused := tx.State.Teams().CheckShare(scope, f, added[scope], "triggers on folders and topics", "remove one first")
		if refused != nil {
			return refused
		}
	}
	return nil
}
