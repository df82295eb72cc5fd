package runs

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Filter selects executions. The zero value selects those of all jobs that have started.
type Filter struct {
	Job      string    // "": all
	From, To time.Time // of their creation; zero: no limit
	Skipped  bool      // include skipped executions
	Waiting  bool      // include those that have not started, or were cancelled before they did
}

func (f Filter) request() *orrerypb.ListExecutionsRequest {
	return &orrerypb.ListExecutionsRequest{Job: f.Job, FromNs: wire.Nanos(f.From), ToNs: wire.Nanos(f.To)}
}

func (f Filter) hides(x api.Execution) bool {
	if x.State == "skipped" {
		return !f.Skipped
	}
	return !f.Waiting && !x.Started() && !(x.HasItems() && x.Success) // an empty list succeeds without starting
}

// executionStates maps the names of states to outcomes; open executions have none.
var executionStates = map[string]execution.Outcome{
	"queued":     0,
	"running":    0,
	"backoff":    0,
	"cancelling": 0,
	"succeeded":  execution.OutcomeSucceeded,
	"failed":     execution.OutcomeFailed,
	"lost":       execution.OutcomeLost,
	"cancelled":  execution.OutcomeCancelled,
	"skipped":    execution.OutcomeSkipped,
}

// Page is a range of a sorted list.
type Page struct {
	Filter
	gateway.Range
	State     string // "": any
	Sort      string // a field of [api.Execution]; "": id
	Ascending bool
}

// List returns a page of executions, and the length of the whole list. Both count executions, but one that runs on
// several members has several elements in the page.
func List(c *gateway.Client, p Page) (all []api.Execution, total int, err error) {
	req := p.request()
	req.Sort = p.Sort
	req.Ascending = p.Ascending
	req.Real = !p.Skipped
	states := api.StatesOf(p.State) // if there are several, all are open
	if p.State != "" {
		outcome, known := executionStates[states[0]]
		if !known {
			return nil, 0, check.Invalidf("state %q: expected queued, running, backoff, cancelling, succeeded, failed, lost, cancelled or skipped", p.State)
		}
		req.Outcome = uint32(outcome)
		req.Open = outcome == execution.OutcomeNone
	}
	storeFilters, read := !req.Open && p.Waiting, gateway.All
	if storeFilters { // so it can also page the list
		read = p.Range
	}
	records, total, err := c.Executions(req, read)
	if err != nil {
		return nil, 0, err
	}
	for _, r := range records {
		parts := api.FromExecution(r)
		if !req.Open || slices.ContainsFunc(parts, func(x api.Execution) bool { return slices.Contains(states, x.State) }) {
			all = append(all, slices.DeleteFunc(parts, p.hides)...)
		}
	}
	if read == gateway.All {
		total = len(all)
	}
	if !storeFilters {
		if p.Start > total {
			return nil, 0, check.Invalidf("_start %d: expected at most %d, the number found", p.Start, total)
		}
		all = all[p.Start:min(p.End, total)]
	}
	explain.AddWaits(c, records, all)
	return api.NotNull(all), total, nil
}

// MissingFrom returns what the list that a page belongs to may lack. With warn, it warns that [List] leaves out the
// archive.
func MissingFrom(c *gateway.Client, p Page, warn bool) (gateway.Missing, error) {
	req := p.request()
	outcome := executionStates[api.StatesOf(p.State)[0]]
	req.Real = !p.Skipped
	req.Outcome = uint32(outcome)
	req.Open = p.State != "" && outcome == execution.OutcomeNone
	since, err := c.CompleteSince(req)
	if err != nil || req.Open {
		return gateway.Missing{}, err
	}
	return c.WithoutArchive(p.From, since, warn)
}

// Running returns the running members and items of all executions, by start.
func Running(c *gateway.Client) ([]api.Execution, error) {
	records, _, err := c.Executions(&orrerypb.ListExecutionsRequest{Open: true}, gateway.All)
	running := []api.Execution{}
	for _, r := range records {
		r, err := withSlots(c, r)
		if err != nil {
			return nil, err
		}
		for _, x := range api.Slots(r) {
			if !x.StartedAt.IsZero() && (x.State == "running" || x.State == "cancelling") {
				running = append(running, x)
			}
		}
	}
	slices.SortStableFunc(running, func(x, y api.Execution) int { return x.StartedAt.Compare(y.StartedAt) })
	return running, err
}

// executionsFrom returns the history of a job and of the jobs after it that the caller sees, for one date or, with 0, for
// all. Each job's executions are newest first.
func executionsFrom(c *gateway.Client, job string, date int32) (all []*orrerypb.ExecutionRecord, err error) {
	for i, names := 0, []string{job}; i < len(names); i++ {
		view, err := c.PeekJob(names[i])
		if err != nil {
			return nil, err
		}
		kept, _, err := c.Executions(&orrerypb.ListExecutionsRequest{Job: names[i], Date: date}, gateway.All)
		if err != nil {
			return nil, err
		}
		all = append(all, kept...)
		for _, name := range view.GetDependents() {
			if !slices.Contains(names, name) && c.SeesJob(name) {
				names = append(names, name)
			}
		}
	}
	return all, nil
}
