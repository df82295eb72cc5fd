package backup

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution that was open in the backup may have ended since, and a failed execution may have been repaired. Two
// sources, called witnesses, can know what happened after the backup: the archive, and the state that the restore
// replaces. If a witness has recorded the outcome, the restore replays the outcome: it closes the restored execution
// with that outcome. Chains, backfills and the list of problems are then updated as usual, and nobody is asked to do
// the work again.
//
// In this file, the parameter named seen is always a witness's record of an execution. It is closed, unless
// the archive only knows that it was accepted.

// replayEnds replays the known outcomes of the backup's executions, of their repairs and of the jobs downstream. It
// then replays the unfinished chains that began after the backup.
func (r *restorer) replayEnds(tx *txn.Tx) {
	for _, seen := range restore.EndsIn(r.witnesses.evidence) {
		if !r.isNoNews(tx, seen) {
			r.replayEnd(tx, seen)
		}
	}
	r.replayChains(tx)
}

// isNoNews reports whether late evidence knows no end of an execution that the state has. That may be running.
func (r *restorer) isNoNews(tx *txn.Tx, seen *orrerypb.ExecutionRecord) bool {
	return r.isLate() && restore.IsInDoubt(seen) && tx.Execution(seen.Id) != nil
}

// replayEnd closes the restored execution that corresponds to the record seen, with the outcome in that record, and
// adds the execution to the restore's report. It reports false, and does nothing, if standIn can neither find nor create
// such an execution.
func (r *restorer) replayEnd(tx *txn.Tx, seen *orrerypb.ExecutionRecord) bool {
	if seen.Outcome == 0 && r.witnesses.ownBackup {
		return false // the replaced state has the execution, or its end
	}
	x := r.standIn(tx, seen)
	if x == nil {
		return false
	}
	if restore.IsInDoubt(seen) {
		r.replayDoubt(tx, x, seen)
		return true
	}
	reason := pick.If(hasRun(seen), restore.HasRun, restore.Cancelled)
	r.report.addExecution(restore.Skip, seen, reason)
	if key, b := bookings.OfRun(tx, x); b != nil {
		r.notes.addEnded(x.Uid, key, reason)
	}
	closeAsSeen(tx, x, seen)
	return true
}

// hasRun reports whether an execution has started, or some of its work was settled without that.
func hasRun(seen *orrerypb.ExecutionRecord) bool {
	return facts.HasSlots(seen) || seen.Marked || seen.Progress.GetSettled() > 0
}

// replayDoubt closes x, whose work was accepted or was in doubt after an earlier restore, as being in doubt.
func (r *restorer) replayDoubt(tx *txn.Tx, x *txn.Execution, seen *orrerypb.ExecutionRecord) {
	r.attachBooking(tx, x, seen)
	if _, b := bookings.OfRun(tx, x); b != nil {
		x.Given = cmp.Or(chains.ValuesFromScope(tx.State, tx.Job(x.Uid), seen.Given, seen.Scope), x.Given)
		r.doubtRetry(tx, x)
		return
	}
	if facts.BookingKeyOf(seen) == "" {
		r.report.addExecution(restore.Hold, seen, pick.If(seen.Repairs != 0, restore.Retried, restore.Since))
	}
	if seen.Outcome == 0 {
		seen = proto.CloneOf(seen)
		seen.Outcome = uint32(execution.OutcomeSkipped)
		seen.Reason = string(execution.ReasonRestored)
		seen.Cancelling = seen.Reason // see [history.IsEndedByRestore]
		seen.ClosedNs = tx.At
		seen.Missed = true
	}
	closeAsSeen(tx, x, seen)
}

