package plan

import (
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxBulk limits the jobs per call to a few seconds of writes on a busy cluster.
const maxBulk = 10_000

// The actions for many jobs are these and [api.ActionDelete].
const (
	actionRun     = "run"
	actionRetry   = "retry"
	actionEnable  = "enable"
	actionDisable = "disable"
)

// Filter parses the filter of a bulk request.
type Filter func(text string) (*orrerypb.ListJobsRequest, error)

// Cures tells what jobs need attention for: all of them for the job "".
type Cures interface {
	Attention(c *gateway.Client, job string) ([]api.Attention, error)
}

// Bulk applies an action to many jobs. Each change is independent of the others.
func Bulk(c *gateway.Client, request api.Bulk, cures Cures, parse Filter) (done api.BulkDone, err error) {
	switch action := request.Action; {
	case !slices.Contains([]string{actionRun, actionRetry, actionEnable, actionDisable, api.ActionDelete}, action):
		return done, check.Invalidf("action %q: expected run, retry, enable, disable or delete", action)
	case action != actionRun && action != actionRetry && !c.Caller().MayWrite():
		return done, check.Errorf(check.Forbidden, "action %s needs the role write; %s",
			action, c.Caller().Describe())
	}
	names, err := selectJobs(c, request, parse)
	if err != nil {
		return done, err
	}
	done.Results = make([]api.BulkResult, len(names))
	positions := make(map[string]int, len(names))
	for i, name := range names {
		positions[name] = i
	}
	changes := bulkChanges(c, request.Action, names)
	if request.Action == actionRetry {
		if err := aimRetries(c, cures, changes); err != nil {
			return done, err
		}
	}
	err = writeEach(c, changes, decoded, func(outcomes []outcome) {
		for _, o := range outcomes {
			done.Results[positions[o.name]] = o.result()
			if o.err == nil {
				done.Done++
			} else {
				done.Failed++
			}
		}
	})
	return done, err
}

func (o outcome) result() api.BulkResult {
	if o.err != nil {
		return api.BulkResult{Job: o.name, Error: o.err.Error(), Code: check.CodeOf(o.err)}
	}
	toggles := o.action == actionEnable || o.action == actionDisable || o.action == api.ActionNone
	return api.BulkResult{
		Job:       o.name,
		Done:      true,
		Execution: api.FormatID(o.done.GetExecution()),
		Unchanged: toggles && !o.done.GetChanged(),
	}
}

// selectJobs returns the names of the selected jobs.
func selectJobs(c *gateway.Client, request api.Bulk, parse Filter) ([]string, error) {
	switch {
	case request.Filter != nil && request.Jobs != nil:
		return nil, check.Invalidf("jobs and filter: expected only one of them")
	case request.Filter != nil && request.Expected == nil:
		return nil, check.Invalidf("expected: missing: a filter needs the number of jobs that it should match")
	case request.Filter != nil:
		return c.Select(*request.Filter, func() ([]string, error) {
			return matchFilter(c, parse, *request.Filter, *request.Expected)
		})
	case len(request.Jobs) == 0:
		return nil, check.Invalidf("jobs: missing: expected the names of jobs, or filter and expected")
	case len(request.Jobs) > maxBulk:
		return nil, tooManySelected(len(request.Jobs))
	}
	seen := make(map[string]bool, len(request.Jobs))
	for _, name := range request.Jobs {
		if name == "" || seen[name] {
			return nil, check.Invalidf("jobs: %q: expected each job once, by its name", name)
		}
		seen[name] = true
	}
	return request.Jobs, nil
}

func tooManySelected(n int) error {
	return check.Invalidf("%d jobs: expected at most %d in one call", n, maxBulk)
}

// matchFilter returns the jobs that match a filter on the leader. It fails if their number differs from expected.
func matchFilter(c *gateway.Client, parse Filter, filter string, expected int) (names []string, err error) {
	req, err := parse(filter)
	if err != nil {
		return nil, err
	}
	req.Brief = true
	views, total, err := c.Linearizable().Jobs(req, gateway.Range{End: maxBulk})
	switch {
	case err != nil:
		return nil, err
	case total != expected:
		return nil, check.Errorf(check.Conflict, "the filter now matches %d jobs instead of %d: nothing was done",
			total, expected)
	case total > maxBulk:
		return nil, tooManySelected(total)
	}
	for _, v := range views {
		names = append(names, v.GetState().GetName())
	}
	return names, nil
}

// bulkChanges returns the changes in order. Only deletion needs one: a job is deleted after those that need it.
func bulkChanges(c *gateway.Client, action string, names []string) []change {
	all := make([]change, len(names))
	for i, name := range names {
		all[i] = change{name: name, action: action}
	}
	if action != api.ActionDelete {
		return all
	}
	gateway.InParallel(names, func(i int, name string) error {
		view, err := c.Job(name) // a missing job is reported when it is deleted
		all[i].job = gateway.DefinitionOf(view)
		return err
	})
	byName := make(map[string]change, len(all))
	for _, ch := range all {
		byName[ch.name] = ch
	}
	return inOrder(byName)
}

// aimRetries gives each change the execution that cures its job. Jobs of one chain share it, and it is retried once.
func aimRetries(c *gateway.Client, cures Cures, changes []change) error {
	all, err := cures.Attention(c, "")
	executions, taken := map[string]uint64{}, map[uint64]bool{}
	for _, a := range slices.Backward(all) { // the most urgent counts
		id, _, _ := api.ParseExecutionID(a.Cure.Execution)
		if a.Cure.Action == api.CureRetry {
			executions[a.Job] = uint64(id)
		}
	}
	for i := range changes {
		ch := &changes[i]
		ch.execution = executions[ch.name]
		if ch.execution != 0 && taken[ch.execution] {
			ch.action = api.ActionNone
		}
		taken[ch.execution] = true
	}
	return err
}
