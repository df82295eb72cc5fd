package life

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Skip closes an execution that has not started, as skipped. blocker is the id of the execution that caused the skip,
// or 0 if none did.
func Skip(tx *txn.Tx, x *txn.Execution, reason execution.Reason, blocker uint64) {
	x.Blocker = blocker
	Close(tx, x, execution.OutcomeSkipped, reason)
}

// SkipLate skips an execution that did not start in time, and reports it as missed. The recorded reason tells whether
// it was still waiting for a ping, other jobs or an approval. Like any skip, this only triggers child jobs that accept
// every outcome.
func SkipLate(tx *txn.Tx, x *txn.Execution) {
	if x.Progress != nil {
		attempts.CloseWaiting(tx, x, execution.OutcomeSkipped)
		tx.GatherSlots(x)
	}
	reason := execution.ReasonStartDeadline
	switch {
	case x.Elsewhere:
		reason = execution.ReasonNoPing
	case facts.AwaitsJobs(x.ExecutionRecord):
		reason = execution.ReasonUnmet
	case gate.AwaitsApproval(x.ExecutionRecord):
		reason = execution.ReasonUnapproved
	}
	alerts.ReportMissed(tx, tx.Job(x.Uid), x, reason)
	Skip(tx, x, reason, 0)
}

// StopAttempts cancels an open execution, or fails it if the reason is a deadline. No further attempt begins. If
// attempts are running, an event asks the leader to stop them, and the execution closes when they have ended; otherwise
// it closes at once.
//
// StopAttempts returns false if the execution was being stopped already. The first reason then stays.
func StopAttempts(tx *txn.Tx, x *txn.Execution, reason execution.Reason) bool {
	if x.Cancelling != "" {
		return false
	}
	x.Cancelling = string(reason)
	outcome := facts.StoppedOutcome(x.Cancelling)
	if !facts.HasSlots(x.ExecutionRecord) {
		Close(tx, x, outcome, reason)
		return true
	}
	if x.Elsewhere { // the process runs outside the cluster, so no member can stop it and report its end
		EndElsewhere(tx, x, outcome, reason)
		return true
	}
	attempts.CloseWaiting(tx, x, outcome)
	if facts.IsRunning(x.ExecutionRecord) {
		tx.EmitExecution(x, &orrerypb.Event{Kind: event.Cancelling, Reason: string(reason)})
	}
	CloseIfDone(tx, x)
	return true
}
