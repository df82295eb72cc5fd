package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// itemPlan is what an execution without slots would run if it started now.
type itemPlan struct {
	items   []*orrerypb.Item    // that get a slot, by index
	others  []*orrerypb.ItemRow // the rest of its run
	total   int                 // the length of the list in the first run
	byIndex bool
}

// planItems returns the plan for an execution of a job with each. The error says what is wrong with its values or its
// list.
func (c *transaction) planItems(x *execution) (itemPlan, error) {
	job := &x.def.Job
	values, err := ValuesOf(job, x.ExecutionRecord)
	if err != nil {
		return itemPlan{}, err
	}
	if parent := followedParent(job, x.Parents); parent != nil {
		return c.planFollowed(x, parent)
	}
	if hasList(x) {
		return planRows(x, items.Rows(x.ExecutionRecord)), nil
	}
	texts, err := job.Each.Items(values, neededParents(job, x.ExecutionRecord))
	plan := itemPlan{total: len(texts), byIndex: !orrery.KeyedByText(texts)}
	for i, text := range texts {
		plan.items = append(plan.items, &orrerypb.Item{Index: uint32(i), Text: text})
	}
	return plan, err
}

// hasList reports whether an execution without slots has its items from an earlier one, or from a person.
func hasList(x *execution) bool { return len(x.Rerun)+len(x.Others) > 0 }

// planRows returns the plan for the items that an execution was asked to run, among the rows of its run. Items that are
// awaited join them, unless a person has chosen others.
func planRows(x *execution, rows []*orrerypb.ItemRow) itemPlan {
	plan := itemPlan{total: int(x.Total), byIndex: x.ByIndex}
	asked := map[uint32]bool{}
	for _, item := range x.Rerun {
		asked[item.Index] = true
		if len(rows) == 0 {
			plan.items = append(plan.items, &orrerypb.Item{Index: item.Index, Text: item.Text})
		}
	}
	for _, row := range rows {
		if asked[row.Index] || (items.StateOf(row) == items.Awaited && !x.Chosen) {
			plan.items = append(plan.items, &orrerypb.Item{Index: row.Index, Text: row.Text})
		} else {
			plan.others = append(plan.others, row)
		}
	}
	return plan
}

// adopt makes a plan that of an execution, which has no slots yet.
func (x *execution) adopt(plan itemPlan, ofMembers bool) {
	x.Rerun = nil
	x.Others = plan.others
	x.OfMembers = ofMembers && len(plan.others) > 0
	x.Total = uint32(plan.total)
	x.ByIndex = plan.byIndex
	x.Progress = &orrerypb.Progress{Items: !ofMembers}
	items.CountOthers(x.Progress, x.Others)
}

// endsUnstarted reports whether an execution will end without an attempt: its list is empty or wrong, or it cannot
// have its parent's member.
func (c *transaction) endsUnstarted(x *execution) bool {
	if checkHome(x) != nil {
		return true
	}
	if x.def.Job.Each.IsZero() {
		return false
	}
	plan, err := c.planItems(x)
	return err != nil || len(plan.items) == 0
}

// endUnstarted closes such an execution.
func (c *transaction) endUnstarted(x *execution) {
	plan, err := c.planItems(x)
	if err := cmp.Or(checkHome(x), err); err != nil {
		x.Problem = err.Error()
		c.close(x, orrery.OutcomeFailed, orrery.ReasonParameters)
		return
	}
	x.adopt(plan, false)
	c.closeWithoutSlots(x)
}

// closeWithoutSlots closes an execution that has adopted a plan without items.
func (c *transaction) closeWithoutSlots(x *execution) {
	x.StartedNs = c.At
	c.closeUnfailed(x)
}

// closeUnfailed closes an execution in which no slot has failed. It has only succeeded if its whole run is done.
func (c *transaction) closeUnfailed(x *execution) {
	p := x.Progress
	if p.GetLeft()+p.GetAwaited()+cancelledAlone(x) > 0 && !c.Knob("ignore-other-items") {
		c.close(x, orrery.OutcomeFailed, orrery.ReasonIncomplete)
		return
	}
	c.close(x, orrery.OutcomeSucceeded, orrery.ReasonNone)
}

// followEach makes a repair run afresh if its job has gained or lost each since the execution that it repairs.
func followEach(x *execution) {
	hadItems, hasItems := hasList(x) && len(x.Members) == 0, !x.def.Job.Each.IsZero()
	if hadItems != hasItems {
		x.Members = nil
		x.Rerun = nil
		x.Total = 0
		x.Carried = nil
		x.ByMember = false
		x.ByIndex = false
	}
	if hadItems != hasItems || !x.fansOut() {
		x.Others = nil
		x.OfMembers = false
	}
}

// losesChoice reports whether an execution for some items or members would run others under a definition.
func losesChoice(x *execution, next *Definition) bool {
	was, now := &x.def.Job, &next.Job
	if x.FollowUp {
		return jobs.Followed(now) == ""
	}
	if x.Chosen && !was.FansOut() { // it is pinned to its members
		return !now.Each.IsZero()
	}
	return (x.Chosen || x.Completes) && !jobs.FansOutOver(now, was.Each.IsZero())
}
