package repairs

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A repair is a new execution in the place of one that did not succeed. It joins the old one's tree,
// where its end replaces the old end, so the jobs that waited for a success follow. A closed tree
// is kept for that as long as the history has one of its unsuccessful executions, or one that they followed.

var repairCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Repair]{
	Since: feature.Values,
	Fields: func(command *orrerypb.Repair) feature.Feature {
		switch {
		case len(command.GetItems()) > 0, command.GetSkip():
			return feature.ItemRows
		case command.GetBooking() != "", command.GetValues() != nil:
			return feature.BookingRetries
		case len(command.GetSealed()) > 0:
			return feature.HandOver
		}
		return 0
	},
	Permit: permitRepair,
	Apply:  repair,
	Audit: func(tx *txn.Tx, command *orrerypb.Repair, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		if command.Done {
			auditBypass(tx, tx.Executions[answer.Execution])
		}
		if command.Booking != "" {
			repaired := tx.Executions[answer.Execution].Repairs
			return &orrerypb.AuditRecord{
				Action:    action.RetryExecution,
				Job:       command.Job,
				Execution: repaired,
				About:     command.Booking,
			}
		}
		x := tx.Executions[command.Execution] // it may have left the history already
		action := pick.If(command.Done, action.MarkDone, action.RetryExecution)
		about := runs.DescribeItems(command.Items) + pick.If(command.Skip, ", skipped", "")
		return &orrerypb.AuditRecord{Action: action, Job: x.JobName, Execution: x.Id, About: about}
	},
})

// repair runs an execution again, or marks it as done. If the execution succeeded, repair runs its
// unsuccessful descendants instead.
func repair(tx *txn.Tx, command *orrerypb.Repair) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if command.Booking != "" {
		var refused *orrerypb.Answer
		if x, refused = LastRun(tx, command); refused != nil {
			return refused
		}
	}
	if len(command.Items) > 0 {
		x = latestRepair(tx, x)
	}
	if refused := refuseRepair(tx, x, command); refused != nil {
		return refused
	}
	if len(command.Items) > 0 {
		return repairItems(tx, x, command)
	}
	broken, refused := toRepair(tx, x, command)
	if refused != nil {
		return refused
	}
	var repairs []*txn.Execution
	for _, old := range broken { // all join the tree first, so that it stays open until the last has ended
		repairs = append(repairs, chains.NewRepair(tx, old))
	}
	for i, repair := range repairs {
		tx.NoteAffected(broken[i])
		if command.Values != nil {
			repair.Given = command.Values
		}
		tx.NoteAffected(repair)
		if command.Done {
			markDone(tx, repair, broken[i], command)
		} else {
			life.Admit(tx, tx.Job(repair.Uid), repair, nil)
		}
	}
	return txn.ChangedExecution(repairs[0])
}

// refuseRepair returns why a command cannot repair an execution, or nil. x is nil if there is none.
func refuseRepair(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) *orrerypb.Answer {
	switch {
	case x == nil:
		return apply.Refuse(orrery.NotFound, "no execution %d; it never existed or is no longer kept",
			command.Execution)
	case tx.Job(x.Uid).Deleted:
		return apply.Refuse(orrery.NotFound, "the job %q of execution %d was deleted", x.JobName, x.Id)
	case !command.Done && x.Outcome != uint32(orrery.OutcomeSucceeded) && tx.Job(x.Uid).Def.Job.Elsewhere():
		return txn.RefuseElsewhere(tx.Job(x.Uid))
	case !x.Closed():
		return apply.Refuse(orrery.Conflict, "execution %d has not ended; wait for it, or cancel it first", x.Id)
	case x.SkippedToNs != 0:
		return apply.Refuse(orrery.Conflict,
			"execution %d stands for a span of skipped due times; backfill them instead", x.Id)
	case facts.IsWithdrawn(x.ExecutionRecord) && command.Booking == "":
		return apply.Refuse(orrery.Conflict, "execution %d was withdrawn, because execution %d has continued; use that one",
			x.Id, x.Repairs)
	case x.RepairedBy != 0:
		return apply.Refuse(orrery.Conflict, "execution %d was already repaired by execution %d", x.Id, x.RepairedBy)
	case !command.Done && succeededUnseen(tx, x):
		return apply.Refuse(orrery.Conflict,
			"the booking of execution %d has succeeded, although a restore has lost that end; mark it as done instead", x.Id)
	case command.Skip && (!command.Done || len(command.Items) == 0):
		return apply.Refuse(orrery.Invalid, "only items that are marked as done can be skipped; name them")
	case !command.Done && len(command.Items) == 0:
		return refuseAwaiting(tx, x)
	}
	return nil
}

