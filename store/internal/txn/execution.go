package txn

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
)

func (x *Execution) isCall() bool { return x.Def != nil && orrery.IsCall(x.Def.Job.Executor) }

// FansOut reports whether the slots of an execution will start one by one.
func (x *Execution) FansOut() bool { return x.Def.Job.FansOut() }

// NewExecution returns an execution under the current version of a job. It is its own root
// unless changed.
func (tx *Tx) NewExecution(j *Job, cause orrery.CauseKind) *Execution {
	tx.Meta.LastExecution++
	x := &Execution{Def: j.Def, ExecutionRecord: tx.Scratch.executions.take()}
	*x.ExecutionRecord = orrerypb.ExecutionRecord{
		Id: tx.Meta.LastExecution, Uid: j.Uid, JobVersion: j.Version, JobName: j.Name,
		Cause: uint32(cause), CreatedNs: tx.At, CreatedTerm: tx.State.Term, Root: tx.Meta.LastExecution, Scope: j.Scope,
	}
	if tx.Has(feature.Priority) && j.Def != nil { // a deleted job may have none, and runs no more
		x.Rank = index.RankOf(j.Def.Job.Priority)
	}
	x.Elsewhere = tx.Has(feature.Pings) && j.Def != nil && j.Def.Job.Elsewhere()
	x.UnderQuota = tx.IsUnderQuota(x)
	tx.Executions[x.Id] = x
	return x
}

func (x *Execution) UsesResources() bool { return index.UsesResources(x.ExecutionRecord, x.Def) }

// IsAbandoned reports whether an attempt, which may be nil, was lost because its member is deleted or has left without
// a result. Unless a lease has ended it, its process may still run.
func (tx *Tx) IsAbandoned(a *orrerypb.AttemptRecord) bool {
	return tx.Has(feature.Abandoned) && a.GetReason() == string(orrery.ReasonShutdown) && a.Result == nil
}

func (x *Execution) Closed() bool { return x.Outcome != uint32(orrery.OutcomeNone) }

// HasDueTime reports whether an execution was created for a due time.
func HasDueTime(x *Execution) bool {
	cause := orrery.CauseKind(x.Cause)
	return cause == orrery.CauseScheduled || cause == orrery.CauseCatchUp
}

// WithEnd sets the end of an execution's date. A run that is dropped because its ephemeral job has succeeded does not
// undo that success.
func WithEnd(ends []uint32, x *Execution) []uint32 {
	if x.Reason == string(orrery.ReasonOver) {
		return ends
	}
	i, found := facts.FindEnd(ends, orrery.Date(x.Date))
	if !found {
		ends = slices.Insert(ends, i, 0)
	}
	ends[i] = uint32(x.Date)<<facts.OutcomeBits | x.Outcome
	return ends
}
