package store

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// A repair is a new execution in the place of one that did not succeed. It joins the old one's tree,
// where its end replaces the old end, so the jobs that waited for a success follow. A closed tree
// is kept for that as long as the history has one of its unsuccessful executions, or one that they followed.

var repairCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Repair]{
	Since: feature.Values,
	Fields: func(command *orrerypb.Repair) feature.Feature {
		switch {
		case len(command.GetItems()) > 0, command.GetSkip():
			return feature.ItemRows
		case command.GetBooking() != "", command.GetValues() != nil:
			return feature.BookingRetries
		case len(command.GetSealed()) > 0:
			return feature.HandOver
		}
		return 0
	},
	Permit: (*transaction).permitRepair,
	Apply:  (*transaction).repair,
	Audit: func(c *transaction, command *orrerypb.Repair, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		if command.Done {
			c.auditBypass(c.executions[answer.Execution])
		}
		if command.Booking != "" {
			repaired := c.executions[answer.Execution].Repairs
			return &orrerypb.AuditRecord{
				Action:    ActionRetryExecution,
				Job:       command.Job,
				Execution: repaired,
				About:     command.Booking,
			}
		}
		x := c.executions[command.Execution] // it may have left the history already
		action := ifElse(command.Done, ActionMarkDone, ActionRetryExecution)
		about := aboutItems(command.Items) + ifElse(command.Skip, ", skipped", "")
		return &orrerypb.AuditRecord{Action: action, Job: x.JobName, Execution: x.Id, About: about}
	},
})

// repair runs an execution again, or marks it as done. If the execution succeeded, repair runs its
// unsuccessful descendants instead.
func (c *transaction) repair(command *orrerypb.Repair) *orrerypb.Answer {
	x := c.execution(command.Execution)
	if command.Booking != "" {
		var refused *orrerypb.Answer
		if x, refused = c.lastRun(command); refused != nil {
			return refused
		}
	}
	if len(command.Items) > 0 {
		x = c.latestRepair(x)
	}
	if refused := c.refuseRepair(x, command); refused != nil {
		return refused
	}
	if len(command.Items) > 0 {
		return c.repairItems(x, command)
	}
	broken, refused := c.toRepair(x, command)
	if refused != nil {
		return refused
	}
	var repairs []*execution
	for _, old := range broken { // all join the tree first, so that it stays open until the last has ended
		repairs = append(repairs, c.newRepair(old))
	}
	for i, repair := range repairs {
		c.touch(broken[i])
		if command.Values != nil {
			repair.Given = command.Values
		}
		c.touch(repair)
		if command.Done {
			c.markDone(repair, broken[i], command)
		} else {
			c.admit(c.job(repair.Uid), repair, nil)
		}
	}
	return changedExecution(repairs[0])
}

// refuseRepair returns why a command cannot repair an execution, or nil. x is nil if there is none.
func (c *transaction) refuseRepair(x *execution, command *orrerypb.Repair) *orrerypb.Answer {
	switch {
	case x == nil:
		return apply.Refuse(orrery.NotFound, "no execution %d; it never existed or is no longer kept",
			command.Execution)
	case c.job(x.Uid).Deleted:
		return apply.Refuse(orrery.NotFound, "the job %q of execution %d was deleted", x.JobName, x.Id)
	case !command.Done && x.Outcome != uint32(orrery.OutcomeSucceeded) && c.job(x.Uid).def.Job.Elsewhere():
		return refuseElsewhere(c.job(x.Uid))
	case !x.closed():
		return apply.Refuse(orrery.Conflict, "execution %d has not ended; wait for it, or cancel it first", x.Id)
	case x.SkippedToNs != 0:
		return apply.Refuse(orrery.Conflict,
			"execution %d stands for a span of skipped due times; backfill them instead", x.Id)
	case isWithdrawn(x.ExecutionRecord) && command.Booking == "":
		return apply.Refuse(orrery.Conflict, "execution %d was withdrawn, because execution %d has continued; use that one",
			x.Id, x.Repairs)
	case x.RepairedBy != 0:
		return apply.Refuse(orrery.Conflict, "execution %d was already repaired by execution %d", x.Id, x.RepairedBy)
	case !command.Done && c.succeededUnseen(x):
		return apply.Refuse(orrery.Conflict,
			"the booking of execution %d has succeeded, although a restore has lost that end; mark it as done instead", x.Id)
	case command.Skip && (!command.Done || len(command.Items) == 0):
		return apply.Refuse(orrery.Invalid, "only items that are marked as done can be skipped; name them")
	case !command.Done && len(command.Items) == 0:
		return c.refuseAwaiting(x)
	}
	return nil
}