// standIn returns the open execution of the restored state that corresponds to seen, a witness's record, or nil.
//
// If the backup has the same execution, standIn returns that execution if it is open or must be reopened (see
// wasResumedSince), and otherwise nil. If the backup lacks the execution, standIn creates one with the id seen.Id,
// provided that the record is of a repair of a restored execution, or of the next job in a restored chain. A repair
// whose original is unknown takes the original's place in the chain. The caller must save a newly created execution.
func (r *restorer) standIn(tx *txn.Tx, seen *orrerypb.ExecutionRecord) *txn.Execution {
	if x := tx.Execution(seen.Id); x != nil {
		if !restore.IsSameRun(x.ExecutionRecord, seen) || x.Uid != seen.Uid {
			return nil
		}
		if wasResumedSince(tx, x, seen) || (r.isLate() && wasCancelledBlindly(x) && !restore.IsInDoubt(seen)) {
			runs.Reopen(tx, x)
		}
		return pick.If(x.Closed(), nil, x)
	}
	if j := tx.Job(seen.Uid); j == nil || j.Deleted {
		return nil
	}
	if guess := r.guessFor(tx, seen); guess != nil {
		if isSettled(guess) || restore.IsInDoubt(seen) || guess.Root != seen.Root {
			return nil
		}
		return replaceGuess(tx, guess, seen)
	}
	if old := originalOf(tx, seen); old != nil {
		if !old.Closed() { // only closed executions are repaired, so the original has ended since the backup
			r.interrupt(tx, old)
		}
		return createWithID(tx, seen.Id, func() *txn.Execution { return chains.NewRepair(tx, old) })
	}
	// The outbox row of a job with several needs is stored under the chain's root instead of a parent.
	for _, parent := range []uint64{seen.Parent, seen.Root} {
		row := records.Load[orrerypb.OutboxRow](tx.KV, records.ChainOutbox.Key(parent, seen.Uid))
		if row.GetRoot() == seen.Root &&
			(execution.CauseKind(seen.Cause) == execution.CauseChain || seen.Repairs != 0) {
			return createWithID(tx, seen.Id, func() *txn.Execution {
				_, x := chains.TakeFromOutbox(tx, row.Key)
				return x
			})
		}
	}
	return nil
}

// originalOf finds the execution that a repair was meant to fix. The parameter seen is the record of the repair, from
// the archive or the replaced state, and the result is an execution of the restored state. The result is nil if the
// record is not of a repair, or if the restored state has no matching execution that still needs one.
//
// The result may be an earlier execution than seen.Repairs. For example, execution 12 repairs 11, which was a repair of
// 10. If the backup has only 10, and neither the archive nor the replaced state knows 11, the original of 12 is 10.
func originalOf(tx *txn.Tx, seen *orrerypb.ExecutionRecord) *txn.Execution {
	if seen.Repairs == 0 {
		return nil
	}
	named := []*txn.Execution{tx.Execution(seen.Repairs), tx.Execution(seen.Root)}
	candidates := slices.Concat(named, history.BrokenIn(tx, load.Tree(tx.KV, seen.Root)))
	for _, id := range load.OpenIDs(tx.KV, seen.Uid) {
		candidates = append(candidates, tx.Execution(id))
	}
	for _, x := range candidates {
		if x != nil && x.Uid == seen.Uid && x.Root == seen.Root && x.Id < seen.Id && x.RepairedBy == 0 &&
			(x.Outcome != uint32(execution.OutcomeSucceeded) ||
				(seen.Completes && owed.MissesMembers(x.ExecutionRecord))) {
			return x
		}
	}
	return nil
}

// wasResumedSince reports whether x is failed or lost in the backup, but the witness's record seen shows that it was
// reopened later, because a member came back with an attempt that had been given up as lost.
func wasResumedSince(tx *txn.Tx, x *txn.Execution, seen *orrerypb.ExecutionRecord) bool {
	return facts.IsFailure(x.Outcome) && facts.IsReopened(seen) && seen.ClosedIndex != x.ClosedIndex &&
		x.RepairedBy == 0 && x.Def != nil && !tx.Job(x.Uid).Deleted
}

