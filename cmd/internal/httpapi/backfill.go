package httpapi

import (
	"cmp"
	"maps"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// parseDate parses the value of a field or parameter.
func parseDate(field, text string) (int32, error) {
	date, err := orrery.ParseDate(text)
	if err != nil {
		return 0, orrery.Invalidf("%s %v", field, err)
	}
	return int32(date), nil
}

// startBackfill runs the due times of past dates.
func (a *API) startBackfill(c *call, q dryRunParams) error {
	var b api.Backfill
	if err := c.decodeBody(&b); err != nil {
		return err
	}
	request, plan, err := c.planBackfill(b)
	var done *orrerypb.Response
	if !q.DryRun {
		done, err = c.submitUnless(err, &orrerypb.Request{Body: &orrerypb.Request_StartBackfill{StartBackfill: request}})
	}
	if err != nil {
		return err
	}
	if !q.DryRun && done.GetAnswer().GetExecution() == 0 {
		return errKeyReused
	}
	var jobs []api.BackfillJob
	id := api.FormatID(done.GetAnswer().GetExecution())
	for _, j := range plan.GetJobs() {
		jobs = append(jobs, api.BackfillJob{
			Job: j.GetJob(), ID: id, From: b.From, To: b.To, Total: len(j.DueNs), Waiting: len(j.DueNs),
			First: wire.Time(slices.Min(j.DueNs)), Last: wire.Time(slices.Max(j.DueNs)),
		})
	}
	if plan == nil { // a retry whose jobs no longer allow it
		for _, name := range b.Jobs {
			jobs = append(jobs, api.BackfillJob{Job: name, ID: id, From: b.From, To: b.To})
		}
	}
	return c.json(http.StatusOK, jobs)
}

// planBackfill checks a backfill against its jobs, and returns its request and what it would run.
func (c *call) planBackfill(b api.Backfill) (*orrerypb.StartBackfillRequest, *orrerypb.StartBackfill, error) {
	from, errFrom := parseDate("from", b.From)
	to, errTo := parseDate("to", b.To)
	switch {
	case len(b.Jobs) == 0 || len(b.Jobs) > orrery.MaxFires:
		return nil, nil, orrery.Invalidf("jobs: %d names: expected 1 to %d", len(b.Jobs), orrery.MaxFires)
	case b.Parallel < 0 || b.Parallel > orrery.MaxFires:
		return nil, nil, orrery.Invalidf("parallel %d: expected 1 to %d", b.Parallel, orrery.MaxFires)
	}
	k, err := c.api.latestCatalog(c.r.Context())
	if err := cmp.Or(errFrom, errTo, err); err != nil {
		return nil, nil, err
	}
	request := &orrerypb.StartBackfillRequest{Names: b.Jobs, FromDate: from, ToDate: to, Parallel: uint32(b.Parallel), LatestFirst: b.LatestFirst}
	var definitions []*store.Definition
	all, values := orrery.Params{}, map[string]string{}
	for name, value := range b.Params {
		values[name] = string(value)
	}
	for _, name := range b.Jobs {
		view, err := c.job(name)
		if err != nil {
			return nil, nil, err
		}
		def, own := store.Define(view.GetRecord(), k.cfg), maps.Clone(values)
		maps.DeleteFunc(own, func(name, _ string) bool { _, declared := def.Job.Params[name]; return !declared })
		if err := def.Job.Params.Check(orrery.Given{Values: own}); err != nil { // once sealed, they cannot be checked
			return nil, nil, orrery.Invalidf("job %q: %v", name, err)
		}
		for name, p := range def.Job.Params {
			all[name] = orrery.Param{Secret: p.Secret || all[name].Secret, Default: new("")}
		}
		definitions = append(definitions, def)
	}
	if request.Values, err = c.api.seal(all, values); err != nil {
		return nil, nil, err
	}
	plan, err := store.PlanBackfill(definitions, request, time.Now())
	return request, plan, err
}

// backfillsOf returns the backfills of a job that are in progress, oldest first, or else its latest one.
func (c *call) backfillsOf(job string) (open []*orrerypb.BackfillRecord, err error) {
	response, err := c.askUpgraded(&orrerypb.Request{Body: &orrerypb.Request_ListBackfills{ListBackfills: &orrerypb.ListBackfillsRequest{Job: job}}})
	all := response.GetBackfills()
	for _, b := range slices.Backward(all) {
		if b.GetOpen() > 0 {
			open = append(open, b)
		}
	}
	if open == nil {
		return all[:min(len(all), 1)], err
	}
	return open, err
}

// backfillProgress counts the runs of the job in the path, in the last of backfillsOf.
func (c *call) backfillProgress() (p api.BackfillJob, err error) {
	p.Job = c.r.PathValue("job")
	if _, err := c.job(p.Job); err != nil {
		return p, err
	}
	all, err := c.backfillsOf(p.Job)
	if len(all) == 0 {
		return p, err
	}
	b := all[len(all)-1]
	p.ID, p.From, p.To = api.FormatID(b.GetId()), orrery.Date(b.GetRequest().GetFromDate()).String(), orrery.Date(b.GetRequest().GetToDate()).String()
	for _, j := range b.GetJobs() {
		if j.GetName() == p.Job {
			p.Total, p.Succeeded, p.Failed, p.Cancelled = int(j.Total), int(j.Succeeded), int(j.Failed), int(j.Cancelled+j.Skipped)
		}
	}
	left := p.Total - p.Succeeded - p.Failed - p.Cancelled
	open, _, err := c.executions(&orrerypb.ListExecutionsRequest{Job: p.Job, Open: true}, pageRange{end: math.MaxInt})
	for _, x := range open {
		if x.GetBackfill() == b.GetId() && orrery.State(x.GetState()) != orrery.StateQueued {
			p.Running = min(p.Running+1, left) // the executions may be newer than the counts
		}
	}
	p.Waiting = left - p.Running
	return p, err
}

func (a *API) showBackfill(c *call) error {
	progress, err := c.backfillProgress()
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, progress)
}

type cancelBackfillParams struct {
	Running bool `query:"running" doc:"also cancel the runs in progress"`
}

// cancelBackfill cancels the backfills of a job, with the runs of the other jobs in them.
func (a *API) cancelBackfill(c *call, q cancelBackfillParams) error {
	freshnessOf(c.r.Context()).linearizable = true // another member may have started one just now
	all, err := c.backfillsOf(c.r.PathValue("job"))
	for _, b := range all {
		if cancel := (&orrerypb.CancelBackfill{Id: b.GetId(), Running: q.Running}); err == nil && b.GetOpen() > 0 {
			_, err = c.write("/"+api.FormatID(b.GetId()), &orrerypb.Request{Body: &orrerypb.Request_CancelBackfill{CancelBackfill: cancel}})
		}
	}
	if err != nil {
		return err
	}
	return a.showBackfill(c)
}
