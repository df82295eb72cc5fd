package repairs

import (
	"cmp"
	"maps"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// markDone closes x, the new repair of old, as succeeded without running it. Dependent jobs receive the results of old,
// overridden by the results in the command.
func markDone(tx *txn.Tx, x, old *txn.Execution, command *orrerypb.Repair) {
	x.Marked = true
	x.Members = nil
	x.Rerun = nil
	x.Carried = nil
	x.Results, x.SealedResults = MarkedResults(old.ExecutionRecord, command)
	x.Outputs = nil
	chains.MarkPartial(tx, x, old.ExecutionRecord, command.Results)
	// The repair runs nowhere, so a dependent job with member_of goes to the member on which old ran.
	x.RanOn = chains.RanOn(old.ExecutionRecord)
	if len(x.Others) > 0 {
		markAllRows(x, old.ExecutionRecord, command)
	}
	if doer := tx.Execution(old.DoneBy); doer != nil {
		chains.AdoptLaterJobs(tx, x, doer)
	}
	tx.EmitCreated(x)
	life.Close(tx, x, execution.OutcomeSucceeded, execution.ReasonNone)
}

// MarkedResults returns the plain and the sealed (encrypted) results that a repair hands on if the command given marks
// old as done: the results of old, overridden by the results in the command.
func MarkedResults(
	old *orrerypb.ExecutionRecord, given *orrerypb.Repair,
) (results map[string]string, sealed map[string][]byte) {
	former, leftOut := values.ResultsOf(old)
	all := withGivenResults(&orrerypb.Values{Plain: former, Sealed: chains.SealedResults(old, leftOut)}, given)
	return all.Plain, all.Sealed
}

// withGivenResults returns a copy of the results former, to which the command's results are added. A result in the
// command replaces the former result of the same name, including any sealed parts of that result. former may be nil.
func withGivenResults(former *orrerypb.Values, given *orrerypb.Repair) *orrerypb.Values {
	all := &orrerypb.Values{Plain: map[string]string{}, Sealed: map[string][]byte{}}
	maps.Copy(all.Plain, former.GetPlain())
	maps.Copy(all.Plain, given.Results)
	for path, value := range former.GetSealed() {
		if name, _ := (job.Parent{Results: given.Results}).ResultPath(path); name == "" {
			all.Sealed[path] = value
		}
	}
	maps.Copy(all.Sealed, given.Sealed)
	return all
}

// markItems marks the given rows of old as done or skipped in the repair x, and closes x without running anything. The
// outcome of x depends on the states of the remaining items. Those that a restore has left in doubt stay so.
func markItems(tx *txn.Tx, x, old *txn.Execution, rows []*orrerypb.ItemRow, command *orrerypb.Repair) {
	markRows(x, old.ExecutionRecord, rows, command)
	attempts.AdoptPlan(x, chains.PlanRows(x, x.Others), x.OfMembers)
	x.Progress.Stopped = old.Progress.GetStopped() && x.Progress.Left > 0
	tx.EmitCreated(x)
	if old.Reason == string(execution.ReasonRestored) && x.Progress.Left > 0 {
		life.SkipInDoubt(tx, tx.Job(x.Uid), x) // the other items have not failed
		return
	}
	life.CloseWithoutSlots(tx, x)
}

// markAllRows marks every unfinished item of old as done in the repair x, including the items that wait for the parent
// job. Members that were away are marked only if x completes an execution that has otherwise succeeded.
func markAllRows(x *txn.Execution, old *orrerypb.ExecutionRecord, command *orrerypb.Repair) {
	awaited := items.Filter(items.CurrentRows(old), items.Awaited.Is)
	markRows(x, old, append(chains.RowsToRetry(x, old), awaited...), command)
}

// markRows copies all item rows of old to the repair x, and marks the given rows as done or, if the command says so, as
// skipped. A skipped item loses its results. An item that is done gets the command's results on top of its own.
func markRows(x *txn.Execution, old *orrerypb.ExecutionRecord, rows []*orrerypb.ItemRow, command *orrerypb.Repair) {
	chains.RerunRows(x, old, nil)
	room := values.MaxResultBytes - proto.Size(&orrerypb.ExecutionRecord{Carried: x.Carried})
	for _, chosen := range rows {
		row, key := items.RowAt(x.Others, chosen.Index), items.Key(old, chosen)
		row.State = string(pick.If(command.Skip, items.Skipped, items.Done))
		row.Execution = x.Id
		switch {
		case command.Skip:
			delete(x.Carried, key)
		case len(command.Results) > 0:
			results := withGivenResults(x.Carried[key], command)
			room -= proto.Size(results)
			// Empty values record that the item's results were dropped for lack of room.
			x.Carried[key] = pick.If(room >= 0, results, &orrerypb.Values{})
			x.ByMember = true
		}
	}
}

// bypassesApproval reports whether marking old as done takes the place of an approval. That is the case if the job
// requires approvals, and old has asked for one without getting it. asker is the execution that has asked: old, an
// execution that old repairs, or nil if that can no longer be found. old may be nil.
func bypassesApproval(tx *txn.Tx, j *txn.Job, old *txn.Execution) (asker *txn.Execution, bypasses bool) {
	if !j.Def.Job.Approval.Required {
		return nil, false
	}
	// Go back past repairs that neither asked for an approval nor ran, such as the mark of another item as done.
	for old != nil && old.Approval == nil && !work.HasStarted(old.ExecutionRecord) {
		old = tx.Execution(old.Repairs)
	}
	return old, old == nil || (old.Approval != nil && !life.IsApproved(old))
}

// checkMayBypass returns an error with code Forbidden if marking old as done takes the place of an approval that the
// command's author could not give. The jobs after old would otherwise start on the word of whoever was rejected.
func checkMayBypass(tx *txn.Tx, old *txn.Execution) error {
	j := tx.Job(old.Uid)
	asker, bypasses := bypassesApproval(tx, j, old)
	if !bypasses {
		return nil
	}
	question := &orrerypb.Approval{Rule: j.Def.Record.Job.Approval, Barred: life.BarredApprovers(tx, j, cmp.Or(asker, old))}
	return cmp.Or(
		tx.Rights.Check(gate.ApproverRole(question.Rule), j.Scope),
		gate.CheckSecondPerson(question, chains.IdentityOf(tx.Author)),
	)
}

// auditBypass writes an extra audit row if marking an execution as done has bypassed an approval.
func auditBypass(tx *txn.Tx, repair *txn.Execution) {
	// Closing the repair may have removed the job or the old execution. The transaction's maps still have both.
	j := tx.Jobs[repair.Uid]
	if _, bypasses := bypassesApproval(tx, j, tx.Executions[repair.Repairs]); !bypasses {
		return
	}
	tx.AuditLog().Add(&orrerypb.AuditRecord{
		Action:    gate.ActionBypass,
		Job:       j.Name,
		Scope:     j.Scope,
		Execution: repair.Repairs,
		About:     "marked as done",
	})
}
