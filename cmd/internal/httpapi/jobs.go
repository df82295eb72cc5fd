package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// status reads the cluster's settings and pauses.
func (a *API) status(ctx context.Context) (*orrerypb.Response, error) {
	return a.ask(ctx, statusRequest())
}

func statusRequest() *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}}
}

// job reads a job.
func (c *call) job(name string) (*orrerypb.JobView, error) {
	view, response, err := c.api.readJob(c.r.Context(), name)
	c.setIndex(response.GetIndex())
	return view, err
}

// seesJob reports whether the call may show the name of a job.
func (c *call) seesJob(name string) bool {
	if c.sees(orrery.AllScopes) {
		return true
	}
	_, _, err := c.api.readJob(c.r.Context(), name)
	return err == nil
}

// jobForWrite reads a job that is about to be changed. If this member does not know the job, it asks the
// leader, whose state may be newer.
func (c *call) jobForWrite(name string) (*orrerypb.JobView, error) {
	view, err := c.job(name)
	if orrery.CodeOf(err) == orrery.NotFound {
		view, _, err = jobOf(c.api.askLeader(c.r.Context(), getRequest(name)))
	}
	return view, err
}

func (a *API) readJob(ctx context.Context, name string) (*orrerypb.JobView, *orrerypb.Response, error) {
	return jobOf(a.ask(ctx, getRequest(name)))
}

func getRequest(job string) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: job}}}
}

// jobWithFormer reads a job with its former versions.
func (c *call) jobWithFormer(name string) (*orrerypb.JobView, *orrerypb.Response, error) {
	return jobOf(c.ask(&orrerypb.Request{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: name, Former: true}}}))
}

func jobOf(response *orrerypb.Response, err error) (*orrerypb.JobView, *orrerypb.Response, error) {
	if err != nil {
		return nil, response, err
	}
	return response.GetJobs()[0], response, nil
}

// rereadJob reads a job again after a write by this call. The write has succeeded in any case: a job deleted
// since is returned as known, and if the state is unavailable the error is Unknown.
func (c *call) rereadJob(known *orrerypb.JobView) (*orrerypb.JobView, error) {
	name := known.GetState().GetName()
	view, _, err := c.api.readJob(c.r.Context(), name)
	switch {
	case orrery.CodeOf(err) == orrery.NotFound:
		return known, nil
	case err != nil:
		return nil, orrery.Errorf(orrery.Unknown, "the write succeeded, but job %q could not be read afterwards: %v", name, err)
	}
	return view, nil
}

// showWritten responds to a write with the job after it. job is the written definition.
func (c *call) showWritten(status int, done *orrerypb.Response, job *orrerypb.Job) error {
	if jobs := done.GetJobs(); len(jobs) > 0 {
		return c.showJob(status, jobs[0])
	}
	view, err := c.rereadJob(writtenView(job, done.GetAnswer())) // it was deleted again, or the leader runs an older release
	if err != nil {
		return err
	}
	return c.showJob(status, view)
}

// writtenView returns a view of a job with only what the write itself determines.
func writtenView(job *orrerypb.Job, a *orrerypb.Answer) *orrerypb.JobView {
	return &orrerypb.JobView{
		Record: &orrerypb.JobRecord{Version: a.GetVersion(), Job: job},
		State:  &orrerypb.JobState{Name: job.GetName(), Version: a.GetVersion(), Disabled: job.GetDisabled()},
	}
}

// showJob responds with a job.
func (c *call) showJob(status int, v *orrerypb.JobView) error {
	c.w.Header().Set("ETag", versionTag(v))
	job := c.view(v)
	return c.jsonText(status, job.AppendJSON(make([]byte, 0, jobBytes)))
}

func versionTag(v *orrerypb.JobView) string {
	return strconv.Quote(strconv.FormatUint(v.GetState().GetVersion(), 10))
}

