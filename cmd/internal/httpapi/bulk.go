package httpapi

import (
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// maxBulk limits the jobs per call to a few seconds of writes on a busy cluster.
const maxBulk = 10_000

// bulkActions are the actions available for many jobs.
var bulkActions = map[string]func(job string) *orrerypb.Request{
	"run":     runRequest,
	"enable":  func(job string) *orrerypb.Request { return toggleRequest(job, true) },
	"disable": func(job string) *orrerypb.Request { return toggleRequest(job, false) },
	"delete":  func(job string) *orrerypb.Request { return deleteRequest(job, 0) },
}

func toggleRequest(job string, enabled bool) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Toggle{Toggle: &orrerypb.ToggleRequest{Name: job, Enabled: enabled}}}
}

// bulk applies an action to many jobs. Each change is independent of the others.
func (a *API) bulk(c *call) error {
	var request api.Bulk
	if err := c.decodeBody(&request); err != nil {
		return err
	}
	newRequest, known := bulkActions[request.Action]
	switch {
	case !known:
		return orrery.Invalidf("action %q: expected run, enable, disable or delete", request.Action)
	case request.Action != "run" && c.require(writeScope) != nil:
		return orrery.Errorf(orrery.Forbidden, "action %s needs the role write; %s", request.Action, c.who.describe())
	}
	c.extendDeadline(bulkTimeout)
	names, err := c.selectJobs(request)
	if err != nil {
		return err
	}
	done := api.BulkDone{Results: make([]api.BulkResult, len(names))}
	index := make(map[string]int, len(names))
	for i, name := range names {
		index[name] = i
	}
	for _, level := range a.bulkOrder(c, request.Action, names) {
		inParallel(level, func(_ int, d jobChange) error {
			answer, err := c.write("/"+d.name, newRequest(d.name))
			r := resultOf(d.name, answer, err)
			r.Unchanged = r.Done && !answer.GetChanged() && (request.Action == "enable" || request.Action == "disable")
			done.Results[index[d.name]] = r
			return nil
		})
	}
	for _, r := range done.Results {
		if r.Done {
			done.Done++
		} else {
			done.Failed++
		}
	}
	return c.json(http.StatusOK, done)
}

func resultOf(job string, answer *orrerypb.Answer, err error) api.BulkResult {
	if err != nil {
		return api.BulkResult{Job: job, Error: err.Error(), Code: orrery.CodeOf(err)}
	}
	r := api.BulkResult{Job: job, Done: true}
	if id := answer.GetExecution(); id > 0 {
		r.Execution = strconv.FormatUint(id, 10)
	}
	return r
}

// selectJobs returns the names of the selected jobs.
func (c *call) selectJobs(request api.Bulk) ([]string, error) {
	switch {
	case request.Filter != nil && request.Jobs != nil:
		return nil, orrery.Invalidf("jobs and filter: expected only one of them")
	case request.Filter != nil && request.Expected == nil:
		return nil, orrery.Invalidf("expected: missing: a filter needs the number of jobs that it should match")
	case request.Filter != nil:
		return c.stableSelection(*request.Filter, func() ([]string, error) { return c.matchFilter(*request.Filter, *request.Expected) })
	case len(request.Jobs) == 0:
		return nil, orrery.Invalidf("jobs: missing: expected the names of jobs, or filter and expected")
	case len(request.Jobs) > maxBulk:
		return nil, tooManySelected(len(request.Jobs))
	}
	seen := make(map[string]bool, len(request.Jobs))
	for _, name := range request.Jobs {
		if name == "" || seen[name] {
			return nil, orrery.Invalidf("jobs: %q: expected each job once, by its name", name)
		}
		seen[name] = true
	}
	return request.Jobs, nil
}

func tooManySelected(n int) error {
	return orrery.Invalidf("%d jobs: expected at most %d in one call", n, maxBulk)
}

