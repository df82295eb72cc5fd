package store

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

var writeJobsCommand = apply.Declare(apply.Command[*transaction, *orrerypb.WriteJobs]{
	Since:    feature.Lists,
	Fields:   listNeeds(putFieldsNeed),
	Texts:    listNeeds(putTextsNeed),
	PassedOn: listNeeds(putRulesNeed),
	Permit:   (*transaction).permitList,
	Apply:    (*transaction).writeJobs,
	NoAudit:  apply.WritesOwnRows,
})

// writeJobs writes and deletes jobs, all or none. Only the result must be valid: some chains cannot
// be reached by single writes in any order.
//
// All checks come first, so nothing must be undone.
func (c *transaction) writeJobs(command *orrerypb.WriteJobs) *orrerypb.Answer {
	if refused := c.checkList(command); refused != nil {
		return refused
	}
	answer := &orrerypb.Answer{Changed: len(command.Puts) > 0, Memo: command.Memo}
	c.deferDeletes = true
	for _, put := range command.Puts {
		j := c.write(put)
		c.audit(c.auditPut(put, changedJob(j)))
	}
	for _, d := range command.Deletes {
		j := c.jobNamed(d.Name)
		if j == nil {
			continue // it was deleted before, or was over and needed only by a job of the list
		}
		answer.Changed = true
		c.settle(j, d.Settle)
		c.remove(j, orrery.ReasonDeleted)
		c.audit(c.auditDelete(d, changedJob(j)))
	}
	c.deferDeletes = false
	for _, put := range command.Puts { // the jobs that they wait for exist by now
		if j := c.jobNamed(put.Job.GetName()); j != nil {
			c.reviewWaitsAfterEdit(j)
		}
	}
	c.deleteUnneeded(c.deferred)
	c.deferred = nil
	return answer
}

func (c *transaction) permitList(command *orrerypb.WriteJobs) (err error) {
	for _, put := range command.Puts {
		err = cmp.Or(err, c.permitPut(put))
	}
	for _, d := range command.Deletes {
		err = cmp.Or(err, c.checkRoleOnJob(orrery.RoleWrite, d.Name))
	}
	return err
}

// checkList rejects a list if any of its changes must not be made.
func (c *transaction) checkList(command *orrerypb.WriteJobs) *orrerypb.Answer {
	if len(command.Puts) > 0 && c.writesPaused() {
		return refusedByPause()
	}
	if name, twice := duplicateIn(command); twice {
		return apply.Refuse(orrery.Invalid, "job %q is listed twice", name)
	}
	for _, put := range command.Puts {
		j := c.jobNamed(put.Job.GetName())
		if j != nil && put.CheckVersion == wire.NoJob {
			return apply.Refuse(orrery.Conflict, "job %q was created concurrently", j.Name)
		}
		if refused := c.checkJobVersion(put.Job.GetName(), j, put.CheckVersion, put.Base); refused != nil {
			return refused
		}
		if refused := c.checkPut(j, put); refused != nil {
			return inList(put.Job.GetName(), refused)
		}
	}
	for _, d := range command.Deletes {
		j := c.jobNamed(d.Name)
		if j == nil {
			continue
		}
		if refused := c.checkJobVersion(d.Name, j, d.CheckVersion, d.Base); refused != nil {
			return refused
		}
		if refused := c.checkSettle(j, d.Settle, 0, 0); refused != nil {
			return refused
		}
	}
	return cmp.Or(
		c.checkWatches(command.Puts...),
		c.checkUUIDs(command.Puts, command.Deletes),
		c.checkChains(command),
		c.checkJobQuotas(command.Puts, command.Deletes),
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
func (c *transaction) checkChains(command *orrerypb.WriteJobs) *orrerypb.Answer {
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
		return c.stored(name)
	}
	for _, name := range names {
		if refused := checkParents(listed[name], after); refused != nil {
			return inList(name, refused)
		}
		if refused := c.checkCycle(name, after); refused != nil {
			return refused
		}
	}
	for _, d := range command.Deletes {
		dependents := slices.DeleteFunc(c.shownNames(linkedIDs(c.Tx, d.Name, edgeAny)), func(name string) bool {
			_, ok := listed[name]
			return ok
		})
		if len(dependents) > 0 {
			return apply.Refuse(orrery.Conflict, "job %q has dependents: %s", d.Name, strings.Join(dependents, ", "))
		}
	}
	return c.checkRoots(names, after)
}

func namesOfNeeds(needs []*orrerypb.Need) (names []string) {
	for _, need := range needs {
		names = append(names, need.Job)
	}
	return names
}
