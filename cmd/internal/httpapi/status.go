package httpapi

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

var statusRoutes = []operation{{
	method:   "GET",
	path:     "/v1/status",
	id:       "status",
	summary:  "health of the cluster and its current problems",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[api.Status](),
	handler:  plain(showStatus),
}, {
	method:   "GET",
	path:     "/v1/overview",
	id:       "overview",
	summary:  "the status with execution counts and more failed jobs; updated at most once a second",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[api.Overview](),
	handler:  plain(showOverview),
}}

func showStatus(c *call) error {
	return c.reply(c.withLoginWarnings(c.api.reporter.Status(c.client())), nil)
}
func showOverview(c *call) error { return c.reply(c.api.reporter.Overview(c.client())) }
