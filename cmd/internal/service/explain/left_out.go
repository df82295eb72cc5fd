package explain

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// aboutLeftOut returns sentences, with a leading space, on the members that a run has left out, or "".
func aboutLeftOut(r *orrerypb.ExecutionRecord) (text string) {
	if r.GetAbsentCount() > 0 {
		text = fmt.Sprintf(" It %s: away, drained, paused or too old for the job.", api.DescribeLeftOut(r))
	}
	lacking := items.Lacking(r)
	if len(lacking) > 0 && r.GetRepairedBy() == 0 && execution.Outcome(r.GetOutcome()) == execution.OutcomeSucceeded {
		text += fmt.Sprintf(" To run it on %s, without running downstream jobs again: orrery execution retry %d.",
			api.ListNames(lacking), r.GetId())
	}
	return text
}
