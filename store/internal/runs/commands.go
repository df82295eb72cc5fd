package runs

import (
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Commands lists the commands of this package, for the store's table of commands.
var Commands = []txn.Command{
	assignCommand, finishCommand, lostCommand, resumeCommand, markOrphanCommand,
	releaseCommand, approveCommand, cancelCommand, holdForTestCommand,
}

var assignCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Assign]{
	AdminOnly: true,
	Basis:     func(*orrerypb.Assign) apply.Basis { return apply.MemberDefinitions },
	Apply:     assign,
	NoAudit:   apply.Internal,
})

// assign applies the leader's placements of several executions; see [life.Assign]. It ignores executions that have
// closed. A placement that was computed for another version of the job is ignored too, and marks the answer as stale.
func assign(tx *txn.Tx, command *orrerypb.Assign) *orrerypb.Answer {
	answer := apply.Unchanged()
	for _, item := range command.Items {
		x := tx.Execution(item.Execution)
		if x == nil || x.Closed() {
			continue
		}
		if item.JobVersion != 0 && item.JobVersion != x.JobVersion {
			answer.Stale = true
			continue
		}
		if life.Assign(tx, x, item) {
			answer.Changed = true
		}
	}
	return answer
}

var releaseCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Release]{
	Permit: func(tx *txn.Tx, command *orrerypb.Release) error {
		if x := tx.Execution(command.Execution); x != nil {
			return tx.CheckRole(access.RoleRun, catalog.OwningScope(tx, x), answers.NoExecution(x.Id))
		}
		return nil
	},
	Apply: applyRelease,
	Audit: func(tx *txn.Tx, _ *orrerypb.Release, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		x := tx.Executions[answer.Execution]
		return &orrerypb.AuditRecord{Action: action.ReleaseExecution, Job: x.JobName, Execution: x.Id}
	},
})

// applyRelease lets an execution continue that waits for other jobs, for the end of a pause, or for its job to be
// enabled. It refuses with Conflict if the execution waits for none of these.
func applyRelease(tx *txn.Tx, command *orrerypb.Release) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if x == nil {
		return apply.Refusal(answers.NoExecution(command.Execution))
	}
	if gate.AwaitsApproval(x.ExecutionRecord) {
		return apply.Refuse(check.Conflict,
			"execution %d waits for an approval, which no release waives: run orrery execution approve %[1]d", x.Id)
	}
	wait := gate.WaitOf(x.ExecutionRecord)
	if wait != gate.ForJobs && !wait.Held() && !attempts.SlotsHeld(x.ExecutionRecord) {
		return apply.Refuse(check.Conflict,
			"execution %d does not wait for other jobs, a pause or its job to be enabled; only those waits can be released",
			x.Id)
	}
	j := tx.Job(x.Uid)
	life.Release(tx, j, x)
	return txn.CreatedExecution(j, x)
}
