package gateway

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ScopeOf returns the scope of a stored job; "" if it has none, or v is nil.
func ScopeOf(v *orrerypb.JobView) string { return v.GetRecord().GetJob().GetMetadata()[api.ScopeKey] }

// DefinitionOf returns the definition of a stored job; the zero value if v is nil.
func DefinitionOf(v *orrerypb.JobView) job.Job { return wire.ToJob(v.GetRecord().GetJob()) }

// Show converts a job for the caller.
func (c *Client) Show(v *orrerypb.JobView) api.Job {
	if c.SeesSecrets(ScopeOf(v)) {
		return api.FromView(v)
	}
	return api.FromViewRedacted(v)
}

func jobRequest(name string, former bool) *orrerypb.Request {
	return &orrerypb.Request{
		Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: name, Former: former}},
	}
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
	if check.CodeOf(err) == check.NotFound {
		return c.LatestJob(name)
	}
	return view, err
}

// Values of [orrerypb.ListJobsRequest].Disabled.
const (
	OnlyDisabled = 1
	OnlyEnabled  = 2
)

// Jobs returns a range of a list of jobs, and its length.
func (c *Client) Jobs(r *orrerypb.ListJobsRequest, p Range) ([]*orrerypb.JobView, int, error) {
	return c.jobList(r).all(p)
}

// AllJobs returns all jobs, by name. A million take gigabytes: prefer [Client.JobPages].
func (c *Client) AllJobs() ([]*orrerypb.JobView, error) {
	all, _, err := c.Jobs(&orrerypb.ListJobsRequest{}, All)
	return all, err
}

// JobPages gives a range of a list of jobs to read, page by page, until it returns false. Unless it fails there is at
// least one page, and any may be empty. A job that is written meanwhile may be missed; none is given twice. total is
// the length of the list at the beginning.
func (c *Client) JobPages(
	r *orrerypb.ListJobsRequest, p Range, read func(page []*orrerypb.JobView, total int) (more bool),
) error {
	return c.jobList(r).pages(p, read)
}

// EachJob is [Client.JobPages] for a whole list, job by job.
func (c *Client) EachJob(r *orrerypb.ListJobsRequest, read func(*orrerypb.JobView) (more bool)) error {
	return c.JobPages(r, All, func(page []*orrerypb.JobView, _ int) bool {
		return !slices.ContainsFunc(page, func(v *orrerypb.JobView) bool { return !read(v) })
	})
}

func (c *Client) jobList(r *orrerypb.ListJobsRequest) longList[*orrerypb.JobView] {
	return longList[*orrerypb.JobView]{
		client: c, ordered: r.Sort == "" || r.Sort == "name",
		id: func(v *orrerypb.JobView) uint64 { return v.GetState().GetUid() }, records: (*orrerypb.Response).GetJobs,
		read: func(start, limit uint64, part *orrerypb.ListPart) (*orrerypb.Response, error) {
			response, err := c.read(pageOfJobs(r, start, limit, part))
			c.reflects(response.GetIndex())
			return response, err
		},
	}
}

// pageOfJobs returns the request for a page. It copies r, since the Gateway actor retains requests. Filters that older
// releases would ignore use a request type that those releases reject.
func pageOfJobs(r *orrerypb.ListJobsRequest, start, limit uint64, part *orrerypb.ListPart) *orrerypb.Request {
	page := proto.CloneOf(r)
	page.Start = start
	page.Limit = limit
	page.Part = part
	if r.Search != "" || r.Owner != "" || r.Executor != "" || r.Running {
		return &orrerypb.Request{Body: &orrerypb.Request_FindJobs{FindJobs: page}}
	}
	return &orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: page}}
}

// Schedules returns the enabled jobs in groups with the same due times and pauses, by their first names. ok is false if
// there are too many groups for one answer.
func (c *Client) Schedules(r *orrerypb.SchedulesRequest) (groups []*orrerypb.ScheduleGroup, ok bool, err error) {
	response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_Schedules{Schedules: r}})
	if exceedsMessageSize(err) {
		return nil, false, nil
	}
	c.reflects(response.GetIndex())
	return response.GetSchedules(), err == nil && !response.GetCut(), err
}

// FirstJobs returns the start of a list, and its length.
func (c *Client) FirstJobs(limit int, r *orrerypb.ListJobsRequest) ([]*orrerypb.JobView, int, error) {
	r.Limit = uint64(limit)
	response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: r}})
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
		response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_ListRuns{ListRuns: r}})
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
	response, err := c.read(&orrerypb.Request{
		Body: &orrerypb.Request_Chain{Chain: &orrerypb.ChainRequest{Name: job, Limit: limit}},
	})
	if err == nil {
		c.reflects(response.GetIndex())
	}
	return response.GetJobs(), response.GetCut(), err
}

// Forecasts returns the forecast for each finish_by that depends on a job.
func (c *Client) Forecasts(job string) ([]*orrerypb.Forecast, error) {
	response, err := c.read(&orrerypb.Request{
		Body: &orrerypb.Request_Forecast{Forecast: &orrerypb.ForecastRequest{Name: job, NowNs: wire.Nanos(time.Now())}},
	})
	return response.GetForecasts(), err
}
