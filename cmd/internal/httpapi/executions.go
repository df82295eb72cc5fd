package httpapi

import (
	"context"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/explain"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func (a *API) readExecution(ctx context.Context, id uint64) (*orrerypb.ExecutionRecord, error) {
	response, err := a.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: id}}})
	if err != nil {
		return nil, err
	}
	return response.GetExecutions()[0], nil
}

// execution reads an execution.
func (c *call) execution(id orrery.ExecutionID) (*orrerypb.ExecutionRecord, error) {
	record, err := c.api.readExecution(c.r.Context(), uint64(id))
	c.setIndex(freshnessOf(c.r.Context()).minIndex.Load())
	return record, err
}

// executionOfPath returns the execution named in the path and the number of its part.
func (c *call) executionOfPath() (*orrerypb.ExecutionRecord, int, error) {
	unknown := orrery.Errorf(orrery.NotFound, "job %q has no execution %s", c.r.PathValue("job"), c.r.PathValue("id"))
	id, slot, err := api.ParseExecutionID(c.r.PathValue("id"))
	if err != nil {
		return nil, 0, unknown // such as an id of Dkron
	}
	record, err := c.execution(id)
	if err != nil {
		return nil, 0, err
	}
	if record.GetJobName() != c.r.PathValue("job") || slot > 0 && slot >= len(record.GetSlots()) {
		return nil, 0, unknown
	}
	return record, slot, nil
}

// executionStates maps the names of states to outcomes; open executions have none.
var executionStates = map[string]orrery.Outcome{
	"queued": 0, "running": 0, "backoff": 0, "cancelling": 0, "succeeded": orrery.OutcomeSucceeded, "failed": orrery.OutcomeFailed,
	"lost": orrery.OutcomeLost, "cancelled": orrery.OutcomeCancelled, "skipped": orrery.OutcomeSkipped,
}

type executionListParams struct {
	Sort    string `query:"_sort" values:"id,started_at,finished_at,due,attempt"`
	State   string `query:"state" values:"queued,running,backoff,cancelling,succeeded,failed,lost,cancelled,skipped"`
	Skipped *bool  `query:"skipped" doc:"include skipped executions; the default for the list of all jobs, with state, and for clients that accept application/problem+json"`
	Waiting *bool  `query:"waiting" doc:"include executions that have not started or were cancelled before they did; same default"`
	createdParams
	Limit       *int      `query:"limit" default:"10000" max:"10000" doc:"return only this many of the latest executions; allows several comma-separated states, and before, member, reason and cause. The header X-Orrery-More has the value of before for the next page"`
	Before      int       `query:"before" doc:"only executions older than this one"`
	Member      string    `query:"member" doc:"only executions with an attempt on this member"`
	Reasons     commaList `query:"reason" doc:"only executions that ended for one of these comma-separated reasons"`
	Causes      commaList `query:"cause" doc:"only executions with one of these comma-separated causes: $causes"`
	OutputLimit int       `query:"output_size_limit" default:"2147483647" max:"2147483647" doc:"maximum bytes of output"`
	listParams
}

type allExecutionsParams struct {
	Job string `query:"job" doc:"only for this job"`
	executionListParams
}

func (a *API) listAllExecutions(c *call, q allExecutionsParams) error {
	return a.listExecutions(c, q.Job, q.executionListParams)
}

func (a *API) listJobExecutions(c *call, q executionListParams) error {
	return a.listExecutions(c, c.r.PathValue("job"), q)
}

// listExecutions lists the executions of a job, or of all jobs if job is "". Paging and the total count executions,
// but one that runs on several members has several elements in the list.
func (a *API) listExecutions(c *call, job string, q executionListParams) error {
	req := &orrerypb.ListExecutionsRequest{Job: job}
	req.FromNs, req.ToNs = q.nanos()
	if q.Limit != nil {
		return a.recentExecutions(c, req, q)
	}
	p, state, shown := q.page(), q.State, c.visibility(q)
	req.Sort, req.Ascending, req.Real = q.Sort, !q.descending("DESC"), !shown.skipped
	if state != "" {
		outcome, known := executionStates[state]
		if !known {
			return orrery.Invalidf("state %q: expected queued, running, backoff, cancelling, succeeded, failed, lost, cancelled or skipped", state)
		}
		req.Outcome, req.Open = uint32(outcome), outcome == orrery.OutcomeNone
	}
	storePages := !req.Open && shown.waiting
	part := pageRange{end: math.MaxInt}
	if storePages { // the store can filter and page the list
		part = p
	}
	records, total, err := c.executions(req, part)
	if err != nil {
		return err
	}
	var all []api.Execution
	for _, r := range records {
		of := api.FromExecution(r)
		if req.Open && state != "" && !slices.ContainsFunc(of, func(x api.Execution) bool { return x.State == state }) {
			continue
		}
		all = append(all, slices.DeleteFunc(of, shown.hides)...)
	}
	switch {
	case !storePages:
		total = len(all)
		if all, err = slicePage(all, p); err != nil {
			return err
		}
	case p == (pageRange{end: math.MaxInt}):
		total = len(all)
	}
	a.explainWaits(c.r.Context(), records, all)
	a.fillOutputs(all, q.OutputLimit)
	return c.list(total, emptyNotNull(all))
}

