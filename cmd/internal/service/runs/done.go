package runs

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// MarkDone records a success with results in the place of the execution with an id, and returns what [Retry] does.
// Without force, it refuses results with which a job that follows would fail.
func MarkDone(c *gateway.Client, id string, results map[string]string, force bool) (parts []api.Execution, done gateway.Written, err error) {
	r := &orrerypb.Repair{Done: true, Results: results}
	if r.Execution, err = parseRepaired(id); err != nil {
		return nil, done, err
	}
	old, invalid := c.LatestExecution(r.Execution)
	if invalid == nil && needsRepair(old) {
		invalid = prepareResults(c, old, r, force)
	}
	if orrery.CodeOf(invalid) == orrery.NotFound { // the leader says what is gone
		invalid = nil
	}
	return repair(c.Unless(invalid), r)
}

// prepareResults checks the results of a repair against the jobs after it that the caller can see, and seals those that
// they declare secret.
func prepareResults(c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair, force bool) error {
	if err := orrery.CheckResults(r.Results); err != nil {
		return err
	}
	view, err := c.LatestJob(old.GetJobName())
	if err != nil {
		return err
	}
	k, err := c.RecentCatalog()
	if err != nil {
		return err
	}
	job, parent := gateway.DefinitionOf(view), orrery.Parent{Job: old.GetJobName(), Execution: orrery.ExecutionID(old.GetId()), Outcome: orrery.OutcomeSucceeded}
	parent.Results, parent.Sealed = store.MarkedResults(old, r)
	var secret []string
	for _, name := range view.GetDependents() {
		next, err := c.PeekJob(name)
		if orrery.CodeOf(err) == orrery.NotFound {
			continue
		} else if err != nil {
			return err
		}
		child := gateway.DefinitionOf(next)
		if child.Scope() == job.Scope() || k.Scope(child.Scope()) == nil { // secret values enter no other defined scope
			secret = append(secret, child.SecretResults(job.Name)...)
		}
		follows := slices.ContainsFunc(child.Needs, func(n orrery.Need) bool { return n.Job == job.Name && n.On == orrery.NeedSuccess })
		if force || !follows || next.GetState().GetDisabled() {
			continue
		}
		if err := child.CheckParent(parent, wire.ToGiven(store.RootValues(&job, old))); err != nil {
			return orrery.Invalidf("the results do not fit job %q, which follows (force ignores this): %v", name, err)
		}
	}
	r.Results, r.Sealed, err = c.SealResults(r.Results, secret)
	return err
}