// matchFilter returns the jobs that match a filter on the leader. It fails if their number differs from expected.
func (c *call) matchFilter(filter string, expected int) (names []string, err error) {
	query, err := url.ParseQuery(strings.TrimPrefix(filter, "?"))
	if err != nil {
		return nil, orrery.Invalidf("filter: %v", err)
	}
	var filters []string
	for _, p := range paramsOf(typeOf[jobFilter]()) {
		filters = append(filters, p.name)
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if base, _, _ := strings.Cut(name, "["); !slices.Contains(filters, base) {
			return nil, orrery.Invalidf("filter: unknown parameter %q: expected %s", name, strings.Join(filters, ", "))
		}
	}
	var params jobFilter
	if err := parseParams(&params, query, nil); err != nil {
		return nil, err
	}
	req, err := c.listJobsRequest(params)
	if err != nil {
		return nil, err
	}
	h := freshnessOf(c.r.Context())
	h.linearizable = true
	defer func() { h.linearizable = false }()
	views, total, err := c.findJobs(req, pageRange{end: math.MaxInt}, nil)
	switch {
	case err != nil:
		return nil, err
	case total != expected:
		return nil, orrery.Errorf(orrery.Conflict, "the filter now matches %d jobs instead of %d: nothing was done", total, expected)
	case total > maxBulk:
		return nil, tooManySelected(total)
	}
	for _, v := range views {
		names = append(names, v.GetState().GetName())
	}
	return names, nil
}

// bulkOrder groups the jobs into batches that can run in parallel. Only deletion needs an order: a job is
// deleted after those that need it.
func (a *API) bulkOrder(c *call, action string, names []string) [][]jobChange {
	all := make([]jobChange, len(names))
	for i, name := range names {
		all[i] = jobChange{name: name, action: api.ActionDelete}
	}
	if action != "delete" {
		return [][]jobChange{all}
	}
	views := make([]*orrerypb.JobView, len(names))
	inParallel(all, func(i int, d jobChange) (err error) {
		views[i], err = c.job(d.name) // a missing job is reported when it is deleted
		return err
	})
	wanted, needs := map[string]jobChange{}, map[string][]string{}
	for i, d := range all {
		d.job = wire.ToJob(views[i].GetRecord().GetJob())
		wanted[d.name], needs[d.name] = d, d.order().needs
	}
	return batches(inOrder(wanted, needs))
}

// There are two pauses. Dkron's paths pause writes to jobs while scheduling continues; Orrery's pause the schedule.

// errWritesPaused rejects a write during a pause. Only an operator ends it, so clients should not retry every second.
var errWritesPaused = &httpError{
	cause: orrery.Errorf(orrery.Unavailable, store.WritesPausedText), status: http.StatusServiceUnavailable,
	advice: ": run orrery resume --writes to allow them again", retryAfter: time.Minute,
}

func (a *API) pause(c *call) error {
	return c.setPaused(&orrerypb.PauseRequest{Paused: true, Writes: true})
}
func (a *API) unpause(c *call) error { return c.setPaused(&orrerypb.PauseRequest{Writes: true}) }

func (a *API) pauseSchedule(c *call) error { return c.setPaused(&orrerypb.PauseRequest{Paused: true}) }

func (c *call) setPaused(pause *orrerypb.PauseRequest) error {
	if _, err := c.write("", &orrerypb.Request{Body: &orrerypb.Request_Pause{Pause: pause}}); err != nil {
		return err
	}
	return c.json(http.StatusOK, api.Paused{Paused: pause.GetPaused()})
}

func (a *API) paused(c *call) error   { return c.showPaused(writesPaused) }
func (a *API) schedule(c *call) error { return c.showPaused((*orrerypb.Response).GetPaused) }

// writesPaused reports whether writes of jobs are paused.
func writesPaused(status *orrerypb.Response) bool {
	return status.GetWritesPaused() || legacyPause(status)
}

// legacyPause reports whether the schedule is paused in a state of an older version, which has only that pause. The
// API must then reject writes itself.
func legacyPause(status *orrerypb.Response) bool {
	return status.GetPaused() && !store.KnowsPauseOfWrites(status.GetVersion())
}

func (c *call) showPaused(which func(*orrerypb.Response) bool) error {
	status, err := c.api.status(c.r.Context())
	if err != nil {
		return err
	}
	c.setIndex(status.GetIndex())
	return c.json(http.StatusOK, api.Paused{Paused: which(status)})
}
