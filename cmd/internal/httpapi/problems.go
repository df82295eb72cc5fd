package httpapi

import (
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var problemRoutes = []operation{{
	method:   "GET",
	path:     "/v1/problems",
	id:       "listProblems",
	summary:  "the problems in the status that are not listed under a job's attention, including acknowledged ones",
	needs:    readScope,
	common:   prettyOnly,
	response: typeOf[[]api.Finding](),
	handler:  plain(listProblems),
}, {
	method: "PUT",
	path:   "/v1/problems/{problem}/acknowledgement",
	id:     "acknowledgeProblem",
	summary: "acknowledge a problem until it ends; if the field for is set, " +
		"the acknowledgement also covers recurrences in that time",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyAcknowledge,
	response: typeOf[api.Finding](),
	handler:  plain(acknowledgeProblem),
}, {
	method:   "DELETE",
	path:     "/v1/problems/{problem}/acknowledgement",
	id:       "unacknowledgeProblem",
	summary:  "withdraw the acknowledgement of a problem",
	needs:    runScope,
	common:   prettyWrite,
	response: typeOf[string](),
	handler:  plain(unacknowledgeProblem),
}}

func listProblems(c *call) error {
	s := c.api.reporter.Status(c.client())
	return c.replyList(append([]api.Finding{}, s.Findings...), len(s.Findings), nil)
}

func acknowledgeProblem(c *call) error {
	var request api.Acknowledge
	if c.r.ContentLength != 0 {
		if err := c.decodeBody(&request); err != nil {
			return err
		}
	}
	return c.reply(c.api.reporter.AcknowledgeProblem(c.client(), c.r.PathValue("problem"), request))
}

func unacknowledgeProblem(c *call) error {
	err := c.client().AcknowledgeProblem(&orrerypb.AcknowledgeProblem{Id: c.r.PathValue("problem"), Withdraw: true})
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, "withdrawn")
}