// jobFilter selects jobs, in a list or in a bulk action.
type jobFilter struct {
	Search   string            `query:"search" doc:"part of the name, display name, owner or command, ignoring case"`
	Name     string            `query:"q" doc:"part of the name or display name"`
	Owner    string            `query:"owner"`
	Executor string            `query:"executor"`
	Running  bool              `query:"running" doc:"only jobs with a running execution"`
	Status   string            `query:"status" values:"success,failed,partially_failed,cancelled,untriggered,unplaced,early" doc:"outcome of the last execution; early: it ran before its due time within the last day; unplaced: no member was found for the latest due time"`
	Disabled string            `query:"disabled" enum:"true,false"`
	Metadata map[string]string `query:"metadata" doc:"required value of this metadata key"`
	Labels   map[string]string `query:"labels" doc:"required value of this label"`
}

type fieldsParams struct {
	Fields *string `query:"fields" doc:"comma-separated fields to return: any field of a job, recent (latest runs), running and waiting (numbers of executions), failing (the current streak of failures) and command (what it runs, in one line)"`
}

type jobListParams struct {
	jobFilter
	fieldsParams
	Sort string `query:"_sort" values:"id,name,displayname,display_name,schedule,owner,success_count,error_count,last_success,last_error,last_run,next"`
	listParams
}

func (a *API) listJobs(c *call, q jobListParams) error {
	req, err := c.listJobsRequest(q.jobFilter)
	if err != nil {
		return err
	}
	req.Sort, req.Descending = cmp.Or(dkronSortFields[q.Sort], q.Sort), q.descending("ASC")
	var texts listEncoder
	defer texts.work.Wait() // also after an error: nothing outlives the request
	read := texts.add
	if q.Fields != nil { // some fields need the runs, which are read once all jobs are known
		read = nil
	}
	if texts.encode, err = c.encoder(q.Fields, nil); err != nil { // invalid fields
		return err
	}
	views, total, err := c.findJobs(req, q.page(), read)
	if err != nil {
		return err
	}
	if read == nil {
		if texts.encode, err = c.encoder(q.Fields, views); err != nil {
			return err
		}
	}
	c.w.Header().Set("X-Total-Count", strconv.Itoa(total))
	return c.jsonText(http.StatusOK, texts.list(views)...)
}

// findJobs reads a range of a list. Unless read is nil, it gets each page before the next is fetched.
func (c *call) findJobs(req *orrerypb.ListJobsRequest, p pageRange, read func([]*orrerypb.JobView)) ([]*orrerypb.JobView, int, error) {
	return collect(p, req.Sort == "" || req.Sort == "name",
		func(v *orrerypb.JobView) uint64 { return v.GetState().GetUid() },
		func(start, limit uint64) ([]*orrerypb.JobView, uint64, error) {
			response, err := c.askUpgraded(pageOfJobs(req, start, limit))
			c.setIndex(response.GetIndex())
			if read != nil {
				read(response.GetJobs())
			}
			return response.GetJobs(), response.GetTotal(), err
		})
}

// pageOfJobs returns the request for a page. It copies r, since the Gateway retains requests. Filters that older
// releases would ignore use a request type that those releases reject.
func pageOfJobs(r *orrerypb.ListJobsRequest, start, limit uint64) *orrerypb.Request {
	page := proto.CloneOf(r)
	page.Start, page.Limit = start, limit
	if r.Search != "" || r.Owner != "" || r.Executor != "" || r.Running {
		return &orrerypb.Request{Body: &orrerypb.Request_FindJobs{FindJobs: page}}
	}
	return &orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: page}}
}

// dkronSortFields maps Dkron's sort fields to ours.
var dkronSortFields = map[string]string{"id": "name", "displayname": "display_name"}

// Values of [orrerypb.ListJobsRequest].Disabled.
const (
	onlyDisabled = 1
	onlyEnabled  = 2
)

