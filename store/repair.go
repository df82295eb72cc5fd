package store

import (
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A repair is a new execution in the place of one that did not succeed. It joins the old one's tree,
// where its end replaces the old end, so the jobs that waited for a success follow. A closed tree
// is kept for that as long as the history has one of its unsuccessful executions.

// repair runs an execution again, or marks it as done. If the execution succeeded, repair runs its
// unsuccessful descendants instead.
func (c *transaction) repair(command *orrerypb.Repair, request string) *orrerypb.Answer {
	x := c.execution(command.Execution)
	switch {
	case x == nil:
		return refuse(orrery.NotFound, "no execution %d; it never existed or is no longer kept", command.Execution)
	case c.job(x.Uid).Deleted:
		return refuse(orrery.NotFound, "the job %q of execution %d was deleted", x.JobName, x.Id)
	case !command.Done && x.Outcome != uint32(orrery.OutcomeSucceeded) && c.job(x.Uid).def.Job.Elsewhere():
		return refuseElsewhere(c.job(x.Uid))
	case !x.closed():
		return refuse(orrery.Conflict, "execution %d has not ended; wait for it, or cancel it first", x.Id)
	case x.SkippedToNs != 0:
		return refuse(orrery.Conflict, "execution %d stands for a span of skipped due times; backfill them instead", x.Id)
	case x.RepairedBy != 0:
		return refuse(orrery.Conflict, "execution %d was already repaired by execution %d", x.Id, x.RepairedBy)
	}
	broken := []*execution{x}
	if x.Outcome == uint32(orrery.OutcomeSucceeded) {
		if broken = c.brokenAfter(x); command.Done {
			return refuse(orrery.Conflict, "execution %d has succeeded", x.Id)
		}
		if len(broken) == 0 {
			return refuse(orrery.Conflict, "execution %d has succeeded, and nothing after it is left to repair", x.Id)
		}
	}
	var repairs []*execution
	for _, old := range broken { // all join the tree first, so that it stays open until the last has ended
		repairs = append(repairs, c.newRepair(old, request))
	}
	for i, repair := range repairs {
		if command.Done {
			c.markDone(repair, broken[i], command.Results)
		} else {
			c.admit(c.job(repair.Uid), repair, nil)
		}
	}
	return &orrerypb.Answer{Uid: repairs[0].Uid, Version: repairs[0].JobVersion, Execution: repairs[0].Id, Changed: true}
}

// brokenAfter returns the unsuccessful executions of a tree whose jobs run after that of x. A disabled job
// only runs if it is asked for.
func (c *transaction) brokenAfter(x *execution) (broken []*execution) {
	tree := loadTree(c.t, x.Root)
	if tree == nil {
		return nil
	}
	after := c.descendants(c.job(x.Uid), edgeNeeds)[1:]
	for _, id := range tree.Broken {
		old := c.execution(id)
		if slices.Contains(after, old.Uid) && enabled(c.job(old.Uid).JobState) && c.rights.May(orrery.RoleRun, old.Scope) && c.rights.May(orrery.RoleRun, c.scopeOf(old.Uid)) {
			broken = append(broken, old)
		}
	}
	return broken
}

// newRepair returns an execution in the place of another, and reopens its tree. Executions of
// earlier releases, and executions without dependents, get a new tree.
func (c *transaction) newRepair(old *execution, request string) *execution {
	x := c.newExecution(c.job(old.Uid), orrery.CauseRepair)
	x.Repairs, x.Author, x.RequestId, x.DueNs, x.Date = old.Id, c.author, request, old.DueNs, old.Date
	x.Root, x.Parent, x.Parents, x.Given, x.Inherited = old.Root, old.Parent, old.Parents, old.Given, old.Inherited
	x.Members, x.ByMember, x.Carried = old.Members, old.ByMember, old.Carried
	if c.raisedTo(versionRepairPrefers) {
		x.Prefers = old.Prefers
	}
	pinned := len(old.Members) > 0 || runsOnSeveral(x.def, old.ExecutionRecord) || orrery.CauseKind(old.Cause) == orrery.CauseBoot
	if pinned && len(old.Slots) > 0 && !c.s.knobs["repair-reruns-all"] {
		x.Members, x.Carried = nil, map[string]*orrerypb.Values{}
		for _, slot := range old.Slots {
			if slot.Outcome != uint32(orrery.OutcomeSucceeded) && !slices.Contains(x.Members, slot.Member) {
				x.Members = append(x.Members, slot.Member)
			}
		}
		for member, results := range resultsByMember(old.ExecutionRecord) {
			if !slices.Contains(x.Members, member) {
				x.Carried[member] = &orrerypb.Values{Plain: results}
			}
		}
	}
	old.RepairedBy = x.Id
	c.save(old)
	tree := loadTree(c.t, x.Root)
	if tree == nil || c.s.knobs["repair-forgets-tree"] && tree.Open == 0 {
		tree = &orrerypb.TreeRecord{Root: x.Root}
	}
	tree.Open, tree.Repaired = tree.Open+1, true
	tree.Broken = slices.DeleteFunc(tree.Broken, func(id uint64) bool { return id == old.Id })
	c.saveTree(tree)
	return x
}

// markDone closes a repair as succeeded. Its results are those of the old execution, overridden by the given ones.
func (c *transaction) markDone(x, old *execution, given map[string]string) {
	results, _ := ResultsOf(old.ExecutionRecord)
	x.Marked, x.Results, x.Members, x.Carried = true, map[string]string{}, nil, nil
	maps.Copy(x.Results, results)
	maps.Copy(x.Results, given)
	c.emitCreated(x)
	c.close(x, orrery.OutcomeSucceeded, orrery.ReasonNone)
}

// forgetBroken removes an execution that leaves the history from its tree.
func (c *transaction) forgetBroken(x *execution) {
	if x.Outcome == uint32(orrery.OutcomeSucceeded) || !c.raisedTo(versionValues) {
		return
	}
	if tree := loadTree(c.t, x.Root); slices.Contains(tree.GetBroken(), x.Id) {
		tree.Broken = slices.DeleteFunc(tree.Broken, func(id uint64) bool { return id == x.Id })
		c.saveTree(tree)
	}
}

// FailurePause returns the name of the pause that a job's pause_after begins.
func FailurePause(job *orrerypb.JobState) string {
	name := "failing-" + job.Name
	if len(name) > 128 { // the longest name
		name = fmt.Sprintf("failing-%d-%.16s", job.Uid, job.Name)
	}
	return name
}

// countFailures pauses a job that has failed pause_after times in a row. Runs by hand do not count,
// so that trying a fix never pauses a job, but any run that begins in the pause ends it by succeeding.
func (c *transaction) countFailures(j *job, x *execution) {
	switch {
	case j.Deleted:
	case x.Outcome == uint32(orrery.OutcomeSucceeded):
		if j.Failures = 0; !beganBefore(x, j.PausedAfterFence) {
			c.endFailurePause(j)
		}
	case !isFailure(x.Outcome) || j.def.Job.PauseAfter == 0 || c.s.knobs["never-pause-after"]:
	case !byHand(x) && x.Backfill == 0:
		if j.Failures++; j.Failures >= uint64(j.def.Job.PauseAfter) {
			c.beginFailurePause(j, x)
		}
	}
}

// beganBefore reports whether an execution had started when a fence was the last one.
func beganBefore(x *execution, fence uint64) bool {
	return slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool { return len(slot.Attempts) > 0 && slot.Attempts[0].Fence <= fence })
}

