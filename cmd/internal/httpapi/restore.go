package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// restoreJobs writes the jobs of a file, parents first, and responds like Dkron: with a JSON string that contains a
// JSON array of one line per job. Jobs keep their counters, and their version if nothing changes. One job's failure
// does not affect the others.
func (a *API) restoreJobs(c *call) error {
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	if writesPaused(k.status) {
		return errWritesPaused
	}
	end, err := c.acquireList()
	if err != nil {
		return err
	}
	defer end()
	file, err := c.file()
	if err != nil {
		return err
	}
	r := restorer{call: c, cfg: k.cfg, scoped: k.status.GetScoped(), wanted: map[string]*restoredJob{}}
	err = definition.EachElement(file, r.add)
	switch {
	case err == nil:
		r.write()
	case errors.Is(err, errClientGone):
		return err
	case r.report.started:
		r.fail("all others", err)
	default:
		return orrery.Invalidf("Unable to parse payload: %v", err)
	}
	return r.report.end(c)
}

// versionTimeout is how long a request waits for the state to reach the version that it needs. A new cluster reaches it
// within moments.
const versionTimeout = 5 * time.Second

// awaitVersion waits at most versionTimeout for a state version that satisfies knows, and returns the version.
func (a *API) awaitVersion(ctx context.Context, knows func(version uint32) bool) (version uint32) {
	for since := time.Now(); ; time.Sleep(versionTimeout / 20) {
		if status, err := a.status(ctx); err == nil {
			version = status.GetVersion()
		}
		if knows(version) || time.Since(since) >= versionTimeout || ctx.Err() != nil {
			return version
		}
	}
}

// canStore returns a function that reports whether a state version can store a job with its counters.
func canStore(job orrery.Job, tally *orrerypb.Tally) func(version uint32) bool {
	return func(version uint32) bool {
		return (tally == nil || store.KnowsTally(version)) && (job.Compat == orrery.CompatDefault || store.KnowsCompat(version))
	}
}

// restorer is the state of a restore.
type restorer struct {
	*call
	cfg     orrery.ClusterConfig
	scoped  bool // some scope is defined
	wanted  map[string]*restoredJob
	needs   int  // total over all jobs
	tallies bool // some job has counters
	report  restoreReport
}

// restoredJob is the compact form of a job in the file; see [listedJob].
type restoredJob struct {
	step
	element json.RawMessage
}

// add checks one job of the file. An invalid job does not affect others.
func (r *restorer) add(i int, element json.RawMessage) error {
	switch {
	case r.r.Context().Err() != nil:
		return errClientGone
	case i+r.needs >= maxJobs:
		return tooManyJobs()
	}
	d, err := r.decode(element)
	if err != nil {
		r.fail(cmp.Or(d.name, fmt.Sprintf("number %d", i+1)), err)
		return nil
	}
	if r.needs += len(d.job.Needs) + len(d.job.WaitFor); i+r.needs >= maxJobs {
		return tooManyJobs()
	}
	for _, note := range d.warnings { // including those that every write gets
		r.warnAboutJob(d.name, note)
	}
	if r.wanted[d.name] != nil {
		r.fail(d.name, errors.New("the file contains this job twice: the later one is used"))
	}
	r.wanted[d.name] = &restoredJob{stepOf(d.job, i+1), element}
	r.tallies = r.tallies || d.tally != nil
	return nil
}

// decode decodes one job of the file. Even with an error it returns the name, if there is one.
func (r *restorer) decode(element json.RawMessage) (jobChange, error) {
	if err := definition.CheckSize(element); err != nil {
		return jobChange{}, err
	}
	var j api.Job
	unknown, err := definition.Decode(element, &j)
	if err != nil {
		var named struct{ Name string }
		_ = json.Unmarshal(element, &named) // err describes the mistake
		return jobChange{name: named.Name}, err
	}
	job, notes, err := r.api.validateImported(&j, r.cfg)
	if err != nil {
		return jobChange{name: j.Name}, err
	}
	keepEmptyConcurrency(element, &job)
	if len(unknown) > 0 {
		notes = append(notes, "ignored unknown fields: "+strings.Join(unknown, ", "))
	}
	return jobChange{name: job.Name, job: job, tally: tallyOf(&j), warnings: notes}, nil
}

// validateImported is validateJob for a job from another scheduler. It also accepts unknown executors: the job waits for a
// member that offers one.
func (a *API) validateImported(j *api.Job, cfg orrery.ClusterConfig) (orrery.Job, []string, error) {
	job, notes, err := a.validateJob(j, cfg)
	if _, ours := orrery.ExecutorOptions(j.Executor); err == nil || ours {
		return job, notes, err
	}
	job, err = j.ToDomain(cfg)
	return job, []string{"no member offers executor " + job.Executor + ": the job will wait for one"}, err
}