// visibility says which executions that never ran a list includes.
type visibility struct {
	skipped bool
	waiting bool // not started, or cancelled before they were
}

// visibility applies the default: all executions are included in the list of all jobs, in lists filtered by state, and for
// Orrery's own clients. Dkron's clients would mistake executions that never ran for failures.
func (c *call) visibility(q executionListParams) visibility {
	all := c.r.PathValue("job") == "" || q.State != "" || c.acceptsProblems()
	return visibility{skipped: valueOr(q.Skipped, all), waiting: valueOr(q.Waiting, all)}
}

func (s visibility) hides(x api.Execution) bool {
	if x.State == "skipped" {
		return !s.skipped
	}
	return len(x.Attempts) == 0 && !s.waiting
}

func emptyNotNull[T any](all []T) []T {
	if all == nil {
		return []T{}
	}
	return all
}

// executions reads a range of a list.
func (c *call) executions(req *orrerypb.ListExecutionsRequest, p pageRange) ([]*orrerypb.ExecutionRecord, int, error) {
	return collect(p, req.Sort == "" || req.Sort == "id", (*orrerypb.ExecutionRecord).GetId,
		func(start, limit uint64) ([]*orrerypb.ExecutionRecord, uint64, error) {
			page := proto.CloneOf(req) // the Gateway retains requests
			page.Start, page.Limit = start, limit
			response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: page}})
			c.setIndex(response.GetIndex())
			return response.GetExecutions(), response.GetTotal(), err
		})
}

// busy lists the running executions, by start.
func (a *API) busy(c *call) error {
	records, _, err := c.executions(&orrerypb.ListExecutionsRequest{Open: true}, pageRange{end: math.MaxInt})
	if err != nil {
		return err
	}
	running := []api.Execution{}
	for _, r := range records {
		for _, x := range api.FromExecution(r) {
			if !x.StartedAt.IsZero() && (x.State == "running" || x.State == "cancelling") {
				running = append(running, x)
			}
		}
	}
	slices.SortStableFunc(running, func(x, y api.Execution) int { return x.StartedAt.Compare(y.StartedAt) })
	return c.list(len(running), running)
}

type executionParams struct {
	OutputLimit int `query:"output_size_limit" default:"256000" max:"256000" doc:"maximum bytes of output"`
}

// getExecution returns an execution with as much output as Dkron keeps, read from the member that ran it.
func (a *API) getExecution(c *call, q executionParams) error {
	record, slot, err := c.executionOfPath()
	if err != nil {
		return err
	}
	limit := q.OutputLimit
	parts := api.FromExecution(record)
	a.explainWaits(c.r.Context(), []*orrerypb.ExecutionRecord{record}, parts)
	if err := c.addDetails(record, parts); err != nil {
		return err
	}
	x := parts[slot]
	if x.OutputTruncated {
		if text, ok := a.outputOf(c, &x, limit); ok {
			fillOutput(&x, text, limit)
		}
	}
	truncateOutput(&x, limit)
	return c.json(http.StatusOK, x)
}

// getParts returns all parts of an execution, or a single one, without naming the job in the path. Outputs
// are as in lists.
func (a *API) getParts(c *call, q executionParams) error {
	id, slot, err := api.ParseExecutionID(c.r.PathValue("id"))
	if err != nil {
		return err
	}
	record, err := c.execution(id)
	if err != nil {
		return err
	}
	parts := api.FromExecution(record)
	if strings.Contains(c.r.PathValue("id"), ".") {
		if slot >= len(parts) {
			return orrery.Errorf(orrery.NotFound, "execution %d has no part %d: it has %d, counted from 0", id, slot, len(parts))
		}
		parts = parts[slot : slot+1]
	}
	a.explainWaits(c.r.Context(), []*orrerypb.ExecutionRecord{record}, parts)
	a.fillOutputs(parts, q.OutputLimit)
	if err := c.addDetails(record, parts); err != nil {
		return err
	}
	return c.json(http.StatusOK, parts)
}

