package httpapi

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxChain limits the number of jobs in a chain.
const maxChain = 500

// chain returns the jobs that run before and after a job.
func (a *API) chain(c *call) error {
	response, err := c.askUpgraded(&orrerypb.Request{Body: &orrerypb.Request_Chain{Chain: &orrerypb.ChainRequest{Name: c.r.PathValue("job"), Limit: maxChain}}})
	if err != nil {
		return err
	}
	c.setIndex(response.GetIndex())
	runs, err := c.runsOf(uidsOf(response.GetJobs()), 1)
	if err != nil {
		return err
	}
	chain := api.Chain{Nodes: []api.ChainNode{}, Edges: []api.ChainEdge{}, Join: map[string]string{}, Cut: response.GetCut()}
	shown := map[string]bool{}
	for _, v := range response.GetJobs() {
		j := api.FromViewRedacted(v)
		node := api.ChainNode{Name: j.Name, Disabled: j.Disabled, Status: j.Status, ScheduleText: j.ScheduleText}
		for _, run := range api.FromRuns(runs[v.GetState().GetUid()].GetRuns()) {
			node.State, node.Execution, node.At = run.State, run.ID, run.At
		}
		chain.Nodes, shown[j.Name] = append(chain.Nodes, node), true
	}
	for _, v := range response.GetJobs() {
		job := v.GetRecord().GetJob()
		for i, need := range slices.Concat(job.GetNeeds(), job.GetWaitFor()) {
			if shown[need.GetJob()] {
				chain.Edges = append(chain.Edges, api.ChainEdge{From: need.GetJob(), To: job.GetName(), On: orrery.NeedOn(need.GetOn()).String(), Waits: i >= len(job.GetNeeds())})
			}
		}
		if join := orrery.Join(job.GetJoin()); join == orrery.JoinAny && len(job.GetNeeds()) > 1 {
			chain.Join[job.GetName()] = join.String()
		}
	}
	forecasts, err := c.forecasts(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	if len(forecasts) > 0 {
		addForecast(&chain, slices.MinFunc(forecasts, moreUrgent))
	}
	return c.json(http.StatusOK, chain)
}

// moreUrgent sorts late forecasts first, and then by their promised times.
func moreUrgent(x, y *orrerypb.Forecast) int {
	rank := map[bool]int{true: 0, false: 1}
	return cmp.Or(rank[x.GetLate()]-rank[y.GetLate()], cmp.Compare(x.GetByNs(), y.GetByNs()))
}

// addForecast adds the latest starts and the critical path.
func addForecast(chain *api.Chain, f *orrerypb.Forecast) {
	chain.Finish = &api.Finish{Job: f.GetJob(), By: wire.Time(f.GetByNs()), Expected: wire.Time(f.GetExpectedNs()), Late: f.GetLate(), Path: emptyNotNull(f.GetPath()), Unknown: f.GetUnmeasured()}
	if f.GetLate() {
		chain.Finish.Culprit = cmp.Or(f.GetPath()...)
	}
	for _, step := range f.GetSteps() {
		if i := slices.IndexFunc(chain.Nodes, func(n api.ChainNode) bool { return n.Name == step.GetJob() }); i >= 0 {
			chain.Nodes[i].LatestStart, chain.Nodes[i].Critical = wire.Time(step.GetLatestStartNs()), slices.Contains(f.GetPath(), step.GetJob())
		}
	}
}

// maxGridJobs limits a grid to a screen or two, since it needs one query for each job.
const maxGridJobs = 50

type chainRunsParams struct {
	Limit int `query:"limit" default:"20" max:"50" doc:"number of runs; default 20, at most 50"`
}

// chainRuns returns the runs that include an execution of the job or of an upstream job.
func (a *API) chainRuns(c *call, q chainRunsParams) error {
	name, limit := c.r.PathValue("job"), q.Limit
	chain, err := c.askUpgraded(&orrerypb.Request{Body: &orrerypb.Request_Chain{Chain: &orrerypb.ChainRequest{Name: name, Limit: maxGridJobs}}})
	if err != nil {
		return err
	}
	needs := needsWithin(chain.GetJobs())
	depths, before := orrery.Depths(needs), upstream(name, needs)
	grid := api.ChainRuns{Jobs: []api.ChainRow{}, Runs: []api.ChainRun{}, Cut: chain.GetCut()}
	runs, wanted := map[uint64]*api.ChainRun{}, map[uint64]bool{}
	for _, view := range chain.GetJobs() {
		job := view.GetState().GetName()
		// Twice as many, because a job may also run manually or on its own schedule.
		records, total, err := c.executions(&orrerypb.ListExecutionsRequest{Job: job}, pageRange{end: 2 * limit})
		if orrery.CodeOf(err) == orrery.NotFound { // deleted meanwhile
			continue
		}
		if err != nil {
			return err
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
	return c.json(http.StatusOK, grid)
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
