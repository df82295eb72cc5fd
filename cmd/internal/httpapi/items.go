package httpapi

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
)

var itemRoutes = []operation{{
	method:   "POST",
	path:     "/v1/jobs/{job}/items:run",
	id:       "runItems",
	summary:  "run a job for some items or members; the response is the new execution",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyItemRun,
	response: typeOf[[]api.Execution](),
	handler:  withParams(runItems),
}, {
	method:   "POST",
	path:     "/v1/executions/{id}/items:retry",
	id:       "retryItems",
	summary:  "run some items of an execution again; the response is the new execution",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyItemRepair,
	response: typeOf[[]api.Execution](),
	handler:  withParams(retryItems),
}, {
	method:   "POST",
	path:     "/v1/executions/{id}/items:done",
	id:       "markItemsDone",
	summary:  "mark some items of an execution as done, or skip them; the response is the new execution",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyItemRepair,
	response: typeOf[[]api.Execution](),
	handler:  withParams(markItemsDone),
}, {
	method:   "POST",
	path:     "/v1/executions/{id}/items:cancel",
	id:       "cancelItems",
	summary:  "cancel some items of an execution, and let the others continue",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyItemChoice,
	response: typeOf[[]api.Execution](),
	handler:  plain(cancelItems),
}}

func runItems(c *call, q wishParams) error {
	wish, err := q.wish()
	if err != nil {
		return err
	}
	var request api.ItemRun
	if err := c.decodeOptionalBody(&request); err != nil {
		return err
	}
	return c.replyRepair(runs.StartItems(c.client(), c.r.PathValue("job"), request, wish))
}

func retryItems(c *call, q wishParams) error {
	wish, err := q.wish()
	if err != nil {
		return err
	}
	request, target, err := c.itemRepair()
	if err != nil {
		return err
	}
	if request.Skip {
		return check.Invalidf("skip: this route runs the items: expected items:done")
	}
	return c.replyRepair(runs.Retry(c.client(), target, request.Values, wish))
}

func markItemsDone(c *call, q markDoneParams) error {
	request, target, err := c.itemRepair()
	if err != nil {
		return err
	}
	mark := runs.Mark{Results: request.Values, Skip: request.Skip, Force: q.Force, Confirmed: q.Confirmed}
	return c.replyRepair(runs.MarkDone(c.client(), target, mark))
}

func (c *call) itemRepair() (request api.ItemRepair, target runs.Target, err error) {
	if err := c.decodeOptionalBody(&request); err != nil {
		return request, target, err
	}
	target, err = runs.ItemsOf(c.r.PathValue("id"), request.Items)
	return request, target, err
}

func cancelItems(c *call) error {
	var request api.ItemChoice
	if err := c.decodeOptionalBody(&request); err != nil {
		return err
	}
	target, err := runs.ItemsOf(c.r.PathValue("id"), request.Items)
	if err != nil {
		return err
	}
	return c.reply(runs.CancelItems(c.client(), target))
}
