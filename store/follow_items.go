package store

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A job can follow the items of its parent. It runs those that have succeeded there, and awaits the others, so it ends
// as incomplete. When a repair of the parent brings more, the state itself repairs it for those: that is a follow-up.
// So a job has at most one open execution in a tree, and everything that knows repairs knows follow-ups.
//
//	extract  a ✓  b ✗ ────────── a person's retry: b ✓
//	load          a ✓, b awaited ───────────────────── follow-up: b ✓
//	report                                                            runs once

// followedParent returns the parent whose items a job follows, or nil. A result of that name in another parent keeps
// the meaning that it has in release 1.1.0.
func followedParent(job *orrery.Job, parents []*orrerypb.Parent) *orrerypb.Parent {
	name := jobs.Followed(job)
	parent := parentNamed(parents, name)
	hasList := func(p *orrerypb.Parent) bool { return !p.FannedOut && p.Results[name] != "" }
	if !parent.GetFannedOut() || slices.ContainsFunc(parents, hasList) {
		return nil
	}
	return parent
}

// meets reports whether the ends of the jobs that a job needs meet one of those needs. For a job that follows items, it
// is enough that one has succeeded.
func meets(job *orrery.Job, need orrery.Need, parents []*orrerypb.Parent) bool {
	followed := followedParent(job, parents)
	return slices.ContainsFunc(parents, func(p *orrerypb.Parent) bool {
		bringsItems := p == followed && isFailure(p.Outcome) && p.RowsDone > 0
		return p.Job == need.Job && (need.On.Matches(orrery.Outcome(p.Outcome)) || bringsItems)
	})
}

// passesItems reports whether a job follows the items of another, or another follows its own.
func (c *transaction) passesItems(j *job) bool {
	if j.Deleted || !j.def.Job.FansOut() || !c.Has(feature.ItemRows) {
		return false
	}
	if parent := c.jobNamed(jobs.Followed(&j.def.Job)); parent != nil && c.followsItemsOf(j, parent, parent.Name) {
		return true
	}
	return len(c.followersOf(j)) > 0
}

// followsItemsOf reports whether a job follows the items of a parent, which it knows by a name.
func (c *transaction) followsItemsOf(j, parent *job, name string) bool {
	return c.Has(feature.ItemRows) && jobs.Followed(&j.def.Job) == name && parent.def.Job.FansOut()
}

// followersOf returns the jobs that ask for the items of a job.
func (c *transaction) followersOf(j *job) []uint64 {
	return slices.DeleteFunc(dependentIDs(c.Tx, j.Name), func(uid uint64) bool {
		return jobs.Followed(&c.job(uid).def.Job) != j.Name
	})
}

// latestTable returns the table of the latest end of a parent's job in a tree, or nil.
func (c *transaction) latestTable(tree *orrerypb.TreeRecord, parent *orrerypb.Parent) *orrerypb.ItemTable {
	return tableOf(c.Tx, tree, cmp.Or(parentNamed(tree.GetEnded(), parent.Job), parent))
}

// sourceIn returns the row of an item in a table, or nil. table may be nil.
func sourceIn(table *orrerypb.ItemTable, index uint32, text string) *orrerypb.ItemRow {
	if row := rowAt(table.GetRows(), index); row.GetText() == text {
		return row
	}
	return nil
}

// planFollowed is [transaction.planItems] for an execution that follows a parent.
func (c *transaction) planFollowed(x *execution, parent *orrerypb.Parent) (itemPlan, error) {
	table := c.latestTable(loadTree(c.Tx, x.Root), parent)
	if table == nil {
		return itemPlan{}, tableGone(parent)
	}
	plan := planRows(x, items.Rows(x.ExecutionRecord))
	if !hasList(x) {
		plan = planTable(table)
	}
	wanted := plan.items
	plan.items = nil
	for _, item := range wanted {
		source := sourceIn(table, item.Index, item.Text)
		if state := items.StateOf(source); source != nil && !state.GoesOn() {
			state = ifElse(state == items.Skipped, items.Skipped, items.Awaited)
			plan.others = append(plan.others, &orrerypb.ItemRow{Index: item.Index, Text: item.Text, State: string(state)})
			continue
		}
		item.Source = c.receiveRow(x, source, table.Scope)
		if x.def.Job.MemberOf == parent.Job {
			item.Home = source.GetMember()
		}
		plan.items = append(plan.items, item)
	}
	items.Sort(plan.others)
	return plan, nil
}

// planTable returns a plan with all items of a table. No job runs after the members that were away.
func planTable(table *orrerypb.ItemTable) itemPlan {
	plan := itemPlan{total: int(table.Total), byIndex: table.ByIndex}
	for _, row := range table.Rows {
		if items.StateOf(row) != items.Away {
			plan.items = append(plan.items, &orrerypb.Item{Index: row.Index, Text: row.Text})
			plan.total = max(plan.total, int(row.Index)+1)
		}
	}
	return plan
}

// receiveRow returns what an execution gets of an item's row from a scope. row is nil if an edit has changed the list.
func (c *transaction) receiveRow(x *execution, row *orrerypb.ItemRow, scope string) *orrerypb.ItemRow {
	source := &orrerypb.ItemRow{Execution: row.GetExecution(), ExitCode: row.GetExitCode()}
	if len(x.def.Job.Params) > 0 {
		source.Results = c.fromScope(x.asJob(), row.GetResults(), scope)
		source.ResultsCut = row.GetResultsCut()
	}
	return source
}

