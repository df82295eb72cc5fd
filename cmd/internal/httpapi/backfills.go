package httpapi

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
)

var backfillRoutes = []operation{{
	method:   "POST",
	path:     "/v1/backfills",
	id:       "startBackfill",
	summary:  "run the due times of past dates",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyBackfill,
	response: typeOf[[]api.BackfillJob](),
	handler:  withParams(startBackfill),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/backfill",
	id:       "backfillOfJob",
	summary:  "progress of the latest backfill of a job",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.BackfillJob](),
	handler:  plain(showBackfill),
}, {
	method:   "DELETE",
	path:     "/v1/jobs/{job}/backfill",
	id:       "cancelBackfill",
	summary:  "cancel the backfills that a job is part of, for all their jobs",
	needs:    runScope,
	common:   prettyWrite,
	response: typeOf[api.BackfillJob](),
	handler:  withParams(cancelBackfill),
}}

type backfillParams struct {
	dryRunParams
	Confirmed bool `query:"confirmed" doc:"with failed: also retry work that may already have been done, as after a lost attempt"`
}

func startBackfill(c *call, q backfillParams) error {
	var b api.Backfill
	if err := c.decodeBody(&b); err != nil {
		return err
	}
	return c.reply(runs.StartBackfill(c.client(), b, q.DryRun, q.Confirmed))
}

func showBackfill(c *call) error { return c.reply(runs.Backfill(c.client(), c.r.PathValue("job"))) }

type cancelBackfillParams struct {
	Running bool `query:"running" doc:"also cancel the executions in progress"`
}

func cancelBackfill(c *call, q cancelBackfillParams) error {
	return c.reply(runs.CancelBackfill(c.client(), c.r.PathValue("job"), q.Running))
}
