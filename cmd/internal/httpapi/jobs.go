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
	c.index(response.GetIndex())
	return view, err
}

// toChange reads a job that is about to be changed. If this member does not know the job, it asks the
// leader, whose state may be newer.
func (c *call) toChange(name string) (*orrerypb.JobView, error) {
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

// jobAfter reads a job again after a write by this call. The write has succeeded in any case: a job deleted
// since is returned as known, and if the state is unavailable the error is Unknown.
func (c *call) jobAfter(known *orrerypb.JobView) (*orrerypb.JobView, error) {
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

// showAfter responds to a write with the job after it. job is the written definition.
func (c *call) showAfter(status int, done *orrerypb.Response, job *orrerypb.Job) error {
	if jobs := done.GetJobs(); len(jobs) > 0 {
		return c.showJob(status, jobs[0])
	}
	view, err := c.jobAfter(written(job, done.GetAnswer())) // it was deleted again, or the leader runs an older release
	if err != nil {
		return err
	}
	return c.showJob(status, view)
}

// written returns the job as far as the write alone determines it.
func written(job *orrerypb.Job, a *orrerypb.Answer) *orrerypb.JobView {
	return &orrerypb.JobView{
		Record: &orrerypb.JobRecord{Version: a.GetVersion(), Job: job},
		State:  &orrerypb.JobState{Name: job.GetName(), Version: a.GetVersion(), Disabled: job.GetDisabled()},
	}
}

// showJob responds with a job.
func (c *call) showJob(status int, v *orrerypb.JobView) error {
	c.w.Header().Set("ETag", versionTag(v))
	job := c.view()(v)
	return c.jsonText(status, job.AppendJSON(make([]byte, 0, jobBytes)))
}

func versionTag(v *orrerypb.JobView) string {
	return strconv.Quote(strconv.FormatUint(v.GetState().GetVersion(), 10))
}

func (a *API) listJobs(c *call) error {
	req, p, err := c.listJobsRequest()
	if err != nil {
		return err
	}
	var texts jobTexts
	defer texts.work.Wait() // also after an error: nothing outlives the request
	read := texts.add
	if c.r.URL.Query().Has("fields") { // some are of runs, which are asked for when all jobs are known
		read = nil
	}
	if texts.encode, err = c.encoder(nil); err != nil { // the fields are wrong
		return err
	}
	views, total, err := c.findJobs(req, p, read)
	if err != nil {
		return err
	}
	if read == nil {
		if texts.encode, err = c.encoder(views); err != nil {
			return err
		}
	}
	c.w.Header().Set("X-Total-Count", strconv.Itoa(total))
	return c.jsonText(http.StatusOK, texts.list(views)...)
}

// findJobs reads a part of a list. It passes each page to read, unless that is nil, before it fetches the next.
func (c *call) findJobs(req *orrerypb.ListJobsRequest, p pageOf, read func([]*orrerypb.JobView)) ([]*orrerypb.JobView, int, error) {
	return collect(p, req.Sort == "" || req.Sort == "name",
		func(v *orrerypb.JobView) uint64 { return v.GetState().GetUid() },
		func(start, limit uint64) ([]*orrerypb.JobView, uint64, error) {
			response, err := c.askNew(pageOfJobs(req, start, limit))
			c.index(response.GetIndex())
			if read != nil {
				read(response.GetJobs())
			}
			return response.GetJobs(), response.GetTotal(), err
		})
}

// pageOfJobs copies a request, since the Gateway keeps those that it gets. It encodes filters that older
// releases would ignore in a way that makes them refuse the request.
func pageOfJobs(r *orrerypb.ListJobsRequest, start, limit uint64) *orrerypb.Request {
	page := proto.CloneOf(r)
	page.Start, page.Limit = start, limit
	if r.Search != "" || r.Owner != "" || r.Executor != "" || r.Running {
		return &orrerypb.Request{Body: &orrerypb.Request_FindJobs{FindJobs: page}}
	}
	return &orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: page}}
}

// sortWords maps Dkron's sort fields to ours.
var sortWords = map[string]string{"id": "name", "displayname": "display_name"}

