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
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// The repair of a fan-out takes all rows of its run, and runs or marks some of them. Until it has slots, Others has all
// the rows as they were, so a repair that never starts changes none.

// repairItems is [transaction.repair] for items or members that a person has chosen.
func (c *transaction) repairItems(old *execution, command *orrerypb.Repair) *orrerypb.Answer {
	rows, refused := c.chooseRows(old, command)
	if refused != nil {
		return refused
	}
	x := c.newRepair(old)
	x.Chosen = true
	c.touch(old)
	c.touch(x)
	if command.Done {
		c.markItems(x, old, rows, command)
	} else {
		if command.Values != nil {
			x.SharedGiven = cmp.Or(x.Given, &orrerypb.Values{})
			x.Given = command.Values
		}
		rerunRows(x, old.ExecutionRecord, rows)
		c.admit(c.job(x.Uid), x, nil)
	}
	return changedExecution(x)
}

// latestRepair returns the last execution of a run that the history leads to, within the author's rights. x may be nil.
func (c *transaction) latestRepair(x *execution) *execution {
	for x != nil {
		next := c.execution(x.RepairedBy)
		if next == nil || next.Repairs != x.Id || !c.Rights.May(orrery.RoleRun, next.Scope) {
			break
		}
		x = next
	}
	return x
}

// chooseRows returns the rows that a command names, or why they cannot be repaired.
func (c *transaction) chooseRows(x *execution, command *orrerypb.Repair) ([]*orrerypb.ItemRow, *orrerypb.Answer) {
	if !items.HasRows(x.ExecutionRecord) {
		return nil, refuseWithoutItems(x)
	}
	if !jobs.FansOutOver(&c.job(x.Uid).def.Job, items.IsRoll(x.ExecutionRecord)) {
		return nil, apply.Refuse(orrery.Conflict, "job %q no longer fans out as in execution %d; repair all of that",
			x.JobName, x.Id)
	}
	rows, err := items.FindAll(items.Rows(x.ExecutionRecord), command.Items)
	if err != nil {
		return nil, apply.Refuse(orrery.CodeOf(err), "execution %d: %v", x.Id, err)
	}
	if settled := items.Filter(rows, items.State.Settled); len(settled) > 0 {
		return nil, apply.Refuse(orrery.Conflict,
			"item %.100q of execution %d needs no repair (%s); to repeat it, run the job for that item",
			settled[0].Text, x.Id, settled[0].State)
	}
	if awaited, parent := c.stillAwaited(loadTree(c.Tx, x.Root), x, rows); len(awaited) > 0 && !command.Done {
		return nil, apply.Refuse(orrery.Conflict,
			"item %.100q has not succeeded in %s; retry it in execution %d, and it follows by itself",
			awaited[0].Text, parent.Job, parent.Execution)
	}
	return rows, nil
}

func refuseWithoutItems(x *execution) *orrerypb.Answer {
	return apply.Refuse(orrery.Conflict,
		"execution %d has no items: it has not started, or its job has none of each, parallel and stop_after%s",
		x.Id, adviseOnAbsent(x))
}

// refuseAwaiting refuses the retry of a closed execution that could run none of its items yet.
func (c *transaction) refuseAwaiting(x *execution) *orrerypb.Answer {
	if !items.OnlyAwaits(x.Progress) {
		return nil
	}
	awaited, parent := c.stillAwaited(loadTree(c.Tx, x.Root), x, x.Others)
	if len(awaited) < int(x.Progress.Awaited) {
		return nil
	}
	return apply.Refuse(orrery.Conflict,
		"execution %d only lacks items that have not succeeded in %s; retry execution %d, and they follow by themselves",
		x.Id, parent.Job, parent.Execution)
}

// missesMembers reports whether members were away at the start of a closed execution's roll, and still lack their turn.
func missesMembers(x *orrerypb.ExecutionRecord) bool { return items.Count(x.Others, items.Away.Is) > 0 }

// leaveAwayUndone lists a roll that has succeeded without some members as missed.
func (c *transaction) leaveAwayUndone(j *job, x *execution) {
	if missesMembers(x.ExecutionRecord) && !x.gone {
		u := c.undoneBy(j, x)
		u.Reason = items.ReasonAway
		c.leaveUndone(j, u)
	}
}