// addDetails adds to the parts of an execution what lists omit.
func (c *call) addDetails(record *orrerypb.ExecutionRecord, parts []api.Execution) error {
	response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: record.GetId()}}})
	if err != nil {
		return err
	}
	children, values := c.childrenOf(record), api.FromValues(response.GetValues())
	for i := range parts {
		parts[i].Children, parts[i].Values = children, values
	}
	return nil
}

const (
	maxDependentsSearched = 20  // maximum number of dependent jobs to search for child executions
	maxChildrenSearched   = 100 // maximum number of executions to search in each; covers a minute of a job that runs every second
)

// childrenOf returns the executions triggered by x that are still in the history.
func (c *call) childrenOf(x *orrerypb.ExecutionRecord) (children []api.Child) {
	if orrery.State(x.GetState()) != orrery.StateClosed {
		return nil
	}
	view, _, err := jobOf(c.ask(getRequest(x.GetJobName())))
	if err != nil {
		return nil // it was deleted
	}
	since := x.GetClosedNs() - int64(time.Minute) // the timestamps may be from different leaders
	dependents := view.GetDependents()
	for _, job := range dependents[:min(maxDependentsSearched, len(dependents))] {
		response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{
			Job: job, FromNs: since, Ascending: true, Limit: maxChildrenSearched,
		}}})
		if err != nil {
			continue // children are optional
		}
		for _, child := range response.GetExecutions() {
			if slices.ContainsFunc(child.GetParents(), func(p *orrerypb.Parent) bool { return p.GetExecution() == x.GetId() }) {
				children = append(children, api.Child{JobName: job, Execution: strconv.FormatUint(child.GetId(), 10)})
			}
		}
	}
	return children
}

// maxOutput is the maximum output per execution in Dkron, in bytes.
const maxOutput = 256_000

// truncateOutput truncates an output to its last limit bytes, but keeps the reason that a failed one starts with.
func truncateOutput(x *api.Execution, limit int) {
	if len(x.Output) <= limit {
		return
	}
	why := x.Output[:len(x.Output)-len(spool.Written([]byte(x.Output)))]
	if x.Success || len(why) > limit {
		why = ""
	}
	x.Output, x.OutputTruncated = why+x.Output[len(x.Output)-limit+len(why):], true
}

// maxFilled limits the number of output files read for a list. Other executions, including all that ran on
// other members, only have the end of the output stored in the state.
const maxFilled = 100

// fillOutputs replaces the ends of outputs with longer ones from the local spool.
func (a *API) fillOutputs(all []api.Execution, limit int) {
	self, filled := a.self, 0
	for i := range all {
		x := &all[i]
		if x.OutputTruncated && x.NodeName == self && filled < maxFilled {
			filled++
			n := min(limit, maxOutput)
			if text, err := a.backend.Spool().Tail(attemptOf(x), spool.Any, n); err == nil {
				fillOutput(x, string(text), n)
			}
		}
		truncateOutput(x, limit)
	}
}

// fillOutput replaces the stored end of an output with text, up to n bytes from the member's disk. If text lacks
// the stored end, the disk was full.
func fillOutput(x *api.Execution, text string, n int) {
	end := x.Output
	if !x.Success {
		end = string(spool.Written([]byte(end)))
	}
	x.OutputTruncated = len(text) == n || !strings.HasSuffix(text, end[max(0, len(end)-n):])
	if len(text) >= min(n, len(x.Output)) {
		x.Output = text
	}
}

// attemptOf returns the latest attempt of an execution.
func attemptOf(x *api.Execution) orrery.AttemptID {
	_, slot, _ := api.ParseExecutionID(x.ID) // we formatted the id
	return orrery.AttemptID{Execution: orrery.ExecutionID(x.Group), Slot: slot, N: x.Attempt}
}

// clearHistory deletes the closed executions of a job and resets its counters.
func (a *API) clearHistory(c *call) error {
	name := c.r.PathValue("job")
	clear := &orrerypb.Request_ClearHistory{ClearHistory: &orrerypb.ClearHistoryRequest{Name: name}}
	done, err := c.submit("", &orrerypb.Request{Body: clear})
	if err != nil {
		return err
	}
	return c.showWritten(http.StatusOK, done, &orrerypb.Job{Name: name})
}

