package repairs

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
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

// Commands lists the commands that this package applies: Repair and Dismiss.
var Commands = []txn.Command{repairCommand, dismissCommand}

var repairCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Repair]{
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
		x := command.Archived
		if kept := tx.Executions[command.Execution]; kept != nil { // tx.Execution is nil if the repair has trimmed it away
			x = kept.ExecutionRecord
		}
		verb := pick.If(command.Done, action.MarkDone, action.RetryExecution)
		about := runs.DescribeItems(command.Items) + pick.If(command.Skip, ", skipped", "") +
			pick.If(command.Redo, "redone after its success", "")
		return &orrerypb.AuditRecord{Action: verb, Job: x.JobName, Execution: x.Id, About: about}
	},
})

// permitRepair checks that the author has the role run in two scopes: the scope that owns the execution, whose values
// the repair takes over, and the job's current scope, in which the repair runs. A missing execution passes the check,
// and is reported when the command is applied.
func permitRepair(tx *txn.Tx, command *orrerypb.Repair) error {
	if command.Booking != "" {
		return cmp.Or(tx.CheckRoleOnJob(access.RoleRun, command.Job), checkRoleOnLastRun(tx, command))
	}
	x := executionOf(tx, command)
	if x == nil {
		return nil
	}
	then := tx.CheckRole(access.RoleRun, catalog.OwningScope(tx, x), answers.NoExecution(x.Id))
	now := tx.CheckRole(access.RoleRun, tx.ScopeOf(x.Uid), nil)
	return cmp.Or(then, now)
}

// repair retries an execution, or marks it as done. The command names the execution by its id or by the key of its
// booking. If the execution has succeeded, the unsuccessful executions further down its chain are retried instead. The
// answer names the first repair that was created.
func repair(tx *txn.Tx, command *orrerypb.Repair) *orrerypb.Answer {
	x := executionOf(tx, command)
	if command.Booking != "" {
		var refused *orrerypb.Answer
		if x, refused = LastRunOfBooking(tx, command); refused != nil {
			return refused
		}
	}
	if len(command.Items) > 0 {
		x = latestRepair(tx, x)
	}
	if refused := refuseRepair(tx, x, command); refused != nil {
		return refused
	}
	if refused := refuseArchived(tx, x, command); refused != nil {
		return refused
	}
	if refused := refuseIntent(tx, x, command); refused != nil {
		return refused
	}
	if err := checkMayBypass(tx, x); err != nil && command.Done {
		return apply.Refusal(err)
	}
	if command.Redo {
		return redo(tx, x, command)
	}
	if len(command.Items) > 0 {
		return repairItems(tx, x, command)
	}
	broken, refused := selectTargets(tx, x, command)
	if refused != nil {
		return refused
	}
	var repairs []*txn.Execution
	// Create all repairs before admitting any. A repair can close at once, and the tree must stay open until the last
	// repair has ended.
	for _, old := range broken {
		repairs = append(repairs, newRepair(tx, old, command))
	}
	archiveRepaired(tx, x, command)
	for i, repair := range repairs {
		tx.NoteAffected(broken[i])
		if command.Values != nil {
			repair.Given = command.Values
		}
		if broken[i] != x && hasIntent(tx, command) {
			keepCorrections(tx, repair, broken[i], nil)
		}
		chains.GiveToLater(tx, repair, command.Later)
		tx.NoteAffected(repair)
		if command.Done {
			markDone(tx, repair, broken[i], command)
		} else {
			life.Admit(tx, tx.Job(repair.Uid), repair, nil)
		}
	}
	return txn.ChangedExecution(repairs[0])
}

// refuseRepair returns a refusal if the command cannot be applied to the execution x, and nil otherwise. x is nil if
// the execution does not exist.
func refuseRepair(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) *orrerypb.Answer {
	switch {
	case x == nil:
		return apply.Refuse(check.NotFound, "no execution %d; it never existed or is no longer kept",
			command.Execution)
	case tx.Job(x.Uid).Deleted:
		return apply.Refuse(check.NotFound, "the job %q of execution %d was deleted", x.JobName, x.Id)
	case !command.Done && x.Outcome != uint32(execution.OutcomeSucceeded) && tx.Job(x.Uid).Def.Job.Elsewhere():
		return txn.RefuseElsewhere(tx.Job(x.Uid))
	case !x.Closed():
		return apply.Refuse(check.Conflict, "execution %d has not ended; wait for it, or cancel it first", x.Id)
	case x.SkippedToNs != 0:
		return apply.Refuse(check.Conflict,
			"execution %d stands for a span of skipped due times; backfill them instead", x.Id)
	case facts.IsWithdrawn(x.ExecutionRecord) && command.Booking == "":
		return apply.Refuse(check.Conflict,
			"execution %d was withdrawn, because execution %d has continued; use that one",
			x.Id, cmp.Or(x.Repairs, x.Blocker))
	case x.RepairedBy != 0:
		return apply.Refuse(check.Conflict, "execution %d was already repaired by execution %d", x.Id, x.RepairedBy)
	case command.Done:
		return refuseMark(tx, x, command)
	}
	return refuseRetry(tx, x, command)
}

