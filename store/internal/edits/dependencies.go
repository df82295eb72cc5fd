package edits

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkDependencies refuses a definition whose needs or wait_for name a missing job or form a cycle, or whose needs can
// never be satisfied together. If two writes form a cycle only in combination, the write that is applied second is
// refused.
func checkDependencies(tx *txn.Tx, definition *orrerypb.Job) *orrerypb.Answer {
	after := func(name string) *orrerypb.Job {
		if name == definition.Name {
			return definition
		}
		return tx.StoredJob(name)
	}
	if refused := cmp.Or(checkParents(definition, after), checkSources(tx, definition, after)); refused != nil {
		return refused
	}
	if refused := checkCycle(tx, definition.Name, after); refused != nil {
		return refused
	}
	return checkRoots(tx, []string{definition.Name}, after)
}

// checkListDependencies makes the checks of checkDependencies on the jobs as they would be after a whole list is
// applied. It also refuses to delete a job that has a dependent outside the list.
func checkListDependencies(tx *txn.Tx, command *orrerypb.WriteJobs) *orrerypb.Answer {
	var names []string
	listed := map[string]*orrerypb.Job{} // by name; nil if the list deletes the job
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
		if refused := cmp.Or(checkParents(listed[name], after), checkSources(tx, listed[name], after)); refused != nil {
			return withJobName(name, refused)
		}
		if refused := checkCycle(tx, name, after); refused != nil {
			return refused
		}
	}
	for _, d := range command.Deletes {
		dependents := tx.ShownNames(load.LinkedIDs(tx.KV, d.Name, load.EdgeAny))
		dependents = slices.DeleteFunc(dependents, func(name string) bool {
			_, ok := listed[name]
			return ok
		})
		if len(dependents) > 0 {
			return apply.Refuse(check.Conflict, "job %q has dependents: %s", d.Name, strings.Join(dependents, ", "))
		}
	}
	return checkRoots(tx, names, after)
}

// afterWrite looks up the definition that a job would have if the write being checked were applied. It returns nil if
// the job would not exist.
type afterWrite func(name string) *orrerypb.Job

// needs returns the names of the jobs that the named job would list in needs.
func (w afterWrite) needs(name string) []string { return facts.NamesOfNeeds(w(name).GetNeeds()) }

// checkSources refuses a job whose parameters name results that it cannot get.
func checkSources(tx *txn.Tx, definition *orrerypb.Job, after afterWrite) *orrerypb.Answer {
	if len(definition.GetNeeds()) == 0 || len(definition.GetParams()) == 0 {
		return nil
	}
	return apply.Refusal(wire.ToJob(definition).CheckSources(wire.ToJob(tx.StoredJob(definition.Name)), after.needs))
}

// checkParents refuses a job whose needs or wait_for name a job that would not exist after the write.
func checkParents(job *orrerypb.Job, after afterWrite) *orrerypb.Answer {
	for _, need := range job.GetNeeds() {
		if after(need.Job) == nil {
			return apply.Refuse(check.NotFound, "specified parent job not found: %q", need.Job)
		}
	}
	for _, need := range job.GetWaitFor() {
		if after(need.Job) == nil {
			return apply.Refuse(check.NotFound, "wait_for: no job %q; write it first, or in the same list", need.Job)
		}
	}
	return nil
}

// checkCycle refuses a write after which the named job would depend on itself, through any path of needs and wait_for.
func checkCycle(tx *txn.Tx, name string, after afterWrite) *orrerypb.Answer {
	if cycle := job.FindCycle(name, after.needs); cycle != nil {
		return apply.Refuse(check.Invalid, "the needs of %q lead back to it: %s",
			name, joinShownNames(tx, cycle, " needs "))
	}
	both := func(name string) []string {
		return append(after.needs(name), facts.NamesOfNeeds(after(name).GetWaitFor())...)
	}
	if cycle := job.FindCycle(name, both); cycle != nil {
		return apply.Refuse(check.Invalid, "job %q would wait for itself: %s",
			name, joinShownNames(tx, cycle, " after "))
	}
	return nil
}

// checkRoots refuses a write after which one of the named jobs, or a job downstream, would need several jobs that have
// no common root. Needs are satisfied within one chain of executions: if report needs a and b, one job's run must lead
// to both a and b.
func checkRoots(tx *txn.Tx, names []string, after afterWrite) *orrerypb.Answer {
	for seen := map[string]bool{}; len(names) > 0; names = names[1:] {
		name := names[0]
		if seen[name] || after(name) == nil {
			continue
		}
		seen[name] = true
		if parents := after.needs(name); len(parents) > 1 && !job.HaveCommonRoot(parents, after.needs) {
			return apply.Refuse(check.Invalid, "the needs of %q have no common job from which they all run: %s",
				tx.ShownName(name), joinShownNames(tx, parents, ", "))
		}
		for _, uid := range load.ChildIDs(tx.KV, name) {
			names = append(names, tx.Job(uid).Name)
		}
	}
	return nil
}

// withoutJobs returns a copy of needs that lacks the entries for the named jobs.
func withoutJobs(needs []*orrerypb.Need, jobs ...string) []*orrerypb.Need {
	return slices.DeleteFunc(slices.Clone(needs), func(need *orrerypb.Need) bool {
		return slices.Contains(jobs, need.Job)
	})
}

// joinShownNames joins job names for the text of a refusal. A job that the author may not read appears only as its
// scope.
func joinShownNames(tx *txn.Tx, names []string, separator string) string {
	names = slices.Clone(names)
	for i, name := range names {
		names[i] = tx.ShownName(name)
	}
	return strings.Join(names, separator)
}
