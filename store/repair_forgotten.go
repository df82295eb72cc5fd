package store

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Each job has its own history, so a failure may leave it before the run that it has followed. The retry of that run
// must still repair it. So its tree keeps what a repair needs, at most once for each job, as long as the history has a
// run of the tree that can be retried.

// forgetBroken updates the tree of an execution that leaves the history, or whose work another has taken over.
func (c *transaction) forgetBroken(x *execution) {
	if !c.Has(feature.Values) {
		return
	}
	tree := loadTree(c.Tx, x.Root)
	isBroken := slices.Contains(tree.GetBroken(), x.Id)
	if !isBroken && len(tree.GetForgotten()) == 0 {
		return
	}
	tree.Broken = slices.DeleteFunc(tree.Broken, func(id uint64) bool { return id == x.Id })
	if isBroken && x.RepairedBy == 0 && len(x.Parents) > 0 &&
		c.Has(feature.CurrentValues) && !c.Knob("tree-forgets-failures") {
		tree.Forgotten = append(tree.Forgotten, remainsOf(tree, x.ExecutionRecord))
	}
	c.pruneForgotten(tree, x.Id)
	c.saveTree(tree)
}

// pruneForgotten drops the forgotten failures of a tree once no retry can reach them. leaving is an execution that is
// about to leave the history, or 0.
func (c *transaction) pruneForgotten(tree *orrerypb.TreeRecord, leaving uint64) {
	isKept := func(p *orrerypb.Parent) bool {
		x := c.execution(p.Execution)
		return x != nil && x.Id != leaving && x.Root == tree.Root // after a restore, its id may be another's
	}
	if len(tree.Forgotten) > 0 && tree.Open == 0 && !slices.ContainsFunc(tree.Ended, isKept) {
		tree.Forgotten = nil
	}
}

// remainsOf returns an execution without its output and its earlier attempts. Of a parent that has succeeded it keeps
// only the id, as no repair takes that end out of the tree.
func remainsOf(tree *orrerypb.TreeRecord, x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	x = proto.CloneOf(x)
	for _, slot := range x.Slots {
		last := lastAttempt(slot).GetResult()
		result := &orrerypb.Result{Results: last.GetResults(), ExitCode: last.GetExitCode()}
		slot.Attempts = []*orrerypb.AttemptRecord{{Result: result}}
	}
	for i, p := range x.Parents {
		if successIn(tree, p.Execution) != nil {
			x.Parents[i] = &orrerypb.Parent{Execution: p.Execution}
		}
	}
	return x
}

// successIn returns the end of an execution in a tree if that is a success, or else nil.
func successIn(tree *orrerypb.TreeRecord, id uint64) *orrerypb.Parent {
	for _, p := range tree.Ended {
		if p.Execution == id && p.Outcome == uint32(orrery.OutcomeSucceeded) {
			return p
		}
	}
	return nil
}

// brokenIn returns the executions of a tree that need a repair, with stand-ins for those that have left the history.
func (c *transaction) brokenIn(tree *orrerypb.TreeRecord) (broken []*execution) {
	for _, record := range tree.GetForgotten() {
		record = proto.CloneOf(record) // the caller may save the tree
		for i, p := range record.Parents {
			if whole := successIn(tree, p.Execution); whole != nil {
				record.Parents[i] = whole
			}
		}
		if j := c.job(record.Uid); j != nil {
			record.JobName = j.Name
			broken = append(broken, &execution{ExecutionRecord: record, gone: true})
		}
	}
	for _, id := range tree.GetBroken() {
		broken = append(broken, c.execution(id))
	}
	return broken
}