// recallRows completes the rows of a repair that began under release 1.1.0, as far as the history has the executions
// before it. Its slots must have ended.
func (c *transaction) recallRows(x *execution) {
	lacksRows := func() bool { return len(x.Slots)+len(x.Others) < int(x.Total) }
	if x.Progress == nil || x.PartOfList || len(x.Others) > 0 || !lacksRows() || !c.Has(feature.ItemRows) {
		return
	}
	for repair := x; lacksRows(); {
		earlier := c.execution(repair.Repairs)
		if earlier == nil || earlier.RepairedBy != repair.Id {
			break
		}
		x.Others = append(x.Others, items.Filter(items.Rows(earlier.ExecutionRecord), items.Succeeded.Is)...)
		repair = earlier
	}
	items.Sort(x.Others)
	items.CountOthers(x.Progress, x.Others)
}

// rowsToRetry returns the rows of an execution that its repair runs, unless a person chooses.
func rowsToRetry(repair *execution, old *orrerypb.ExecutionRecord) []*orrerypb.ItemRow {
	return items.Filter(items.Rows(old), func(s items.State) bool {
		return s.Left() || (s == items.Away && repair.Completes)
	})
}

// rerunRows gives a repair the rows and results of an execution, and limits it to some of those rows.
func rerunRows(x *execution, old *orrerypb.ExecutionRecord, again []*orrerypb.ItemRow) {
	x.Others = items.Rows(old)
	x.OfMembers = items.IsRoll(old)
	x.Total = old.Total
	x.Carried = resultsByKey(old)
	x.Members = nil
	x.Rerun = nil
	for _, row := range again {
		item := &orrerypb.Item{Index: row.Index, Text: row.Text}
		if x.OfMembers {
			x.Members = append(x.Members, row.Text)
			item.Text = ""
		}
		x.Rerun = append(x.Rerun, item)
		x.Total = max(x.Total, row.Index+1) // members that were away come last
		delete(x.Carried, items.Key(old, row))
	}
}

// markItems closes a repair that settles some items without running any.
func (c *transaction) markItems(x, old *execution, rows []*orrerypb.ItemRow, command *orrerypb.Repair) {
	markRows(x, old.ExecutionRecord, rows, command)
	x.adopt(planRows(x, x.Others), x.OfMembers)
	x.Progress.Stopped = old.Progress.GetStopped() && x.Progress.Left > 0
	c.emitCreated(x)
	c.closeWithoutSlots(x)
}

// markAllRows settles what is left of a run that is marked as done. Members that were away only count if nothing else
// is left.
func markAllRows(x *execution, old *orrerypb.ExecutionRecord, command *orrerypb.Repair) {
	markRows(x, old, append(rowsToRetry(x, old), items.Filter(old.Others, items.Awaited.Is)...), command)
}

// markRows gives a repair the rows of an execution, with some of them done or skipped. The given results join theirs.
func markRows(x *execution, old *orrerypb.ExecutionRecord, rows []*orrerypb.ItemRow, command *orrerypb.Repair) {
	rerunRows(x, old, nil)
	room := maxResultBytes - proto.Size(&orrerypb.ExecutionRecord{Carried: x.Carried})
	for _, chosen := range rows {
		row, key := rowAt(x.Others, chosen.Index), items.Key(old, chosen)
		row.State = string(ifElse(command.Skip, items.Skipped, items.Done))
		row.Execution = x.Id
		switch {
		case command.Skip:
			delete(x.Carried, key)
		case len(command.Results) > 0:
			results := withGivenResults(x.Carried[key], command)
			room -= proto.Size(results)
			x.Carried[key] = ifElse(room >= 0, results, &orrerypb.Values{})
			x.ByMember = true
		}
	}
}

// withGivenResults returns results, overridden by those of a command. former may be nil.
func withGivenResults(former *orrerypb.Values, given *orrerypb.Repair) *orrerypb.Values {
	all := &orrerypb.Values{Plain: map[string]string{}, Sealed: map[string][]byte{}}
	maps.Copy(all.Plain, former.GetPlain())
	maps.Copy(all.Plain, given.Results)
	for path, value := range former.GetSealed() {
		if name, _ := (orrery.Parent{Results: given.Results}).ResultPath(path); name == "" {
			all.Sealed[path] = value
		}
	}
	maps.Copy(all.Sealed, given.Sealed)
	return all
}

// rowAt returns the row with an index among sorted ones, or nil.
func rowAt(rows []*orrerypb.ItemRow, index uint32) *orrerypb.ItemRow {
	i, found := slices.BinarySearchFunc(rows, index, func(row *orrerypb.ItemRow, index uint32) int {
		return cmp.Compare(row.Index, index)
	})
	if !found {
		return nil
	}
	return rows[i]
}
