package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// StopAttempts prevents further attempts of an execution. It ends immediately, or after its running
// attempts. If it is stopped twice, the first reason is kept.
func StopAttempts(tx *txn.Tx, x *txn.Execution, reason orrery.Reason) bool {
	if x.Cancelling != "" {
		return false
	}
	x.Cancelling = string(reason)
	outcome := facts.StoppedOutcome(x.Cancelling)
	if !facts.HasSlots(x.ExecutionRecord) {
		Close(tx, x, outcome, reason)
		return true
	}
	if x.Elsewhere { // no member runs it, so none can stop it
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