// refuseRetry is the part of [refuseRepair] for a command that runs the closed execution x again.
func refuseRetry(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) *orrerypb.Answer {
	switch successor := runAfterRedo(tx, x); {
	case successor != 0:
		return apply.Refuse(check.Conflict,
			"the input of execution %d is outdated, and execution %d has run in its place; use that one",
			x.Id, successor)
	case succeededBeforeRestore(tx, x):
		return apply.Refuse(check.Conflict,
			"the booking of execution %d has succeeded, although a restore has lost that end; mark it as done instead",
			x.Id)
	case command.Skip:
		return refuseSkip()
	case len(command.Items) == 0:
		return refuseAwaiting(tx, x)
	}
	return nil
}

// refuseMark is the part of [refuseRepair] for a command that marks the closed execution x as done.
func refuseMark(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) *orrerypb.Answer {
	switch {
	case command.Skip && len(command.Items) == 0:
		return refuseSkip()
	case x.DoneBy != 0 && load.BriefTree(tx.KV, owed.ExecutionRecord(tx, x.DoneBy).GetRoot()).GetOpen() > 0:
		return apply.Refuse(check.Conflict,
			"execution %d has done the work of execution %d, and the jobs after it have not ended; wait for them",
			x.DoneBy, x.Id)
	}
	return nil
}

func refuseSkip() *orrerypb.Answer {
	return apply.Refuse(check.Invalid, "only items that are marked as done can be skipped; name them")
}

// selectTargets returns the executions that a command for x repairs, or a refusal if there are none. If x has not
// succeeded, the target is x itself. Otherwise the targets are the unsuccessful executions further down the chain.
//
// A successful x can be the target too, if it went through a list of members of which some were away. The repair then
// covers the missed members. This applies if nothing further down needs a repair, or if the command marks x as done.
func selectTargets(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) ([]*txn.Execution, *orrerypb.Answer) {
	if x.Outcome != uint32(execution.OutcomeSucceeded) {
		return []*txn.Execution{x}, nil
	}
	broken, refused := withoutRefused(tx, brokenDownstream(tx, x), command)
	canComplete := owed.MissesMembers(x.ExecutionRecord) && tx.Job(x.Uid).Def.Job.Each.IsZero()
	switch {
	case canComplete && (command.Done || len(broken) == 0):
		return []*txn.Execution{x}, nil
	case command.Done:
		return nil, apply.Refuse(check.Conflict, "execution %d has succeeded", x.Id)
	case command.Values != nil:
		return nil, apply.Refuse(check.Conflict,
			"execution %d has succeeded; give values to the retry of the execution that has not", x.Id)
	case len(broken) == 0 && refused != nil:
		return nil, refused
	case len(broken) == 0:
		return nil, apply.Refuse(check.Conflict,
			"execution %d has succeeded, and nothing after it is left to repair", x.Id)
	}
	return broken, nil
}

// brokenDownstream returns the unsuccessful executions in the tree of x whose jobs run after the job of x, directly or
// indirectly. It leaves out executions that the author may not retry, executions that only wait for items of their
// parent, and executions of disabled jobs, which are retried only if a user names them.
func brokenDownstream(tx *txn.Tx, x *txn.Execution) (broken []*txn.Execution) {
	tree := load.Tree(tx.KV, x.Root)
	if tree == nil {
		return nil
	}
	after := tx.Descendants(tx.Job(x.Uid), load.EdgeNeeds)[1:]
	for _, old := range history.BrokenIn(tx, tree) {
		if slices.Contains(after, old.Uid) &&
			facts.IsEnabled(tx.Job(old.Uid).JobState) &&
			refuseAwaiting(tx, old) == nil &&
			tx.Rights.May(access.RoleRun, old.Scope) &&
			tx.Rights.May(access.RoleRun, tx.ScopeOf(old.Uid)) {
			broken = append(broken, old)
		}
	}
	slices.SortFunc(broken, func(a, b *txn.Execution) int { return cmp.Compare(a.Id, b.Id) })
	return broken
}
