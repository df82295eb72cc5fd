package runs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// warnOfSameWork warns if a new execution is for undone work that another is doing already, or that a retry would do
// with more values. concerns are those of its job from before it.
func warnOfSameWork(c *gateway.Client, concerns []*orrerypb.Concern, id uint64) {
	x, err := c.PeekExecution(id)
	if err != nil {
		return
	}
	i := slices.IndexFunc(concerns, func(k *orrerypb.Concern) bool {
		work := k.GetUndone()
		return k.Job == x.JobName && k.Culprit == k.Job && work.GetExecution() != 0 &&
			work.Date == x.Date && work.Subject == x.Subject
	})
	if i < 0 {
		return
	}
	switch k := concerns[i]; {
	case k.Repairing != 0 && k.Undone.Owed:
		c.Warn("", fmt.Sprintf(
			"Execution %d is for the same date and values, and has not ended. Cancel one of the two, or the work may be done twice.",
			k.Repairing))
	case k.Broken != 0 && k.Undone.Chained:
		warnOfLostValues(c, k.Broken, id)
	}
}

// warnOfLostValues names the values that a chain has given to a failed execution, and that a new one lacks.
func warnOfLostValues(c *gateway.Client, failed, id uint64) {
	before, _ := c.Values(failed) // without them, nothing is named
	after, err := c.Values(id)
	if dropped := droppedValues(before, after); dropped != nil && err == nil {
		c.Warn("", fmt.Sprintf(
			"This run does the work of execution %d, but lacks what its chain gave to that: %s. If it needs that, cancel it, and use orrery execution retry %[1]d.",
			failed, strings.Join(dropped, ", ")))
	}
}

// maxUndoneSearched is how many undone runs of a job are searched for an item. Each is one read.
const maxUndoneSearched = 20

// warnOfChosen says what a run of some items starts after it, and what it does not repair. concerns are those of its
// job from before it.
func warnOfChosen(c *gateway.Client, job *orrerypb.JobView, concerns []*orrerypb.Concern, names []string) {
	if next := job.GetDependents(); len(next) > 0 {
		c.Warn("", fmt.Sprintf("The chain continues with only these items, in %s.", api.ListNames(next)))
	}
	chosen := map[string]bool{}
	for _, name := range names {
		chosen[name] = true
	}
	for _, k := range concerns[:min(len(concerns), maxUndoneSearched)] {
		if k.Job != job.GetState().GetName() {
			continue
		}
		old, _ := c.PeekExecution(k.Execution) // without it, there is no warning
		rows := slices.DeleteFunc(rowsOfRepair(old, nil), func(row *orrerypb.ItemRow) bool { return !chosen[row.Text] })
		if len(rows) > 0 && !repeatsChoice(old, names) {
			c.Warn("", fmt.Sprintf("Execution %d has left %s undone, and this run does not repair it. "+
				"For that, use orrery execution retry %d %s instead.",
				old.Id, api.ListItems(rows), cmp.Or(k.Broken, old.Id), api.ItemFlag(old, rows[0])))
			return
		}
	}
}

// repeatsChoice reports whether an execution was a run of just these items, so that another does the same work.
func repeatsChoice(old *orrerypb.ExecutionRecord, names []string) bool {
	rows := items.Rows(old)
	found, _ := items.FindAll(rows, names)
	return old.GetChosen() && old.GetRepairs() == 0 && len(found) == len(rows)
}
