package runs

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var approveCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Approve]{
	Permit: func(tx *txn.Tx, command *orrerypb.Approve) error {
		if x := tx.Execution(command.Execution); x != nil {
			role := gate.ApproverRole(x.Approval.GetRule())
			return tx.CheckRole(role, catalog.OwningScope(tx, x), answers.NoExecution(x.Id))
		}
		return nil
	},
	Apply: approve,
	Audit: func(tx *txn.Tx, command *orrerypb.Approve, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		x := tx.Executions[command.Execution] // tx.Execution would miss an execution that has just left the history
		return &orrerypb.AuditRecord{
			Action:    pick.If(command.Reject, gate.ActionReject, gate.ActionApprove),
			Job:       x.JobName,
			Version:   x.JobVersion,
			Execution: x.Id,
			About:     command.Note,
		}
	},
})

// approve records a person's answer to an approval request. An approved execution continues, and a rejected execution
// is cancelled.
func approve(tx *txn.Tx, command *orrerypb.Approve) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if x == nil {
		return apply.Refusal(answers.NoExecution(command.Execution))
	}
	if err := cmp.Or(attention.CheckNote(command.Note), checkAnswer(tx, x, command)); err != nil {
		return apply.Refusal(err)
	}
	j, a := tx.Job(x.Uid), x.Approval
	a.DecidedNs = tx.At
	a.By = chains.IdentityOf(tx.Author)
	a.Rejected = command.Reject
	a.Note = command.Note
	if command.Reject {
		life.StopAttempts(tx, x, execution.ReasonRejected)
	} else {
		tx.EmitExecution(x, &orrerypb.Event{Kind: gate.EventApproved})
		life.EndApprovalWait(tx, j, x)
	}
	return txn.CreatedExecution(j, x)
}

// checkAnswer returns an error if an execution has no open approval request, if the request has changed since the
// person saw it, or if the rule demands that someone else approves. A rejection needs no second person.
func checkAnswer(tx *txn.Tx, x *txn.Execution, command *orrerypb.Approve) error {
	a := x.Approval
	switch state := gate.ApprovalStateOf(x.ExecutionRecord); {
	case state == gate.Approved, state == gate.Rejected:
		return check.Errorf(check.Conflict, "execution %d was already %s by %s",
			x.Id, state, cmp.Or(a.By.GetWho(), "a user"))
	case state == gate.Expired:
		return check.Errorf(check.Conflict, "execution %d was not approved in time; retry it to ask again", x.Id)
	case facts.AwaitsJobs(x.ExecutionRecord):
		return check.Errorf(check.Conflict,
			"execution %d waits for other jobs, and has not asked for an approval", x.Id)
	case state != gate.Unanswered:
		return check.Errorf(check.Conflict, "execution %d does not wait for an approval", x.Id)
	case command.Digest != "" && command.Digest != a.Digest:
		return check.Errorf(check.Conflict, "execution %d has changed since you saw it; review it again", x.Id)
	case command.Reject, tx.Knob("approve-own-run"):
		return nil
	}
	return gate.CheckSecondPerson(a, chains.IdentityOf(tx.Author))
}