// toRepair returns the executions that a command for x repairs: itself or, if it has succeeded, those after it. If
// there are none, a roll is completed on the members that were away.
func toRepair(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) ([]*txn.Execution, *orrerypb.Answer) {
	if x.Outcome != uint32(orrery.OutcomeSucceeded) {
		return []*txn.Execution{x}, nil
	}
	broken := brokenAfter(tx, x)
	canComplete := owed.MissesMembers(x.ExecutionRecord) && tx.Job(x.Uid).Def.Job.Each.IsZero()
	switch {
	case canComplete && (command.Done || len(broken) == 0):
		return []*txn.Execution{x}, nil
	case command.Done:
		return nil, apply.Refuse(orrery.Conflict, "execution %d has succeeded", x.Id)
	case command.Values != nil:
		return nil, apply.Refuse(orrery.Conflict,
			"execution %d has succeeded; give values to the retry of the execution that has not", x.Id)
	case len(broken) == 0:
		return nil, apply.Refuse(orrery.Conflict,
			"execution %d has succeeded, and nothing after it is left to repair%s", x.Id, runs.AdviseOnAbsent(x))
	}
	return broken, nil
}

// brokenAfter returns the unsuccessful executions of a tree whose jobs run after that of x. A disabled job
// only runs if it is asked for.
func brokenAfter(tx *txn.Tx, x *txn.Execution) (broken []*txn.Execution) {
	tree := load.Tree(tx.KV, x.Root)
	if tree == nil {
		return nil
	}
	after := tx.Descendants(tx.Job(x.Uid), load.EdgeNeeds)[1:]
	for _, old := range history.BrokenIn(tx, tree) {
		if slices.Contains(after, old.Uid) &&
			facts.IsEnabled(tx.Job(old.Uid).JobState) &&
			refuseAwaiting(tx, old) == nil &&
			tx.Rights.May(orrery.RoleRun, old.Scope) &&
			tx.Rights.May(orrery.RoleRun, tx.ScopeOf(old.Uid)) {
			broken = append(broken, old)
		}
	}
	if tx.Has(feature.CurrentValues) {
		slices.SortFunc(broken, func(a, b *txn.Execution) int { return cmp.Compare(a.Id, b.Id) })
	}
	return broken
}

// markDone closes a repair as succeeded.
func markDone(tx *txn.Tx, x, old *txn.Execution, command *orrerypb.Repair) {
	x.Marked = true
	x.Members = nil
	x.Rerun = nil
	x.Carried = nil
	x.Results, x.SealedResults = MarkedResults(old.ExecutionRecord, command)
	if tx.Has(feature.CurrentValues) {
		x.Outputs = nil
		chains.MarkPartial(x, old.ExecutionRecord, command.Results)
	}
	if tx.Has(feature.ItemRows) {
		x.RanOn = chains.RanOn(old.ExecutionRecord)
	}
	if len(x.Others) > 0 {
		markAllRows(x, old.ExecutionRecord, command)
	}
	tx.EmitCreated(x)
	life.Close(tx, x, orrery.OutcomeSucceeded, orrery.ReasonNone)
}