func (c *call) listJobsRequest(f jobFilter) (*orrerypb.ListJobsRequest, error) {
	req := &orrerypb.ListJobsRequest{
		Query: f.Name, Metadata: f.Metadata, Labels: f.Labels, Search: strings.TrimSpace(f.Search), Masked: !c.seesAllSecrets(),
		Owner: f.Owner, Executor: f.Executor, Running: f.Running, Status: f.Status,
		Disabled: map[string]uint32{"true": onlyDisabled, "false": onlyEnabled}[f.Disabled],
	}
	for _, notes := range []map[string]string{req.Metadata, req.Labels} {
		for name := range notes {
			if req.Masked && orrery.LooksSecret(name) {
				return nil, statusError(http.StatusForbidden, "%q may be a secret: filtering by it needs the role write", name)
			}
		}
	}
	return req, nil
}

func (a *API) getJob(c *call, q fieldsParams) error {
	view, err := c.job(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	encode, err := c.encoder(q.Fields, []*orrerypb.JobView{view})
	if err != nil {
		return err
	}
	c.w.Header().Set("ETag", versionTag(view))
	return c.jsonText(http.StatusOK, encode(nil, view))
}

// validateAndWarn is validateJob that adds the warnings to the response.
func (a *API) validateAndWarn(c *call, j *api.Job, cfg orrery.ClusterConfig) (orrery.Job, error) {
	job, warnings, err := a.validateJob(j, cfg)
	for _, text := range warnings {
		c.warnAboutJob(job.Name, text)
	}
	return job, err
}

// maxWarnings limits the number of Warning headers: clients and proxies accept only a few kilobytes.
const maxWarnings = 8

func (c *call) warnAboutJob(job, text string) {
	switch given := len(c.w.Header()["Warning"]); {
	case given < maxWarnings:
		c.warn("job " + job + ": " + text)
	case given == maxWarnings:
		c.warn("there are more warnings: plan these jobs to see all")
	}
}

// validateJob converts a job and checks it against the cluster. It returns warnings about valid but probably
// unintended settings, and an error if the job can never work.
func (a *API) validateJob(j *api.Job, cfg orrery.ClusterConfig) (job orrery.Job, warnings []string, err error) {
	if job, err = j.ToDomain(cfg); err != nil {
		if job, warnings, err = a.validateAsEdit(j, job, cfg, err); err != nil {
			return job, nil, err
		}
	}
	offered, err := a.checkExecutor(job.Executor)
	if err := cmp.Or(cfg.Calendars.Check(job.Days), err); err != nil {
		return job, nil, err
	}
	if !offered && !job.Elsewhere() {
		warnings = append(warnings, "no alive member offers executor "+job.Executor+": the job will wait for one")
	}
	if why := a.shortfall(job, cfg); why != "" {
		warnings = append(warnings, "waits: "+why)
	}
	warnings = append(warnings, a.missingSecrets(job)...)
	return job, append(warnings, j.Warnings(job, cfg, time.Now())...), nil
}

// validateAsEdit accepts a rejected job, with a warning, if its stored version has the same invalid values.
func (a *API) validateAsEdit(j *api.Job, rejected orrery.Job, cfg orrery.ClusterConfig, rejection error) (job orrery.Job, warnings []string, err error) {
	if _, err := j.ToDomainAsEdit(rejected, cfg); err != nil {
		return job, nil, rejection // no stored version could make it valid, so none is read
	}
	view, _, err := a.readJob(context.Background(), j.Name)
	if err != nil {
		return job, nil, rejection
	}
	if job, err = j.ToDomainAsEdit(wire.ToJob(view.GetRecord().GetJob()), cfg); err != nil {
		return job, nil, err
	}
	return job, []string{"unchanged, but no longer valid in new jobs: " + rejection.Error()}, nil
}

// shortfall returns why no alive member matches the job's tags, or "" if one does. checkExecutor covers
// missing executors.
func (a *API) shortfall(job orrery.Job, cfg orrery.ClusterConfig) string {
	if len(job.Tags) == 0 {
		return ""
	}
	p, members := job.Placement(cfg), a.candidates()
	p.Uses = nil // see useWarnings
	if !slices.ContainsFunc(members, func(m orrery.Candidate) bool { return slices.Contains(m.Executors, p.Executor) }) {
		p.Executor = ""
	}
	return p.Shortfall(members)
}

// checkExecutor reports whether an alive member offers an executor. An executor that no member offers is an
// error, unless it is built in.
func (a *API) checkExecutor(name string) (offered bool, err error) {
	var known []string
	for _, set := range orrery.ExecutorSets() {
		known = append(known, set.Name)
	}
	for _, m := range a.backend.Members() {
		if m.Status != api.MemberAlive {
			continue
		}
		if slices.Contains(m.Executors, name) {
			return true, nil
		}
		known = append(known, m.Executors...)
	}
	if slices.Contains(known, name) {
		return false, nil
	}
	slices.Sort(known)
	known = slices.Compact(known)
	if near := orrery.Nearest(name, known); near != "" {
		return false, orrery.Invalidf("executor %q: no member offers it; did you mean %s?", name, near)
	}
	return false, orrery.Invalidf("executor %q: no member offers it: expected %s", name, strings.Join(known, ", "))
}

// deleteJob responds with the deleted job. A job that others need is not deleted: the status is 404, as in
// Dkron, or 409 with their names for clients that accept problems.
func (a *API) deleteJob(c *call) error {
	name := c.r.PathValue("job")
	cond, err := c.condition(name)
	if err != nil {
		return err
	}
	view, err := c.jobForWrite(name)
	if err != nil && !c.mayBeRetry(err) {
		return err
	}
	answer, err := c.write("", deleteRequest(name, cond.version))
	c.setResultHeaders(answer)
	switch {
	case err == nil && view == nil:
		return c.json(http.StatusOK, api.Job{ID: name, Name: name})
	case err == nil:
		return c.showJob(http.StatusOK, view)
	case orrery.CodeOf(err) == orrery.Conflict && (len(view.GetDependents()) > 0 || cond.version == 0): // on a retry, the dependents may be gone
		status := http.StatusNotFound
		if c.acceptsProblems() {
			status = http.StatusConflict
		}
		return &httpError{cause: orrery.Errorf(orrery.Conflict, "%s", err), status: status, dependents: view.GetDependents()}
	}
	return cond.explainConflict(err)
}

func deleteRequest(name string, check uint64) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_DeleteJob{DeleteJob: &orrerypb.JobRequest{Name: name, CheckVersion: check}}}
}