// cancelledEarlier returns a placeholder for an execution that an earlier try cancelled and that has since left the
// history. It returns err if the execution exists but belongs to another job.
func (c *call) cancelledEarlier(err error) (*orrerypb.ExecutionRecord, error) {
	id, _, invalid := api.ParseExecutionID(c.r.PathValue("id"))
	if invalid != nil {
		return nil, err
	}
	if _, gone := c.execution(id); orrery.CodeOf(gone) != orrery.NotFound {
		return nil, err
	}
	return &orrerypb.ExecutionRecord{
		Id: uint64(id), JobName: c.r.PathValue("job"), State: uint32(orrery.StateClosed), Outcome: uint32(orrery.OutcomeCancelled),
	}, nil
}

func (a *API) cancelExecution(c *call) error {
	record, slot, err := c.executionOfPath()
	if c.mayBeRetry(err) {
		record, err = c.cancelledEarlier(err)
	}
	if err != nil {
		return err
	}
	cancel := &orrerypb.Request_Cancel{Cancel: &orrerypb.CancelRequest{Execution: record.GetId()}}
	if _, err := c.write("", &orrerypb.Request{Body: cancel}); err != nil {
		return err
	}
	if again, err := a.readExecution(c.r.Context(), record.GetId()); err == nil {
		record = again
	}
	all := api.FromExecution(record)
	return c.json(http.StatusOK, all[min(slot, len(all)-1)])
}

// A list of executions with a limit is scanned from the newest back and only as far as needed, so that a search
// for last night's failures does not read a year of history.

const (
	scanPerRequest  = 5_000     // records per request to the state, a few milliseconds of work
	scanPerResponse = 1_000_000 // records per response; the client continues from there
	minOpenPage     = 500       // minimum number of open executions to request when filtering by state
)

// recentExecutions lists the latest matching executions. headerMore has the start of the next page.
func (a *API) recentExecutions(c *call, req *orrerypb.ListExecutionsRequest, q executionListParams) error {
	states, err := q.addRecentFilters(req)
	if err != nil {
		return err
	}
	limit := *q.Limit
	req.Real = len(states) == 0 && !c.visibility(q).skipped
	var records []*orrerypb.ExecutionRecord
	var all []api.Execution
	for scanned := 0; len(records) < limit; scanned += scanPerRequest {
		req.Limit = uint64(min(limit-len(records), pageSize))
		if slices.Contains(req.Outcomes, uint32(orrery.OutcomeNone)) {
			req.Limit = max(req.Limit, minOpenPage)
		}
		response, err := c.recentPage(req)
		if err != nil {
			return err
		}
		c.setIndex(response.GetIndex())
		found := response.GetExecutions()
		for i, r := range found {
			parts := slices.DeleteFunc(api.FromExecution(r), func(x api.Execution) bool { return len(states) > 0 && !slices.Contains(states, x.State) })
			if len(parts) > 0 {
				records, all = append(records, r), append(all, parts...)
			}
			if len(records) == limit && i+1 < len(found) {
				response.More = r.GetId()
				break
			}
		}
		if req.Before = response.GetMore(); req.Before == 0 || scanned+scanPerRequest >= scanPerResponse {
			break
		}
	}
	if req.Before != 0 {
		c.w.Header().Set(headerMore, strconv.FormatUint(req.Before, 10))
	}
	a.explainWaits(c.r.Context(), records, all)
	a.fillOutputs(all, q.OutputLimit)
	return c.json(http.StatusOK, emptyNotNull(all))
}

// recentPage requests a page, and a shorter one if it is too long for a message.
func (c *call) recentPage(req *orrerypb.ListExecutionsRequest) (*orrerypb.Response, error) {
	for ; ; req.Limit /= 2 {
		response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: req}})
		if err == nil {
			return response, checkFiltersApplied(req, response)
		}
		if !exceedsMessageSize(err) || req.Limit <= 1 {
			return nil, err
		}
	}
}

// checkFiltersApplied checks that the server applied the filters. An older release ignores them, and is recognized by returning a
// total. Without filters, its response is still correct.
func checkFiltersApplied(req *orrerypb.ListExecutionsRequest, response *orrerypb.Response) error {
	found := response.GetExecutions()
	switch {
	case response.GetTotal() == 0:
		return nil
	case req.Before != 0, len(req.Outcomes) > 0, len(req.Causes) > 0, req.Member != "", len(req.Reasons) > 0:
		return orrery.Errorf(orrery.Unavailable, "this server runs an older release that does not support these filters: ask an upgraded server")
	case response.GetTotal() > uint64(len(found)) && len(found) > 0:
		response.More = found[len(found)-1].GetId()
	}
	return nil
}

