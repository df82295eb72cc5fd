package runs

import (
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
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
	if execution.Outcome(old.GetOutcome()) == execution.OutcomeSucceeded &&
		old.RepairedBy == 0 { // the leader refuses others
		r.Values, invalid = valuesOfRetry(c, old, splitLater(c, old, r, changed))
		if invalid == nil && !confirmed {
			invalid = askOfRedo(c, old, r)
		}
	}
	parts, done, err = repair(c.Unless(invalid), r)
	return parts, done, t.explainArchived(c, err)
}

// askOfRedo gathers the facts about the unconfirmed redo r of old, and returns what [decide] makes of them.
func askOfRedo(c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair) error {
	standing, err := latestStanding(c, &orrerypb.WorkRequest{Retry: r})
	if err != nil || standing == nil { // without a standing, the write is refused too
		return err
	}
	reverted, err := revertedBy(c, old)
	if err != nil {
		return err
	}
	return decide(standing, work.Request{Way: work.Redo, Reverted: reverted})
}

// revertedBy returns the skipped items that a redo of old would run, and the corrections that it would drop.
func revertedBy(c *gateway.Client, old *orrerypb.ExecutionRecord) (all []work.Reverted, err error) {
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
			decision := work.Reverted{Job: x.JobName, Execution: x.Id}
			for _, row := range skipped {
				decision.Skipped = append(decision.Skipped, row.Text)
			}
			all = append(all, decision)
		}
		if x.GetGiven() != nil && x.StartedNs != 0 && (x.SharedGiven != nil || x.Uid != old.Uid) {
			all = append(all, work.Reverted{Job: x.JobName, Execution: x.Id})
		}
	}
	return all, nil
}
