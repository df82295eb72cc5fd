package backup

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A restore does not end the processes that run on members. Their executions are therefore carried over: copied from
// the replaced state into the restored state, where they count for overlap and resources until they end.

// carriedRun pairs an open execution of the replaced state with its copy in the restored state.
type carriedRun struct {
	run  openRun
	x    *txn.Execution // the copy; nil if the execution had not started, and so was not copied
	stop bool           // the copy must be cancelled, because the backup does not have the identical job
}

// carryRuns copies the open executions that have started in the replaced state into the restored state. It returns them
// together with the executions that have not started, which the caller must settle.
func (r *restorer) carryRuns(tx *txn.Tx) (runs []carriedRun) {
	placeholders := map[uint64]*txn.Job{} // placeholders for the jobs that the backup lacks, by their former uids
	for _, run := range r.witnesses.replaced.open {
		j, earlier := r.witnesses.counterpart(tx, r.witnesses.replaced.jobs[run.Uid]), r.earlierRecordOf(tx, run)
		if earlier != nil {
			j = tx.Job(earlier.Uid)
		}
		switch {
		case earlier != nil && r.witnesses.isAtSamePoint(tx, earlier): // the backup's record is still current
		case !facts.HasSlots(run.ExecutionRecord):
			runs = append(runs, carriedRun{run: run})
		case earlier == nil && !isFreeID(tx, run.Id):
			// The member will report under this id, which the backup uses for another record.
			recordStopped(tx, r.report, run, j)
		case j != nil && j.Uid == run.Uid && r.witnesses.ownBackup && r.witnesses.replaced.hasJob(tx.KV, j.JobState):
			runs = append(runs, carriedRun{run: run, x: carry(tx, run, j, earlier)})
			r.report.addExecution(restore.Continue, run.ExecutionRecord, "")
		default:
			if j == nil {
				j = placeholderJob(tx, placeholders, run)
			}
			runs = append(runs, carriedRun{run: run, x: carry(tx, run, j, earlier), stop: true})
			r.report.addExecution(restore.Stop, run.ExecutionRecord, restore.Since)
		}
	}
	return runs
}

// earlierRecordOf returns the restored state's open record of an execution that is open in the replaced state, or nil.
// If the execution has started and the backup is the cluster's own, standIn may create that record.
func (r *restorer) earlierRecordOf(tx *txn.Tx, run openRun) *txn.Execution {
	if tx.Execution(run.Id) == nil && !(r.witnesses.ownBackup && facts.HasSlots(run.ExecutionRecord)) {
		return nil
	}
	return r.standIn(tx, run.ExecutionRecord)
}

// carry copies an open execution of the replaced state to the job j, and returns the copy. earlier is the restored
// state's record of the same execution, whose place in a chain or backfill the copy takes. If earlier is nil, the
// backup knows no such chain or backfill, and the copy becomes the root of a new chain.
func carry(tx *txn.Tx, run openRun, j *txn.Job, earlier *txn.Execution) *txn.Execution {
	x := &txn.Execution{ExecutionRecord: proto.CloneOf(run.ExecutionRecord)}
	x.Def = carryDefinition(tx, run, j)
	x.Uid = j.Uid
	x.JobName = j.Name
	x.JobVersion = x.Def.Record.Version
	x.CarriedOver = true
	x.Undone = false
	x.UnderQuota = tx.IsUnderQuota(x)
	if earlier == nil {
		x.Root = x.Id
		x.Backfill = 0
		x.Parallel = 0
		x.FormerOutcome = 0
	} else {
		x.Backfill = earlier.Backfill
		x.Parallel = earlier.Parallel
		x.FormerOutcome = earlier.FormerOutcome // tells whether the chain's tree counts the execution
		vacate(tx, earlier)
	}
	tx.Executions[x.Id] = x
	for i, slot := range run.apart {
		x.AddLoadedSlot(&txn.StoredSlot{SlotRecord: proto.CloneOf(slot), Number: i, Counted: txn.SlotCountOf(slot)})
		tx.SaveSlot(x, i)
	}
	if run.large != "" {
		tx.KV.Put(records.LargeFields.Key(x.Id), run.large)
	}
	j.LastSkip = 0
	tx.SaveExecution(x)
	if earlier != nil {
		history.DropVersionIfUnused(tx, j, earlier.JobVersion)
	}
	return x
}

// vacate removes an open execution's slot records, its index keys and its share of the job's counters. The caller then
// stores another record under the same id.
func vacate(tx *txn.Tx, x *txn.Execution) {
	dropSlots(tx, x)
	tx.Unindex(x)
	x.Gone = true
}

// carryDefinition makes sure that the job j has the version under which an execution of the replaced state has started,
// and returns that version. The version keeps its number if it can. If j has used the number for a different
// definition, the version gets a number above j's current one. It does not become current.
func carryDefinition(tx *txn.Tx, run openRun, j *txn.Job) *defs.Definition {
	definition := proto.CloneOf(run.definition)
	definition.Uid = j.Uid
	for {
		stored := load.Definition(tx.KV, j.Uid, definition.Version)
		if stored == nil && (definition.Version >= j.Version || definition.Version < j.Oldest) {
			tx.KV.Put(records.Definitions.Key(j.Uid, definition.Version), records.Encode(definition))
			stored = definition
		}
		if proto.Equal(stored.GetJob(), definition.Job) {
			return tx.State.Definition(tx.KV, j.Uid, definition.Version)
		}
		definition.Version = max(definition.Version, j.Version) + 1
	}
}

// placeholderJob returns a job, marked as deleted, that owns a carried execution whose real job is not in the backup.
// made has the placeholders created so far, by the real job's uid, so that executions of one job share a placeholder.
func placeholderJob(tx *txn.Tx, made map[uint64]*txn.Job, run openRun) *txn.Job {
	if made[run.Uid] == nil {
		j := edits.NewJob(tx, run.JobName)
		tx.KV.Del(records.Names.Key(j.Name))
		j.Deleted = true
		j.Scope = run.Scope
		j.Version = run.JobVersion
		j.Def = carryDefinition(tx, run, j)
		tx.SaveJob(j)
		made[run.Uid] = j
	}
	return made[run.Uid]
}

// carryBooking copies the booking of run, an execution of the replaced state that has become x. It does nothing if run
// has no booking, or if the booking's key already has an open execution in the restored state.
func carryBooking(tx *txn.Tx, run openRun, x *txn.Execution) {
	j, key := tx.Job(x.Uid), facts.BookingKeyOf(run.ExecutionRecord)
	if run.booking != nil && !hasOpenBooking(tx, j, key) {
		x.RepairsBooking = run.RepairsBooking
		bookings.Set(tx, j, key, proto.CloneOf(run.booking))
	}
}

// hasOpenBooking reports whether a job's booking with the given key has started and not yet ended.
func hasOpenBooking(tx *txn.Tx, j *txn.Job, key string) bool {
	b := load.Booking(tx.KV, j.Uid, key)
	return b.GetExecution() != 0 && b.Outcome == 0
}
