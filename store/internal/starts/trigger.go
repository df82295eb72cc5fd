package starts

import (
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var triggerCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Trigger]{
	Permit: func(tx *txn.Tx, command *orrerypb.Trigger) error {
		switch cause := command.GetCause().(type) {
		case *orrerypb.Trigger_Manual:
			return tx.CheckRoleOnJob(access.RoleRun, cause.Manual.GetJob())
		case *orrerypb.Trigger_Backfill:
			return tx.CheckRoleOnJob(access.RoleRun, cause.Backfill.GetJob())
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

// trigger creates executions for a cause other than the job's schedule: a user's request, the end of a parent job, a
// backfill of one job, or the boot of a machine.
func trigger(tx *txn.Tx, command *orrerypb.Trigger) *orrerypb.Answer {
	switch cause := command.Cause.(type) {
	case *orrerypb.Trigger_Manual:
		return runManually(tx, cause.Manual)
	case *orrerypb.Trigger_Chain:
		return runChild(tx, cause.Chain)
	case *orrerypb.Trigger_Backfill:
		return startBackfill(tx, &orrerypb.StartBackfill{Jobs: []*orrerypb.Backfill{cause.Backfill}})
	case *orrerypb.Trigger_Boot:
		return recordBoot(tx, cause.Boot)
	}
	panic("store: trigger without a cause")
}

// runChild carries out a row of the chain outbox, which says that a job must run because its parent jobs have ended.
// The new execution is admitted like any other. If the job cannot run now, for example because it is disabled, the
// execution is skipped with that reason.
func runChild(tx *txn.Tx, key *orrerypb.OutboxKey) *orrerypb.Answer {
	j, x := chains.TakeFromOutbox(tx, key)
	if x == nil {
		return apply.Unchanged() // an earlier command has taken the row
	}
	switch {
	case j.Deleted:
		life.Skip(tx, x, execution.ReasonDeleted, 0)
	case j.Disabled:
		life.Skip(tx, x, execution.ReasonDisabled, 0)
	case life.IsOver(tx, j):
		life.Skip(tx, x, execution.ReasonOver, 0)
	case j.Def.Record.Job.StartsAtNs > tx.At:
		life.Skip(tx, x, execution.ReasonEarly, 0)
	case tx.BackfillCancellation(x).GetRunning(), chains.FollowsCancel(x):
		// A user has cancelled a parent of the execution, or its backfill together with the running executions. The
		// execution ends as cancelled, so that a retry can still run it with the results of its parents.
		tx.EmitCreated(x)
		life.StopAttempts(tx, x, execution.ReasonUser)
	case life.FollowsUnseenWork(tx, x):
		life.SkipInDoubt(tx, j, x)
	default:
		life.Admit(tx, j, x, nil)
		life.StartQueued(tx, j) // an execution of another chain may have waited for the row, and need not wait for x
		life.ReviewBackfill(tx, x.Backfill)
	}
	return txn.CreatedExecution(j, x)
}

// recordBoot stores the boot id of a member's machine and, if the id is new, runs the @reboot jobs that b lists on the
// member. An empty boot id deletes the record of a member that has left for good.
func recordBoot(tx *txn.Tx, b *orrerypb.Boot) *orrerypb.Answer {
	key := records.Boots.Key(b.GetPlace().GetMember())
	noted := load.LastBoot(tx.KV, key)
	switch {
	case noted == b.Boot:
		return apply.Unchanged()
	case b.Boot == "":
		tx.KV.Del(key)
		return apply.Changed()
	case tx.Meta.Paused && !tx.Knob("ignore-pause"):
		return apply.Outdated("the scheduler is paused: no job runs because a machine has started")
	}
	// Check all jobs before storing the id. Once the id is stored, a recomputed command for this boot does nothing.
	for _, base := range b.Jobs {
		if j := tx.Job(base.Uid); j == nil || j.Deleted || j.Disabled || j.Over || j.Version != base.Version {
			return apply.Outdated("a job changed that was to run because a machine has started")
		}
	}
	if !tx.Knob("forget-starts") {
		tx.KV.Put(key, records.Encode(&orrerypb.Boot{Place: &orrerypb.Place{Member: b.Place.Member}, Boot: b.Boot}))
	}
	if len(b.Jobs) == 0 || ranUnderAnotherName(tx, b) {
		return apply.Changed()
	}
	for i, base := range b.Jobs {
		life.RunOnBoot(tx, tx.Job(base.Uid), b.Place, txn.NthDate(b.Dates, i))
	}
	if tx.ArchiveOutbox().IsOn() {
		tx.Meta.Archive.ChangedNs = tx.At // no row has the boot id, so only a snapshot can tell it to a rebuilt cluster
	}
	return apply.Changed()
}

// ranUnderAnotherName reports whether the cluster that this one was restored from has handled a boot, when the machine's
// member had another name. Under the same name, [records.Boots] decides: a member that has left for good is new.
func ranUnderAnotherName(tx *txn.Tx, b *orrerypb.Boot) bool {
	inherited := records.Load[orrerypb.Boot](tx.KV, records.InheritedBoots.Key(b.Boot))
	return inherited != nil && inherited.Place.Member != b.Place.Member
}
