package httpapi

import (
	"cmp"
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
	c.index(horizonOf(c.r.Context()).index.Load())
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

// executionStates maps the words for states to outcomes; open executions have none.
var executionStates = map[string]orrery.Outcome{
	"queued": 0, "running": 0, "backoff": 0, "cancelling": 0, "succeeded": orrery.OutcomeSucceeded, "failed": orrery.OutcomeFailed,
	"lost": orrery.OutcomeLost, "cancelled": orrery.OutcomeCancelled, "skipped": orrery.OutcomeSkipped,
}

// listExecutions lists the executions of the job in the path, or of all jobs. Paging and the total count
// executions, but one that runs on several members has several elements in the list.
func (a *API) listExecutions(c *call) error {
	if c.r.URL.Query().Has("limit") {
		return a.recentExecutions(c)
	}
	p, err := c.page()
	if err != nil {
		return err
	}
	req, err := c.listExecutionsRequest()
	if err != nil {
		return err
	}
	limit, err := c.number("output_size_limit", math.MaxInt, math.MaxInt32)
	if err != nil {
		return err
	}
	shown := c.shown()
	req.Real = !shown.skipped
	state, ofRecords := c.text("state"), !req.Open && shown.waiting
	part := pageOf{end: math.MaxInt}
	if ofRecords { // the state filters and pages the list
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
	case !ofRecords:
		total = len(all)
		if all, err = cut(all, p); err != nil {
			return err
		}
	case p == (pageOf{end: math.MaxInt}):
		total = len(all)
	}
	a.explainWaits(c.r.Context(), records, all)
	a.fillOutputs(all, limit)
	return c.list(total, emptyNotNull(all))
}

// shown says which executions a list includes besides those that ran.
type shown struct {
	skipped bool
	waiting bool // not started, or cancelled before they were
}

// shown includes all executions in the list of all jobs, in lists filtered by state and for our own
// clients. Dkron's clients would take executions that never ran for failures.
func (c *call) shown() shown {
	all := c.r.PathValue("job") == "" || c.text("state") != "" || c.readsProblems()
	asked := func(name string) bool {
		if c.r.URL.Query().Has(name) {
			return c.has(name)
		}
		return all
	}
	return shown{skipped: asked("skipped"), waiting: asked("waiting")}
}

func (s shown) hides(x api.Execution) bool {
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

// executionsAsked reads the parameters for the job and the period, common to all lists.
func (c *call) executionsAsked() (req *orrerypb.ListExecutionsRequest, err error) {
	req = &orrerypb.ListExecutionsRequest{Job: cmp.Or(c.r.PathValue("job"), c.text("job"))}
	req.FromNs, req.ToNs, err = c.period()
	return req, err
}

func (c *call) listExecutionsRequest() (*orrerypb.ListExecutionsRequest, error) {
	descending, err := c.order("DESC")
	if err != nil {
		return nil, err
	}
	req, err := c.executionsAsked()
	if err != nil {
		return nil, err
	}
	req.Sort, req.Ascending = c.text("_sort"), !descending
	if state := c.text("state"); state != "" {
		outcome, known := executionStates[state]
		if !known {
			return nil, orrery.Invalidf("state %q: expected queued, running, backoff, cancelling, succeeded, failed, lost, cancelled or skipped", state)
		}
		req.Outcome, req.Open = uint32(outcome), outcome == orrery.OutcomeNone
	}
	return req, nil
}

// executions reads a part of a list.
func (c *call) executions(req *orrerypb.ListExecutionsRequest, p pageOf) ([]*orrerypb.ExecutionRecord, int, error) {
	return collect(p, req.Sort == "" || req.Sort == "id", (*orrerypb.ExecutionRecord).GetId,
		func(start, limit uint64) ([]*orrerypb.ExecutionRecord, uint64, error) {
			page := proto.CloneOf(req) // the Gateway keeps those that it gets
			page.Start, page.Limit = start, limit
			response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: page}})
			c.index(response.GetIndex())
			return response.GetExecutions(), response.GetTotal(), err
		})
}

