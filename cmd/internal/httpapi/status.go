package httpapi

import (
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/store"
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
}, {
	method:   "GET",
	path:     "/v1/dropped-writes",
	id:       "listDropped",
	summary:  "the confirmed writes of jobs that an upgrade has dropped",
	needs:    adminCluster,
	common:   prettyRead,
	response: typeOf[[]api.DroppedWrite](),
	handler:  plain(listDropped),
}, {
	method:      "DELETE",
	path:        "/v1/dropped-writes",
	id:          "dismissDropped",
	summary:     "stop reporting dropped writes, and keep the jobs as they are",
	needs:       adminCluster,
	auditAction: store.ActionDismissDropped,
	response:    typeOf[string](),
	handler:     plain(dismissDropped),
}}

func showStatus(c *call) error {
	return c.reply(c.withOldClients(c.withLoginWarnings(c.api.reporter.Status(c.client()))), nil)
}
func showOverview(c *call) error { return c.reply(c.api.reporter.Overview(c.client())) }

func listDropped(c *call) error {
	client := c.client()
	all, err := client.DroppedWrites()
	if err == nil {
		client.ReportIndex()
	}
	return c.replyList(all, len(all), err)
}

// dismissDropped has nothing left to do: the state ends the report with the operation's audit row.
func dismissDropped(c *call) error { return c.json(http.StatusOK, "dismissed") }
