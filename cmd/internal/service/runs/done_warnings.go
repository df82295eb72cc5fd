package runs

import (
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A run that is marked as done hands on what its attempts have written, although they did not succeed.

// describeTakenOver says which results of an execution the jobs after it get from attempts that have not succeeded, and
// which items or members have none. Those of the repair replace them. It returns "" if there is nothing to say.
func describeTakenOver(old *orrerypb.ExecutionRecord, r *orrerypb.Repair) string {
	results, _ := store.ResultsOf(old)
	results = withoutReplaced(results, r)
	if len(results) == 0 || (len(old.GetDoneElsewhere()) > 0 && len(rowsOfRepair(old, r.Items)) == 0) {
		return ""
	}
	names := api.ListNames(slices.Sorted(maps.Keys(results)))
	if !old.GetByMember() {
		return fmt.Sprintf("downstream jobs get the values that the unsuccessful attempt wrote for %s; "+
			"use -p to replace them",
			names)
	}
	if len(r.Items)+len(old.GetOthers()) > 0 {
		return fmt.Sprintf("downstream jobs get no %s for %s, or only what an unsuccessful attempt wrote; "+
			"use -p with --item to set an item's results", names, api.ListItems(rowsOfRepair(old, r.Items)))
	}
	var keys []string
	for _, slot := range old.GetSlots() {
		if execution.Outcome(slot.GetOutcome()) != execution.OutcomeSucceeded {
			keys = append(keys, store.KeyOf(old, slot))
		}
	}
	return fmt.Sprintf("downstream jobs get %s without a value for %s, or with the values that their unsuccessful "+
		"attempts wrote; -p would replace the results of all items or members",
		names, api.ListNames(keys))
}

// describeItemMismatch says what a job that follows the items of an execution lacks for the first of those that a
// repair marks, or returns "".
func describeItemMismatch(
	child job.Job, old *orrerypb.ExecutionRecord, r *orrerypb.Repair, root job.Given,
) string {
	child.Each = job.Each{} // each item is checked like a run
	for _, row := range rowsOfRepair(old, r.Items) {
		own := job.Given{Values: resultsOfRow(old, row)}.With(job.Given{Values: r.Results})
		parent := job.Parent{
			Job:       old.GetJobName(),
			Execution: execution.ID(old.GetId()),
			Outcome:   execution.OutcomeSucceeded,
			Results:   own.Values,
		}
		if err := child.CheckParent(parent, root); err != nil {
			return fmt.Sprintf("the results of %s do not fit the downstream job %q: %v; "+
				"if it fails, give it the values with orrery job retry %[2]s %[4]s -p NAME=VALUE",
				api.ShortItem(row.Text), child.Name, err, api.ItemFlag(old, row))
		}
	}
	return ""
}

// resultsOfRow returns what the last attempt of an item has written.
func resultsOfRow(x *orrerypb.ExecutionRecord, row *orrerypb.ItemRow) map[string]string {
	if attempts := items.SlotOf(x, row).GetAttempts(); len(attempts) > 0 {
		return attempts[len(attempts)-1].GetResult().GetResults()
	}
	return x.Carried[items.Key(x, row)].GetPlain()
}

// describeDefaults names the parameters for which a job gets its default after its only parent, or returns "".
func describeDefaults(child job.Job, parent job.Parent, root job.Given) string {
	names := slices.DeleteFunc(child.Params.Names(), func(name string) bool {
		return job.HandedBy(child.Params, name, root, []job.Parent{parent}) != job.SourceDefault
	})
	if len(names) == 0 || len(child.Needs) > 1 {
		return ""
	}
	return fmt.Sprintf("the downstream job %q uses its default for %s, because this execution has no such result",
		child.Name, api.ListNames(names))
}

// warnOfUnstarted names the items that a repair has marked as done although they never had an attempt. It says
// nothing about an execution that a restore has left in doubt, because attempts of that one may be unknown.
func warnOfUnstarted(c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair) {
	rows := slices.DeleteFunc(rowsOfRepair(old, r.Items), func(row *orrerypb.ItemRow) bool { return row.Member != "" })
	if len(rows) == 0 || r.Skip || execution.Reason(old.GetReason()) == execution.ReasonRestored {
		return
	}
	c.Warn("", fmt.Sprintf(
		"%d never started, and will not: %s. If that work is still needed, use orrery job run %s --item NAME.",
		len(rows), api.ListItems(rows), old.GetJobName()))
}

// warnOfBypass warns if the execution that was marked as done has asked for an approval in vain.
func warnOfBypass(c *gateway.Client, old *orrerypb.ExecutionRecord) {
	if old.Approval != nil && gate.ApprovalStateOf(old) != gate.Approved {
		c.Warn("", fmt.Sprintf(
			"Execution %d was never approved, but downstream jobs treat it as done. The audit log records that.",
			old.Id))
	}
}