// busy lists the running executions, by start.
func (a *API) busy(c *call) error {
	records, _, err := c.executions(&orrerypb.ListExecutionsRequest{Open: true}, pageOf{end: math.MaxInt})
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

// getExecution returns an execution with as much output as Dkron keeps, read from the member that ran it.
func (a *API) getExecution(c *call) error {
	record, slot, err := c.executionOfPath()
	if err != nil {
		return err
	}
	limit, err := c.number("output_size_limit", maxOutput, maxOutput)
	if err != nil {
		return err
	}
	parts := api.FromExecution(record)
	a.explainWaits(c.r.Context(), []*orrerypb.ExecutionRecord{record}, parts)
	x := parts[slot]
	x.Children = c.childrenOf(record)
	if x.OutputTruncated {
		if text, ok := a.outputOf(c, &x, limit); ok {
			fillOutput(&x, text, limit)
		}
	}
	cutOutput(&x, limit)
	return c.json(http.StatusOK, x)
}

// getParts returns all parts of an execution, or a single one, without naming the job in the path. Outputs
// are as in lists.
func (a *API) getParts(c *call) error {
	id, slot, err := api.ParseExecutionID(c.r.PathValue("id"))
	if err != nil {
		return err
	}
	limit, err := c.number("output_size_limit", maxOutput, maxOutput)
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
	a.fillOutputs(parts, limit)
	children := c.childrenOf(record)
	for i := range parts {
		parts[i].Children = children
	}
	return c.json(http.StatusOK, parts)
}

const (
	mostParented = 20  // maximum number of dependent jobs to search for child executions
	firstAfter   = 100 // maximum number of executions to search in each: a minute of a job that runs every second, and some more
)

// childrenOf returns the executions triggered by x, as far as they are in the history.
func (c *call) childrenOf(x *orrerypb.ExecutionRecord) (children []api.Child) {
	if orrery.State(x.GetState()) != orrery.StateClosed {
		return nil
	}
	view, _, err := jobOf(c.ask(&orrerypb.Request{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: x.GetJobName()}}}))
	if err != nil {
		return nil // it was deleted
	}
	since := x.GetClosedNs() - int64(time.Minute) // the timestamps may be from different leaders
	dependents := view.GetDependents()
	for _, job := range dependents[:min(mostParented, len(dependents))] {
		response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{
			Job: job, FromNs: since, Ascending: true, Limit: firstAfter,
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

// cutOutput shortens an output to its end, but keeps the reason at the start of a failed one.
func cutOutput(x *api.Execution, limit int) {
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
		cutOutput(x, limit)
	}
}

// fillOutput replaces the end of an output with up to n bytes of the one on the member's disk. If that lacks what
// the record has, the disk was full.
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
	_, slot, _ := api.ParseExecutionID(x.ID) // the id is our own
	return orrery.AttemptID{Execution: orrery.ExecutionID(x.Group), Slot: slot, N: x.Attempt}
}

// clearHistory deletes the closed executions of a job and resets its counters.
func (a *API) clearHistory(c *call) error {
	name := c.r.PathValue("job")
	clear := &orrerypb.Request_ClearHistory{ClearHistory: &orrerypb.ClearHistoryRequest{Name: name}}
	done, err := c.change("", &orrerypb.Request{Body: clear})
	if err != nil {
		return err
	}
	return c.showAfter(http.StatusOK, done, &orrerypb.Job{Name: name})
}

