package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

type writeJobParams struct {
	Run bool `query:"runoncreate" doc:"also run the job immediately"`
}

// writeJob creates or replaces a job: POST, PATCH and PUT are equivalent, as in Dkron. The name in the body
// overrides that in the path, so writing a job back to its path under another name copies it.
func (a *API) writeJob(c *call, q writeJobParams) error {
	k, err := a.catalogFrom(c.r.Context(), a.recentStatus)
	if err != nil {
		return err
	}
	if legacyPause(k.status) {
		return errWritesPaused
	}
	job, tally, source, err := c.jobOfBody(k)
	if err != nil && job.Name != "" {
		if first := c.earlierThan(err); first != nil { // it was valid at the first try
			return c.showCreated(first, wire.FromJob(job))
		}
	}
	if err != nil {
		return err
	}
	cond, err := c.condition(job.Name)
	if err != nil {
		return err
	}
	if knows := canStore(job, tally); !knows(k.status.GetVersion()) {
		a.awaitVersion(c.r.Context(), knows)
	}
	put := &orrerypb.PutJobRequest{Job: wire.FromJob(job), CheckVersion: cond.version, RunOnCreate: q.Run, Tally: tally}
	done, err := c.submit("", &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: put}})
	if orrery.CodeOf(err) == orrery.Invalid {
		err = invalidJob(err, []api.Mistake{source.Mistake(job.Name, err)})
	}
	if err != nil {
		return cond.explainConflict(err)
	}
	if q.Run && done.GetAnswer().GetExecution() == 0 { // the Gateway only runs new jobs, Dkron also existing ones
		ran, err := c.submit("/update/run", runRequest(job.Name))
		switch {
		case err == nil:
			done = ran
		case job.Disabled && orrery.CodeOf(err) == orrery.NotFound: // the write succeeded; Dkron does not run a disabled job
			c.warnAboutJob(job.Name, err.Error())
		default:
			return err
		}
	}
	return c.showCreated(done, put.Job)
}

func (c *call) showCreated(done *orrerypb.Response, job *orrerypb.Job) error {
	c.setResultHeaders(done.GetAnswer())
	c.w.Header().Set("Location", "/v1/jobs/"+url.PathEscape(job.GetName()))
	return c.showWritten(http.StatusCreated, done, job)
}

// importedTally returns the counters that a job imported from Dkron keeps, or nil. A job with a version comes from
// Orrery, and its copy starts at zero.
func importedTally(j *api.Job) *orrerypb.Tally {
	if j.Version != 0 {
		return nil
	}
	return tallyOf(j)
}

// jobOfBody decodes and validates the job in the body, and returns it with its counters and its source. If the job
// is invalid under k, which may be cached, it tries again with the current settings.
func (c *call) jobOfBody(k catalog) (job orrery.Job, tally *orrerypb.Tally, source definition.Source, err error) {
	body, err := c.body()
	if err != nil {
		return job, nil, source, err
	}
	read, unknown, err := c.decodeJob(body)
	if err != nil {
		return job, nil, source, parseError(err)
	}
	j, source := &read.Job, read.Source
	path := c.r.PathValue("job")
	j.Name = cmp.Or(j.Name, path)
	if read.Errors != nil {
		return job, nil, source, parseError(read.Errors[0], mistakesOf(read, read.Errors)...)
	}
	if len(unknown) > 0 {
		c.warn("ignored unknown fields: " + strings.Join(unknown, ", "))
	} else {
		for _, text := range textWarnings(read) {
			c.warnAboutJob(j.Name, text)
		}
	}
	if job, err = c.api.validateAndWarn(c, j, k.cfg); err != nil {
		read := c.api.catalog
		if k.cfg.Calendars.Check(job.Days) != nil {
			read = c.api.latestCatalog // the calendar may just have been written through another member
		}
		if k, err = read(c.r.Context()); err != nil {
			return job, nil, source, err
		}
		job, err = c.api.validateAndWarn(c, j, k.cfg)
	}
	if err != nil {
		return job, nil, source, invalidJob(err, mistakesOf(read, c.api.problemsOf(j, k.cfg, err)))
	}
	for _, text := range append(k.useWarnings(job), c.api.waitWarnings(c, job, k.cfg)...) {
		c.warnAboutJob(job.Name, text)
	}
	if path != "" && path != job.Name {
		c.warnAboutJob(job.Name, "created as a copy: job "+path+", named in the path, is unchanged")
	}
	keepEmptyConcurrency(body, &job)
	if err = c.assignScope(&job, k); err == nil {
		for _, text := range append(c.cautions(j, job, k.cfg), c.api.withholding(c.r.Context(), k, c.api.candidates()).warnings(c, job)...) {
			c.warnAboutJob(job.Name, text)
		}
	}
	return job, importedTally(j), source, err
}

// cautions returns the cautions about replacing the stored job, if there is one, with j.
func (c *call) cautions(j *api.Job, job orrery.Job, cfg orrery.ClusterConfig) []string {
	if !j.MayNeedCaution() {
		return nil
	}
	view, _, err := c.api.readJob(c.r.Context(), job.Name)
	if err != nil {
		return nil
	}
	return j.Cautions(wire.ToJob(view.GetRecord().GetJob()), job, cfg)
}

