package runs

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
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
)

var finishCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Finish]{
	Since:     feature.Basics,
	AdminOnly: true,
	Apply:     finish,
	NoAudit:   apply.Internal,
})

// finish records the results of attempts, and decides what follows.
func finish(tx *txn.Tx, command *orrerypb.Finish) *orrerypb.Answer {
	answer := apply.Unchanged()
	resumeForResults(tx, command.Items) // all first, so that an execution ends once for all its slots
	for _, item := range command.Items {
		x, i, attempt := findAttempt(tx, item.Attempt)
		if attempt == nil || !isOwnResult(tx, item, attempt) {
			continue // no longer kept, never existed, or forged
		}
		switch {
		case attempt.Outcome == uint32(orrery.OutcomeNone):
			endAttempt(tx, x, i, attempt, item.Result)
			answer.Changed = true
		case attempt.Outcome == uint32(orrery.OutcomeLost) && attempt.Result == nil:
			attachLate(tx, x, i, attempt, item.Result)
			if item.Result.GetSucceeded() && attempt == facts.LastAttempt(tx.Slot(x, i)) {
				leaveOutOfRepair(tx, x, tx.Slot(x, i), item.Result)
			}
			answer.Changed = true
		}
	}
	return answer
}

// findAttempt looks up an attempt by identity and fence, or returns nil. Only the newest attempt of
// a slot can be without an outcome.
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

// endAttempt ends the running attempt with the result of its member.
func endAttempt(tx *txn.Tx, x *txn.Execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	how := OutcomeOf(result)
	if attempts.MissedStart(tx, result) {
		how = orrery.OutcomeSkipped
		alerts.ReportMissed(tx, tx.Job(x.Uid), x, orrery.ReasonStartDeadline)
	}
	a.EndedNs = tx.At
	a.Outcome = uint32(how)
	a.Reason = result.GetReason()
	a.Result = WithTail(result)
	if i == 0 && a.N == 1 && result.GetStartedNs() != 0 && x.Progress == nil {
		x.StartedNs = result.StartedNs
	}
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptEnded})
	stats.CountCost(tx, x, i, result)
	chains.KeepResults(tx, x, tx.Slot(x, i))
	chains.KeepHanded(x, tx.Slot(x, i), result)
	if result.GetReason() != string(orrery.ReasonParameters) && x.Progress == nil {
		stats.RecordRunTime(tx, x, how, result)
	}
	life.AfterAttempt(tx, x, i, how)
}

// attachLate records the result of an attempt that stays lost. Only its cost counts: it changes no outcome or chain.
func attachLate(tx *txn.Tx, x *txn.Execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	a.Result = WithTail(result)
	a.Late = true
	if a.Result == nil {
		a.Result = &orrerypb.Result{}
	}
	stats.CountCost(tx, x, i, result)
	plantLateCount(tx, x)
	if x.Progress != nil {
		boundLate(x.Progress, a)
	}
	tx.SaveSlot(x, i)
	tx.Save(x)
	history.Archive(tx, x)
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptEnded, Late: true})
}

// plantLateCount counts the result of a lost attempt as one more success, if the knob says so.
func plantLateCount(tx *txn.Tx, x *txn.Execution) {
	if tx.Knob("late-counts") {
		tx.Job(x.Uid).SuccessCount++
		tx.SaveJob(tx.Job(x.Uid))
	}
}

// OutcomeOf returns the outcome for a result. A process ended by its machine, lease or agent did
// not fail: it is lost.
func OutcomeOf(result *orrerypb.Result) orrery.Outcome {
	if result.GetSucceeded() {
		return orrery.OutcomeSucceeded
	}
	switch orrery.Reason(result.GetReason()) {
	case orrery.ReasonRestarted, orrery.ReasonCutOff, orrery.ReasonShutdown:
		return orrery.OutcomeLost
	}
	return orrery.OutcomeFailed
}

// WithTail returns a result as a record keeps it: with only the end of its output.
func WithTail(result *orrerypb.Result) *orrerypb.Result {
	surplus := len(result.GetOutput()) - orrery.MaxOutputTail
	if surplus <= 0 && result.GetHanded() == nil {
		return result
	}
	short := proto.CloneOf(result) // the entry must not be modified
	short.Handed = nil
	if surplus > 0 {
		short.Output = result.Output[surplus:]
		short.Truncated = true
	}
	return short
}

var lostCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Lost]{
	Since:     feature.Basics,
	AdminOnly: true,
	Apply:     applyLost,
	NoAudit:   apply.Internal,
})

// applyLost gives up attempts whose member is silent, or will never finish them.
func applyLost(tx *txn.Tx, command *orrerypb.Lost) *orrerypb.Answer {
	answer := apply.Unchanged()
	for _, item := range command.Items {
		x, i, attempt := findAttempt(tx, item.Attempt)
		if attempt == nil || attempt.Outcome != uint32(orrery.OutcomeNone) {
			continue
		}
		if neverStarted(tx, item, attempt) {
			withdraw(tx, x, i, item.Reason)
			answer.Changed = true
			continue
		}
		if item.Reason == string(orrery.ReasonSilent) && x.Def.Job.OnLost == orrery.OnLostWait {
			continue // the job waits for its member, however long it takes
		}
		lose(tx, x, i, item.Reason)
		answer.Changed = true
	}
	return answer
}

// lose declares the running attempt of a slot lost.
func lose(tx *txn.Tx, x *txn.Execution, i int, reason string) {
	a := facts.LastAttempt(tx.Slot(x, i))
	a.EndedNs = tx.At
	a.Outcome = uint32(orrery.OutcomeLost)
	a.Reason = reason
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptLost, Incarnation: tx.Slot(x, i).Incarnation})
	life.AfterAttempt(tx, x, i, orrery.OutcomeLost)
}

// isOwnResult reports whether a result comes from the member that its attempt was assigned to. The fence does not
// show that: fences are consecutive, so any member can guess one.
func isOwnResult(tx *txn.Tx, item *orrerypb.FinishItem, a *orrerypb.AttemptRecord) bool {
	if item.Member == "" || !tx.Has(feature.Workers) || tx.Knob("result-of-any-member") {
		return true
	}
	return item.Member == a.Member && item.Admission == a.Admission
}