// toRepair returns the executions that a command for x repairs: itself or, if it has succeeded, those after it. If
// there are none, a roll is completed on the members that were away.
func (c *transaction) toRepair(x *execution, command *orrerypb.Repair) ([]*execution, *orrerypb.Answer) {
	if x.Outcome != uint32(orrery.OutcomeSucceeded) {
		return []*execution{x}, nil
	}
	broken := c.brokenAfter(x)
	canComplete := missesMembers(x.ExecutionRecord) && c.job(x.Uid).def.Job.Each.IsZero()
	switch {
	case canComplete && (command.Done || len(broken) == 0):
		return []*execution{x}, nil
	case command.Done:
		return nil, apply.Refuse(orrery.Conflict, "execution %d has succeeded", x.Id)
	case command.Values != nil:
		return nil, apply.Refuse(orrery.Conflict,
			"execution %d has succeeded; give values to the retry of the execution that has not", x.Id)
	case len(broken) == 0:
		return nil, apply.Refuse(orrery.Conflict,
			"execution %d has succeeded, and nothing after it is left to repair%s", x.Id, adviseOnAbsent(x))
	}
	return broken, nil
}

// brokenAfter returns the unsuccessful executions of a tree whose jobs run after that of x. A disabled job
// only runs if it is asked for.
func (c *transaction) brokenAfter(x *execution) (broken []*execution) {
	tree := loadTree(c.Tx, x.Root)
	if tree == nil {
		return nil
	}
	after := c.descendants(c.job(x.Uid), edgeNeeds)[1:]
	for _, old := range c.brokenIn(tree) {
		if slices.Contains(after, old.Uid) &&
			enabled(c.job(old.Uid).JobState) &&
			c.refuseAwaiting(old) == nil &&
			c.Rights.May(orrery.RoleRun, old.Scope) &&
			c.Rights.May(orrery.RoleRun, c.scopeOf(old.Uid)) {
			broken = append(broken, old)
		}
	}
	if c.Has(feature.CurrentValues) {
		slices.SortFunc(broken, func(a, b *execution) int { return cmp.Compare(a.Id, b.Id) })
	}
	return broken
}