func (a *API) toggleJob(c *call) error { return c.toggle(&orrerypb.ToggleRequest{Flip: true}) }

// enableJob and disableJob do nothing if the job already has that state.
func (a *API) enableJob(c *call) error  { return c.toggle(&orrerypb.ToggleRequest{Enabled: true}) }
func (a *API) disableJob(c *call) error { return c.toggle(&orrerypb.ToggleRequest{}) }

func (c *call) toggle(toggle *orrerypb.ToggleRequest) error {
	name := c.r.PathValue("job")
	cond, err := c.condition(name)
	if err != nil {
		return err
	}
	toggle.Name, toggle.CheckVersion = name, cond.version
	done, err := c.submit("", &orrerypb.Request{Body: &orrerypb.Request_Toggle{Toggle: toggle}})
	if err != nil {
		return cond.explainConflict(err)
	}
	c.setResultHeaders(done.GetAnswer())
	c.w.Header().Set("Location", c.r.URL.RequestURI())
	return c.showWritten(http.StatusOK, done, &orrerypb.Job{Name: name})
}

func runRequest(job string) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: job}}}
}

type runParams struct {
	Wait   time.Duration `query:"wait" max:"1h" doc:"how long to wait for the execution to end, such as 30s"`
	Date   string        `query:"date" doc:"the date that the run is for, such as 2027-05-06; default today, moved by for_date"`
	Strict bool          `query:"strict" doc:"refuse values for a job without params, instead of ignoring the body"`
	At     string        `query:"at" doc:"-"`
	Key    string        `query:"key" doc:"-"`
}

