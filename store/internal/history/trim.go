package history

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// asideKept is how many runs a job may set aside, and also how many skips. It equals the greatest history limit that a
// job may set.
const asideKept = 10_000

// Trim enforces the limits of a job's history, oldest execution first. An execution beyond a limit is dropped, with
// two exceptions that are set aside instead:
//
//   - failures, misses and repairs, as far as [AsideLimit] allows;
//   - owed runs whose work is still undone (see package owed).
//
// Executions that are set aside have their own indices, so they do not slow down work on the latest runs. The history
// of a deleted job is not trimmed: only the cluster's limits of age and size remove it.
func Trim(tx *txn.Tx, j *txn.Job) {
	if j.Moved && !j.Deleted {
		trimInScope(tx, j)
		return
	}
	for !j.Deleted && !tx.State.NoHistory {
		id, ok := nextOverLimit(tx, j)
		if !ok {
			return
		}
		dropOrSetAside(tx, j, tx.Execution(id))
	}
}

// RunsKept returns how many of its latest runs a job keeps, besides its latest failure. It is 0 for a job with
// [job.NoHistory].
func RunsKept(s *txn.State, def *defs.Definition) uint64 {
	return uint64(max(def.Job.History, 0))
}

// AsideLimit returns how many failures, misses and repairs a job may keep beyond [RunsKept]. The limit applies to runs
// and to skips separately. It is 0 if the job asks for a shorter history than the default.
func AsideLimit(s *txn.State, def *defs.Definition) uint64 {
	if own := def.Record.Job.GetHistory(); own != 0 && own < job.DefaultHistory {
		return 0
	}
	return asideKept
}

// nextOverLimit returns the oldest execution of a part of the job's history that exceeds its limit. The parts are
// examined in this order: runs set aside, skips set aside, latest skips, latest runs. ok is false if there is nothing
// to trim.
func nextOverLimit(tx *txn.Tx, j *txn.Job) (id uint64, ok bool) {
	limit, asideLimit := RunsKept(tx.State, j.Def), AsideLimit(tx.State, j.Def)
	runs, skips := j.Kept-j.SkipsKept-j.RunsAside, j.SkipsKept-j.SkipsAside
	if j.RunsAside > asideLimit {
		id = oldestAside(tx, records.RunsAside.Of(j.Uid))
	}
	if j.SkipsAside > asideLimit && id == 0 {
		id = oldestAside(tx, records.SkipsAside.Of(j.Uid))
	}
	switch {
	case id != 0:
		return id, true
	case tx.Knob("skips-push-runs") && runs+skips > limit && runs > 0:
		return records.FirstID(tx.KV, records.Runs.Of(j.Uid))
	case skips > min(limit, SkipsKept):
		return records.FirstID(tx.KV, records.Skips.Of(j.Uid))
	case runs <= limit:
		return 0, false
	}
	tx.KV.Scan(records.Runs.Of(j.Uid), "", func(key, _ string) bool {
		id = records.LastNumber(key)
		spared := id == j.LastFailure && !tx.Knob("successes-push-failure")
		if spared {
			limit++ // the latest failure is kept in addition to the runs after it
		}
		return spared
	})
	return id, runs > limit
}

// oldestAside returns the id of the oldest execution under an index prefix that may be dropped, or 0. It passes over
// executions that are kept so that their undone work can be repaired.
func oldestAside(tx *txn.Tx, prefix string) (id uint64) {
	tx.KV.Scan(prefix, "", func(key, value string) bool {
		if value != facts.KeptForRepair {
			id = records.LastNumber(key)
		}
		return id == 0
	})
	return id
}

// dropOrSetAside drops an execution that exceeds a limit of its job's history, or sets it aside if one of the
// exceptions of [Trim] applies.
func dropOrSetAside(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	keptByAge := !x.Aside && notable(x) && AsideLimit(tx.State, j.Def) > 0 && !tx.Knob("failures-not-set-aside")
	if !keptByAge && !x.Undone {
		Drop(tx, x)
		return
	}
	x.Aside = true
	tx.SaveExecution(x)
}

// trimInScope is [Trim] for a job that has moved to another scope. Only the executions in the job's current scope are
// counted and trimmed, so the new team cannot push out the history of the former team.
func trimInScope(tx *txn.Tx, j *txn.Job) {
	inScope := func(prefix string) []uint64 {
		return slices.DeleteFunc(records.AllIDs(tx.KV, prefix), func(id uint64) bool {
			return tx.ScopeOfExecution(id) != j.Scope
		})
	}
	runs, skips := inScope(records.Runs.Of(j.Uid)), inScope(records.Skips.Of(j.Uid))
	if j.Open == 0 && j.Kept-j.RunsAside-j.SkipsAside == uint64(len(runs)+len(skips)) &&
		j.RunsAside+j.SkipsAside == uint64(
			len(inScope(records.RunsAside.Of(j.Uid)))+len(inScope(records.SkipsAside.Of(j.Uid))),
		) {
		// No execution is left in a former scope, so the next Trim can rely on the job's counters again.
		j.Moved = false
		tx.SaveJob(j)
	}
	trimTo := func(ids []uint64, limit uint64) {
		for _, id := range ids[:max(0, len(ids)-int(limit))] {
			if id != j.LastFailure {
				dropOrSetAside(tx, j, tx.Execution(id))
			}
		}
	}
	runLimit, asideLimit := RunsKept(tx.State, j.Def), AsideLimit(tx.State, j.Def)
	trimTo(runs, runLimit)
	trimTo(skips, min(runLimit, SkipsKept))
	if j.RunsAside > asideLimit {
		trimTo(inScope(records.RunsAside.Of(j.Uid)), asideLimit)
	}
	if j.SkipsAside > asideLimit {
		trimTo(inScope(records.SkipsAside.Of(j.Uid)), asideLimit)
	}
}
