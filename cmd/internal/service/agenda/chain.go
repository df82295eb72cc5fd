package agenda

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxChain limits the number of jobs in a chain.
const maxChain = 500

// Chain returns the jobs that run before and after a job, with their latest runs and latest starts.
func Chain(c *gateway.Client, name string) (api.Chain, error) {
	jobs, cut, err := c.Chain(name, maxChain)
	if err != nil {
		return api.Chain{}, err
	}
	latest, err := c.Runs(jobs, 1)
	if err != nil {
		return api.Chain{}, err
	}
	chain := api.Chain{Nodes: []api.ChainNode{}, Edges: []api.ChainEdge{}, Join: map[string]string{}, Cut: cut}
	shown := map[string]bool{}
	for _, v := range jobs {
		j := api.FromViewRedacted(v)
		node := api.ChainNode{Name: j.Name, Disabled: j.Disabled, Status: j.Status, ScheduleText: j.ScheduleText}
		for _, run := range api.FromRuns(latest[v.GetState().GetUid()].GetRuns()) {
			node.State = run.State
			node.Execution = run.ID
			node.At = run.At
		}
		chain.Nodes = append(chain.Nodes, node)
		shown[j.Name] = true
	}
	for _, v := range jobs {
		j := v.GetRecord().GetJob()
		for i, need := range slices.Concat(j.GetNeeds(), j.GetWaitFor()) {
			if shown[need.GetJob()] {
				chain.Edges = append(chain.Edges, api.ChainEdge{
					From:  need.GetJob(),
					To:    j.GetName(),
					On:    job.NeedOn(need.GetOn()).String(),
					Waits: i >= len(j.GetNeeds()),
				})
			}
		}
		if join := job.Join(j.GetJoin()); join == job.JoinAny && len(j.GetNeeds()) > 1 {
			chain.Join[j.GetName()] = join.String()
		}
	}
	forecasts, err := c.Forecasts(name)
	if err != nil {
		return api.Chain{}, err
	}
	if len(forecasts) > 0 {
		addForecast(&chain, slices.MinFunc(forecasts, moreUrgent))
	}
	return chain, nil
}

// moreUrgent sorts late forecasts first, and then by their promised times.
func moreUrgent(x, y *orrerypb.Forecast) int {
	rank := map[bool]int{true: 0, false: 1}
	return cmp.Or(rank[x.GetLate()]-rank[y.GetLate()], cmp.Compare(x.GetByNs(), y.GetByNs()))
}

// addForecast adds the latest starts and the critical path.
func addForecast(chain *api.Chain, f *orrerypb.Forecast) {
	chain.Finish = &api.Finish{
		Job:      f.GetJob(),
		By:       wire.Time(f.GetByNs()),
		Expected: wire.Time(f.GetExpectedNs()),
		Late:     f.GetLate(),
		Path:     api.NotNull(f.GetPath()),
		Unknown:  f.GetUnmeasured(),
		Date:     schedule.Date(f.GetDate()).String(),
	}
	if f.GetLate() {
		chain.Finish.Culprit = cmp.Or(f.GetPath()...)
	}
	for _, step := range f.GetSteps() {
		if i := slices.IndexFunc(chain.Nodes, func(n api.ChainNode) bool { return n.Name == step.GetJob() }); i >= 0 {
			chain.Nodes[i].LatestStart, chain.Nodes[i].Critical = wire.Time(step.GetLatestStartNs()),
				slices.Contains(f.GetPath(), step.GetJob())
		}
	}
}
