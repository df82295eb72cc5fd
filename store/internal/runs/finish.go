package runs

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

var finishCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Finish]{
	AdminOnly: true,
	Apply:     finish,
	NoAudit:   apply.Internal,
})

// finish records the results of attempts. Retries, the end of executions, child jobs and notifications follow from
// [life.AfterAttempt]. A repeated result changes nothing.
func finish(tx *txn.Tx, command *orrerypb.Finish) *orrerypb.Answer {
	answer := apply.Unchanged()
	// Resume all lost attempts before ending any. Otherwise an execution with several late results would reopen and
	// close once for each result.
	lostNs := resumeForResults(tx, command.Items)
	for _, item := range command.Items {
		x, i, attempt := findAttempt(tx, item.Attempt)
		if attempt == nil || !isOwnResult(tx, item, attempt) {
			continue // the attempt is no longer kept or never existed, or the result is forged
		}
		switch {
		case attempt.Outcome == uint32(execution.OutcomeNone) && goesBackToQueue(tx, item, tx.Slot(x, i)):
			if !item.Avoidable {
				tx.Slot(x, i).Refusals++
			}
			life.WithdrawAttempt(tx, x, i, string(execution.ReasonRefused))
			answer.Changed = true
		case attempt.Outcome == uint32(execution.OutcomeNone):
			endAttempt(tx, x, i, attempt, item.Result)
			if at, wasLost := lostNs[attempt.Fence]; wasLost {
				withdrawManualRun(tx, x, at)
			}
			answer.Changed = true
		case attempt.Outcome == uint32(execution.OutcomeLost) && attempt.Result == nil:
			attachLateResult(tx, x, i, attempt, item.Result)
			if item.Result.GetSucceeded() && attempt == facts.LastAttempt(tx.Slot(x, i)) {
				leaveOutOfRepair(tx, x, tx.Slot(x, i), item.Result)
				stopRepeatInRepair(tx, x, i, item.Result)
			}
			answer.Changed = true
		}
	}
	return answer
}

// goesBackToQueue reports whether the running attempt of a slot is withdrawn, because its machine could not start it.
// After [health.MaxRefusals] withdrawals, the result counts like any other failed start. An avoidable refusal is
// always withdrawn, and is not counted.
func goesBackToQueue(tx *txn.Tx, item *orrerypb.FinishItem, slot *orrerypb.SlotRecord) bool {
	if !item.Refused || (slot.Refusals >= health.MaxRefusals && !item.Avoidable) {
		return false
	}
	result := item.Result
	unstarted := result.GetReason() == string(execution.ReasonStartFailed) && result.StartedNs == 0 && !result.Succeeded
	return unstarted && mayWithdraw(tx, facts.LastAttempt(slot))
}

// findAttempt returns the execution, the slot index and the attempt that a reference names. The attempt is nil unless
// both its number and its fencing token match. An attempt without an outcome is always the newest of its slot.
func findAttempt(tx *txn.Tx, ref *orrerypb.AttemptRef) (*txn.Execution, int, *orrerypb.AttemptRecord) {
	x := tx.Execution(ref.GetExecution())
	if x == nil || int(ref.Slot) >= facts.CountSlots(x.ExecutionRecord) {
		return nil, 0, nil
	}
	for _, a := range tx.Slot(x, int(ref.Slot)).Attempts {
		if a.N == ref.N && a.Fence == ref.Fence {
			return x, int(ref.Slot), a
		}
	}
	return nil, 0, nil
}

// isOwnResult reports whether a result comes from the member that the attempt was assigned to. The fencing token does
// not prove that: tokens are consecutive, so any member can guess one. A result that names no sender is accepted.
func isOwnResult(tx *txn.Tx, item *orrerypb.FinishItem, a *orrerypb.AttemptRecord) bool {
	if item.Member == "" || tx.Knob("result-of-any-member") {
		return true
	}
	return item.Member == a.Member && item.Admission == a.Admission
}