// noLongerKept returns the execution named in the path as an earlier try to cancel it left it, or err if the
// execution is of another job.
func (c *call) noLongerKept(err error) (*orrerypb.ExecutionRecord, error) {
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
	if c.mayHaveBeen(err) {
		record, err = c.noLongerKept(err)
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

// A list of executions with a limit is read from the newest back and only as far as needed, so that
// searching for last night's failures does not scan a year of history.

const (
	looksAtOnce = 5_000     // records per request to the state, a few milliseconds of work
	looksInAll  = 1_000_000 // records per response; the client continues from there
	mostRecent  = 10_000    // executions per response
	openAtOnce  = 500       // minimum number of open executions to request when filtering by state
)

// recentExecutions lists the latest matching executions. headerMore tells where the next page starts.
func (a *API) recentExecutions(c *call) error {
	limit, err := c.number("limit", mostRecent, mostRecent)
	if err != nil {
		return err
	}
	size, err := c.number("output_size_limit", math.MaxInt, math.MaxInt32)
	if err != nil {
		return err
	}
	req, states, err := c.recentRequest()
	if err != nil {
		return err
	}
	var records []*orrerypb.ExecutionRecord
	var all []api.Execution
	for looked := 0; len(records) < limit; looked += looksAtOnce {
		req.Limit = uint64(min(limit-len(records), pageSize))
		if slices.Contains(req.Outcomes, uint32(orrery.OutcomeNone)) {
			req.Limit = max(req.Limit, openAtOnce)
		}
		response, err := c.recentPage(req)
		if err != nil {
			return err
		}
		c.index(response.GetIndex())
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
		if req.Before = response.GetMore(); req.Before == 0 || looked+looksAtOnce >= looksInAll {
			break
		}
	}
	if req.Before != 0 {
		c.w.Header().Set(headerMore, strconv.FormatUint(req.Before, 10))
	}
	a.explainWaits(c.r.Context(), records, all)
	a.fillOutputs(all, size)
	return c.json(200, emptyNotNull(all))
}

// recentPage requests a page, and a shorter one if it is too long for a message.
func (c *call) recentPage(req *orrerypb.ListExecutionsRequest) (*orrerypb.Response, error) {
	for ; ; req.Limit /= 2 {
		response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: req}})
		if err == nil {
			return response, heeded(req, response)
		}
		if !tooLongForMember(err) || req.Limit <= 1 {
			return nil, err
		}
	}
}

// heeded checks that the server supports these lists. An older release ignores unknown filters and counts
// the whole list. Without filters, its answer is still correct.
func heeded(req *orrerypb.ListExecutionsRequest, response *orrerypb.Response) error {
	found := response.GetExecutions()
	switch {
	case response.GetTotal() == 0:
		return nil
	case req.Before != 0, len(req.Outcomes) > 0, len(req.Causes) > 0, req.Member != "", len(req.Reasons) > 0:
		return orrery.Errorf(orrery.Unavailable, "this server runs an older release without such lists: ask an upgraded server")
	case response.GetTotal() > uint64(len(found)) && len(found) > 0:
		response.More = found[len(found)-1].GetId()
	}
	return nil
}

// recentRequest reads the parameters. states filters by state; none: all.
func (c *call) recentRequest() (req *orrerypb.ListExecutionsRequest, states []string, err error) {
	for _, name := range []string{"_start", "_end", "_sort", "_order"} {
		if c.text(name) != "" {
			return nil, nil, orrery.Invalidf("%s and limit: expected only one of them; with limit the newest come first", name)
		}
	}
	if req, err = c.executionsAsked(); err != nil {
		return nil, nil, err
	}
	req.Looks, req.Member = looksAtOnce, c.text("member")
	before, err := c.number("before", 0, math.MaxInt)
	if err != nil {
		return nil, nil, err
	}
	req.Before = uint64(before)
	req.Open = c.text("state") != ""
	for state := range words(c.text("state")) {
		outcome, known := executionStates[state]
		if !known {
			return nil, nil, orrery.Invalidf("state %q: expected any of queued, running, backoff, cancelling, succeeded, failed, lost, cancelled and skipped", state)
		}
		req.Open = req.Open && outcome == orrery.OutcomeNone
		req.Outcomes, states = append(req.Outcomes, uint32(outcome)), append(states, state)
	}
	for cause := range words(c.text("cause")) {
		i := slices.Index(causes, cause)
		if i < 0 {
			return nil, nil, orrery.Invalidf("cause %q: expected any of %s", cause, strings.Join(causes, ", "))
		}
		req.Causes = append(req.Causes, uint32(i)+1)
	}
	for reason := range words(c.text("reason")) {
		if !slices.Contains(orrery.Reasons, orrery.Reason(reason)) {
			return nil, nil, orrery.Invalidf("reason %q: expected any of %s", reason, reasons)
		}
		req.Reasons = append(req.Reasons, reason)
	}
	req.Real = len(states) == 0 && !c.shown().skipped
	return req, states, nil
}

// words splits a comma-separated list.
func words(text string) func(yield func(string) bool) {
	return strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ' ' })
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
	for kind := orrery.CauseScheduled; kind <= orrery.CauseBoot; kind++ {
		names = append(names, kind.String())
	}
	return names
}()