// runJob starts an execution. With the parameter wait, it responds when the execution has ended or the time
// is up.
func (a *API) runJob(c *call, q runParams) error {
	name, wait := c.r.PathValue("job"), q.Wait
	read := c.jobForWrite
	switch {
	case c.delivery != nil:
		return a.bookCall(c)
	case q.At != "" || q.Key != "":
		return orrery.Invalidf("at and key: this route runs the job now: expected POST /v1/jobs/%s/bookings", name)
	case c.r.ContentLength != 0:
		read = c.latestJob
	}
	before, err := read(name) // an ephemeral job may be gone after its run
	if err != nil && !c.mayBeRetry(err) {
		return err
	}
	request, err := c.runWith(name, before, q)
	done, err := c.submitUnless(err, request)
	if err != nil {
		return err
	}
	if before == nil {
		before = writtenView(&orrerypb.Job{Name: name}, done.GetAnswer())
	}
	c.setResultHeaders(done.GetAnswer())
	c.w.Header().Set("Location", c.r.URL.RequestURI())
	if wait == 0 && len(done.GetJobs()) > 0 {
		return c.showJob(http.StatusOK, done.GetJobs()[0])
	}
	if wait > 0 {
		if err := c.await(done.GetAnswer().GetExecution(), wait); err != nil {
			return err
		}
	}
	view, err := c.rereadJob(before)
	if err != nil {
		view = before
	}
	return c.showJob(http.StatusOK, view)
}

// runWith returns the request to run a job with the date and values of the call. job is nil if it is gone. Without either
// it is the request that older releases know.
func (c *call) runWith(name string, job *orrerypb.JobView, q runParams) (request *orrerypb.Request, err error) {
	run := &orrerypb.RunRequest{Name: name}
	if q.Date != "" {
		run.Date, err = parseDate("date", q.Date)
	}
	if params := wire.ToParams(job.GetRecord().GetJob().GetParams()); err == nil && job != nil && c.r.ContentLength != 0 && (len(params) > 0 || q.Strict) {
		run.Values, err = c.sealBody(params)
	}
	if run.Date == 0 && run.Values == nil {
		return runRequest(name), err
	}
	return &orrerypb.Request{Body: &orrerypb.Request_RunForDate{RunForDate: run}}, err
}

// setResultHeaders sets the headers for the version and the execution that a write created.
func (c *call) setResultHeaders(answer *orrerypb.Answer) {
	if version := answer.GetVersion(); version > 0 {
		c.w.Header().Set(headerVersion, strconv.FormatUint(version, 10))
	}
	if id := answer.GetExecution(); id > 0 {
		c.w.Header().Set(headerExecution, strconv.FormatUint(id, 10))
	}
}

// await waits at most d for an execution to end. One that is no longer in the history has ended.
func (c *call) await(id uint64, d time.Duration) error {
	end := time.Now().Add(d)
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		record, err := c.api.readExecution(c.r.Context(), id)
		switch {
		case orrery.CodeOf(err) == orrery.NotFound:
			return nil
		case err != nil:
			return err
		case orrery.State(record.GetState()) == orrery.StateClosed:
			c.w.Header().Set(headerOutcome, orrery.Outcome(record.GetOutcome()).String())
			return nil
		}
		left := time.Until(end)
		if left <= 0 {
			return nil
		}
		c.extendDeadline(time.Minute)
		select {
		case <-time.After(min(pause, left)):
		case <-c.r.Context().Done():
			return orrery.Errorf(orrery.Unknown, "the client disconnected")
		}
	}
}

// versions returns the versions of a job's definition, latest first.
func (a *API) versions(c *call) error {
	view, response, err := c.jobWithFormer(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	c.setIndex(response.GetIndex())
	records := append([]*orrerypb.JobRecord{view.GetRecord()}, view.GetFormer()...)
	versions := make([]api.Version, len(records))
	for i, record := range records {
		job := wire.ToJob(record.GetJob())
		if !c.seesSecrets(job.Scope()) {
			job = job.ForReaders()
		}
		versions[i] = api.Version{
			Version: record.GetVersion(), Written: wire.Time(record.GetUpdatedNs()), By: record.GetAuthor().GetWho(), Job: api.FromDomain(job),
		}
		if i > 0 {
			versions[i-1].Changed = api.Differing(versions[i].Job, versions[i-1].Job)
		}
	}
	return c.json(http.StatusOK, versions)
}
