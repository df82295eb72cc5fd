package edits

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var writeJobsCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.WriteJobs]{
	Since:    feature.Lists,
	Fields:   listNeeds(putFieldsNeed),
	Texts:    listNeeds(putTextsNeed),
	PassedOn: listNeeds(putRulesNeed),
	Permit:   permitList,
	Apply:    writeJobs,
	NoAudit:  apply.WritesOwnRows,
})

// writeJobs writes and deletes jobs, all or none. Only the result must be valid: some chains cannot
// be reached by single writes in any order.
//
// All checks come first, so nothing must be undone.
func writeJobs(tx *txn.Tx, command *orrerypb.WriteJobs) *orrerypb.Answer {
	if refused := checkList(tx, command); refused != nil {
		return refused
	}
	answer := &orrerypb.Answer{Changed: len(command.Puts) > 0, Memo: command.Memo}
	tx.DeferDeletes = true
	for _, put := range command.Puts {
		j := write(tx, put)
		tx.Audit(auditPut(tx, put, txn.ChangedJob(j)))
	}
	for _, d := range command.Deletes {
		j := tx.JobNamed(d.Name)
		if j == nil {
			continue // it was deleted before, or was over and needed only by a job of the list
		}
		answer.Changed = true
		starts.Settle(tx, j, d.Settle)
		life.RemoveJob(tx, j, orrery.ReasonDeleted)
		tx.Audit(auditDelete(tx, d, txn.ChangedJob(j)))
	}
	tx.DeferDeletes = false
	for _, put := range command.Puts { // the jobs that they wait for exist by now
		if j := tx.JobNamed(put.Job.GetName()); j != nil {
			life.ReviewWaitsAfterEdit(tx, j)
		}
	}
	life.DeleteUnneeded(tx, tx.Deferred)
	tx.Deferred = nil
	return answer
}

func permitList(tx *txn.Tx, command *orrerypb.WriteJobs) (err error) {
	for _, put := range command.Puts {
		err = cmp.Or(err, permitPut(tx, put))
	}
	for _, d := range command.Deletes {
		err = cmp.Or(err, tx.CheckRoleOnJob(orrery.RoleWrite, d.Name))
	}
	return err
}

// checkList rejects a list if any of its changes must not be made.
func checkList(tx *txn.Tx, command *orrerypb.WriteJobs) *orrerypb.Answer {
	if len(command.Puts) > 0 && writesPaused(tx) {
		return refusedByPause()
	}
	if name, twice := duplicateIn(command); twice {
		return apply.Refuse(orrery.Invalid, "job %q is listed twice", name)
	}
	for _, put := range command.Puts {
		j := tx.JobNamed(put.Job.GetName())
		if j != nil && put.CheckVersion == wire.NoJob {
			return apply.Refuse(orrery.Conflict, "job %q was created concurrently", j.Name)
		}
		if refused := tx.CheckJobVersion(put.Job.GetName(), j, put.CheckVersion, put.Base); refused != nil {
			return refused
		}
		if refused := checkPut(tx, j, put); refused != nil {
			return inList(put.Job.GetName(), refused)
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
		checkChains(tx, command),
		checkJobQuotas(tx, command.Puts, command.Deletes),
	)
}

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

// inList names the job that an error is about.
func inList(job string, refused *orrerypb.Answer) *orrerypb.Answer {
	refused.Text = "job " + job + ": " + refused.Text
	return refused
}

// checkChains is checkNeeds for a list. It also rejects deleting a job that others depend on.
func checkChains(tx *txn.Tx, command *orrerypb.WriteJobs) *orrerypb.Answer {
	var names []string
	listed := map[string]*orrerypb.Job{} // nil: deleted
	for _, put := range command.Puts {
		names = append(names, put.Job.GetName())
		listed[put.Job.GetName()] = put.Job
	}
	for _, d := range command.Deletes {
		listed[d.Name] = nil
	}
	after := func(name string) *orrerypb.Job {
		if job, ok := listed[name]; ok {
			return job
		}
		return tx.StoredJob(name)
	}
	for _, name := range names {
		if refused := checkParents(listed[name], after); refused != nil {
			return inList(name, refused)
		}
		if refused := checkCycle(tx, name, after); refused != nil {
			return refused
		}
	}
	for _, d := range command.Deletes {
		dependents := slices.DeleteFunc(tx.ShownNames(load.LinkedIDs(tx.KV, d.Name, load.EdgeAny)), func(name string) bool {
			_, ok := listed[name]
			return ok
		})
		if len(dependents) > 0 {
			return apply.Refuse(orrery.Conflict, "job %q has dependents: %s", d.Name, strings.Join(dependents, ", "))
		}
	}
	return checkRoots(tx, names, after)
}

func NamesOfNeeds(needs []*orrerypb.Need) (names []string) {
	for _, need := range needs {
		names = append(names, need.Job)
	}
	return names
}