// itemAsParent returns a followed parent as one item sees it: as a run with that item's results, and without output.
func itemAsParent(parent *orrerypb.Parent, source *orrerypb.ItemRow) *orrerypb.Parent {
	return &orrerypb.Parent{
		Job:       parent.Job,
		Execution: cmp.Or(source.Execution, parent.Execution),
		Outcome:   uint32(orrery.OutcomeSucceeded),
		ExitCode:  source.ExitCode,
		Results:   source.Results.GetPlain(),
		Sealed:    source.Results,
		Exact:     true,
		Cut:       true,
	}
}

// stillAwaited returns those among some rows of a closed execution that cannot run yet, and the end that they await.
// That is nil if its job follows no items now.
func (c *transaction) stillAwaited(
	tree *orrerypb.TreeRecord, x *execution, rows []*orrerypb.ItemRow,
) ([]*orrerypb.ItemRow, *orrerypb.Parent) {
	j := c.job(x.Uid)
	parent := followedParent(&j.def.Job, c.currentParents(j, x.Parents))
	if parent == nil {
		return nil, nil
	}
	table := c.latestTable(tree, parent)
	awaited := slices.DeleteFunc(items.Filter(rows, items.Awaited.Is), func(row *orrerypb.ItemRow) bool {
		return items.StateOf(sourceIn(table, row.Index, row.Text)).Settled()
	})
	return awaited, cmp.Or(parentNamed(tree.GetEnded(), parent.Job), parent)
}

// nextToFollowUp returns an execution in a tree that needs a follow-up after the end of another, or nil. A restore
// makes none: it repeats those that it knows of.
func (c *transaction) nextToFollowUp(tree *orrerypb.TreeRecord, ended *execution) *execution {
	j := c.job(ended.Uid)
	if len(tree.GetTables()) == 0 || !items.HasRows(ended.ExecutionRecord) {
		return nil
	}
	if j == nil || j.Deleted || c.restoring || c.Knob("forget-follow-up") {
		return nil
	}
	broken := c.brokenIn(tree)
	for _, uid := range append([]uint64{j.Uid}, c.followersOf(j)...) {
		for _, x := range broken {
			if x.Uid == uid && c.needsFollowUp(tree, x) {
				return x
			}
		}
	}
	return nil
}

// needsFollowUp reports whether items have arrived for a closed execution. What a person or stop_after has stopped
// stays so until a person retries it.
func (c *transaction) needsFollowUp(tree *orrerypb.TreeRecord, x *execution) bool {
	if x.Progress.GetAwaited() == 0 || x.Progress.Stopped || !isFailure(x.Outcome) {
		return false
	}
	awaited, parent := c.stillAwaited(tree, x, x.Others)
	return parent != nil && len(awaited) < int(x.Progress.Awaited)
}

// stopAwaited makes stop_after and a canary count for the items that a closing execution still awaits. The losses that
// have stopped them at an earlier end may have been taken back.
func (c *transaction) stopAwaited(x *execution) {
	if p := x.Progress; p.Awaited > 0 {
		p.Stopped = (p.Stopped && p.Unstarted > 0) || c.failedTooOften(x)
	}
}

// leaveArrivals notes the items of a follow-up that ends before its start as not started. They then need a retry, so no
// other follow-up runs what a person has cancelled or rejected.
func (c *transaction) leaveArrivals(x *execution, reason orrery.Reason) {
	if !x.FollowUp || x.Progress != nil || reason == orrery.ReasonResumed || c.restoring {
		return
	}
	plan, _ := c.planItems(x) // with an error, it had none
	for _, item := range plan.items {
		if row := rowAt(x.Others, item.Index); row != nil {
			row.State = string(items.NotStarted)
		}
	}
}

// followUp creates the follow-ups that the end of an execution calls for.
func (c *transaction) followUp(ended *execution) {
	for items.HasRows(ended.ExecutionRecord) {
		old := c.nextToFollowUp(loadTree(c.Tx, ended.Root), ended)
		if old == nil {
			return
		}
		x := c.newRepair(old)
		x.FollowUp = true
		x.Author = nil
		x.RequestId = ""
		x.Given = sharedValues(x)
		if c.Knob("follow-up-runs-all") {
			rerunRows(x, old.ExecutionRecord, items.Rows(old.ExecutionRecord))
		} else {
			rerunRows(x, old.ExecutionRecord, nil)
		}
		c.followInBackfill(x, old, ended)
		c.admit(c.job(x.Uid), x, nil)
	}
}

// sharedValues returns the given values of a follow-up, without those that a person has put in the place of other
// items' results.
func sharedValues(x *execution) *orrerypb.Values {
	job := &x.def.Job
	parent := followedParent(job, x.Parents)
	if x.Given == nil || parent == nil {
		return x.Given
	}
	shared := jobs.SharedParams(job, orrery.Given{}, wire.ToParent(parent)).Names()
	values := proto.CloneOf(x.Given)
	maps.DeleteFunc(values.Plain, func(name, _ string) bool { return !slices.Contains(shared, name) })
	maps.DeleteFunc(values.Sealed, func(name string, _ []byte) bool { return !slices.Contains(shared, name) })
	return values
}

// awaitedBy returns the unsuccessful execution for whose items another only waits, or nil. x may be nil.
func (q query) awaitedBy(x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	if !items.OnlyAwaits(x.GetProgress()) || x.RepairedBy != 0 || !isFailure(x.Outcome) {
		return nil
	}
	j := loadJob(q.t, x.Uid)
	if j.Deleted {
		return nil
	}
	name := jobs.Followed(&q.s.definition(q.t, j.Uid, j.Version).Job)
	parent := loadExecution(q.t, parentNamed(loadBriefTree(q.t, x.Root).GetEnded(), name).GetExecution())
	if parent.GetRoot() != x.Root || parent.Outcome == uint32(orrery.OutcomeSucceeded) ||
		loadJob(q.t, parent.Uid).Deleted {
		return nil
	}
	return parent
}
