package runs

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxGridJobs limits a grid to a screen or two, since it needs one query for each job.
const maxGridJobs = 50

// Grid returns the latest limit runs of a job's chain that include an execution of the job or of an upstream job.
// Jobs that wait_for links share no root execution, only a date, so the runs of such a chain are its dates.
func Grid(c *gateway.Client, name string, limit int) (api.ChainRuns, error) {
	jobs, cut, err := c.Chain(name, maxGridJobs)
	if err != nil {
		return api.ChainRuns{}, err
	}
	links, waits := linksWithin(jobs)
	depths, before := job.Depths(links), upstream(name, links)
	grid := api.ChainRuns{Jobs: []api.ChainRow{}, Runs: []api.ChainRun{}, Cut: cut, ByDate: waits}
	columns := map[columnKey]*column{}
	for _, view := range jobs {
		job := view.GetState().GetName()
		// Twice as many, because a job may also run manually or on its own schedule.
		records, total, err := c.Executions(&orrerypb.ListExecutionsRequest{Job: job}, gateway.Range{End: 2 * limit})
		if check.CodeOf(err) == check.NotFound { // deleted meanwhile
			continue
		}
		if err != nil {
			return api.ChainRuns{}, err
		}
		grid.Jobs = append(grid.Jobs, api.ChainRow{
			Name:  job,
			Depth: depths[job],
			Since: wire.Time(knownSince(view, records, total)),
		})
		for _, x := range records {
			key := keyOf(x, grid.ByDate)
			if columns[key] == nil {
				columns[key] = &column{
					root:      x.GetRoot(),
					createdNs: x.GetCreatedNs(),
					cells:     map[string]api.ChainCell{},
				}
			}
			columns[key].add(job, x)
			columns[key].wanted = columns[key].wanted || before[job]
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(columns), latestFirst) {
		if columns[key].wanted && len(grid.Runs) < limit {
			grid.Runs = append(grid.Runs, columns[key].run(key.date))
		}
	}
	slices.SortFunc(grid.Jobs, func(x, y api.ChainRow) int {
		return cmp.Or(x.Depth-y.Depth, cmp.Compare(x.Name, y.Name))
	})
	return grid, nil
}

// columnKey is what the executions of a column share: a date, or else a root.
type columnKey struct {
	date schedule.Date
	root uint64
}

func keyOf(x *orrerypb.ExecutionRecord, byDate bool) columnKey {
	if byDate && x.GetDate() != 0 {
		return columnKey{date: schedule.Date(x.GetDate())}
	}
	return columnKey{root: x.GetRoot()}
}

func latestFirst(x, y columnKey) int {
	return cmp.Or(cmp.Compare(y.date, x.date), cmp.Compare(y.root, x.root))
}

// column collects the executions of a run.
type column struct {
	root      uint64 // the earliest of its executions, as is createdNs
	createdNs int64
	cells     map[string]api.ChainCell
	wanted    bool // it has an execution of the grid's job, or of one upstream
}

// add adds an execution. Those of one job must come newest first.
func (c *column) add(job string, x *orrerypb.ExecutionRecord) {
	c.root = min(c.root, x.GetRoot())
	c.createdNs = min(c.createdNs, x.GetCreatedNs())
	switch cell, taken := c.cells[job]; {
	case taken && execution.Outcome(x.GetOutcome()) == execution.OutcomeSkipped:
	case taken && cell.State != execution.OutcomeSkipped.String():
		cell.Earlier++
		c.cells[job] = cell
	default:
		c.cells[job] = cellOf(x)
	}
}

func (c *column) run(date schedule.Date) api.ChainRun {
	run := api.ChainRun{Root: strconv.FormatUint(c.root, 10), At: wire.Time(c.createdNs), Executions: c.cells}
	if date != 0 {
		run.Date = date.String()
	}
	return run
}

// linksWithin returns the jobs that each job needs or waits for, among the given ones, and whether any waits.
func linksWithin(views []*orrerypb.JobView) (links map[string][]string, waits bool) {
	links = make(map[string][]string, len(views))
	for _, v := range views {
		links[v.GetState().GetName()] = nil
	}
	for _, v := range views {
		name, job := v.GetState().GetName(), v.GetRecord().GetJob()
		for i, need := range slices.Concat(job.GetNeeds(), job.GetWaitFor()) {
			if _, within := links[need.GetJob()]; within {
				links[name] = append(links[name], need.GetJob())
				waits = waits || i >= len(job.GetNeeds())
			}
		}
	}
	return links, waits
}

// upstream returns a job and all its direct and indirect dependencies.
func upstream(job string, needs map[string][]string) map[string]bool {
	found := map[string]bool{}
	for next := []string{job}; len(next) > 0; next = next[1:] {
		if !found[next[0]] {
			found[next[0]], next = true, append(next, needs[next[0]]...)
		}
	}
	return found
}

// knownSince returns the time since which records has all executions of a job. total is the length of the job's
// history.
func knownSince(view *orrerypb.JobView, records []*orrerypb.ExecutionRecord, total int) int64 {
	state := view.GetState()
	cut := max(state.GetCut().GetRunsNs(), state.GetCut().GetNotableNs())
	var oldest int64 // ignores skips, which have a separate history, and failures from before the cut
	var counted uint64
	for _, x := range records {
		switch execution.Outcome(x.GetOutcome()) {
		case execution.OutcomeSkipped:
			continue
		case execution.OutcomeSucceeded, execution.OutcomeFailed, execution.OutcomeLost:
			counted += uint64(max(1, len(x.GetSlots())))
		}
		if x.GetCreatedNs() >= cut {
			oldest = x.GetCreatedNs()
		}
	}
	switch {
	case total > len(records) && len(records) > 0:
		return max(oldest, cut, records[len(records)-1].GetCreatedNs())
	case cut > state.GetCountsSinceNs(), state.GetSuccessCount()+state.GetErrorCount() > counted:
		return cmp.Or(oldest, max(cut, state.GetLastSuccessNs(), state.GetLastErrorNs()))
	}
	return max(view.GetRecord().GetCreatedNs(), state.GetCountsSinceNs())
}

// cellOf summarizes an execution. If it has several slots, it uses the one that decided the outcome.
func cellOf(x *orrerypb.ExecutionRecord) api.ChainCell {
	parts := api.FromExecution(x)
	decides := func(part api.Execution) bool { return part.State == execution.Outcome(x.GetOutcome()).String() }
	if execution.Outcome(x.GetOutcome()) == execution.OutcomeNone {
		decides = func(part api.Execution) bool { return !part.Closed() }
	}
	part := parts[max(0, slices.IndexFunc(parts, decides))]
	cell := api.ChainCell{
		ID:       part.ID,
		State:    part.State,
		Reason:   part.Reason,
		ExitCode: part.ExitCode,
		Date:     part.Date,
		At:       wire.Time(cmp.Or(x.GetClosedNs(), x.GetStartedNs())),
	}
	if x.GetStartedNs() != 0 && x.GetClosedNs() != 0 {
		cell.Took = time.Duration(cmp.Or(x.GetTookNs(), x.GetClosedNs()-x.GetStartedNs())).Seconds()
	}
	return cell
}
