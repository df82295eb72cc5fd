package gateway

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ScopeOf returns the scope of a stored job; "" if it has none, or v is nil.
func ScopeOf(v *orrerypb.JobView) string { return v.GetRecord().GetJob().GetMetadata()[api.ScopeKey] }

// DefinitionOf returns the definition of a stored job; the zero value if v is nil.
func DefinitionOf(v *orrerypb.JobView) orrery.Job { return wire.ToJob(v.GetRecord().GetJob()) }

// Show converts a job for the caller.
func (c *Client) Show(v *orrerypb.JobView) api.Job {
	if c.SeesSecrets(ScopeOf(v)) {
		return api.FromView(v)
	}
	return api.FromViewRedacted(v)
}

func jobRequest(name string, former bool) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: name, Former: former}}}
}

func jobOf(response *orrerypb.Response, err error) (*orrerypb.JobView, error) {
	if err != nil {
		return nil, err
	}
	return response.GetJobs()[0], nil
}

// Job reads the job that a response is about. Like the other reads of a job, it fails with NotFound if there is none
// that the caller may see.
func (c *Client) Job(name string) (*orrerypb.JobView, error) {
	response, err := c.read(jobRequest(name, false))
	c.reflects(response.GetIndex())
	return jobOf(response, err)
}

// PeekJob is Job without a report to the listener, for a job that is only consulted.
func (c *Client) PeekJob(name string) (*orrerypb.JobView, error) {
	return jobOf(c.read(jobRequest(name, false)))
}

// JobWithFormer is PeekJob with the job's former versions.
func (c *Client) JobWithFormer(name string) (*orrerypb.JobView, error) {
	return jobOf(c.read(jobRequest(name, true)))
}

// LatestJob reads a job from the leader. Values must be sealed by its latest definition: an older one may not know that
// a parameter is secret.
func (c *Client) LatestJob(name string) (*orrerypb.JobView, error) {
	return jobOf(c.readFromLeader(jobRequest(name, false)))
}

// JobForWrite reads a job that is about to be changed. If this member does not know the job, it asks the leader, whose
// state may be newer.
func (c *Client) JobForWrite(name string) (*orrerypb.JobView, error) {
	view, err := c.Job(name)
	if orrery.CodeOf(err) == orrery.NotFound {
		return c.LatestJob(name)
	}
	return view, err
}

// Values of [orrerypb.ListJobsRequest].Disabled.
const (
	OnlyDisabled = 1
	OnlyEnabled  = 2
)

// Jobs returns a range of a list of jobs, and its length. Unless read is nil, it gets each page before the next is
// fetched; a page may repeat jobs of earlier ones.
func (c *Client) Jobs(r *orrerypb.ListJobsRequest, p Range, read func([]*orrerypb.JobView)) ([]*orrerypb.JobView, int, error) {
	return collectJobs(c, r, p, func(v *orrerypb.JobView) uint64 { return v.GetState().GetUid() }, func(page []*orrerypb.JobView) []*orrerypb.JobView {
		if read != nil {
			read(page)
		}
		return page
	})
}

// AllJobs returns all jobs, by name.
func (c *Client) AllJobs() ([]*orrerypb.JobView, error) {
	all, _, err := c.Jobs(&orrerypb.ListJobsRequest{}, All, nil)
	return all, err
}

// CompactJobs is [Client.AllJobs] for callers that keep less than the views: it converts each page as it is read.
func CompactJobs[T any](c *Client, convert func(*orrerypb.JobView) T, uid func(T) uint64) ([]T, error) {
	all, _, err := collectJobs(c, &orrerypb.ListJobsRequest{}, All, uid, func(page []*orrerypb.JobView) (compact []T) {
		for _, v := range page {
			compact = append(compact, convert(v))
		}
		return compact
	})
	return all, err
}

func collectJobs[T any](c *Client, r *orrerypb.ListJobsRequest, p Range, uid func(T) uint64, convert func([]*orrerypb.JobView) []T) ([]T, int, error) {
	if r.Description != "" {
		if err := c.checkSearches(); err != nil {
			return nil, 0, err
		}
	}
	return collect(p, r.Sort == "" || r.Sort == "name", uid, func(start, limit uint64) ([]T, uint64, error) {
		response, err := c.readUpgraded(pageOfJobs(r, start, limit))
		c.reflects(response.GetIndex())
		return convert(response.GetJobs()), response.GetTotal(), err
	})
}

