package starts

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var triggerCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Trigger]{
	Since: feature.Basics,
	Fields: func(command *orrerypb.Trigger) feature.Feature {
		if command.GetBoot() != nil {
			return feature.Boot
		}
		return pick.If(len(command.GetManual().GetItems()) > 0, feature.ItemRows, 0)
	},
	Permit: func(tx *txn.Tx, command *orrerypb.Trigger) error {
		switch cause := command.GetCause().(type) {
		case *orrerypb.Trigger_Manual:
			return tx.CheckRoleOnJob(orrery.RoleRun, cause.Manual.GetJob())
		case *orrerypb.Trigger_Backfill:
			return tx.CheckRoleOnJob(orrery.RoleRun, cause.Backfill.GetJob())
		}
		return tx.CheckAdmin()
	},
	Basis: func(command *orrerypb.Trigger) apply.Basis {
		return pick.If(command.GetBoot() != nil, apply.MemberDefinitions, apply.NoDefinitions)
	},
	Apply: trigger,
	Audit: func(_ *txn.Tx, command *orrerypb.Trigger, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		row := &orrerypb.AuditRecord{Version: answer.Version, Execution: answer.Execution}
		switch cause := command.Cause.(type) {
		case *orrerypb.Trigger_Manual:
			row.Action = action.RunJob
			row.Job = cause.Manual.Job
			row.About = runs.DescribeItems(cause.Manual.Items)
		case *orrerypb.Trigger_Backfill:
			row.Action = action.BackfillJob
			row.Job = cause.Backfill.Job
		default:
			return nil
		}
		return row
	},
})

// trigger creates an execution without a due time.
func trigger(tx *txn.Tx, command *orrerypb.Trigger) *orrerypb.Answer {
	switch cause := command.Cause.(type) {
	case *orrerypb.Trigger_Manual:
		return runManually(tx, cause.Manual)
	case *orrerypb.Trigger_Chain:
		return runAfter(tx, cause.Chain)
	case *orrerypb.Trigger_Backfill:
		return startBackfill(tx, &orrerypb.StartBackfill{Jobs: []*orrerypb.Backfill{cause.Backfill}})
	case *orrerypb.Trigger_Boot:
		return recordBoot(tx, cause.Boot)
	}
	panic("store: trigger without a cause")
}

// runManually applies the overlap policy as for a due time. Disabled jobs can be run manually.
func runManually(tx *txn.Tx, command *orrerypb.Manual) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refuse(orrery.NotFound, "no job %q", command.Job)
	}
	if command.Unknown && tx.Has(feature.Values) {
		return apply.Outdated("job %q was created while its run was computed", j.Name)
	}
	if refused := cmp.Or(txn.RefuseElsewhere(j), refuseDisabled(j)); refused != nil {
		return refused
	}
	plan, err := planChosen(tx, &j.Def.Job, command.Items)
	if err != nil {
		return apply.Refuse(orrery.Invalid, "job %q: %v", j.Name, err)
	}
	x := tx.NewExecution(j, orrery.CauseManual)
	if len(plan.Items) > 0 {
		choose(x, plan)
	}
	x.RequestId = tx.Request
	x.Date = tx.DateToStore(command.Date)
	x.Given = command.Values
	x.Author = starter(tx)
	x.OwnDate = command.OwnDate && tx.Has(feature.Owed)
	owed.Mark(tx, j, x)
	life.Admit(tx, j, x, nil)
	return txn.CreatedExecution(j, x)
}

// starter returns whom an execution records as having started it, or nil. It only says who it is, since a backfill
// repeats it in each run; the audit log has the rest.
func starter(tx *txn.Tx) *orrerypb.Author {
	if tx.Author.GetWho() == "" || tx.Author.Way == access.WayAnonymous || !tx.Has(feature.Starter) {
		return nil
	}
	if tx.Has(feature.Approvals) {
		return chains.IdentityOf(tx.Author)
	}
	return &orrerypb.Author{Who: tx.Author.Who}
}
