package edits

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var writeJobsCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.WriteJobs]{
	Permit:  permitList,
	Apply:   writeJobs,
	NoAudit: apply.WritesOwnRows,
})

// writeJobs writes and deletes a list of jobs atomically. Only the final result must be valid, because some changes to
// a chain would be refused as single writes, in whichever order they came.
func writeJobs(tx *txn.Tx, command *orrerypb.WriteJobs) *orrerypb.Answer {
	if refused := checkList(tx, command); refused != nil {
		return refused
	}
	answer := &orrerypb.Answer{Changed: len(command.Puts) > 0, Memo: command.Memo}
	// A finished ephemeral job is deleted when its last dependent lets go of it. Defer those deletions, since a later
	// entry of the list may depend on the job again.
	tx.DeferDeletes = true
	for _, put := range command.Puts {
		j := applyPut(tx, put)
		tx.Audit(auditPut(tx, put, txn.ChangedJob(j)))
	}
	var deleted []*txn.Job
	for _, d := range command.Deletes {
		j := tx.JobNamed(d.Name)
		if j == nil {
			continue // in a list, deleting a job that is already gone is no error
		}
		answer.Changed = true
		starts.Settle(tx, j, d.Settle)
		life.RemoveJob(tx, j, execution.ReasonDeleted)
		tx.Audit(auditDelete(tx, d, txn.ChangedJob(j)))
		deleted = append(deleted, j)
	}
	tx.DeferDeletes = false
	alerts.KeepLastWebhooks(tx, deleted...)
	// Only now do all the jobs exist that the new versions list in wait_for.
	for _, put := range command.Puts {
		if j := tx.JobNamed(put.Job.GetName()); j != nil {
			life.ReviewWaitsAfterEdit(tx, j)
		}
	}
	life.DeleteUnneeded(tx, tx.DeferredDeletes)
	tx.DeferredDeletes = nil
	return answer
}

// permitList requires the roles for every write and deletion in a list, and returns the first error.
func permitList(tx *txn.Tx, command *orrerypb.WriteJobs) (err error) {
	for _, put := range command.Puts {
		err = cmp.Or(err, permitPut(tx, put))
	}
	for _, d := range command.Deletes {
		err = cmp.Or(err, tx.CheckRoleOnJob(access.RoleWrite, d.Name))
	}
	return err
}

// checkList refuses a whole list if one of its entries is refused, or if the entries together would break a dependency,
// reuse a UUID or exceed a limit.
func checkList(tx *txn.Tx, command *orrerypb.WriteJobs) *orrerypb.Answer {
	if len(command.Puts) > 0 && writesPaused(tx) {
		return refusedByPause()
	}
	if name, twice := duplicateIn(command); twice {
		return apply.Refuse(check.Invalid, "job %q is listed twice", name)
	}
	for _, put := range command.Puts {
		j := tx.JobNamed(put.Job.GetName())
		if j != nil && put.CheckVersion == wire.NoJob {
			return apply.Refuse(check.Conflict, "job %q was created concurrently", j.Name)
		}
		if refused := tx.CheckJobVersion(put.Job.GetName(), j, put.CheckVersion, put.Base); refused != nil {
			return refused
		}
		if refused := checkPut(tx, j, put); refused != nil {
			return withJobName(put.Job.GetName(), refused)
		}
	}
	for _, d := range command.Deletes {
		j := tx.JobNamed(d.Name)
		if j == nil {
			continue
		}
		if refused := tx.CheckJobVersion(d.Name, j, d.CheckVersion, d.Base); refused != nil {
			return refused
		}
		if refused := starts.CheckSettle(tx, j, d.Settle, 0, 0); refused != nil {
			return refused
		}
	}
	return cmp.Or(
		checkWatches(tx, command.Puts...),
		checkUUIDs(tx, command.Puts, command.Deletes),
		checkListDependencies(tx, command),
		checkJobQuotas(tx, command.Puts, command.Deletes),
	)
}

// duplicateIn returns the first job name that occurs twice among the writes and deletions of a list.
func duplicateIn(command *orrerypb.WriteJobs) (name string, twice bool) {
	seen := map[string]bool{}
	for _, put := range command.Puts {
		if name = put.Job.GetName(); seen[name] {
			return name, true
		}
		seen[name] = true
	}
	for _, d := range command.Deletes {
		if seen[d.Name] {
			return d.Name, true
		}
		seen[d.Name] = true
	}
	return "", false
}

// withJobName prefixes the text of a refusal with a job's name, so that the user can find the entry in the list.
func withJobName(job string, refused *orrerypb.Answer) *orrerypb.Answer {
	refused.Text = "job " + job + ": " + refused.Text
	return refused
}
