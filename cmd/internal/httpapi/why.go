package httpapi

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var whyRoutes = []operation{{
	method:   "GET",
	path:     "/v1/executions/{id}/why",
	id:       "why",
	summary:  "explain why an execution is waiting, was skipped, ran late or ended as it did, and why other members do not run it",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Why](),
	handler:  plain(explainExecution),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/why",
	id:       "whyDue",
	summary:  "explain what happened to a due time of a job, even if it did not run, or when it will run",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Why](),
	handler:  withParams(explainDue),
}}

func explainExecution(c *call) error {
	id, slot, err := api.ParseExecutionID(c.r.PathValue("id"))
	if err != nil {
		return err
	}
	record, err := c.client().Execution(id)
	if err != nil {
		return err
	}
	cluster, err := clusterOf(c)
	if err != nil {
		return err
	}
	if api.HasItems(record) && runs.NamesPart(c.r.PathValue("id")) {
		return c.reply(cluster.Item(record, slot))
	}
	return c.reply(cluster.Execution(record))
}

type whyParams struct {
	Due string `query:"due" doc:"such as 2027-01-31T02:30:00Z or, in the job's time zone, 2027-01-31 02:30 or 02:30 (its latest occurrence). Default: the latest due time"`
}

func explainDue(c *call, q whyParams) error {
	if _, err := schedule.ParseDate(q.Due); err == nil { // it would be read as midnight
		return check.Invalidf("due %q: expected a time such as 02:30 after the date", q.Due)
	}
	cluster, err := clusterOf(c)
	if err != nil {
		return err
	}
	return c.reply(cluster.Due(c.r.PathValue("job"), q.Due))
}

func clusterOf(c *call) (explain.Cluster, error) {
	client := c.client()
	k, err := client.Catalog()
	if err != nil {
		return explain.Cluster{}, err
	}
	others := peers{c.api.backend}
	cluster := explain.Of(client, k, gateway.CandidatesOf(others.members(client)))
	cluster.ID = c.api.backend.Standing().ClusterID
	cluster.AskPods = func(r *orrerypb.ExecutionRecord) ([]*podwait.Cause, []string) {
		return podwait.Of(client, others, r)
	}
	return cluster, nil
}