// beginFailurePause pauses a job, unless that pause is in force or the cluster has too many.
func (c *transaction) beginFailurePause(j *job, x *execution) {
	name := FailurePause(j.JobState)
	former := c.s.catalog.current(refOf(wire.KindPause, name))
	if former != nil && former.Named.Pause.GetResumedNs() == 0 || former == nil && len(c.s.catalog.refs(wire.KindPause)) >= orrery.MaxPauses {
		return
	}
	author := c.author
	c.author = nil // not the client whose command ended the execution
	c.putNamed(wire.FromPause(orrery.Pause{
		Name: name, Description: fmt.Sprintf("failures in a row: %d", j.Failures), Jobs: []string{j.Name}, Scope: j.Scope, From: wire.Time(c.at),
	}), former)
	c.author, j.Failures, j.PausedAfter, x.Pause = author, 0, true, name
	if c.raisedTo(versionGate) {
		j.PausedAfterFence, j.justPaused = c.meta.LastFence, true
	}
}

// endFailurePause deletes the pause that pause_after began, if there is one.
func (c *transaction) endFailurePause(j *job) {
	if !j.PausedAfter {
		return
	}
	j.PausedAfter, j.PausedAfterFence = false, 0
	if pause := c.s.catalog.current(refOf(wire.KindPause, FailurePause(j.JobState))); pause != nil {
		c.deleteNamed(pause, orrery.ReasonOver)
	}
}
