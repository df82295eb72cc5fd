package blackbox

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Values and items do not depend on time, so they are compared even while the reference only follows the cluster.

// checkRecalled checks an event of an open run, before the reference learns of it.
func (j *judge) checkRecalled(r *reference.Run, e *orrerypb.Event) {
	part := j.attempts.parts[e.GetAttempt().GetFence()]
	switch kind := e.GetKind(); {
	case kind == "attempt_assigned" && r.OutgrewApproval():
		j.breach("%s started with other values or items than were approved", j.name(r).under(scenario.Approved))
	case kind == "attempt_ended" && e.GetReason() == "parameters" && part != nil:
		if _, err := part.Values(); err == nil {
			j.breach("%s failed for its parameters, but each had a value", j.name(r).under(scenario.Handed))
		}
	case kind == "execution_closed" && outcomes[e.GetOutcome()] == reference.Succeeded && r.HasItemsLeft():
		j.breach("%s succeeded before all its items had", j.name(r).under(scenario.EachItemOnce))
	}
}

// checkFollowUps requires that the items which an entry has settled have reached the runs that await them.
func (j *judge) checkFollowUps(c *promise.Commit) {
	for _, e := range c.Events {
		if r := j.runs[e.GetExecution()]; r != nil && e.GetKind() == "execution_closed" {
			for _, left := range j.ref.MissingFollowUps(r) {
				j.breach("%s never got the items that had succeeded late", j.name(left).under(scenario.ItemsGoOn))
			}
		}
	}
}
