package history

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job's history has its latest runs and skips, up to its limit. From version 7 on, a job that sets no limit does not
// lose its failures, misses and repairs that way: they are set aside, where only age and size remove them. They have
// indices of their own, so the work on a job's latest executions does not grow with them. From version 8 on, every job
// sets aside the owed runs whose work is undone.

const (
	formerHistory = 20     // the default limit before version 7
	asideKept     = 10_000 // runs that a job sets aside, and as many skips: the greatest limit that a job may set
)

// RunsKept returns how many of its latest runs a job keeps besides its latest failure: 0 with [orrery.NoHistory].
func RunsKept(s *txn.State, def *defs.Definition) uint64 {
	if def.Record.Job.GetHistory() == 0 && !s.Has(feature.KeptByAge) && !defs.IsDkronCompatible(def) {
		return formerHistory
	}
	return uint64(max(def.Job.History, 0))
}

// AsideLimit returns how many runs a job may set aside, and how many skips.
func AsideLimit(s *txn.State, def *defs.Definition) uint64 {
	if def.Record.Job.GetHistory() != 0 || !s.Has(feature.KeptByAge) {
		return 0
	}
	return asideKept
}

// Trim cuts a job's history to its limits. The history of a deleted job only expires.
func Trim(tx *txn.Tx, j *txn.Job) {
	SetSkipsApart(tx, j)
	if j.Moved && !j.Deleted {
		trimInScope(tx, j)
		return
	}
	for !j.Deleted && !tx.State.NoHistory {
		id, ok := surplus(tx, j)
		if !ok {
			return
		}
		displace(tx, j, tx.Execution(id))
	}
}

// displace takes an execution beyond a limit out of the history, or sets it aside.
func displace(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	keptByAge := !x.Aside && notable(x) && AsideLimit(tx.State, j.Def) > 0 && !tx.Knob("failures-not-set-aside")
	if !keptByAge && !x.Undone {
		Drop(tx, x)
		return
	}
	x.Aside = true
	tx.Save(x)
}

// trimInScope is trim for a job that has moved. What it has left in other scopes does not count, and only expires.
func trimInScope(tx *txn.Tx, j *txn.Job) {
	own := func(prefix string) []uint64 {
		return slices.DeleteFunc(records.AllIDs(tx.KV, prefix), func(id uint64) bool {
			return tx.ScopeOfExecution(id) != j.Scope
		})
	}
	runs, skips := own(records.Runs.Of(j.Uid)), own(records.Skips.Of(j.Uid))
	if j.Open == 0 && j.Kept-j.RunsAside-j.SkipsAside == uint64(len(runs)+len(skips)) &&
		j.RunsAside+j.SkipsAside == uint64(
			len(own(records.RunsAside.Of(j.Uid)))+len(own(records.SkipsAside.Of(j.Uid))),
		) {
		j.Moved = false
		tx.SaveJob(j)
	}
	cut := func(ids []uint64, limit uint64) {
		for _, id := range ids[:max(0, len(ids)-int(limit))] {
			if id != j.LastFailure {
				displace(tx, j, tx.Execution(id))
			}
		}
	}
	history, aside := RunsKept(tx.State, j.Def), AsideLimit(tx.State, j.Def)
	cut(runs, history)
	cut(skips, min(history, SkipsKept))
	if j.RunsAside > aside {
		cut(own(records.RunsAside.Of(j.Uid)), aside)
	}
	if j.SkipsAside > aside {
		cut(own(records.SkipsAside.Of(j.Uid)), aside)
	}
}

// surplus returns the oldest closed execution of a job beyond one of its limits.
func surplus(tx *txn.Tx, j *txn.Job) (id uint64, ok bool) {
	history, aside := RunsKept(tx.State, j.Def), AsideLimit(tx.State, j.Def)
	runs, skips := j.Kept-j.SkipsKept-j.RunsAside, j.SkipsKept-j.SkipsAside
	if j.RunsAside > aside {
		id = oldestAside(tx, records.RunsAside.Of(j.Uid))
	}
	if j.SkipsAside > aside && id == 0 {
		id = oldestAside(tx, records.SkipsAside.Of(j.Uid))
	}
	switch {
	case id != 0:
		return id, true
	case tx.Knob("skips-push-runs") && runs+skips > history && runs > 0:
		return records.FirstID(tx.KV, records.Runs.Of(j.Uid))
	case skips > min(history, SkipsKept):
		return records.FirstID(tx.KV, records.Skips.Of(j.Uid))
	case runs <= history:
		return 0, false
	}
	tx.KV.Scan(records.Runs.Of(j.Uid), "", func(key, _ string) bool {
		id = records.LastNumber(key)
		spared := id == j.LastFailure && !tx.Knob("successes-push-failure")
		if spared {
			history++ // kept in addition to later ones
		}
		return spared
	})
	return id, runs > history
}

// oldestAside returns the first execution in an index that is not kept for a repair, or 0.
func oldestAside(tx *txn.Tx, prefix string) (id uint64) {
	tx.KV.Scan(prefix, "", func(key, value string) bool {
		if value != facts.KeptForRepair {
			id = records.LastNumber(key)
		}
		return id == 0
	})
	return id
}
