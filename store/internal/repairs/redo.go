package repairs

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// redo runs the successful execution old again, and then the jobs after it.
func redo(tx *txn.Tx, old *txn.Execution, command *orrerypb.Repair) *orrerypb.Answer {
	j := tx.Job(old.Uid)
	latest := history.LatestInChain(tx, old.Uid, old.Root)
	switch {
	case command.Done || len(command.Items) > 0:
		return apply.Refuse(check.Invalid, "a redo runs the whole execution: expected no items, and no mark as done")
	case j.Def.Job.Elsewhere():
		return txn.RefuseElsewhere(j)
	case old.Outcome != uint32(execution.OutcomeSucceeded):
		return apply.Refuse(check.Conflict, "execution %d has not succeeded; use orrery execution retry %[1]d", old.Id)
	case latest != nil && latest.Id > old.Id:
		return apply.Refuse(check.Conflict, "execution %d has taken the place of execution %d in its chain; use that one",
			latest.Id, old.Id)
	}
	tree, err := chains.RecallTree(tx, old)
	if err != nil {
		return apply.Refusal(err)
	}
	x := chains.NewRedo(tx, old, tree)
	x.Given = cmp.Or(command.Values, x.Given)
	chains.GiveToLater(tx, x, command.Later)
	tx.NoteAffected(old)
	tx.NoteAffected(x)
	life.Admit(tx, j, x, nil)
	return txn.ChangedExecution(x)
}

// runAfterRedo returns the execution that has succeeded or failed in the place of the unrepaired failure x, or 0. Its
// chain has one only if an earlier job was redone, so a retry of x would bring the wrong input back.
func runAfterRedo(tx *txn.Tx, x *txn.Execution) uint64 {
	if len(x.Parents) == 0 || x.Outcome == uint32(execution.OutcomeSucceeded) {
		return 0
	}
	latest := history.LatestInChain(tx, x.Uid, x.Root)
	if latest == nil || latest.Id <= x.Id {
		return 0
	}
	return pick.If(
		latest.Outcome == uint32(execution.OutcomeSucceeded) || facts.IsFailure(latest.Outcome), latest.Id, 0,
	)
}