// keepEmptyConcurrency preserves an explicit concurrency of "": Terraform compares it.
func keepEmptyConcurrency(body []byte, job *orrery.Job) {
	if !bytes.Contains(bytes.ToLower(body), []byte("concurrency")) {
		return
	}
	var sent struct{ Concurrency *string }
	if json.Unmarshal(body, &sent) == nil && sent.Concurrency != nil && *sent.Concurrency == "" {
		api.KeepEmptyConcurrency(job)
	}
}

// All errors of a job are reported together: as text for every client, and with positions for clients that accept
// problem responses.

// parseError rejects a body that cannot be decoded. all lists the mistakes; if it is empty, err is the only one.
func parseError(err error, all ...api.Mistake) error {
	if all == nil {
		m := api.Mistake{Message: err.Error()}
		var located *text.Error
		if errors.As(err, &located) {
			m = api.Mistake{Line: located.Line, Column: located.Column, Message: located.Text}
		}
		all = []api.Mistake{m}
	}
	return &httpError{cause: orrery.Invalidf("Unable to parse payload: %v", err), status: http.StatusBadRequest, mistakes: all}
}

// invalidJob rejects a job that fails validation.
func invalidJob(err error, all []api.Mistake) error {
	return &httpError{cause: orrery.Invalidf("Job validation failed: %v", err), status: http.StatusBadRequest, mistakes: all}
}

// invalidJobs rejects a list with jobs that fail validation.
func invalidJobs(all []api.Mistake) error {
	return invalidJob(errors.New(joinErrors(mistakeLines(all))), all[:min(len(all), maxListedErrors)])
}

// mistakeLines formats mistakes for clients that do not accept problems: one line each, with the name of the job.
func mistakeLines(all []api.Mistake) []error {
	errs := make([]error, len(all))
	for i, m := range all {
		errs[i] = fmt.Errorf("%s %q: %s", cmp.Or(m.Kind, api.KindJob), m.Job, m.Message)
		if m == (api.Mistake{Message: m.Message}) {
			errs[i] = errors.New(m.Message)
		}
	}
	return errs
}

func mistakesOf(read *definition.Definition, errs []error) []api.Mistake {
	all := make([]api.Mistake, len(errs))
	for i, err := range errs {
		all[i] = read.Mistake(read.Name(), err)
	}
	return all
}

// problemsOf returns all errors of a job that was rejected with err.
func (a *API) problemsOf(j *api.Job, cfg orrery.ClusterConfig, err error) []error {
	all := j.Problems(cfg)
	if len(all) == 0 {
		return []error{err} // only the cluster can detect it
	}
	if j.Executor != "" {
		if _, err := a.checkExecutor(j.Executor); err != nil {
			all = append(all, err)
		}
	}
	return all
}

// textWarnings returns warnings about unknown fields, with their positions, and about the job's text.
func textWarnings(read *definition.Definition) (all []string) {
	for _, err := range read.Unknown {
		all = append(all, "ignored: "+err.Error())
	}
	return append(all, read.Warnings()...)
}

// decodeJobs is [definition.DecodeJobs] for a body in JSON or YAML.
func (c *call) decodeJobs(body []byte, take func(*definition.Definition) error) (d api.Declaration, unknown []string, err error) {
	if !definition.IsYAML(c.r.Header.Get("Content-Type"), body) {
		return definition.DecodeJobs(body, take)
	}
	done, err := c.acquireYAMLParser(body)
	if err != nil {
		return d, nil, err
	}
	defer done()
	return definition.DecodeYAMLJobs(body, take)
}

func (c *call) decodeJob(body []byte) (read *definition.Definition, unknown []string, err error) {
	isYAML := definition.IsYAML(c.r.Header.Get("Content-Type"), body)
	if isYAML {
		done, err := c.acquireYAMLParser(body)
		if err != nil {
			return nil, nil, err
		}
		defer done()
	}
	return definition.DecodeJob(body, isYAML)
}

// maxYAMLValues limits the values in a YAML body, which take up to 700 bytes each once they are parsed.
const maxYAMLValues = 200_000

// acquireYAMLParser limits the size and concurrency of YAML parsing, which takes a hundred times the memory of the text.
func (c *call) acquireYAMLParser(body []byte) (done func(), err error) {
	if limit := c.api.opts.MaxBody; int64(len(body)) > limit {
		return nil, orrery.Invalidf("%d bytes of YAML: expected at most %d; JSON, which orrery job apply sends, may be larger", len(body), limit)
	}
	values := 0
	for _, begins := range []string{"\n", ",", "[", "{", "- ", "? "} { // an estimate: only the parser knows what is quoted
		values += bytes.Count(body, []byte(begins))
	}
	if values > maxYAMLValues {
		return nil, orrery.Invalidf("%d lines and list items of YAML: expected at most %d; JSON, which orrery job apply sends, may have more", values, maxYAMLValues)
	}
	return c.api.yamlParsers.release, c.api.yamlParsers.acquire(c.r.Context())
}