// closeAsSeen closes x with the attempts, the outcome and the closing time in seen, a witness's record. The fields that
// tie x to the restored state, such as its job version and its backfill, keep their values.
func closeAsSeen(tx *txn.Tx, x *txn.Execution, seen *orrerypb.ExecutionRecord) {
	dropSlots(tx, x)
	own, ended := x.ExecutionRecord, proto.CloneOf(seen)
	ended.JobName = own.JobName
	ended.JobVersion = own.JobVersion
	ended.Backfill = own.Backfill
	ended.Parallel = own.Parallel
	ended.FormerOutcome = own.FormerOutcome
	if restore.LacksValues(seen) {
		ended.Given = cmp.Or(own.Given, ended.Given)
	}
	ended.Inherited = own.Inherited
	ended.Values = nil
	ended.RepairedBy = 0
	ended.Aside = false
	ended.UnderQuota = own.UnderQuota
	ended.Undone = own.Undone
	ended.CarriedOver = true
	x.ExecutionRecord = ended
	if restore.IsInDoubt(seen) {
		life.ListItemsInDoubt(tx, x)
	}

	j, now := tx.Job(x.Uid), tx.At
	defer keepNewerVerdict(tx, j, seen)()
	j.LastSkip = 0 // a skip must keep its own record, to which its undone work refers
	tx.At = seen.ClosedNs
	life.Close(tx, x, execution.Outcome(seen.Outcome), execution.Reason(seen.Reason))
	tx.At = now
	j.LastSkip = 0 // nor may the next skip join it: newer executions may be open
	tx.SaveJob(j)
}

// keepNewerVerdict returns a function that gives a job its latest outcome back, if that is from after the end of seen.
func keepNewerVerdict(tx *txn.Tx, j *txn.Job, seen *orrerypb.ExecutionRecord) func() {
	if !hasRunSince(j, seen) {
		return func() {}
	}
	newer := proto.CloneOf(j.JobState)
	return func() {
		j.LastOutcome, j.Partly = newer.LastOutcome, newer.Partly
		j.LastSuccessNs = max(j.LastSuccessNs, newer.LastSuccessNs)
		j.LastErrorNs = max(j.LastErrorNs, newer.LastErrorNs)
		j.Failures = newer.Failures
		if tx.Execution(newer.LastFailure) != nil && newer.LastErrorNs > seen.ClosedNs {
			j.LastFailure = newer.LastFailure
		}
		tx.SaveJob(j)
	}
}

// hasRunSince reports whether an execution of a job has succeeded or failed after the end of seen.
func hasRunSince(j *txn.Job, seen *orrerypb.ExecutionRecord) bool {
	return seen.Outcome != 0 && max(j.LastSuccessNs, j.LastErrorNs) > seen.ClosedNs
}

// dropSlots deletes the separate records and the timers of an execution's slots, before the execution's record is
// replaced. It does nothing if the slots are stored within that record.
func dropSlots(tx *txn.Tx, x *txn.Execution) {
	if !txn.SlotsApart(x.ExecutionRecord) {
		return
	}
	for i := range tx.Slots(x) {
		tx.KV.Del(x.LoadedSlots[i].Timer.Key)
	}
	tx.GatherSlots(x)
}

// isFreeID reports whether an execution id is unused. The id of an execution that this transaction has trimmed from the
// history still counts as used.
func isFreeID(tx *txn.Tx, id uint64) bool {
	_, isKnown := tx.Executions[id]
	return !isKnown && tx.Execution(id) == nil
}

// createWithID calls create, which must create exactly one execution, so that the execution gets the given unused id.
// The id counter is unchanged afterwards.
func createWithID(tx *txn.Tx, id uint64, create func() *txn.Execution) *txn.Execution {
	last := tx.Meta.LastExecution
	tx.Meta.LastExecution = id - 1
	x := create()
	tx.Meta.LastExecution = last
	return x
}