func (c *call) listJobsRequest() (*orrerypb.ListJobsRequest, pageOf, error) {
	p, err := c.page()
	if err != nil {
		return nil, p, err
	}
	descending, err := c.order("ASC")
	if err != nil {
		return nil, p, err
	}
	req := &orrerypb.ListJobsRequest{
		Query: c.text("q"), Metadata: c.mapped("metadata"), Labels: c.mapped("labels"),
		Search: strings.TrimSpace(c.text("search")), Masked: !c.seesSecrets(), Owner: c.text("owner"), Executor: c.text("executor"), Running: c.has("running"),
		Status: c.text("status"), Sort: cmp.Or(sortWords[c.text("_sort")], c.text("_sort")), Descending: descending,
	}
	for _, notes := range []map[string]string{req.Metadata, req.Labels} {
		for name := range notes {
			if !c.seesSecrets() && orrery.LooksSecret(name) {
				return nil, p, denied(http.StatusForbidden, "%q may be a secret: filtering by it needs scope %s", name, ScopeWrite)
			}
		}
	}
	switch c.text("disabled") {
	case "":
	case "true":
		req.Disabled = 1
	case "false":
		req.Disabled = 2
	default:
		return nil, p, orrery.Invalidf("disabled %q: expected true or false", c.text("disabled"))
	}
	return req, p, nil
}

func (a *API) getJob(c *call) error {
	view, err := c.job(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	encode, err := c.encoder([]*orrerypb.JobView{view})
	if err != nil {
		return err
	}
	c.w.Header().Set("ETag", versionTag(view))
	return c.jsonText(http.StatusOK, encode(nil, view))
}

// words converts and validates a job. It adds warnings to the response.
func (a *API) words(c *call, j *api.Job, cfg orrery.ClusterConfig) (orrery.Job, error) {
	job, warnings, err := a.judge(j, cfg)
	for _, text := range warnings {
		c.warnOf(job.Name, text)
	}
	return job, err
}

// maxWarnings limits the response headers: clients and proxies accept only some kilobytes.
const maxWarnings = 8

func (c *call) warnOf(job, text string) {
	switch given := len(c.w.Header()["Warning"]); {
	case given < maxWarnings:
		c.warn("job " + job + ": " + text)
	case given == maxWarnings:
		c.warn("there are more warnings: plan these jobs to see all")
	}
}

// judge checks a job before it is written. It returns the converted job, warnings about valid but probably
// unintended settings, and an error if the job can never work.
func (a *API) judge(j *api.Job, cfg orrery.ClusterConfig) (job orrery.Job, warnings []string, err error) {
	if job, err = j.ToDomain(cfg); err != nil {
		if job, warnings, err = a.asEdit(j, job, cfg, err); err != nil {
			return job, nil, err
		}
	}
	offered, err := a.checkExecutor(job.Executor)
	if err != nil {
		return job, nil, err
	}
	if !offered {
		warnings = append(warnings, "no member that is up offers executor "+job.Executor+": the job will wait for one")
	}
	if why := a.shortfall(job, cfg); why != "" {
		warnings = append(warnings, "waits: "+why)
	}
	warnings = append(warnings, a.missingSecrets(job)...)
	return job, append(warnings, j.Warnings(job, cfg, time.Now())...), nil
}

// asEdit accepts a job that was refused only for what its stored version has too, and warns of that.
func (a *API) asEdit(j *api.Job, refused orrery.Job, cfg orrery.ClusterConfig, refusal error) (job orrery.Job, warnings []string, err error) {
	if _, err := j.ToDomainAsEdit(refused, cfg); err != nil {
		return job, nil, refusal // no stored job would excuse it, so none is read
	}
	view, _, err := a.readJob(context.Background(), j.Name)
	if err != nil {
		return job, nil, refusal
	}
	if job, err = j.ToDomainAsEdit(wire.ToJob(view.GetRecord().GetJob()), cfg); err != nil {
		return job, nil, err
	}
	return job, []string{"kept as stored, but refused in new jobs: " + refusal.Error()}, nil
}

// shortfall returns why no alive member matches the job's tags, or "" if one does. checkExecutor covers
// missing executors.
func (a *API) shortfall(job orrery.Job, cfg orrery.ClusterConfig) string {
	if len(job.Tags) == 0 {
		return ""
	}
	p, members := job.Placement(cfg), a.candidates()
	if !slices.ContainsFunc(members, func(m orrery.Candidate) bool { return slices.Contains(m.Executors, p.Executor) }) {
		p.Executor = ""
	}
	return p.Shortfall(members)
}

// checkExecutor reports whether an alive member offers an executor. It refuses unknown executors that no
// member offers; known ones may be used before a member offers them.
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
	asked, err := c.condition(name)
	if err != nil {
		return err
	}
	view, err := c.toChange(name)
	if err != nil && !c.mayHaveBeen(err) {
		return err
	}
	answer, err := c.write("", deleteRequest(name, asked.version))
	c.made(answer)
	switch {
	case err == nil && view == nil:
		return c.json(http.StatusOK, api.Job{ID: name, Name: name})
	case err == nil:
		return c.showJob(http.StatusOK, view)
	case orrery.CodeOf(err) == orrery.Conflict && (len(view.GetDependents()) > 0 || asked.version == 0): // a repeated request may find them gone
		status := http.StatusNotFound
		if strings.Contains(c.r.Header.Get("Accept"), problemType) {
			status = http.StatusConflict
		}
		return &refusal{cause: orrery.Errorf(orrery.Conflict, "%s", err), status: status, dependents: view.GetDependents()}
	}
	return asked.refuse(err)
}

