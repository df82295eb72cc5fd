package edits

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkNeeds rejects a definition whose needs or waits name no job or form a cycle, or whose needs
// can never be satisfied together. Only writes of jobs are checked, so if two writes together form
// a cycle, the second is rejected.
func checkNeeds(tx *txn.Tx, definition *orrerypb.Job) *orrerypb.Answer {
	after := func(name string) *orrerypb.Job {
		if name == definition.Name {
			return definition
		}
		return tx.StoredJob(name)
	}
	if refused := checkParents(definition, after); refused != nil {
		return refused
	}
	if refused := checkCycle(tx, definition.Name, after); refused != nil {
		return refused
	}
	return checkRoots(tx, []string{definition.Name}, after)
}

// An afterWrite returns the definition that a job has after a write, or nil if it does not exist then.
type afterWrite func(name string) *orrerypb.Job

func (w afterWrite) needs(name string) []string { return NamesOfNeeds(w(name).GetNeeds()) }

func checkParents(job *orrerypb.Job, after afterWrite) *orrerypb.Answer {
	for _, need := range job.GetNeeds() {
		if after(need.Job) == nil {
			return apply.Refuse(orrery.NotFound, "specified parent job not found: %q", need.Job)
		}
	}
	for _, need := range job.GetWaitFor() {
		if after(need.Job) == nil {
			return apply.Refuse(orrery.NotFound, "wait_for: no job %q; write it first, or in the same list", need.Job)
		}
	}
	return nil
}

func checkCycle(tx *txn.Tx, name string, after afterWrite) *orrerypb.Answer {
	if cycle := orrery.FindCycle(name, after.needs); cycle != nil {
		return apply.Refuse(orrery.Invalid, "the needs of %q lead back to it: %s", name, joinShown(tx, cycle, " needs "))
	}
	both := func(name string) []string {
		return append(after.needs(name), NamesOfNeeds(after(name).GetWaitFor())...)
	}
	if cycle := orrery.FindCycle(name, both); cycle != nil {
		return apply.Refuse(orrery.Invalid, "job %q would wait for itself: %s", name, joinShown(tx, cycle, " after "))
	}
	return nil
}

// checkRoots rejects a write after which the needs of the given jobs, or of those after them, have
// no common root.
func checkRoots(tx *txn.Tx, names []string, after afterWrite) *orrerypb.Answer {
	for seen := map[string]bool{}; len(names) > 0; names = names[1:] {
		name := names[0]
		if seen[name] || after(name) == nil {
			continue
		}
		seen[name] = true
		if parents := after.needs(name); len(parents) > 1 && !orrery.HaveCommonRoot(parents, after.needs) {
			return apply.Refuse(orrery.Invalid, "the needs of %q have no common job from which they all run: %s",
				tx.ShownName(name), joinShown(tx, parents, ", "))
		}
		for _, uid := range load.ChildIDs(tx.KV, name) {
			names = append(names, tx.Job(uid).Name)
		}
	}
	return nil
}
