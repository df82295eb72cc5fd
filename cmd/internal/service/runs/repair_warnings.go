package runs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// warnOfItems warns if a retry covers other items or members than an edit or the changed values suggest.
func warnOfItems(c *gateway.Client, old *orrerypb.ExecutionRecord, changed map[string]string) {
	done := countSucceeded(old)
	hasItems := (old.GetProgress().GetItems() && len(old.GetSlots())+len(old.GetOthers()) > 0) ||
		(len(old.GetRerun()) > 0 && len(old.GetMembers()) == 0)
	if view, err := c.PeekJob(old.GetJobName()); err == nil && hasItems {
		each := gateway.DefinitionOf(view).Each
		list, _, _ := strings.Cut(each.From, ".")
		if _, isChanged := changed[list]; isChanged {
			c.Warn("", fmt.Sprintf(
				"A retry runs the former items that have not succeeded, not the new list in %s. To run that, use orrery job run.",
				list))
			return
		}
		if each.IsZero() && done > 0 {
			c.Warn("", fmt.Sprintf("The job no longer has the key each, so the retry runs it as a whole, "+
				"although %s had succeeded.",
				check.Plural(done, "item")))
			return
		}
	}
	if len(changed) > 0 && done > 0 {
		c.Warn("", "The items or members that have succeeded with the former values do not run again. "+
			"To run all with the new ones, use orrery execution redo once the retry has succeeded.")
	}
}

// warnOfDismissed names the dismissed executions of later jobs that the retry of a success has also retried. first is
// the first execution that the retry has created.
func warnOfDismissed(c *gateway.Client, success *orrerypb.ExecutionRecord, first uint64) {
	view, _ := c.AsMember().PeekJob(success.JobName) // the retry has happened, so no failed read is an error
	seen := map[string]bool{}
	for later := slices.Clone(view.GetDependents()); len(later) > 0; later = later[1:] {
		name := later[0]
		if seen[name] {
			continue
		}
		seen[name] = true
		view, _ = c.AsMember().PeekJob(name) // a chain may pass through another team
		later = append(later, view.GetDependents()...)
		request := &orrerypb.ListExecutionsRequest{Job: name, Date: success.Date, FromNs: success.CreatedNs}
		found, _, _ := c.Executions(request, gateway.Range{End: gateway.PageSize})
		for _, x := range found {
			if x.Root == success.Root && x.Dismissed && x.RepairedBy >= first {
				c.Warn("", fmt.Sprintf("This also retries execution %d of %s, which was dismissed. "+
					"To stop that, run orrery execution cancel %d.", x.Id, name, x.RepairedBy))
			}
		}
	}
}

// countSucceeded counts the items or members that have succeeded in an execution, or in those that it repairs.
func countSucceeded(x *orrerypb.ExecutionRecord) int {
	if len(x.GetOthers()) > 0 {
		return int(items.Count(items.Rows(x), items.Succeeded.Is))
	}
	n := max(0, int(x.GetTotal())-max(len(x.GetSlots()), len(x.GetRerun())))
	for _, slot := range x.GetSlots() {
		if execution.Outcome(slot.GetOutcome()) == execution.OutcomeSucceeded {
			n++
		}
	}
	return n
}