// mayHaveBeen reports whether err only says that the object of a write is missing, while an earlier try with
// the same idempotency key may have found it. The state has the answer to that one.
func (c *call) mayHaveBeen(err error) bool {
	return c.r.Header.Get(headerKey) != "" && orrery.CodeOf(err) == orrery.NotFound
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
	asked, err := c.condition(name)
	if err != nil {
		return err
	}
	toggle.Name, toggle.CheckVersion = name, asked.version
	done, err := c.change("", &orrerypb.Request{Body: &orrerypb.Request_Toggle{Toggle: toggle}})
	if err != nil {
		return asked.refuse(err)
	}
	c.made(done.GetAnswer())
	c.w.Header().Set("Location", c.r.URL.RequestURI())
	return c.showAfter(http.StatusOK, done, &orrerypb.Job{Name: name})
}

func runRequest(job string) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: job}}}
}

// maxWait limits how long a client may wait for an execution to end.
const maxWait = time.Hour

// runJob starts an execution. With the parameter wait, it responds when the execution has ended or the time
// is up.
func (a *API) runJob(c *call) error {
	name := c.r.PathValue("job")
	wait, err := c.duration("wait", maxWait)
	if err != nil {
		return err
	}
	before, err := c.toChange(name) // an ephemeral job may be gone after its run
	if err != nil && !c.mayHaveBeen(err) {
		return err
	}
	done, err := c.change("", runRequest(name))
	if err != nil {
		return err
	}
	if before == nil {
		before = written(&orrerypb.Job{Name: name}, done.GetAnswer())
	}
	c.made(done.GetAnswer())
	c.w.Header().Set("Location", c.r.URL.RequestURI())
	if wait == 0 && len(done.GetJobs()) > 0 {
		return c.showJob(http.StatusOK, done.GetJobs()[0])
	}
	if wait > 0 {
		if err := c.await(done.GetAnswer().GetExecution(), wait); err != nil {
			return err
		}
	}
	view, err := c.jobAfter(before)
	if err != nil {
		view = before
	}
	return c.showJob(http.StatusOK, view)
}

// made adds the results of a write to the response headers.
func (c *call) made(answer *orrerypb.Answer) {
	if version := answer.GetVersion(); version > 0 {
		c.w.Header().Set(headerVersion, strconv.FormatUint(version, 10))
	}
	if id := answer.GetExecution(); id > 0 {
		c.w.Header().Set(headerExecution, strconv.FormatUint(id, 10))
	}
}

// await waits for an execution to end, at most for d. One that is no longer kept has ended.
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
		c.stay(time.Minute)
		select {
		case <-time.After(min(pause, left)):
		case <-c.r.Context().Done():
			return orrery.Errorf(orrery.Unknown, "the client disconnected")
		}
	}
}

// maxNext limits the number of returned due times.
const maxNext = 1000

// nextOfJob returns the next due times, none for a disabled job.
func (a *API) nextOfJob(c *call) error {
	count, err := c.number("count", 10, maxNext)
	if err != nil {
		return err
	}
	view, err := c.job(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	status, err := a.status(c.r.Context())
	if err != nil {
		return err
	}
	if view.GetState().GetDisabled() {
		return c.list(0, []api.Occurrence{})
	}
	job := wire.ToJob(view.GetRecord().GetJob())
	schedule, err := orrery.ParseSchedule(job.ScheduleSpec(wire.ToConfig(status.GetConfig()), wire.Time(view.GetRecord().GetCreatedNs())))
	if err != nil {
		return err
	}
	dues := Occurrences(schedule, time.Now(), count)
	return c.list(len(dues), dues)
}

// versions returns the versions of a job's definition, latest first.
func (a *API) versions(c *call) error {
	view, response, err := c.jobWithFormer(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	c.index(response.GetIndex())
	records := append([]*orrerypb.JobRecord{view.GetRecord()}, view.GetFormer()...)
	versions := make([]api.Version, len(records))
	for i, record := range records {
		words := wire.ToJob(record.GetJob())
		if !c.seesSecrets() {
			words = words.ForReaders()
		}
		versions[i] = api.Version{
			Version: record.GetVersion(), Written: wire.Time(record.GetUpdatedNs()), By: record.GetAuthor().GetWho(), Job: api.FromDomain(words),
		}
		if i > 0 {
			versions[i-1].Changed = api.Differing(versions[i].Job, versions[i-1].Job)
		}
	}
	return c.json(http.StatusOK, versions)
}
