package runs

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxGridJobs limits a grid to a screen or two, since it needs one query for each job.
const maxGridJobs = 50

// Grid returns the latest limit runs of a job's chain that include an execution of the job or of an upstream job.
func Grid(c *gateway.Client, name string, limit int) (api.ChainRuns, error) {
	jobs, cut, err := c.Chain(name, maxGridJobs)
	if err != nil {
		return api.ChainRuns{}, err
	}
	needs := needsWithin(jobs)
	depths, before := orrery.Depths(needs), upstream(name, needs)
	grid := api.ChainRuns{Jobs: []api.ChainRow{}, Runs: []api.ChainRun{}, Cut: cut}
	runs, wanted := map[uint64]*api.ChainRun{}, map[uint64]bool{}
	for _, view := range jobs {
		job := view.GetState().GetName()
		// Twice as many, because a job may also run manually or on its own schedule.
		records, total, err := c.Executions(&orrerypb.ListExecutionsRequest{Job: job}, gateway.Range{End: 2 * limit})
		if orrery.CodeOf(err) == orrery.NotFound { // deleted meanwhile
			continue
		}
		if err != nil {
			return api.ChainRuns{}, err
		}
		grid.Jobs = append(grid.Jobs, api.ChainRow{Name: job, Depth: depths[job], Since: wire.Time(knownSince(view, records, total))})
		for _, x := range records {
			run, created := runs[x.GetRoot()], wire.Time(x.GetCreatedNs())
			if run == nil {
				run = &api.ChainRun{Root: strconv.FormatUint(x.GetRoot(), 10), At: created, Executions: map[string]api.ChainCell{}}
				runs[x.GetRoot()] = run
			}
			if created.Before(run.At) {
				run.At = created
			}
			run.Executions[job] = cellOf(x)
			wanted[x.GetRoot()] = wanted[x.GetRoot()] || before[job]
		}
	}
	for _, root := range slices.Backward(slices.Sorted(maps.Keys(runs))) {
		if wanted[root] && len(grid.Runs) < limit {
			grid.Runs = append(grid.Runs, *runs[root])
		}
	}
	slices.SortFunc(grid.Jobs, func(x, y api.ChainRow) int { return cmp.Or(x.Depth-y.Depth, cmp.Compare(x.Name, y.Name)) })
	return grid, nil
}

// needsWithin returns each job's needs among the given jobs.
func needsWithin(views []*orrerypb.JobView) map[string][]string {
	needs := make(map[string][]string, len(views))
	for _, v := range views {
		needs[v.GetState().GetName()] = nil
	}
	for _, v := range views {
		for _, need := range v.GetRecord().GetJob().GetNeeds() {
			if _, within := needs[need.GetJob()]; within {
				needs[v.GetState().GetName()] = append(needs[v.GetState().GetName()], need.GetJob())
			}
		}
	}
	return needs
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
	var oldest int64 // ignores skips, which have a separate history
	var counted uint64
	for _, x := range records {
		switch orrery.Outcome(x.GetOutcome()) {
		case orrery.OutcomeSkipped:
			continue
		case orrery.OutcomeSucceeded, orrery.OutcomeFailed, orrery.OutcomeLost:
			counted += uint64(max(1, len(x.GetSlots())))
		}
		oldest = x.GetCreatedNs()
	}
	switch {
	case total > len(records) && len(records) > 0:
		return max(oldest, records[len(records)-1].GetCreatedNs())
	case state.GetSuccessCount()+state.GetErrorCount() > counted:
		return cmp.Or(oldest, max(state.GetLastSuccessNs(), state.GetLastErrorNs()))
	}
	return max(view.GetRecord().GetCreatedNs(), state.GetCountsSinceNs())
}

// cellOf summarizes an execution. If it has several slots, it uses the one that decided the outcome.
func cellOf(x *orrerypb.ExecutionRecord) api.ChainCell {
	parts := api.FromExecution(x)
	decides := func(part api.Execution) bool { return part.State == orrery.Outcome(x.GetOutcome()).String() }
	if orrery.Outcome(x.GetOutcome()) == orrery.OutcomeNone {
		decides = func(part api.Execution) bool { return !part.Closed() }
	}
	part := parts[max(0, slices.IndexFunc(parts, decides))]
	cell := api.ChainCell{ID: part.ID, State: part.State, Reason: part.Reason, ExitCode: part.ExitCode}
	if x.GetStartedNs() != 0 && x.GetClosedNs() != 0 {
		cell.Took = time.Duration(cmp.Or(x.GetTookNs(), x.GetClosedNs()-x.GetStartedNs())).Seconds()
	}
	return cell
}
