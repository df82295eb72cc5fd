package gateway

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Pipeline is a pipeline with its scope.
type Pipeline struct {
	access.Pipeline
	Scope string
}

// PipelinesExpecting returns the pipelines that have the issuer and the audience of a token, by scope and name.
func (c *Client) PipelinesExpecting(token access.IDToken) (all []Pipeline, err error) {
	k, err := c.Catalog()
	for key, record := range k.records {
		for _, stored := range record.GetNamed().GetTeam().GetPipelines() {
			if p := wire.ToPipeline(stored); p.Expects(token) {
				all = append(all, Pipeline{p, key.name})
			}
		}
	}
	slices.SortFunc(all, func(a, b Pipeline) int {
		return cmp.Or(cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Name, b.Name))
	})
	return all, err
}

// PipelineWarnings returns those of all scopes that the reader sees, sorted.
func (k Catalog) PipelineWarnings() (all []string) {
	for _, record := range k.records {
		if named := record.GetNamed(); len(named.GetTeam().GetPipelines()) > 0 {
			all = append(all, wire.ToScope(named).PipelineWarnings()...)
		}
	}
	slices.Sort(all)
	return all
}

// Detach ends the dependencies on a job of the jobs of another scope or, for "", of all others. The error is Conflict
// if there are none.
func (c *Client) Detach(job, scope string) (Written, error) {
	return c.write(change{
		action: store.ActionDetachJob, target: job,
		body: &orrerypb.Request{Body: &orrerypb.Request_Detach{Detach: &orrerypb.Detach{Job: job, Scope: scope}}},
	})
}