// endAttempt ends the running attempt of slot i with its member's result. It records the attempt's cost, its duration
// and its output for child jobs, and then has the slot retried or closed.
func endAttempt(tx *txn.Tx, x *txn.Execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	outcome := OutcomeOf(result)
	if attempts.MissedStart(tx, result) {
		outcome = execution.OutcomeSkipped
		alerts.ReportMissed(tx, tx.Job(x.Uid), x, execution.ReasonStartDeadline)
	}
	a.EndedNs = tx.At
	a.Outcome = uint32(outcome)
	a.Reason = result.GetReason()
	a.Result = TrimResult(result)
	if i == 0 && a.N == 1 && result.GetStartedNs() != 0 && x.Progress == nil {
		x.StartedNs = result.StartedNs // the real start of the process replaces the time of the assignment
	}
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptEnded})
	stats.CountCost(tx, x, i, result)
	chains.StoreResult(tx, x, tx.Slot(x, i), result)
	if result.GetReason() != string(execution.ReasonParameters) && x.Progress == nil {
		stats.RecordRunTime(tx, x, outcome, result)
	}
	life.AfterAttempt(tx, x, i, outcome)
}

// attachLateResult stores the result of a lost attempt that was not resumed. Users can read the result, and its cost is
// counted, but the attempt stays lost and no child job starts.
func attachLateResult(tx *txn.Tx, x *txn.Execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	a.Result = TrimResult(result)
	a.Late = true
	if a.Result == nil {
		a.Result = &orrerypb.Result{} // marks the attempt as reported, so that a repeat is ignored
	}
	stats.CountCost(tx, x, i, result)
	plantLateCount(tx, x)
	if x.Progress != nil {
		boundLateResult(tx, x.Progress, a)
	}
	tx.SaveSlot(x, i)
	tx.SaveExecution(x)
	history.Archive(tx, x)
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptEnded, Late: true})
}

// boundLateResult keeps the late result of a lost attempt from overfilling a fan-out's record. If the result exceeds
// one attempt's share of the record, it loses its named results and its excerpt, and keeps only as much of the end of
// its output as fits.
func boundLateResult(tx *txn.Tx, p *orrerypb.Progress, a *orrerypb.AttemptRecord) {
	if share := txn.MaxSlotsBytes / int(p.Slots) / attempts.AttemptsKept; proto.Size(a.Result) > share {
		a.Result = values.WithResults(a.Result, nil)
		a.Result.Excerpt = nil
		if cut := len(a.Result.Output) - share; cut > 0 {
			a.Result.Output = a.Result.Output[cut:]
			a.Result.Truncated = true
		}
	}
}

// plantLateCount is a deliberate bug for the simulator's checkers to find: with the knob late-counts, the result of a
// lost attempt counts as an extra success of the job.
func plantLateCount(tx *txn.Tx, x *txn.Execution) {
	if tx.Knob("late-counts") {
		tx.Job(x.Uid).SuccessCount++
		tx.SaveJob(tx.Job(x.Uid))
	}
}

// OutcomeOf returns the outcome of an attempt with the given result. A process that was ended by a restart, an expired
// lease or a shutdown is lost instead of failed, so that on_lost decides what follows. A nil result is a failure.
func OutcomeOf(result *orrerypb.Result) execution.Outcome {
	if result.GetSucceeded() {
		return execution.OutcomeSucceeded
	}
	if execution.IsLoss(execution.Reason(result.GetReason())) {
		return execution.OutcomeLost
	}
	return execution.OutcomeFailed
}

// TrimResult returns a result as an attempt's record stores it: with only the last [execution.MaxOutputTail] bytes of
// output, and without the data for child jobs. The argument, which may be nil, is never modified, and is returned
// itself if there is nothing to trim.
func TrimResult(result *orrerypb.Result) *orrerypb.Result {
	surplus := len(result.GetOutput()) - execution.MaxOutputTail
	if surplus <= 0 && result.GetHanded() == nil {
		return result
	}
	short := proto.CloneOf(result) // the result belongs to the log entry
	short.Handed = nil
	if surplus > 0 {
		short.Output = result.Output[surplus:]
		short.Truncated = true
	}
	return short
}
