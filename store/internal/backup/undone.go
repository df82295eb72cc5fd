package backup

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job keeps a record of each piece of work that it has left undone, such as a failed booking. Restoring a backup does
// not change which work was really done. So a cluster that restores its own backup keeps its current records.

// undoneWork is what a job of the replaced state has left undone.
type undoneWork struct {
	records   []*orrerypb.Undone
	roots     []uint64 // the root executions of the chains in which that work can still be repaired
	dropped   uint64   // how many records of undone work the job has dropped for lack of room
	droppedAt int64    // when the job last dropped such a record, in Unix nanoseconds
	late      bool     // the job has a forecast of a missed finish_by deadline
	trouble   uint32   // the kinds of problems since the job last recovered, as job.News
	ends      []uint32 // the outcomes of the job's recent dates, which the wait_for of other jobs reads
	doneDate  int32    // the latest date for which an ordinary run of the job has succeeded
}

// undoneWorkOf reads what a job has left undone.
func undoneWorkOf(t *kv.Tx, j *orrerypb.JobState) *undoneWork {
	w := &undoneWork{
		records: owed.AllUndone(t, j), dropped: j.UndoneDropped, droppedAt: j.UndoneDroppedNs,
		late: j.Late != nil, trouble: j.Trouble, ends: j.Ends, doneDate: j.DoneDate,
	}
	for _, u := range w.records {
		if x := load.Execution(t, u.Execution); x != nil && x.SkippedToNs == 0 {
			w.roots = append(w.roots, x.Root)
		}
	}
	return w
}

// unfinishedRoots returns the ids of the root executions of the chains that are under way or have left work
// undone. The ids are in no particular order, and may repeat.
func (w Work) unfinishedRoots() (roots []uint64) {
	for root, tree := range w.trees {
		if tree.isOpen {
			roots = append(roots, root)
		}
	}
	for _, j := range w.jobs {
		if j.undone != nil {
			roots = append(roots, j.undone.roots...)
		}
	}
	return roots
}

// eachTrackedJob calls keep for each job of the backup with what the replaced state knows of the job's work, if the
// backup is the cluster's own.
func (w *witnesses) eachTrackedJob(tx *txn.Tx, keep func(tx *txn.Tx, state *orrerypb.JobState, known *undoneWork)) {
	if !w.ownBackup {
		return
	}
	tx.Flush() // the stored jobs are read, because a transaction that loaded them all would need too much memory
	for _, uid := range slices.Sorted(maps.Keys(w.replaced.jobs)) {
		known, state := w.replaced.jobs[uid].undone, load.Job(tx.KV, uid)
		if known != nil && state != nil && w.replaced.hasJob(tx.KV, state) {
			keep(tx, state, known)
		}
	}
}

// keepUndone discards a job's records of undone work, and stores the replaced state's records instead.
func keepUndone(tx *txn.Tx, state *orrerypb.JobState, known *undoneWork) {
	if len(known.records) == 0 && known.dropped == 0 && !tx.State.JobIndex.Troubled.Contains(state.Uid) {
		return // the job has nothing undone in either state
	}
	j := tx.Job(state.Uid)
	owed.ClearUndone(tx, j)
	j.UndoneDropped = known.dropped
	j.UndoneDroppedNs = known.droppedAt
	j.Trouble |= known.trouble
	j.Dismissed = j.Dismissed && len(known.records) == 0
	if !known.late {
		j.Late = nil
	}
	for _, u := range known.records {
		owed.PutUndone(tx, j, u)
	}
	history.Trim(tx, j)
	tx.SaveJob(j)
}

// settlementFields are the fields of an execution that say that the work which it has left needs no retry.
var settlementFields = peek.FieldsOf((*orrerypb.ExecutionRecord)(nil), "dismissed", "done_by", "done_elsewhere")

// keepSettlements marks the executions whose work has been dismissed, or done by another execution, since the cluster's
// own backup. Otherwise `job retry` would take them for open failures, and run that work.
func keepSettlements(tx *txn.Tx, w *witnesses) {
	if !w.ownBackup {
		return
	}
	for _, value := range w.replaced.closed {
		if !peek.HasAny(value, settlementFields...) {
			continue
		}
		known := new(orrerypb.ExecutionRecord)
		records.Decode(value, known)
		x := tx.Execution(known.Id)
		if x == nil || x.Outcome != known.Outcome || restore.FirstCreatedNs(x.ExecutionRecord) != restore.FirstCreatedNs(known) {
			continue
		}
		x.Dismissed = known.Dismissed
		x.DoneBy = known.DoneBy
		x.DoneElsewhere = known.DoneElsewhere
		x.Carried = known.Carried // with the results of those items
		x.ByMember = known.ByMember
		tx.SaveExecution(x)
	}
}

// keepDateOutcomes copies the outcomes of recent dates from the replaced state, if others list the job in wait_for.
// Otherwise a report could wait for today's import, which succeeded after the backup, and an operator would run the
// import again to unblock the report.
func keepDateOutcomes(tx *txn.Tx, state *orrerypb.JobState, known *undoneWork) {
	if len(known.ends) == 0 || len(load.LinkedIDs(tx.KV, state.Name, load.EdgeWaits)) == 0 {
		return
	}
	j := tx.Job(state.Uid)
	j.Ends = slices.Clone(known.ends)
	j.DoneDate = known.doneDate
	tx.SaveJob(j)
	life.ReviewWaitersOf(tx, j, 0)
}

// clearSettledBookings removes the records of undone work for the bookings that have succeeded since the backup, and for
// the interrupted bookings that are not held.
func clearSettledBookings(tx *txn.Tx) {
	for _, r := range load.Records(tx.KV, records.Undone.Prefix) {
		uid, work := records.Undone.Split(r.Key)
		u := load.Undone(tx.KV, uid, work)
		if u.Booking == "" || u.Chained {
			continue
		}
		b := load.Booking(tx.KV, uid, u.Booking)
		isInDoubt := b.GetExecution() == u.Execution || owed.IsHeldBooking(tx.KV, uid, u)
		if b.GetOutcome() == uint32(execution.OutcomeSucceeded) || (u.Reason == string(execution.ReasonRestored) && !isInDoubt) {
			owed.RemoveUndone(tx, tx.Job(uid), work)
			history.Trim(tx, tx.Job(uid))
		}
	}
}
