package backup

import (
	"slices"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// What was open or had failed in a backup may have ended, or been repaired, since. Where a witness has seen that, the
// restore repeats the end, so that chains, backfills and attention follow it, and nothing offers that work again.

// OpenIDs returns the ids of all executions that have not ended, in ascending order.
func OpenIDs(s *txn.State) (ids []uint64) {
	s.KV.View(func(t *kv.Tx) { ids = records.AllIDs(t, records.Open.Prefix) })
	slices.Sort(ids)
	return ids
}

// gatherEvidence returns what the archive knows of the time since the backup, with what its own cluster does.
func (r *restorer) gatherEvidence() *restore.Evidence {
	evidence := r.as.With.Archived
	if evidence == nil {
		evidence = restore.NewEvidence(r.state.Meta, OpenIDs(r.state))
	}
	if !r.plan.Own {
		return evidence
	}
	for _, root := range r.as.Work.unfinishedRoots() {
		restore.Follow(evidence, root)
	}
	for _, row := range r.as.Work.archive.Rows() { // an earlier restore may have taken them out of the history
		evidence.Add(row)
	}
	for _, value := range r.as.Work.closed {
		x := new(orrerypb.ExecutionRecord)
		records.Decode(value, x)
		evidence.Add(&orrerypb.ArchiveRow{Number: restore.Latest, Body: &orrerypb.ArchiveRow_Execution{Execution: x}})
	}
	for _, row := range r.as.Audit {
		evidence.Add(&orrerypb.ArchiveRow{Body: &orrerypb.ArchiveRow_Audit{Audit: protobuf.CloneOf(row)}})
	}
	return evidence
}

// replayEnds ends the executions of the backup, their repairs and the jobs after them, as they are known to have.
func (c backupTransaction) replayEnds() {
	if !c.Has(feature.Restores) {
		return
	}
	for _, seen := range restore.EndsIn(c.evidence) {
		c.replayEnd(seen)
	}
	c.replayChains()
}

// replayEnd repeats one end, if the restored state has a place for it.
func (c backupTransaction) replayEnd(seen *orrerypb.ExecutionRecord) {
	x := c.standIn(seen)
	if x == nil {
		return
	}
	reason := pick.If(facts.HasSlots(seen) || seen.Marked || seen.Progress.GetSettled() > 0, restore.HasRun, restore.Cancelled)
	c.nameExecution(restore.Skip, seen, reason)
	if key, b := bookings.OfRun(c.Tx, x); b != nil {
		c.noteEnded(x.Uid, key, reason)
	}
	c.endAs(x, seen)
}

// standIn returns the open execution that stands for one of a witness, or nil: itself at an earlier point, or else a
// new one with its id, as the repair or the next job of one that the backup has. A repair whose original is not known
// takes the place of that. The caller must save a new one.
func (c backupTransaction) standIn(seen *orrerypb.ExecutionRecord) *txn.Execution {
	if x := c.Execution(seen.Id); x != nil {
		if !restore.IsSameRun(x.ExecutionRecord, seen) || x.Uid != seen.Uid {
			return nil
		}
		if c.wasResumedSince(x, seen) {
			runs.Reopen(c.Tx, x)
		}
		return pick.If(x.Closed(), nil, x)
	}
	if j := c.Job(seen.Uid); j == nil || j.Deleted || !c.Has(feature.Restores) {
		return nil
	}
	if old := c.originalOf(seen); old != nil {
		if !old.Closed() { // an earlier restore has done that too
			c.interrupt(old)
		}
		return c.withID(seen.Id, func() *txn.Execution { return chains.NewRepair(c.Tx, old) })
	}
	for _, parent := range []uint64{seen.Parent, seen.Root} { // that of a join is its root
		row := records.Load[orrerypb.OutboxRow](c.KV, records.ChainOutbox.Key(parent, seen.Uid))
		if row.GetRoot() == seen.Root && (orrery.CauseKind(seen.Cause) == orrery.CauseChain || seen.Repairs != 0) {
			return c.withID(seen.Id, func() *txn.Execution {
				_, x := chains.TakeFromOutbox(c.Tx, row.Key)
				return x
			})
		}
	}
	return nil
}

// originalOf returns the execution whose place a witness's repair takes, or nil. That is the one that it names, or else
// an earlier one for the same work: no witness need know the repairs in between.
func (c backupTransaction) originalOf(seen *orrerypb.ExecutionRecord) *txn.Execution {
	if seen.Repairs == 0 {
		return nil
	}
	named := []*txn.Execution{c.Execution(seen.Repairs), c.Execution(seen.Root)}
	candidates := slices.Concat(named, history.BrokenIn(c.Tx, load.Tree(c.KV, seen.Root)))
	for _, id := range load.OpenIDs(c.KV, seen.Uid) {
		candidates = append(candidates, c.Execution(id))
	}
	for _, x := range candidates {
		if x != nil && x.Uid == seen.Uid && x.Root == seen.Root && x.Id < seen.Id && x.RepairedBy == 0 &&
			(x.Outcome != uint32(orrery.OutcomeSucceeded) || (seen.Completes && owed.MissesMembers(x.ExecutionRecord))) {
			return x
		}
	}
	return nil
}

// wasResumedSince reports whether an execution had ended in the backup, and a member has come back with it since.
func (c backupTransaction) wasResumedSince(x *txn.Execution, seen *orrerypb.ExecutionRecord) bool {
	return facts.IsFailure(x.Outcome) && facts.IsReopened(seen) && seen.ClosedIndex != x.ClosedIndex &&
		x.RepairedBy == 0 && x.Def != nil && !c.Job(x.Uid).Deleted && c.Has(feature.Restores)
}

// isFree reports whether no execution has an id, not even one that this step has pushed out of the history.
func (c backupTransaction) isFree(id uint64) bool {
	_, isKnown := c.Executions[id]
	return !isKnown && c.Execution(id) == nil
}

// withID creates one execution under an id that is free.
func (c backupTransaction) withID(id uint64, create func() *txn.Execution) *txn.Execution {
	last := c.Meta.LastExecution
	c.Meta.LastExecution = id - 1
	x := create()
	c.Meta.LastExecution = last
	return x
}

// endAs closes an execution with the attempts and the outcome that a witness has seen, and at that time.
func (c backupTransaction) endAs(x *txn.Execution, seen *orrerypb.ExecutionRecord) {
	c.dropSlots(x)
	own, ended := x.ExecutionRecord, protobuf.CloneOf(seen)
	ended.JobName = own.JobName
	ended.JobVersion = own.JobVersion
	ended.Backfill = own.Backfill
	ended.Parallel = own.Parallel
	ended.FormerOutcome = own.FormerOutcome
	if restore.LacksValues(seen) {
		ended.Given = own.Given
	}
	ended.Inherited = own.Inherited
	ended.Values = nil
	ended.RepairedBy = 0
	ended.Aside = false
	ended.Undone = own.Undone
	ended.CarriedOver = true
	x.ExecutionRecord = ended

	now := c.At
	c.At = seen.ClosedNs
	life.Close(c.Tx, x, orrery.Outcome(seen.Outcome), orrery.Reason(seen.Reason))
	c.At = now
}

// dropSlots removes the records and the timers of an execution's slots, if it has them apart.
func (c backupTransaction) dropSlots(x *txn.Execution) {
	if !txn.SlotsApart(x.ExecutionRecord) {
		return
	}
	for i := range c.Slots(x) {
		c.KV.Del(x.Stored[i].Timer.Key)
	}
	c.Gather(x)
}

// nameLostRuns names the runs by hand since the backup of which neither the state nor a witness knows more.
func (c backupTransaction) nameLostRuns() {
	for _, row := range restore.UnendedIn(c.evidence) {
		if _, known := c.as.Work.executions[row.Execution]; !known || !c.plan.Own {
			c.nameExecution(restore.Drop, &orrerypb.ExecutionRecord{Id: row.Execution, JobName: row.Job}, restore.Since)
		}
	}
}
