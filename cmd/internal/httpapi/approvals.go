package httpapi

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
)

var approvalRoutes = []operation{{
	method:   "POST",
	path:     "/v1/executions/{id}/approve",
	id:       "approveExecution",
	summary:  "approve a waiting execution, so that it can start; its job may require a higher role",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyDecision,
	response: typeOf[[]api.Execution](),
	handler:  plain(func(c *call) error { return decide(c, false) }),
}, {
	method:   "POST",
	path:     "/v1/executions/{id}/reject",
	id:       "rejectExecution",
	summary:  "reject an execution that waits for an approval; its job may require a higher role",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyDecision,
	response: typeOf[[]api.Execution](),
	handler:  plain(func(c *call) error { return decide(c, true) }),
}}

func decide(c *call, reject bool) error {
	var decision api.Decision
	if err := c.decodeOptionalBody(&decision); err != nil {
		return err
	}
	return c.reply(runs.Decide(c.client(), c.r.PathValue("id"), decision, reject))
}
