package backup

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A guess is an execution that a restore has ended because it knew no better. When the archive is read later, the true
// execution takes the place of the guess, unless a person has settled the guess meanwhile.

// isLate reports whether the restorer works on a state that has been in use since its restore.
func (r *restorer) isLate() bool { return r.guesses != nil }

// guessesOf returns the guesses in the history of a job. There are none during the restore itself.
func (r *restorer) guessesOf(tx *txn.Tx, uid uint64) (all []*txn.Execution) {
	if _, known := r.guesses[uid]; r.isLate() && !known {
		tx.Flush()
		r.guesses[uid] = slices.DeleteFunc(load.AllClosedIDs(tx.KV, uid), func(id uint64) bool {
			record, _ := tx.KV.Get(records.Executions.Key(id))
			return peek.Bytes(record, field.ExecutionReason) != string(execution.ReasonRestored)
		})
	}
	for _, id := range r.guesses[uid] {
		if x := tx.Execution(id); x != nil && x.Reason == string(execution.ReasonRestored) {
			all = append(all, x)
		}
	}
	return all
}

// guessFor returns the guess that a restore has made in the place of seen, under another id, or nil.
func (r *restorer) guessFor(tx *txn.Tx, seen *orrerypb.ExecutionRecord) *txn.Execution {
	for _, x := range r.guessesOf(tx, seen.Uid) {
		isSame := x.Root == seen.Root && seen.Repairs == 0 // a job of a chain
		switch {
		case x.Id == seen.Id, x.SkippedToNs != 0:
			continue
		case seen.Booking != "":
			isSame = x.Booking == seen.Booking
		case work.IsForDueTime(seen):
			isSame = work.IsForDueTime(x.ExecutionRecord) && x.DueNs == seen.DueNs
		}
		if isSame {
			return x
		}
	}
	return nil
}

// isSettled reports whether a person has dealt with a guess.
func isSettled(guess *txn.Execution) bool {
	return guess.RepairedBy != 0 || guess.DoneBy != 0 || guess.Dismissed
}

// wasCancelledBlindly reports whether a restore has cancelled an execution of its backup, and that can be taken back.
func wasCancelledBlindly(x *txn.Execution) bool {
	isCancelled := x.Outcome == uint32(execution.OutcomeCancelled) && history.IsEndedByRestore(x.ExecutionRecord)
	return isCancelled && !isSettled(x) && x.Def != nil
}

// replaceGuess returns a new open execution with the id of seen, which takes the place of a guess in its chain.
func replaceGuess(tx *txn.Tx, guess *txn.Execution, seen *orrerypb.ExecutionRecord) *txn.Execution {
	x := createWithID(tx, seen.Id, func() *txn.Execution { return chains.NewRepair(tx, guess) })
	withdraw(tx, guess)
	return x
}

// withdraw removes a guess and its undone work, as if the restore had never made it.
func withdraw(tx *txn.Tx, guess *txn.Execution) {
	j := tx.Job(guess.Uid)
	owed.RemoveUndoneOf(tx, j, guess)
	history.Withdraw(tx, j, guess)
}

// withdrawDoubtOfBooking takes a booking off the list of undone work, because a witness knows better than the restore
// that has held it. An execution that only stood in for the booking goes too.
func withdrawDoubtOfBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	x := tx.Execution(owed.DoubtOfBooking(tx, j, key, b).GetExecution())
	owed.EndDoubtOfBooking(tx, j, key, b)
	if x != nil && x.Outcome == uint32(execution.OutcomeSkipped) && x.Root == x.Id && !isSettled(x) {
		withdraw(tx, x)
	}
	history.Trim(tx, j)
}

// withdrawKnownDueTimes takes back what a restore has recorded about due times that the evidence accounts for. Otherwise
// a due time would be listed as skipped here, and as run in the archive.
func (r *restorer) withdrawKnownDueTimes(tx *txn.Tx) {
	jobs := restore.JobsIn(r.witnesses.evidence)
	for _, uid := range slices.Sorted(maps.Keys(jobs)) {
		for _, x := range r.guessesOf(tx, uid) {
			if !work.IsForDueTime(x.ExecutionRecord) || facts.RestoresBefore(x.Id) == 0 || x.Cancelling != "" {
				continue
			}
			due := &orrerypb.FireTime{DueNs: x.DueNs, Date: x.Date, SharesDate: x.Occurrence != 0}
			switch lastRun := jobs[uid].LastDue; {
			case isSettled(x):
			case x.SkippedToNs == 0 && x.Owed:
				if jobs[uid].HasEndOf(due) {
					withdraw(tx, x)
				}
			case max(x.DueNs, x.SkippedToNs) <= lastRun:
				withdraw(tx, x)
			case x.DueNs <= lastRun: // only the leader can compute the next due time, so the span begins before that
				x.DueNs = min(lastRun+int64(time.Second), x.SkippedToNs)
				tx.SaveExecution(x)
			}
		}
	}
}
