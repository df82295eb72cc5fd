package httpapi

import (
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
)

var runRoutes = []operation{{
	method: "POST",
	path:   "/v1/jobs/{job}",
	id:     "runJob",
	summary: "run a job, with the values of its parameters in the body. A request that is signed with the key of a call trigger, or has it as its password, " +
		"books an execution and gets status 202",
	needs:      runScope,
	takesCalls: true,
	common:     prettyWrite,
	body:       bodyValues,
	response:   typeOf[api.Job](),
	handler:    withParams(runJob),
}, {
	method:     "POST",
	path:       "/v1/jobs/{job}/run",
	id:         "runJobToo",
	summary:    "run a job; the same as POST /v1/jobs/{job}",
	needs:      runScope,
	takesCalls: true,
	common:     prettyWrite,
	body:       bodyValues,
	response:   typeOf[api.Job](),
	handler:    withParams(runJob),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/rerun-early",
	id:       "rerunEarly",
	summary:  "repeat the executions that ran early because the cluster's time was ahead",
	needs:    runScope,
	common:   prettyWrite,
	response: typeOf[api.Rerun](),
	handler:  plain(rerunEarly),
}, {
	method:   "POST",
	path:     "/v1/jobs/{job}/executions/{id}/cancel",
	id:       "cancelExecution",
	summary:  "cancel an execution on all its members, or one item",
	needs:    runScope,
	common:   prettyWrite,
	response: typeOf[api.Execution](),
	handler:  plain(cancelExecution),
}, {
	method: "POST",
	path:   "/v1/executions/{id}/release",
	id:     "releaseExecution",
	summary: "release an execution, so that it starts without waiting for other jobs, " +
		"for a pause to end or for its job to be enabled",
	needs:    runScope,
	common:   prettyWrite,
	response: typeOf[[]api.Execution](),
	handler:  plain(releaseExecution),
}, {
	method: "POST",
	path:   "/v1/executions/{id}/retry",
	id:     "retryExecution",
	summary: "retry the parts of an execution that did not succeed or, if it succeeded, " +
		"the downstream executions that did not; the body has the parameter values to change, " +
		"and the response is the first new execution",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyValues,
	response: typeOf[[]api.Execution](),
	handler:  withParams(retryExecution),
}, {
	method: "POST",
	path:   "/v1/executions/{id}/redo",
	id:     "redoExecution",
	summary: "run a successful execution again in its chain, followed by its downstream jobs; " +
		"the body has the parameter values to change",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyValues,
	response: typeOf[[]api.Execution](),
	handler:  withParams(redoExecution),
}, {
	method:   "POST",
	path:     "/v1/executions/{id}/done",
	id:       "markDone",
	summary:  "mark an execution as done without running it; the body has its results",
	needs:    runScope,
	common:   prettyWrite,
	body:     bodyValues,
	response: typeOf[[]api.Execution](),
	handler:  withParams(markDone),
}}

// wishParams say what a start should do if its work may have happened already.
type wishParams struct {
	Intent    string `query:"intent" doc:"finish: refuse to repeat work that is done, dismissed or under way. again, the default: start anyway, with a warning"`
	Confirmed bool   `query:"confirmed" doc:"start although the work may already have been done, as after a lost attempt, or an edit has changed its values"`
}

func (q wishParams) wish() (runs.Wish, error) {
	intent, err := work.ParseIntent(q.Intent)
	return runs.Wish{Intent: intent, Confirmed: q.Confirmed}, err
}

type runParams struct {
	wishParams
	Wait time.Duration `query:"wait" max:"1h" doc:"how long to wait for the execution to end, such as 30s"`
	Date string        `query:"date" doc:"the date that the execution is for, such as 2027-05-06; default today, moved by for_date"`
	At   string        `query:"at" doc:"-"`
	Key  string        `query:"key" doc:"-"`
}

// runJob starts an execution. With the parameter wait, it responds when the execution has ended or the time is up.
func runJob(c *call, q runParams) error {
	client, request := c.client(), runs.Request{Job: c.r.PathValue("job"), Date: q.Date}
	switch {
	case c.delivery != nil:
		return bookCall(c)
	case q.At != "" || q.Key != "":
		return check.Invalidf("at and key: this route runs the job now: expected POST /v1/jobs/%s/bookings",
			request.Job)
	case c.r.ContentLength != 0:
		request.Values = c.values
	}
	wish, err := q.wish()
	if err != nil {
		return err
	}
	request.Wish = wish
	done, view, err := runs.Start(client, request)
	if err != nil {
		return err
	}
	c.setResultHeaders(done)
	c.w.Header().Set("Location", c.r.URL.RequestURI())
	if q.Wait == 0 && done.Job != nil {
		return showJob(c, http.StatusOK, done.Job)
	}
	if q.Wait > 0 {
		outcome, err := runs.Await(client, done.GetExecution(), q.Wait, func() { c.extendDeadline(time.Minute) })
		if err != nil {
			return err
		}
		if outcome != execution.OutcomeNone {
			c.w.Header().Set(headerOutcome, outcome.String())
		}
	}
	if now, err := client.PeekJob(request.Job); err == nil { // an ephemeral job is gone
		view = now
	}
	return showJob(c, http.StatusOK, view)
}

func rerunEarly(c *call) error { return c.reply(runs.RerunEarly(c.client(), c.r.PathValue("job"))) }

func cancelExecution(c *call) error {
	return c.reply(runs.Cancel(c.client(), c.r.PathValue("job"), c.r.PathValue("id")))
}

func releaseExecution(c *call) error { return c.reply(runs.Release(c.client(), c.r.PathValue("id"))) }

func retryExecution(c *call, q wishParams) error {
	wish, err := q.wish()
	if err != nil {
		return err
	}
	values, err := c.values()
	if err != nil {
		return err
	}
	return c.replyRepair(runs.Retry(c.client(), runs.Target{ID: c.r.PathValue("id")}, values, wish))
}

type redoParams struct {
	Confirmed bool `query:"confirmed" doc:"start although an edit has changed its values, or items were skipped"`
}

func redoExecution(c *call, q redoParams) error {
	values, err := c.values()
	if err != nil {
		return err
	}
	return c.replyRepair(runs.Redo(c.client(), c.r.PathValue("id"), values, q.Confirmed))
}

type markDoneParams struct {
	Confirmed bool `query:"confirmed" doc:"continue although downstream jobs get the results of an unsuccessful attempt, or lose a value because of an edit; force implies it"`
	Force     bool `query:"force" doc:"do not warn of results that do not fit a downstream job"`
}

func markDone(c *call, q markDoneParams) error {
	results, err := c.values()
	if err != nil {
		return err
	}
	target := runs.Target{ID: c.r.PathValue("id")}
	mark := runs.Mark{Results: results, Force: q.Force, Confirmed: q.Confirmed}
	return c.replyRepair(runs.MarkDone(c.client(), target, mark))
}

// replyRepair responds with the new execution of a repair, or of a run of items.
func (c *call) replyRepair(parts []api.Execution, done gateway.Written, err error) error {
	c.setResultHeaders(done)
	return c.reply(parts, err)
}
