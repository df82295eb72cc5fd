package repairs

import (
	"cmp"
	"maps"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// The repair of a fan-out takes all rows of its run, and runs or marks some of them. Until it has slots, Others has all
// the rows as they were, so a repair that never starts changes none.

// repairItems is repair for items or members that a person has chosen.
func repairItems(tx *txn.Tx, old *txn.Execution, command *orrerypb.Repair) *orrerypb.Answer {
	rows, refused := chooseRows(tx, old, command)
	if refused != nil {
		return refused
	}
	x := chains.NewRepair(tx, old)
	x.Chosen = true
	tx.NoteAffected(old)
	tx.NoteAffected(x)
	if command.Done {
		markItems(tx, x, old, rows, command)
	} else {
		if command.Values != nil {
			x.SharedGiven = cmp.Or(x.Given, &orrerypb.Values{})
			x.Given = command.Values
		}
		chains.RerunRows(x, old.ExecutionRecord, rows)
		life.Admit(tx, tx.Job(x.Uid), x, nil)
	}
	return txn.ChangedExecution(x)
}

// latestRepair returns the last execution of a run that the history leads to, within the author's rights. x may be nil.
func latestRepair(tx *txn.Tx, x *txn.Execution) *txn.Execution {
	for x != nil {
		next := tx.Execution(x.RepairedBy)
		if next == nil || next.Repairs != x.Id || !tx.Rights.May(orrery.RoleRun, next.Scope) {
			break
		}
		x = next
	}
	return x
}

// chooseRows returns the rows that a command names, or why they cannot be repaired.
func chooseRows(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) ([]*orrerypb.ItemRow, *orrerypb.Answer) {
	if !items.HasRows(x.ExecutionRecord) {
		return nil, runs.RefuseWithoutItems(x)
	}
	if !jobs.FansOutOver(&tx.Job(x.Uid).Def.Job, items.IsRoll(x.ExecutionRecord)) {
		return nil, apply.Refuse(orrery.Conflict, "job %q no longer fans out as in execution %d; repair all of that",
			x.JobName, x.Id)
	}
	rows, err := items.FindAll(items.Rows(x.ExecutionRecord), command.Items)
	if err != nil {
		return nil, apply.Refuse(orrery.CodeOf(err), "execution %d: %v", x.Id, err)
	}
	if settled := items.Filter(rows, items.State.Settled); len(settled) > 0 {
		return nil, apply.Refuse(orrery.Conflict,
			"item %.100q of execution %d needs no repair (%s); to repeat it, run the job for that item",
			settled[0].Text, x.Id, settled[0].State)
	}
	if awaited, parent := chains.StillAwaited(tx, load.Tree(tx.KV, x.Root), x, rows); len(awaited) > 0 && !command.Done {
		return nil, apply.Refuse(orrery.Conflict,
			"item %.100q has not succeeded in %s; retry it in execution %d, and it follows by itself",
			awaited[0].Text, parent.Job, parent.Execution)
	}
	return rows, nil
}

// refuseAwaiting refuses the retry of a closed execution that could run none of its items yet.
func refuseAwaiting(tx *txn.Tx, x *txn.Execution) *orrerypb.Answer {
	if !items.OnlyAwaits(x.Progress) {
		return nil
	}
	awaited, parent := chains.StillAwaited(tx, load.Tree(tx.KV, x.Root), x, x.Others)
	if len(awaited) < int(x.Progress.Awaited) {
		return nil
	}
	return apply.Refuse(orrery.Conflict,
		"execution %d only lacks items that have not succeeded in %s; retry execution %d, and they follow by themselves",
		x.Id, parent.Job, parent.Execution)
}

// markItems closes a repair that settles some items without running any.
func markItems(tx *txn.Tx, x, old *txn.Execution, rows []*orrerypb.ItemRow, command *orrerypb.Repair) {
	markRows(x, old.ExecutionRecord, rows, command)
	attempts.AdoptPlan(x, chains.PlanRows(x, x.Others), x.OfMembers)
	x.Progress.Stopped = old.Progress.GetStopped() && x.Progress.Left > 0
	tx.EmitCreated(x)
	life.CloseWithoutSlots(tx, x)
}

// markAllRows settles what is left of a run that is marked as done. Members that were away only count if nothing else
// is left.
func markAllRows(x *txn.Execution, old *orrerypb.ExecutionRecord, command *orrerypb.Repair) {
	markRows(x, old, append(chains.RowsToRetry(x, old), items.Filter(old.Others, items.Awaited.Is)...), command)
}

// markRows gives a repair the rows of an execution, with some of them done or skipped. The given results join theirs.
func markRows(x *txn.Execution, old *orrerypb.ExecutionRecord, rows []*orrerypb.ItemRow, command *orrerypb.Repair) {
	chains.RerunRows(x, old, nil)
	room := values.MaxResultBytes - proto.Size(&orrerypb.ExecutionRecord{Carried: x.Carried})
	for _, chosen := range rows {
		row, key := chains.RowAt(x.Others, chosen.Index), items.Key(old, chosen)
		row.State = string(pick.If(command.Skip, items.Skipped, items.Done))
		row.Execution = x.Id
		switch {
		case command.Skip:
			delete(x.Carried, key)
		case len(command.Results) > 0:
			results := withGivenResults(x.Carried[key], command)
			room -= proto.Size(results)
			x.Carried[key] = pick.If(room >= 0, results, &orrerypb.Values{})
			x.ByMember = true
		}
	}
}

// withGivenResults returns results, overridden by those of a command. former may be nil.
func withGivenResults(former *orrerypb.Values, given *orrerypb.Repair) *orrerypb.Values {
	all := &orrerypb.Values{Plain: map[string]string{}, Sealed: map[string][]byte{}}
	maps.Copy(all.Plain, former.GetPlain())
	maps.Copy(all.Plain, given.Results)
	for path, value := range former.GetSealed() {
		if name, _ := (orrery.Parent{Results: given.Results}).ResultPath(path); name == "" {
			all.Sealed[path] = value
		}
	}
	maps.Copy(all.Sealed, given.Sealed)
	return all
}