// addRecentFilters adds the filters of a list with a limit to req. It returns the requested states; none: all.
func (q executionListParams) addRecentFilters(req *orrerypb.ListExecutionsRequest) (states commaList, err error) {
	given := []bool{q.Start != nil, q.End != nil, q.Sort != "", q.Order != ""}
	if i := slices.Index(given, true); i >= 0 {
		return nil, orrery.Invalidf("%s and limit: expected only one of them; with limit the newest come first", []string{"_start", "_end", "_sort", "_order"}[i])
	}
	req.Looks, req.Member, req.Before, req.Open = scanPerRequest, q.Member, uint64(q.Before), q.State != ""
	_ = states.UnmarshalText([]byte(q.State)) // never fails
	for _, state := range states {
		outcome, known := executionStates[state]
		if !known {
			return nil, orrery.Invalidf("state %q: expected any of queued, running, backoff, cancelling, succeeded, failed, lost, cancelled and skipped", state)
		}
		req.Open = req.Open && outcome == orrery.OutcomeNone
		req.Outcomes = append(req.Outcomes, uint32(outcome))
	}
	for _, cause := range q.Causes {
		i := slices.Index(causes, cause)
		if i < 0 {
			return nil, orrery.Invalidf("cause %q: expected any of %s", cause, strings.Join(causes, ", "))
		}
		req.Causes = append(req.Causes, uint32(i)+1)
	}
	for _, reason := range q.Reasons {
		if !slices.Contains(orrery.Reasons, orrery.Reason(reason)) {
			return nil, orrery.Invalidf("reason %q: expected any of %s", reason, reasons)
		}
		req.Reasons = append(req.Reasons, reason)
	}
	return states, nil
}

// reasons lists all reasons for an outcome, for error messages.
var reasons = func() string {
	var names []string
	for _, reason := range orrery.Reasons {
		names = append(names, string(reason))
	}
	return strings.Join(names, ", ")
}()

// causes lists the causes of executions, in the order of CauseKind.
var causes = func() (names []string) {
	for kind := orrery.CauseScheduled; kind <= orrery.CausePing; kind++ {
		names = append(names, kind.String())
	}
	return names
}()

// why explains an execution.
func (a *API) why(c *call) error {
	id, _, err := api.ParseExecutionID(c.r.PathValue("id"))
	if err != nil {
		return err
	}
	record, err := c.execution(id)
	if err != nil {
		return err
	}
	return c.explain(func(cluster explain.Cluster) (api.Why, error) { return cluster.Execution(record) })
}

type whyParams struct {
	Due string `query:"due" doc:"such as 2027-01-31T02:30:00Z or, in the job's time zone, 2027-01-31 02:30 or 02:30 (its latest occurrence). Default: the latest due time"`
}

// whyDue explains a due time, even if it has no execution.
func (a *API) whyDue(c *call, q whyParams) error {
	if _, err := orrery.ParseDate(q.Due); err == nil { // it would be read as midnight
		return orrery.Invalidf("due %q: expected a time such as 02:30 after the date", q.Due)
	}
	return c.explain(func(cluster explain.Cluster) (api.Why, error) {
		return cluster.Due(c.r.PathValue("job"), q.Due)
	})
}

// explain responds with the answer to a question about the cluster.
func (c *call) explain(question func(explain.Cluster) (api.Why, error)) error {
	k, err := c.api.catalog(c.r.Context())
	if err != nil {
		return err
	}
	why, err := question(explain.Cluster{
		State: stateReader{c}, Ask: c.ask, Now: time.Now(), Config: k.cfg, Pauses: k.pauses, Paused: k.status.GetPaused(), Members: candidatesOf(c.membersWithResources()),
		Scope: k.scope,
	})
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, why)
}

// stateReader implements [explain.State].
type stateReader struct{ c *call }

func (s stateReader) Job(name string) (*orrerypb.JobView, error) {
	view, _, err := s.c.jobWithFormer(name)
	return view, err
}

func (s stateReader) Executions(req *orrerypb.ListExecutionsRequest, limit int) ([]*orrerypb.ExecutionRecord, error) {
	records, _, err := s.c.executions(req, pageRange{end: limit})
	return records, err
}

func (s stateReader) Audit(req *orrerypb.ListAuditRequest) ([]*orrerypb.AuditRecord, error) {
	response, err := s.c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListAudit{ListAudit: req}})
	return response.GetAudit(), err
}
