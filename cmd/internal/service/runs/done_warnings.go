package runs

import (
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A run that is marked as done hands on what its attempts have written, although they did not succeed.

// describeTakenOver says which results of an execution the jobs after it get from attempts that have not succeeded, and
// which items or members have none. given are the results that replace them. It returns "" if there is nothing to say.
func describeTakenOver(old *orrerypb.ExecutionRecord, given map[string]string) string {
	results, _ := store.ResultsOf(old)
	results = maps.Clone(results)
	maps.DeleteFunc(results, func(name, _ string) bool { _, replaced := given[name]; return replaced })
	if len(results) == 0 {
		return ""
	}
	names := api.ListNames(slices.Sorted(maps.Keys(results)))
	if !old.GetByMember() {
		return fmt.Sprintf("the jobs that follow get what the unsuccessful attempt has written for %s; -p would replace that",
			names)
	}
	var keys []string
	for _, slot := range old.GetSlots() {
		if orrery.Outcome(slot.GetOutcome()) != orrery.OutcomeSucceeded {
			keys = append(keys, store.KeyOf(old, slot))
		}
	}
	return fmt.Sprintf("the jobs that follow get %s with nothing for %s, or with what their unsuccessful attempts have written; -p would replace the results of all",
		names, api.ListNames(keys))
}

// describeDefaults names the parameters for which a job gets its default after its only parent, or returns "".
func describeDefaults(child orrery.Job, parent orrery.Parent, root orrery.Given) string {
	names := slices.DeleteFunc(child.Params.Names(), func(name string) bool {
		return jobs.HandedBy(child.Params, name, root, []orrery.Parent{parent}) != orrery.SourceDefault
	})
	if len(names) == 0 || len(child.Needs) > 1 {
		return ""
	}
	return fmt.Sprintf("job %q, which follows, gets its default for %s, as there is no such result",
		child.Name, api.ListNames(names))
}

// warnOfUnstarted names the items that a repair has marked as done although they never had an attempt.
func warnOfUnstarted(c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair) {
	rows := slices.DeleteFunc(rowsOfRepair(old, r.Items), func(row *orrerypb.ItemRow) bool { return row.Member != "" })
	if len(rows) == 0 || r.Skip {
		return
	}
	c.Warn("", fmt.Sprintf(
		"%d never started, and will not: %s. If that work is still needed, use orrery job run %s --item NAME.",
		len(rows), api.ListItems(rows), old.GetJobName()))
}