// pageOfJobs returns the request for a page. It copies r, since the Gateway actor retains requests. Filters that older
// releases would ignore use a request type that those releases reject.
func pageOfJobs(r *orrerypb.ListJobsRequest, start, limit uint64) *orrerypb.Request {
	page := proto.CloneOf(r)
	page.Start, page.Limit = start, limit
	if r.Search != "" || r.Owner != "" || r.Executor != "" || r.Running {
		return &orrerypb.Request{Body: &orrerypb.Request_FindJobs{FindJobs: page}}
	}
	return &orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: page}}
}

// ScanJobs gives all enabled jobs to read, page by page, until it returns false. It keeps none of them, and may miss
// jobs that are written meanwhile. total is the number of enabled jobs.
func (c *Client) ScanJobs(read func([]*orrerypb.JobView) (more bool)) (total int, err error) {
	for start, limit := uint64(0), uint64(PageSize); ; {
		page, err := c.read(pageOfJobs(&orrerypb.ListJobsRequest{Disabled: OnlyEnabled}, start, limit))
		if exceedsMessageSize(err) && limit > 1 {
			limit /= 2
			continue
		} else if err != nil {
			return total, err
		}
		jobs := page.GetJobs()
		if total, start = int(page.GetTotal()), start+uint64(len(jobs)); !read(jobs) || start >= page.GetTotal() || len(jobs) == 0 {
			return total, nil
		}
	}
}

// FirstJobs returns the start of a list, and its length. The request must be valid: if the server does not know its
// status or order, the error is [ErrOlderRelease].
func (c *Client) FirstJobs(limit int, r *orrerypb.ListJobsRequest) ([]*orrerypb.JobView, int, error) {
	r.Limit = uint64(limit)
	response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: r}})
	if isUnknownFilter(err) {
		err = ErrOlderRelease
	}
	return response.GetJobs(), int(response.GetTotal()), err
}

const (
	// RecentRuns is the number of recent runs that are shown with a job.
	RecentRuns = 20

	runsPerRequest = 100 // jobs per request for their runs, a few milliseconds of work
)

// Runs returns the current activity of jobs and as many as latest of their runs, by uid.
func (c *Client) Runs(jobs []*orrerypb.JobView, latest uint32) (map[uint64]*orrerypb.JobRuns, error) {
	all := make(map[uint64]*orrerypb.JobRuns, len(jobs))
	for some := range slices.Chunk(jobs, runsPerRequest) {
		r := &orrerypb.ListRunsRequest{Latest: latest}
		for _, v := range some {
			r.Uids = append(r.Uids, v.GetState().GetUid())
		}
		response, err := c.readUpgraded(&orrerypb.Request{Body: &orrerypb.Request_ListRuns{ListRuns: r}})
		if err != nil {
			return nil, err
		}
		for _, runs := range response.GetRuns() {
			all[runs.GetUid()] = runs
		}
	}
	return all, nil
}

// Chain returns at most limit of the jobs that needs and wait_for connect to a job, nearest first. cut reports that
// there are more.
func (c *Client) Chain(job string, limit uint64) (jobs []*orrerypb.JobView, cut bool, err error) {
	response, err := c.readUpgraded(&orrerypb.Request{Body: &orrerypb.Request_Chain{Chain: &orrerypb.ChainRequest{Name: job, Limit: limit}}})
	if err == nil {
		c.reflects(response.GetIndex())
	}
	return response.GetJobs(), response.GetCut(), err
}

// Forecasts returns the forecast for each finish_by that depends on a job.
func (c *Client) Forecasts(job string) ([]*orrerypb.Forecast, error) {
	response, err := c.readIfKnown(&orrerypb.Request{Body: &orrerypb.Request_Forecast{Forecast: &orrerypb.ForecastRequest{Name: job, NowNs: wire.Nanos(time.Now())}}})
	return response.GetForecasts(), err
}