// newRepair returns an execution in the place of another, and reopens its tree. Executions of
// earlier releases, and executions without dependents, get a new tree.
func (c *transaction) newRepair(old *execution) *execution {
	c.recallRows(old)
	x := c.newExecution(c.job(old.Uid), orrery.CauseRepair)
	x.Repairs = old.Id
	x.Author = c.Author
	x.RequestId = c.Request
	x.DueNs = old.DueNs
	x.Date = old.Date
	inheritWork(x, old)
	x.Parents = c.currentParents(c.job(old.Uid), old.Parents)
	x.Root = old.Root
	c.markOwed(c.job(old.Uid), x)
	x.Parent = old.Parent
	x.Given = old.Given
	if old.SharedGiven != nil {
		x.Given = ifElse(proto.Size(old.SharedGiven) > 0, old.SharedGiven, nil)
	}
	x.Completes = old.Completes || (old.Outcome == uint32(orrery.OutcomeSucceeded) && missesMembers(old.ExecutionRecord))
	x.Inherited = old.Inherited
	x.Members = old.Members
	x.ByMember = old.ByMember
	x.Carried = old.Carried
	x.Partial = old.Partial
	x.Outputs = old.Outputs
	x.Rerun = old.Rerun
	x.ByIndex = old.ByIndex
	if len(x.Rerun) > 0 {
		x.Total = old.Total
	}
	if c.Has(feature.RepairPrefers) {
		x.Prefers = old.Prefers
		x.SeenBy = old.SeenBy
	}
	pinned := len(old.Members) > 0 || runsOnSeveral(x.def, old.ExecutionRecord) ||
		orrery.CauseKind(old.Cause) == orrery.CauseBoot
	if ((pinned && len(old.Slots) > 0) || len(old.Others) > 0) && !c.Knob("repair-reruns-all") {
		c.rerunFailed(x, old.ExecutionRecord)
	}
	c.followRepair(old, x)
	old.RepairedBy = x.Id
	if !old.gone {
		c.save(old)
		c.archive(old)
	}
	c.reopenTree(old)
	if c.Has(feature.CurrentValues) {
		x.Parents = c.receive(c.job(x.Uid), x.Parents) // the job may have moved
		x.Inherited = c.inherit(c.job(x.Uid), x.Inherited)
		c.refreshValues(c.treeOf(x.Root), x)
	}
	return x
}

// reopenTree makes the tree of an unsuccessful execution wait for another end in its place.
func (c *transaction) reopenTree(old *execution) {
	tree := loadTree(c.Tx, old.Root)
	if tree == nil || (c.Knob("repair-forgets-tree") && tree.Open == 0) {
		tree = &orrerypb.TreeRecord{Root: old.Root}
	}
	tree.Open = tree.Open + 1
	tree.Repaired = true
	c.noteStarter(tree, old)
	tree.Broken = slices.DeleteFunc(tree.Broken, func(id uint64) bool { return id == old.Id })
	tree.Forgotten = slices.DeleteFunc(tree.Forgotten, func(x *orrerypb.ExecutionRecord) bool { return x.Id == old.Id })
	c.saveTree(tree)
}

// rerunFailed limits a repair to the members or items that have not succeeded, and carries the results of
// the others over.
func (c *transaction) rerunFailed(x *execution, old *orrerypb.ExecutionRecord) {
	if items.HasRows(old) && c.Has(feature.ItemRows) {
		rerunRows(x, old, rowsToRetry(x, old))
		return
	}
	x.Carried = resultsByKey(old)
	x.Members = nil
	x.Rerun = nil
	again := map[string]bool{}
	for i, slot := range old.Slots {
		key := KeyOf(old, slot)
		if slot.Outcome == uint32(orrery.OutcomeSucceeded) || again[key] {
			continue
		}
		again[key] = true
		delete(x.Carried, key)
		if !old.Progress.GetItems() {
			x.Members = append(x.Members, slot.Member)
		}
		if index, total := PositionOf(old, i, slot.Item); c.Has(feature.FanOut) && (total > 1 || slot.Item != nil) {
			x.Rerun = append(x.Rerun, &orrerypb.Item{Index: index, Text: slot.Item.GetText()})
			x.Total = total
		}
	}
}

// markDone closes a repair as succeeded.
func (c *transaction) markDone(x, old *execution, command *orrerypb.Repair) {
	x.Marked = true
	x.Members = nil
	x.Rerun = nil
	x.Carried = nil
	x.Results, x.SealedResults = MarkedResults(old.ExecutionRecord, command)
	if c.Has(feature.CurrentValues) {
		x.Outputs = nil
		markPartial(x, old.ExecutionRecord, command.Results)
	}
	if c.Has(feature.ItemRows) {
		x.RanOn = ranOn(old.ExecutionRecord)
	}
	if len(x.Others) > 0 {
		markAllRows(x, old.ExecutionRecord, command)
	}
	c.emitCreated(x)
	c.close(x, orrery.OutcomeSucceeded, orrery.ReasonNone)
}
