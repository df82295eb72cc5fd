package runs

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Redo runs a successful execution again in its chain, and then the jobs after it. The arguments and results are those
// of [Retry].
func Redo(
	c *gateway.Client, id string, changed map[string]string, confirmed bool,
) (parts []api.Execution, done gateway.Written, err error) {
	r := &orrerypb.Repair{Redo: true}
	wish := Wish{Intent: work.Again, Confirmed: confirmed}
	wish.addTo(r)
	t := Target{ID: id}
	old, invalid := t.prepare(c, r)
	if orrery.Outcome(old.GetOutcome()) == orrery.OutcomeSucceeded && old.RepairedBy == 0 { // the leader refuses others
		r.Values, invalid = valuesOfRetry(c, old, splitLater(c, old, r, changed))
		if invalid == nil && !confirmed {
			invalid = askOfRedo(c, old, r)
		}
	}
	parts, done, err = repair(c.Unless(invalid), r)
	return parts, done, t.explainArchived(c, err)
}

// askOfRedo returns a [gateway.Refusal] if the redo r of old would run with edited values, or would undo what a person
// has decided in a repair of this or a later job.
func askOfRedo(c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair) error {
	standing, err := c.Linearizable().Work(&orrerypb.WorkRequest{Retry: r})
	if err != nil || standing == nil { // without a standing, the write is refused too
		return err
	}
	var reasons []string
	if work.ChangesValues(standing) {
		reasons = work.Warnings(standing, true)
	}
	undone, err := decisionsUndoneBy(c, old)
	return cmp.Or(err, needsConfirmation(append(reasons, undone...)))
}

// decisionsUndoneBy says which skipped items a redo of old would run, and which corrected values it would drop.
func decisionsUndoneBy(c *gateway.Client, old *orrerypb.ExecutionRecord) (clauses []string, err error) {
	view, err := latestJobOf(c, old)
	if err != nil {
		return nil, err
	}
	kept, err := executionsFrom(c, view.GetState().GetName(), old.Date)
	if err != nil {
		return nil, err
	}
	for _, listed := range kept {
		if listed.Root != old.Root || listed.Repairs == 0 {
			continue
		}
		x, _ := c.PeekExecution(listed.Id) // it may have left the history just now
		isSkippedHere := func(row *orrerypb.ItemRow) bool { return row.Execution == listed.Id }
		if skipped := items.Filter(items.Rows(x), items.Skipped.Is); slices.ContainsFunc(skipped, isSkippedHere) {
			clauses = append(clauses,
				fmt.Sprintf("%s would also run the items that were skipped: %s", x.JobName, api.ListItems(skipped)))
		}
		if x.GetGiven() != nil && x.StartedNs != 0 && (x.SharedGiven != nil || x.Uid != old.Uid) {
			clauses = append(clauses,
				fmt.Sprintf("%s would not keep the values that were corrected in execution %d", x.JobName, x.Id))
		}
	}
	return clauses, nil
}
