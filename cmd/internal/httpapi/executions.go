package httpapi

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
)

var executionRoutes = []operation{{
	method:   "GET",
	path:     "/v1/executions",
	id:       "listExecutions",
	summary:  "the executions of all jobs",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Execution](),
	handler:  withParams(listAllExecutions),
}, {
	method:  "GET",
	path:    "/v1/executions:export",
	id:      "exportExecutions",
	summary: "all executions that match, as CSV",
	needs:   readScope,
	common:  plainRead,
	media:   "text/csv",
	handler: withParams(exportExecutions),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/executions",
	id:       "listExecutionsOfJob",
	summary:  "the executions of a job",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Execution](),
	handler:  withParams(listJobExecutions),
}, {
	method:   "GET",
	path:     "/v1/busy",
	id:       "busy",
	summary:  "running executions, oldest first",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Execution](),
	handler:  plain(listBusy),
}, {
	method:   "GET",
	path:     "/v1/stats",
	id:       "stats",
	summary:  "outcomes of executions, by day",
	needs:    readCluster,
	common:   prettyRead,
	response: typeOf[api.Stats](),
	handler:  withParams(showStats),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/chain/runs",
	id:       "runsOfChain",
	summary:  "the latest runs of a job's chain, with the execution of each job in each run",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.ChainRuns](),
	handler:  withParams(showGrid),
}, {
	method:   "GET",
	path:     "/v1/jobs/{job}/executions/{id}",
	id:       "getExecution",
	summary:  "get an execution",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Execution](),
	handler:  withParams(getExecution),
}, {
	method:   "GET",
	path:     "/v1/executions/{id}",
	id:       "getParts",
	summary:  "an execution, with one part for each member that runs it; one with items is a single element",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Execution](),
	handler:  withParams(getParts),
}, {
	method:   "GET",
	path:     "/v1/executions/{id}/items",
	id:       "listItems",
	summary:  "the items of an execution, or else its members; those that have failed come first",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[[]api.Execution](),
	handler:  withParams(listItems),
}}

type executionListParams struct {
	Sort    string `query:"_sort" values:"id,started_at,finished_at,due,attempt"`
	State   string `query:"state" values:"queued,running,backoff,cancelling,succeeded,failed,lost,cancelled,skipped,waiting,unrepaired" doc:"waiting is queued or backoff. unrepaired, which needs limit, selects the failures whose work is still not done"`
	Skipped *bool  `query:"skipped" doc:"include skipped executions; the default for the list of all jobs, with state, and for clients that accept application/problem+json"`
	Waiting *bool  `query:"waiting" doc:"include executions that have not started or were cancelled before they did; same default"`
	createdParams
	Limit  *int `query:"limit" default:"10000" max:"10000" doc:"return only this many of the latest executions; allows several comma-separated states, and before, member, reason, cause, search, date, key, by, param, items and item. The header X-Orrery-More has the value of before for the next page"`
	Before int  `query:"before" doc:"only executions older than this one"`
	executionFilters
	OutputLimit int `query:"output_size_limit" default:"2147483647" max:"2147483647" doc:"maximum bytes of output"`
	listParams
}

type allExecutionsParams struct {
	Job  string `query:"job" doc:"only for this job"`
	Jobs string `query:"jobs" doc:"with limit: only for the jobs whose name matches this pattern, such as etl-*, or once did; deleted ones too"`
	executionListParams
}

func listAllExecutions(c *call, q allExecutionsParams) error {
	return listExecutions(c, q.Job, q.Jobs, q.executionListParams)
}

func listJobExecutions(c *call, q executionListParams) error {
	return listExecutions(c, c.r.PathValue("job"), "", q)
}

// listExecutions lists the executions of a job, of the jobs that match a pattern, or of all if both are "".
//
// Dkron's clients would mistake executions that never ran for failures. So by default those are only in the list of all
// jobs, in lists filtered by state, and in lists for Orrery's own clients.
func listExecutions(c *call, job, jobs string, q executionListParams) error {
	from, to, err := q.during(c, q.During)
	if err != nil {
		return err
	}
	neverRan := c.r.PathValue("job") == "" || q.State != "" || c.acceptsProblems()
	filter := runs.Filter{
		Job:     job,
		From:    from,
		To:      to,
		Skipped: valueOr(q.Skipped, neverRan),
		Waiting: valueOr(q.Waiting, neverRan),
	}
	if q.Limit != nil {
		return searchExecutions(c, filter, jobs, q)
	}
	i := slices.Index([]bool{
		q.Search != "", q.Date != "", q.Key != "", q.By != "", len(q.Params) > 0, q.Items, q.Item != "", jobs != "",
		q.State == api.StateUnrepaired,
	}, true)
	if i >= 0 {
		return check.Invalidf("%s: expected limit too, such as limit=20",
			[]string{"search", "date", "key", "by", "param", "items", "item", "jobs", "state unrepaired"}[i])
	}
	client := c.client()
	page := runs.Page{Filter: filter, Range: q.page(), State: q.State, Sort: q.Sort, Ascending: !q.descending("DESC")}
	all, total, err := runs.List(client, page)
	if err != nil {
		return err
	}
	missing, err := runs.MissingFrom(client, page, valueOr(q.Archive, true))
	c.setMissing(missing)
	c.api.outputs.FillList(c.client(), all, q.OutputLimit)
	return c.replyList(all, total, err)
}

