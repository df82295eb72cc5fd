package repairs

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution that fans out has a row for each item or member, which records the item's state. A repair copies all
// rows, and runs or marks some of them. Until the repair starts, its field Others holds all rows unchanged, so a repair
// that never starts changes the state of no item.

// repairItems retries, or marks as done, only the items or members of old that the command names.
func repairItems(tx *txn.Tx, old *txn.Execution, command *orrerypb.Repair) *orrerypb.Answer {
	rows, refused := chooseRows(tx, old, command)
	if refused != nil {
		return refused
	}
	x := chains.NewRepair(tx, old)
	x.Chosen = true
	chains.GiveToLater(tx, x, command.Later)
	tx.NoteAffected(old)
	tx.NoteAffected(x)
	if command.Done {
		markItems(tx, x, old, rows, command)
	} else {
		if command.Values != nil {
			// The command's values apply only to the chosen items. SharedGiven preserves the previous values for later
			// repairs of other items.
			x.SharedGiven = cmp.Or(x.Given, &orrerypb.Values{})
			x.Given = command.Values
		}
		chains.RerunRows(x, old.ExecutionRecord, rows)
		life.Admit(tx, tx.Job(x.Uid), x, nil)
	}
	return txn.ChangedExecution(x)
}

// latestRepair follows the repairs of x, and the repairs of those, and returns the newest. So a user can repair one
// item after another under the id of the first execution. The search stops before a repair that has left the history,
// or in whose scope the author lacks the role run. The result is x itself if x is nil or has no repair.
func latestRepair(tx *txn.Tx, x *txn.Execution) *txn.Execution {
	for x != nil {
		next := tx.Execution(x.RepairedBy)
		if next == nil || next.Repairs != x.Id || !tx.Rights.May(access.RoleRun, next.Scope) {
			break
		}
		x = next
	}
	return x
}

// chooseRows returns the rows of x for the items that the command names, or a refusal if any of these items cannot be
// repaired.
func chooseRows(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) ([]*orrerypb.ItemRow, *orrerypb.Answer) {
	if !items.HasRows(x.ExecutionRecord) {
		return nil, runs.RefuseWithoutItems(x)
	}
	if !job.FansOutOver(&tx.Job(x.Uid).Def.Job, items.IsRoll(x.ExecutionRecord)) {
		return nil, apply.Refuse(check.Conflict, "job %q no longer fans out as in execution %d; repair all of that",
			x.JobName, x.Id)
	}
	rows, err := items.FindAll(items.CurrentRows(x.ExecutionRecord), command.Items)
	if err != nil {
		return nil, apply.Refuse(check.CodeOf(err), "execution %d: %v", x.Id, err)
	}
	if settled := items.Filter(rows, items.State.Settled); len(settled) > 0 {
		return nil, apply.Refuse(check.Conflict,
			"item %.100q of execution %d needs no repair (%s); to repeat it, run the job for that item",
			settled[0].Text, x.Id, settled[0].State)
	}
	awaited, parent := chains.StillAwaited(tx, load.Tree(tx.KV, x.Root), x, rows)
	if len(awaited) > 0 && !command.Done {
		return nil, apply.Refuse(check.Conflict,
			"item %.100q has not succeeded in %s; retry it in execution %d, and it follows by itself",
			awaited[0].Text, parent.Job, parent.Execution)
	}
	return rows, nil
}

// refuseAwaiting returns a refusal if a retry of the closed execution x would have nothing to run, because all its
// unfinished items must first succeed in the parent job. Otherwise it returns nil.
func refuseAwaiting(tx *txn.Tx, x *txn.Execution) *orrerypb.Answer {
	if !items.OnlyAwaits(x.Progress) {
		return nil
	}
	awaited, parent := chains.StillAwaited(tx, load.Tree(tx.KV, x.Root), x, x.Others)
	if len(awaited) < int(x.Progress.Awaited) {
		return nil
	}
	if !parent.FannedOut && parent.Outcome == uint32(execution.OutcomeSucceeded) {
		return apply.Refuse(check.Conflict,
			"execution %d only lacks items of %s, which has succeeded without items since an edit; "+
				"mark execution %[1]d as done, or dismiss it",
			x.Id, parent.Job)
	}
	return apply.Refuse(check.Conflict,
		"execution %d only lacks items that have not succeeded in %s; retry execution %d, and they follow by themselves",
		x.Id, parent.Job, parent.Execution)
}

// correctionsOf returns the values that a person has corrected for the items of old that still need a repair, as with
// `--item acme -p rows=7`. It leaves out the parameters in changed. See [work.Corrections].
func correctionsOf(tx *txn.Tx, old *txn.Execution, changed *orrerypb.Values) (*orrerypb.Values, error) {
	left := items.Filter(items.CurrentRows(old.ExecutionRecord), items.State.Left)
	recordOf := func(id uint64) *orrerypb.ExecutionRecord { return owed.ExecutionRecord(tx, id) }
	return work.Corrections(old.ExecutionRecord, left, changed, recordOf)
}

// keepCorrections copies earlier corrections, such as `--item acme -p rows=7`, to the repair x. It takes them from the
// items of old that still need a repair, and leaves out the parameters in changed, which get new values now. The caller
// has checked that these items have the same corrections.
func keepCorrections(tx *txn.Tx, x, old *txn.Execution, changed *orrerypb.Values) {
	own, _ := correctionsOf(tx, old, changed)
	if own == nil {
		return
	}
	x.Chosen = true // items that follow later do not get the corrections
	x.SharedGiven = cmp.Or(x.Given, &orrerypb.Values{})
	x.Given = wire.FromGiven(wire.ToGiven(x.Given).With(wire.ToGiven(own)))
}
