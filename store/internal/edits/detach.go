package edits

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var detachCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Detach]{
	Permit: func(tx *txn.Tx, command *orrerypb.Detach) error {
		return tx.CheckRoleOnJob(access.RoleWrite, command.Job)
	},
	Apply:   detach,
	NoAudit: apply.WritesOwnRows,
})

// detach removes a job from the needs and wait_for of its dependents in other scopes, or only in command.Scope if that
// is set. It is the only command that changes jobs in a scope where its author has no role. Without it, another team's
// dependent could keep the owners from ever deleting the job, or from keeping its output private.
func detach(tx *txn.Tx, command *orrerypb.Detach) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refusal(answers.NoJob(command.Job))
	}
	if writesPaused(tx) {
		return refusedByPause()
	}
	uids := slices.DeleteFunc(load.LinkedIDs(tx.KV, j.Name, load.EdgeAny), func(uid uint64) bool {
		scope := tx.ScopeOf(uid)
		return scope == j.Scope || (command.Scope != "" && scope != command.Scope)
	})
	if len(uids) == 0 {
		return apply.Refuse(check.Conflict, "no job of %s depends on job %q",
			pick.If(command.Scope == "" || command.Scope == j.Scope, "another scope", "scope "+command.Scope), j.Name)
	}
	tx.AuditLog().Add(&orrerypb.AuditRecord{
		Action:  action.DetachJob,
		Job:     j.Name,
		Version: j.Version,
		Scope:   j.Scope,
		About:   "from " + describeScopes(tx, uids),
	})
	for _, uid := range uids {
		if child := tx.Job(uid); child != nil && !child.Deleted {
			dropParent(tx, child, j.Name)
			tx.AuditLog().Add(&orrerypb.AuditRecord{
				Action:  action.DetachJob,
				Job:     child.Name,
				Version: child.Version,
				Scope:   child.Scope,
				About:   "from job " + j.Name,
			})
		}
	}
	return txn.ChangedJob(j)
}

// describeScopes lists the scopes of some jobs for an audit row, as in "scope billing, scope web". It leaves out the
// jobs' names, which the row's readers may not be allowed to see.
func describeScopes(tx *txn.Tx, uids []uint64) string {
	var all []string
	for _, uid := range uids {
		all = append(all, pick.If(tx.ScopeOf(uid) == "", "jobs without a scope", "scope "+tx.ScopeOf(uid)))
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), ", ")
}

// dropParent adds a version of a job that no longer lists parent in needs or wait_for. A job that required the parent
// must not run without it, so the job is disabled, and its executions that wait for other jobs are skipped. A parent is
// not required if it is just one of several needs under "join: any".
func dropParent(tx *txn.Tx, j *txn.Job, parent string) {
	was := j.Def.Record.Job
	optional := j.Def.Job.Join == job.JoinAny && len(was.Needs) > 1 &&
		!slices.Contains(facts.NamesOfNeeds(was.WaitFor), parent)
	if !optional {
		for _, id := range records.AllIDs(tx.KV, records.Queued.Of(j.Uid, index.LaneAwaiting)) {
			if x := tx.Execution(id); x != nil && !x.Closed() {
				life.Skip(tx, x, execution.ReasonDisabled, 0)
			}
		}
		// The command has no decision by the leader, so a due time that has already passed is skipped here.
		if head := wire.Time(facts.NextDue(j.JobState)); !head.IsZero() && wire.Nanos(head) <= tx.At {
			starts.Settle(tx, j, wire.FromDecision(schedule.Decision{
				Due:     head,
				Skipped: schedule.Span{From: head, To: head, Reason: execution.ReasonDisabled},
			}))
		}
	}
	record := derivedRecord(tx, j, j.Disabled || !optional)
	next := proto.CloneOf(record.Job)
	next.Needs, next.WaitFor = withoutJobs(next.Needs, parent), withoutJobs(next.WaitFor, parent)
	if len(next.Needs)+len(next.Triggers) == 0 && next.Schedule == "" {
		next.Schedule = "@manually"
	}
	if next.MemberOf == parent {
		next.MemberOf = ""
	}
	record.Job = next
	addVersion(tx, j, record, facts.NextDue(j.JobState))
	emitNewVersion(tx, j, event.JobPut)
	life.FollowEdit(tx, j)
	life.ReviewWaitsAfterEdit(tx, j)
}
