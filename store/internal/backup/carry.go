package backup

import (
	"cmp"
	"strconv"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The processes of the replaced state outlive a restore. So their executions are carried over into the restored state,
// where they count for overlap and resources until they have ended. One whose job is not in the backup is stopped.

func (c backupTransaction) nameExecution(effect restore.Effect, x *orrerypb.ExecutionRecord, reason restore.Reason) {
	change := restore.Change{Effect: effect, Kind: restore.KindExecution, Job: x.JobName, Reason: reason}
	c.plan.Add(change, strconv.FormatUint(x.Id, 10))
}

// twinOf returns the execution of the backup that is an earlier point of a run, or nil. For a run that has started in
// the backup's own cluster, that may be a new one: see [backupTransaction.standIn].
func (c backupTransaction) twinOf(run openRun) *txn.Execution {
	if c.Execution(run.Id) == nil && !(c.plan.Own && facts.HasSlots(run.ExecutionRecord)) {
		return nil
	}
	return c.standIn(run.ExecutionRecord)
}

// carriedRun is a run of the replaced state, and what it has become.
type carriedRun struct {
	run  openRun
	x    *txn.Execution // nil: it had not started
	stop bool
}

// settleExecutions decides about the open executions of both states.
func (c backupTransaction) settleExecutions() {
	runs := c.carryRuns()
	c.settleOpen(runs)
	for _, r := range runs {
		if r.x == nil {
			c.settleUnstarted(r.run)
			continue
		}
		c.carryBooking(r.run, r.x)
		if r.stop {
			life.StopAttempts(c.Tx, r.x, orrery.ReasonRestored)
		}
	}
}

// carryBooking stores the booking of a run that has become x, if it has one.
func (c backupTransaction) carryBooking(run openRun, x *txn.Execution) {
	j, key := c.Job(x.Uid), facts.BookingKeyOf(run.ExecutionRecord)
	if run.booking != nil && !c.hasOpenBooking(j, key) {
		x.RepairsBooking = run.RepairsBooking
		bookings.Set(c.Tx, j, key, protobuf.CloneOf(run.booking))
	}
}

// hasOpenBooking reports whether a key of a job belongs to an execution that has not ended.
func (c backupTransaction) hasOpenBooking(j *txn.Job, key string) bool {
	b := load.Booking(c.KV, j.Uid, key)
	return b.GetExecution() != 0 && b.Outcome == 0
}

// carryRuns stores the executions that have started in the replaced state, and have not ended. It returns them, with
// those that have not started.
func (c backupTransaction) carryRuns() (runs []carriedRun) {
	gone := map[uint64]*txn.Job{} // by their uids in the replaced state
	for _, run := range c.as.Work.open {
		j, twin := c.counterpart(c.as.Work.jobs[run.Uid]), c.twinOf(run)
		if twin != nil {
			j = c.Job(twin.Uid)
		}
		switch {
		case twin != nil && c.continues(twin):
		case !facts.HasSlots(run.ExecutionRecord):
			runs = append(runs, carriedRun{run: run})
		case !c.Has(feature.Restores):
			c.nameExecution(restore.Stop, run.ExecutionRecord, restore.Since)
		case twin == nil && !c.isFree(run.Id): // its member knows it by that id, so it cannot be followed
			c.recordStopped(run, j)
		case j != nil && j.Uid == run.Uid && c.plan.Own && c.as.Work.isSame(c.KV, j.JobState):
			runs = append(runs, carriedRun{run: run, x: c.carry(run, j, twin)})
			c.nameExecution(restore.Continue, run.ExecutionRecord, "")
		default:
			if j == nil {
				j = c.deletedJob(gone, run)
			}
			runs = append(runs, carriedRun{run: run, x: c.carry(run, j, twin), stop: true})
			c.nameExecution(restore.Stop, run.ExecutionRecord, restore.Since)
		}
	}
	return runs
}

// deletedJob returns a deleted job for the history of a run whose job is not in the backup.
func (c backupTransaction) deletedJob(made map[uint64]*txn.Job, run openRun) *txn.Job {
	if made[run.Uid] == nil {
		j := edits.NewJob(c.Tx, run.JobName)
		c.KV.Del(records.Names.Key(j.Name))
		j.Deleted = true
		j.Scope = run.Scope
		j.Version = run.JobVersion
		j.Def = c.carryDefinition(run, j)
		c.SaveJob(j)
		made[run.Uid] = j
	}
	return made[run.Uid]
}

// carryDefinition stores the version under which a run has started, with its own number unless the job has another
// version of that number.
func (c backupTransaction) carryDefinition(run openRun, j *txn.Job) *defs.Definition {
	definition := protobuf.CloneOf(run.definition)
	definition.Uid = j.Uid
	for {
		stored := load.Definition(c.KV, j.Uid, definition.Version)
		if stored == nil && (definition.Version >= j.Version || definition.Version < j.Oldest) {
			c.KV.Put(records.Definitions.Key(j.Uid, definition.Version), records.Encode(definition))
			stored = definition
		}
		if protobuf.Equal(stored.GetJob(), definition.Job) {
			return c.State.Definition(c.KV, j.Uid, definition.Version)
		}
		definition.Version = max(definition.Version, j.Version) + 1
	}
}

// carry stores a run as an execution of a job. It takes the place of its twin in a chain or a backfill. Without one,
// the backup knows nothing of those, and it begins a chain of its own.
func (c backupTransaction) carry(run openRun, j *txn.Job, twin *txn.Execution) *txn.Execution {
	x := &txn.Execution{ExecutionRecord: protobuf.CloneOf(run.ExecutionRecord), Def: c.carryDefinition(run, j)}
	x.Uid = j.Uid
	x.JobName = j.Name
	x.JobVersion = x.Def.Record.Version
	x.CarriedOver = true
	x.Undone = false
	x.UnderQuota = c.IsUnderQuota(x)
	if twin == nil {
		x.Root = x.Id
		x.Backfill = 0
		x.Parallel = 0
		x.FormerOutcome = 0
	} else {
		x.Backfill = twin.Backfill
		x.Parallel = twin.Parallel
		x.FormerOutcome = twin.FormerOutcome // which tells whether its tree counts it
		c.vacate(twin)
	}
	c.Executions[x.Id] = x
	for i, slot := range run.apart {
		x.Keep(&txn.StoredSlot{SlotRecord: protobuf.CloneOf(slot), Number: i, Counted: txn.SlotCountOf(slot)})
		c.SaveSlot(x, i)
	}
	if run.large != "" {
		c.KV.Put(records.LargeFields.Key(x.Id), run.large)
	}
	j.LastSkip = 0
	c.Save(x)
	if twin != nil {
		history.DropVersionIfUnused(c.Tx, j, twin.JobVersion)
	}
	return x
}

// vacate removes what an open execution has besides its record, which the caller replaces.
func (c backupTransaction) vacate(x *txn.Execution) {
	c.dropSlots(x)
	c.Reindex(x, nil)
	c.SetCounts(x, index.Counts{})
	x.Gone = true
}

// settleUnstarted decides about an execution that waits in the replaced state, and not in the backup. It has certainly
// not run, so in its own cluster it keeps its place in a chain, or its booking waits again. Others end.
func (c backupTransaction) settleUnstarted(run openRun) {
	j, key := c.counterpart(c.as.Work.jobs[run.Uid]), facts.BookingKeyOf(run.ExecutionRecord)
	switch {
	case run.Elsewhere: // it only expects a ping
	case c.readmit(run):
	case run.booking != nil && j != nil && c.plan.Own && c.Has(feature.Bookings) && !c.hasOpenBooking(j, key):
		c.waitAgain(j, key, run.booking, run.ExecutionRecord)
		c.bookings[bookingID{j.Uid, key}] = stillWaits
	default:
		c.recordStopped(run, j)
	}
}

// recordStopped names a run that is not carried over, and adds it to the history of its job, under a new id if the
// backup has its own. j may be nil.
func (c backupTransaction) recordStopped(run openRun, j *txn.Job) {
	c.nameExecution(restore.Stop, run.ExecutionRecord, restore.Since)
	if j == nil || !c.Has(feature.Restores) {
		return
	}
	create := func() *txn.Execution { return c.NewExecution(j, orrery.CauseKind(run.Cause)) }
	var x *txn.Execution
	if c.isFree(run.Id) {
		x = c.withID(run.Id, create)
	} else {
		x = create()
	}
	x.CarriedOver = true
	x.CreatedNs = cmp.Or(run.CreatedNs, c.At)
	x.FirstCreatedNs = run.FirstCreatedNs
	x.DueNs = run.DueNs
	x.Date = run.Date
	owed.InheritWork(x, run)
	x.Given = chains.ValuesFromScope(c.Tx, j, run.Given, run.Scope) // the backup may have the job in another scope
	x.Inherited = chains.Inherit(c.Tx, j, run.Inherited)
	x.Parents = chains.ParentsFor(c.Tx, j, run.Parents)
	x.Author = run.Author
	c.carryChoice(run, x)
	life.StopAttempts(c.Tx, x, orrery.ReasonRestored)
}

// carryChoice limits x to the items of a run that had not started, if those were chosen or awaited.
func (c backupTransaction) carryChoice(run openRun, x *txn.Execution) {
	if !run.Chosen && !run.FollowUp {
		return
	}
	j, from := c.Job(x.Uid), protobuf.CloneOf(run.ExecutionRecord)
	x.Chosen = from.Chosen
	x.FollowUp = from.FollowUp
	x.Completes = from.Completes
	x.SharedGiven = chains.ValuesFromScope(c.Tx, j, from.SharedGiven, from.Scope)
	x.Members = from.Members
	x.Rerun = from.Rerun
	x.Others = from.Others
	x.OfMembers = from.OfMembers
	x.Total = from.Total
	x.ByIndex = from.ByIndex
	x.ByMember = from.ByMember
	x.Carried = from.Carried
	for key, results := range x.Carried {
		x.Carried[key] = chains.ValuesFromScope(c.Tx, j, results, from.Scope)
	}
}
