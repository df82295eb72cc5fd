package txn

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Execution is an execution that a transaction has loaded or created. After changing its record, call
// [Tx.SaveExecution]. The other fields are not stored.
type Execution struct {
	*orrerypb.ExecutionRecord
	Def          *defs.Definition // the execution's version of the job; may be nil if the execution is closed
	IndexKeys    []index.Key      // the keys that the execution currently has in the indices
	Counts       index.Counts     // what the execution currently contributes to the job's counters
	HistoryBytes int64            // the bytes that the record currently contributes to StateMeta.HistoryBytes
	dirty        bool             // the execution is in Tx.dirtyExecutions
	Gone         bool             // the execution has been dropped, and its record must not be written

	LoadedSlots map[int]*StoredSlot // the slots of an open fan-out that have been loaded or created, by number
	dirtySlots  []*StoredSlot       // the slots that Flush must write
}

// NewExecution creates an execution of a job's current version, with the next id. The execution is the root of its own
// chain unless the caller sets Root. Nothing is indexed or written until the caller saves the execution.
func (tx *Tx) NewExecution(j *Job, cause execution.CauseKind) *Execution {
	tx.Meta.LastExecution++
	x := &Execution{Def: j.Def, ExecutionRecord: tx.Scratch.executions.take()}
	*x.ExecutionRecord = orrerypb.ExecutionRecord{
		Id: tx.Meta.LastExecution, Uid: j.Uid, JobVersion: j.Version, JobName: j.Name,
		Cause: uint32(cause), CreatedNs: tx.At, CreatedTerm: tx.State.Term, Root: tx.Meta.LastExecution, Scope: j.Scope,
	}
	if j.Def != nil { // a deleted job may have no definition, and needs no rank
		x.Rank = index.RankOf(j.Def.Job.Priority)
	}
	x.Elsewhere = j.Def != nil && j.Def.Job.Elsewhere()
	x.UnderQuota = tx.IsUnderQuota(x)
	tx.Executions[x.Id] = x
	return x
}

// Execution returns the open or closed execution with an id, or nil if it does not exist or has been dropped.
func (tx *Tx) Execution(id uint64) *Execution {
	if x, ok := tx.Executions[id]; ok {
		if x.Gone {
			return nil
		}
		return x
	}
	value, ok := tx.KV.Get(records.Executions.Key(id))
	if !ok {
		return nil
	}
	x := &Execution{ExecutionRecord: tx.Scratch.executions.take()}
	records.Decode(value, x.ExecutionRecord)
	x.Def = tx.State.Definition(tx.KV, x.Uid, x.JobVersion)
	x.IndexKeys = index.KeysOf(x.ExecutionRecord, x.Def)
	x.Counts = index.CountsOf(x.ExecutionRecord)
	if x.Closed() {
		x.HistoryBytes = int64(len(value))
	}
	tx.Executions[id] = x
	return x
}

// ScopeOfExecution returns the scope of an execution without decoding its record. The execution must exist.
func (tx *Tx) ScopeOfExecution(id uint64) string {
	if x := tx.Executions[id]; x != nil {
		return x.Scope
	}
	record, _ := tx.KV.Get(records.Executions.Key(id))
	return peek.Bytes(record, field.ExecutionScope)
}

// SaveExecution brings an execution's field State, its index keys and its job's counters up to date, and marks the
// record for [Tx.Flush]. An execution may be saved any number of times.
func (tx *Tx) SaveExecution(x *Execution) {
	x.State = uint32(facts.StateOf(x.ExecutionRecord))
	tx.reindex(x, index.KeysOf(x.ExecutionRecord, x.Def))
	tx.setCounts(x, index.CountsOf(x.ExecutionRecord))
	if !x.dirty {
		x.dirty = true
		tx.dirtyExecutions = append(tx.dirtyExecutions, x)
	}
}

// reindex replaces the index keys of an execution, and writes only the difference. With nil, it removes the execution
// from all indices.
func (tx *Tx) reindex(x *Execution, indexKeys []index.Key) {
	// Delete first: a key whose value changes is in both lists, and must exist afterwards.
	for _, p := range x.IndexKeys {
		if !slices.Contains(indexKeys, p) {
			tx.KV.Del(p.Key)
		}
	}
	for _, p := range indexKeys {
		if !slices.Contains(x.IndexKeys, p) {
			tx.KV.Put(p.Key, p.Value)
		}
	}
	x.IndexKeys = indexKeys
}

// setCounts replaces what an execution contributes to the counters of its job, its backfill and the cluster. It saves
// the job if anything changes. The zero Counts removes the execution from the counters.
func (tx *Tx) setCounts(x *Execution, to index.Counts) {
	if x.Counts == to {
		return
	}
	j := tx.Job(x.Uid)
	if x.Counts == (index.Counts{}) && to.Open > 0 {
		// Consecutive skips share one record. A new open execution ends that series.
		j.LastSkip = 0
	}
	to.Apply(j.JobState, x.Counts)
	tx.Meta.BackfillsWaiting += to.BackfillsWaiting - x.Counts.BackfillsWaiting
	tx.Meta.Unapproved += to.Unapproved - x.Counts.Unapproved
	tx.Meta.Held += to.Held - x.Counts.Held
	if by := to.Awaiting - x.Counts.Awaiting; by != 0 {
		tx.Meta.Awaiting += by
		tx.UpdateBackfill(x.Backfill, func(b *orrerypb.BackfillRecord) { b.Awaiting += by })
	}
	x.Counts = to
	tx.SaveJob(j)
}

// Closed reports whether the execution has an outcome.
func (x *Execution) Closed() bool { return x.Outcome != uint32(execution.OutcomeNone) }

// FansOut reports whether the execution's job starts its slots a few at a time, as each, parallel and stop_after
// demand. x.Def must not be nil.
func (x *Execution) FansOut() bool { return x.Def.Job.FansOut() }

// UsesResources reports whether the execution needs resources, or a unit of its scope's quota of runs, in order to
// start.
func (x *Execution) UsesResources() bool { return index.UsesResources(x.ExecutionRecord, x.Def) }

// isCall reports whether the job's executor calls a server instead of starting a process.
func (x *Execution) isCall() bool { return x.Def != nil && option.IsCall(x.Def.Job.Executor) }

// IsAbandoned reports whether an attempt was lost because its member was deleted or has left without reporting a
// result. The attempt's process may still be running, unless the expiry of a lease has stopped it. a may be nil.
func (tx *Tx) IsAbandoned(a *orrerypb.AttemptRecord) bool {
	return a.GetReason() == string(execution.ReasonShutdown) && a.Result == nil
}

// WithEnd records the outcome of a closed execution for its date in a list of ends (see [facts.OutcomeBits]), and
// returns the list, which it may modify in place. An execution that was ended because its ephemeral job had already
// succeeded is ignored, so that it does not overwrite that success.
func WithEnd(ends []uint32, x *Execution) []uint32 {
	if x.Reason == string(execution.ReasonOver) {
		return ends
	}
	i, found := facts.FindEnd(ends, schedule.Date(x.Date))
	if !found {
		ends = slices.Insert(ends, i, 0)
	}
	ends[i] = uint32(x.Date)<<facts.OutcomeBits | x.Outcome
	return ends
}

// Unindex removes an execution from all indices and from the counters of its job, before its record is deleted or
// replaced.
func (tx *Tx) Unindex(x *Execution) {
	tx.reindex(x, nil)
	tx.setCounts(x, index.Counts{})
}
