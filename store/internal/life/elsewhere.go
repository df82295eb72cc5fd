package life

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job that runs elsewhere is started by something outside the cluster, and reports its start and its end by pings.
// Each due time creates an execution that waits for a ping instead of a member.

// AwaitingPing returns the execution of a job that waits for its first ping, or nil. A job has at most one.
func AwaitingPing(tx *txn.Tx, j *txn.Job) *txn.Execution {
	if j.Open == 0 {
		return nil
	}
	id, _ := records.FirstID(tx.KV, records.Expected.Of(j.Uid))
	return tx.Execution(id)
}

// admitElsewhere admits an execution of a job that runs elsewhere, and reports whether x is such an execution. A
// scheduled execution waits for its ping. Any other is skipped, because the cluster cannot start the job.
func admitElsewhere(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	// A new due time ends the wait for the previous ping, even if an edit has since moved the job onto members.
	if former := AwaitingPing(tx, j); former != nil && work.IsForDueTime(x.ExecutionRecord) {
		SkipLate(tx, former)
	}
	switch {
	case !x.Elsewhere:
		return false
	case execution.CauseKind(x.Cause) != execution.CauseScheduled: // a catch-up, or a request from before an edit
		Skip(tx, x, execution.ReasonElsewhere, 0)
	default:
		x.Ready = true
		tx.SaveExecution(x)
	}
	return true
}

// EndElsewhere ends the only attempt of an execution that runs elsewhere, and so closes the execution. A ping must have
// started the attempt.
func EndElsewhere(tx *txn.Tx, x *txn.Execution, outcome execution.Outcome, reason execution.Reason) {
	a := facts.LastAttempt(x.Slots[0])
	a.EndedNs = tx.At
	a.Outcome = uint32(outcome)
	a.Reason = string(reason)
	tx.EmitAttempt(x, 0, a, &orrerypb.Event{
		Kind: pick.If(outcome == execution.OutcomeLost, event.AttemptLost, event.AttemptEnded),
	})
	AfterAttempt(tx, x, 0, outcome)
}
