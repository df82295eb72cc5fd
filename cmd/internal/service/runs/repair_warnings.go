package runs

import (
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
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

// countSucceeded counts the items or members that have succeeded in an execution, or in those that it repairs.
func countSucceeded(x *orrerypb.ExecutionRecord) int {
	if len(x.GetOthers()) > 0 {
		return int(items.Count(items.Rows(x), items.Succeeded.Is))
	}
	n := max(0, int(x.GetTotal())-max(len(x.GetSlots()), len(x.GetRerun())))
	for _, slot := range x.GetSlots() {
		if orrery.Outcome(slot.GetOutcome()) == orrery.OutcomeSucceeded {
			n++
		}
	}
	return n
}