// setMissing says what a list may lack.
func (c *call) setMissing(m gateway.Missing) {
	if m.CompleteSince.Equal(gateway.Never) {
		m.CompleteSince = time.Now()
	}
	if !m.CompleteSince.IsZero() {
		c.w.Header().Set(headerCompleteSince, m.CompleteSince.UTC().Format(time.RFC3339Nano))
	}
	if len(m.Gaps) > 0 {
		c.w.Header().Set(headerGaps, api.FormatGaps(m.Gaps))
	}
}

// searchExecutions lists the latest matching executions. headerMore has the start of the next page.
func searchExecutions(c *call, filter runs.Filter, jobs string, q executionListParams) error {
	if i := slices.Index([]bool{q.Start != nil, q.End != nil, q.Sort != "", q.Order != ""}, true); i >= 0 {
		return check.Invalidf("%s and limit: expected only one of them; with limit the newest come first",
			[]string{"_start", "_end", "_sort", "_order"}[i])
	}
	query := q.search(filter, q.State)
	query.Jobs = jobs
	query.Limit = *q.Limit
	query.Before = uint64(q.Before)
	list, err := runs.Search(c.client(), query)
	if list.More != 0 {
		c.w.Header().Set(headerMore, strconv.FormatUint(list.More, 10))
	}
	if jobs != "" {
		c.w.Header().Set(headerJobs, jobs)
	}
	c.setMissing(gateway.Missing{CompleteSince: list.CompleteSince, Gaps: list.Gaps})
	c.api.outputs.FillList(c.client(), list.Executions, q.OutputLimit)
	return c.reply(list.Executions, err)
}

func listBusy(c *call) error {
	running, err := runs.Running(c.client())
	return c.replyList(running, len(running), err)
}

type statsParams struct {
	Days int `query:"days" default:"30" max:"365" doc:"number of days; default 30"`
}

func showStats(c *call, q statsParams) error { return c.reply(runs.Stats(c.client(), max(q.Days, 1))) }

type chainRunsParams struct {
	Limit int `query:"limit" default:"20" max:"50" doc:"number of runs; default 20, at most 50"`
}

func showGrid(c *call, q chainRunsParams) error {
	return c.reply(runs.Grid(c.client(), c.r.PathValue("job"), q.Limit))
}

type executionParams struct {
	OutputLimit int `query:"output_size_limit" default:"256000" max:"256000" doc:"maximum bytes of output"`
}

// getExecution returns an execution with as much output as Dkron keeps, read from the member that ran it.
func getExecution(c *call, q executionParams) error {
	record, part, err := runs.Find(c.client(), c.r.PathValue("job"), c.r.PathValue("id"))
	if err != nil {
		return err
	}
	parts, err := runs.Describe(c.client(), record, c.r.PathValue("id"))
	if err != nil {
		return err
	}
	x := &parts[0]
	c.api.outputs.Fill(c.client(), output.Part{Execution: record, Slot: part}, x, q.OutputLimit)
	return c.json(http.StatusOK, x)
}

// getParts returns all parts of an execution, or a single one, without naming the job in the path. Outputs are
// as in lists.
func getParts(c *call, q executionParams) error {
	parts, err := runs.Parts(c.client(), c.r.PathValue("id"))
	c.api.outputs.FillList(c.client(), parts, q.OutputLimit)
	return c.reply(parts, err)
}

type itemListParams struct {
	States      commaList `query:"state" doc:"only those in one of these comma-separated states, or values of item_state; waiting means queued"`
	All         bool      `query:"all" doc:"also the items that already succeeded, or were marked as done or skipped, in earlier executions"`
	Search      string    `query:"search" doc:"only those with this text in their name; ignores case"`
	Limit       int       `query:"limit" default:"10000" max:"10000" doc:"return only the first; the header X-Total-Count has the number of all that match"`
	OutputLimit int       `query:"output_size_limit" default:"1024" max:"256000" doc:"maximum bytes of each output; default 1024"`
}

func listItems(c *call, q itemListParams) error {
	query := runs.ItemQuery{States: q.States, Text: q.Search, All: q.All}
	all, err := runs.Items(c.client(), c.r.PathValue("id"), query)
	page := all[:min(len(all), q.Limit)]
	c.api.outputs.FillList(c.client(), page, q.OutputLimit)
	return c.replyList(page, len(all), err)
}