// tallyOf returns the counters of an imported job, or nil if it has none.
func tallyOf(j *api.Job) *orrerypb.Tally {
	if j.SuccessCount == 0 && j.ErrorCount == 0 && j.LastSuccess.IsZero() && j.LastError.IsZero() {
		return nil
	}
	return &orrerypb.Tally{Successes: j.SuccessCount, Errors: j.ErrorCount, LastSuccessNs: wire.Nanos(j.LastSuccess.Time), LastErrorNs: wire.Nanos(j.LastError.Time)}
}

// currentJobs returns the current jobs by name, as up to date as the leader's. If they cannot be read it returns none,
// and the writes report the error.
func (r *restorer) currentJobs() map[string]*existingJob {
	if _, err := r.api.askLeader(r.r.Context(), statusRequest()); err != nil {
		return nil
	}
	current, _ := r.existingJobs()
	return current
}

// write writes all jobs that differ from the current ones. Without a leader it gives up early. Counters are
// dropped, with a warning, if the state cannot store them: while a server is down or runs an older release.
func (r *restorer) write() {
	ctx := r.r.Context()
	dropTallies := r.tallies && !store.KnowsTally(r.api.awaitVersion(ctx, store.KnowsTally))
	current, needs := r.currentJobs(), map[string][]string{}
	for name, l := range r.wanted {
		if l.needs != nil {
			needs[name] = l.needs
		}
	}
	all := inOrder(r.wanted, needs)
	r.wanted = nil
	var unavailable error
	for _, some := range batches(all) {
		if ctx.Err() != nil {
			return
		}
		var level []jobChange
		for _, l := range some {
			d, err := r.decode(l.element)
			if err == nil && r.scoped {
				err = assignScope(&d.job, current[d.name].view(), "", r.who.rights)
			}
			if err != nil {
				r.fail(l.name, err)
				continue
			}
			if dropTallies && d.tally != nil {
				d.tally, d.warnings = nil, append(d.warnings, "counters dropped: they require all servers to be up and on this release")
			}
			level = append(level, d)
		}
		errs := inSequence(ctx, level, func(ctx context.Context, d jobChange) error {
			if unavailable != nil || !compare(current[d.name].view(), d.job, r.cfg, true).writes() && r.seesSecrets(d.job.Scope()) {
				return unavailable
			}
			put := &orrerypb.PutJobRequest{Job: wire.FromJob(d.job), Tally: d.tally}
			_, err := r.submitIn(ctx, "/"+d.name, &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: put}})
			return err
		})
		for i, d := range level {
			switch {
			case errs[i] != nil:
				r.fail(d.name, errs[i])
			case d.warnings != nil:
				r.report.add(r.call, "success create "+d.name+" ("+strings.Join(d.warnings, "; ")+")")
			default:
				r.report.add(r.call, "success create "+d.name)
			}
		}
		if n := len(errs); n > 0 && orrery.CodeOf(errs[n-1]) == orrery.Unavailable {
			unavailable = errs[n-1]
		}
		r.report.flush(r.call)
	}
}

func (r *restorer) fail(name string, err error) {
	r.report.add(r.call, "fail create "+name+": "+err.Error())
}

// restoreReport writes a JSON string that contains a JSON array of strings. It streams them to show progress and to
// keep proxies from timing out.
type restoreReport struct{ started bool }

func (l *restoreReport) add(c *call, line string) {
	element, _ := json.Marshal(line) // strings never fail
	within, _ := json.Marshal(string(element))
	before := ","
	if !l.started {
		l.started, before = true, `"[`
		c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	}
	_, _ = io.WriteString(c.w, before+string(within[1:len(within)-1])) // fails only if the client disconnected
}

func (l *restoreReport) flush(c *call) {
	c.extendDeadline(time.Minute)
	_ = http.NewResponseController(c.w).Flush()
}

func (l *restoreReport) end(c *call) error {
	if !l.started {
		return c.json(http.StatusOK, "[]")
	}
	_, _ = io.WriteString(c.w, `]"`)
	return nil
}

// file returns the upload in the form field file. Without it the status is 404, as in Dkron.
func (c *call) file() ([]byte, error) {
	limit := c.api.opts.MaxRestore
	if c.r.ContentLength > limit {
		c.w.Header().Set("Connection", "close")
		return nil, bodyTooLarge(limit)
	}
	c.r.Body = http.MaxBytesReader(c.w.ResponseWriter, c.r.Body, limit)
	reader, err := c.r.MultipartReader()
	var part *multipart.Part
	for err == nil && (part == nil || part.FormName() != "file") {
		part, err = reader.NextPart()
	}
	var long *http.MaxBytesError
	if errors.As(err, &long) {
		return nil, err
	}
	if err != nil {
		return nil, orrery.Errorf(orrery.NotFound, "no file: expected multipart/form-data with a field file, which holds a JSON array of jobs (%v)", err)
	}
	data, err := io.ReadAll(part)
	if err != nil {
		return nil, err
	}
	c.extendDeadline(bulkTimeout)
	if data, err = text.Decode(data); err != nil {
		return nil, orrery.Invalidf("Unable to parse payload: %v", err)
	}
	return data, nil
}
