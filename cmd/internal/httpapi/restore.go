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

// restoreJobs writes the jobs of a file, parents first, and responds like Dkron: with a JSON array of one
// line per job, within a text. Jobs keep their counters, and their version if nothing changes. Failures do
// not affect other jobs.
func (a *API) restoreJobs(c *call) error {
	status, err := a.status(c.r.Context())
	if err != nil {
		return err
	}
	if writesPaused(status) {
		return errWritesPaused
	}
	end, err := c.beginList()
	if err != nil {
		return err
	}
	defer end()
	file, err := c.file()
	if err != nil {
		return err
	}
	r := restoring{call: c, cfg: wire.ToConfig(status.GetConfig()), wanted: map[string]*restored{}}
	err = definition.EachElement(file, r.take)
	switch {
	case err == nil:
		r.write()
	case errors.Is(err, errGone):
		return err
	case r.told.begun:
		r.fail("all others", err)
	default:
		return orrery.Invalidf("Unable to parse payload: %v", err)
	}
	return r.told.end(c)
}

// raiseTakes is how long a request waits for a state version that can store what it brings. A new cluster
// reaches it within moments.
const raiseTakes = 5 * time.Second

// raised returns the version of the state, once it is one that knows what a request needs, or after raiseTakes.
func (a *API) raised(ctx context.Context, knows func(version uint32) bool) (version uint32) {
	for since := time.Now(); ; time.Sleep(raiseTakes / 20) {
		if status, err := a.status(ctx); err == nil {
			version = status.GetVersion()
		}
		if knows(version) || time.Since(since) >= raiseTakes || ctx.Err() != nil {
			return version
		}
	}
}

// knowsAllOf returns whether a version can store a job with its counters.
func knowsAllOf(job orrery.Job, tally *orrerypb.Tally) func(version uint32) bool {
	return func(version uint32) bool {
		return (tally == nil || store.KnowsTally(version)) && (job.Compat == orrery.CompatDefault || store.KnowsCompat(version))
	}
}

// restoring is the state of a restore.
type restoring struct {
	*call
	cfg     orrery.ClusterConfig
	wanted  map[string]*restored
	needs   int  // of all jobs
	tallies bool // some job has counters
	told    lineByLine
}

// restored is all that is kept of each job of the file; see [listed].
type restored struct {
	step
	element json.RawMessage
}

// take checks one job of the file. An invalid job does not affect others.
func (r *restoring) take(i int, element json.RawMessage) error {
	switch {
	case r.r.Context().Err() != nil:
		return errGone
	case i+r.needs >= maxJobs:
		return tooManyJobs()
	}
	d, err := r.decode(element)
	if err != nil {
		r.fail(cmp.Or(d.name, fmt.Sprintf("number %d", i+1)), err)
		return nil
	}
	if r.needs += len(d.job.Needs); i+r.needs >= maxJobs {
		return tooManyJobs()
	}
	for _, note := range d.warnings { // including those that every write gets
		r.warnOf(d.name, note)
	}
	if r.wanted[d.name] != nil {
		r.fail(d.name, errors.New("the file contains this job twice: the later one is used"))
	}
	r.wanted[d.name] = &restored{step{name: d.name, needs: namesOf(d.job.Needs), nth: int32(i + 1)}, element}
	r.tallies = r.tallies || d.tally != nil
	return nil
}

// decode reads one job of the file. It returns the name, if there is one, with an error too.
func (r *restoring) decode(element json.RawMessage) (declared, error) {
	if err := definition.CheckSize(element); err != nil {
		return declared{}, err
	}
	var j api.Job
	unknown, err := definition.Decode(element, &j)
	if err != nil {
		var named struct{ Name string }
		_ = json.Unmarshal(element, &named) // err describes the mistake
		return declared{name: named.Name}, err
	}
	job, notes, err := r.api.keep(&j, r.cfg)
	if err != nil {
		return declared{name: j.Name}, err
	}
	keepAsSent(element, &job)
	if len(unknown) > 0 {
		notes = append(notes, "ignored unknown fields: "+strings.Join(unknown, ", "))
	}
	return declared{name: job.Name, job: job, tally: tallyOf(&j), warnings: notes}, nil
}

// keep is judge for a job from another scheduler. It also accepts unknown executors: the job waits for a
// member that offers one.
func (a *API) keep(j *api.Job, cfg orrery.ClusterConfig) (orrery.Job, []string, error) {
	job, notes, err := a.judge(j, cfg)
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

// present returns the current jobs by name, as new as the leader's. If they cannot be read, it returns none,
// and the writes say why.
func (r *restoring) present() map[string]*existing {
	if _, err := r.api.askLeader(r.r.Context(), statusRequest()); err != nil {
		return nil
	}
	there, _ := r.existingJobs()
	return there
}

// write writes all jobs that differ from the current ones. Without a leader it gives up early. Counters are
// dropped, with a warning, if the state cannot store them: while a server is down or runs an older release.
func (r *restoring) write() {
	ctx := r.r.Context()
	dropTallies := r.tallies && !store.KnowsTally(r.api.raised(ctx, store.KnowsTally))
	there, needs := r.present(), map[string][]string{}
	for name, l := range r.wanted {
		if l.needs != nil {
			needs[name] = l.needs
		}
	}
	all := inOrder(r.wanted, needs)
	r.wanted = nil
	var over error
	for _, some := range levels(all) {
		if ctx.Err() != nil {
			return
		}
		var level []declared
		for _, l := range some {
			d, err := r.decode(l.element)
			if err != nil { // the cluster has changed since take accepted the job
				r.fail(l.name, err)
				continue
			}
			if dropTallies && d.tally != nil {
				d.tally, d.warnings = nil, append(d.warnings, "without its counters: they need all servers to be up and run this release")
			}
			level = append(level, d)
		}
		errs := inTurn(ctx, level, func(ctx context.Context, d declared) error {
			if over != nil || !compare(there[d.name].view(), d.job, r.cfg, true).writes() {
				return over
			}
			put := &orrerypb.PutJobRequest{Job: wire.FromJob(d.job), Tally: d.tally}
			_, err := r.changeIn(ctx, "/"+d.name, &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: put}})
			return err
		})
		for i, d := range level {
			switch {
			case errs[i] != nil:
				r.fail(d.name, errs[i])
			case d.warnings != nil:
				r.told.add(r.call, "success create "+d.name+" ("+strings.Join(d.warnings, "; ")+")")
			default:
				r.told.add(r.call, "success create "+d.name)
			}
		}
		if n := len(errs); n > 0 && orrery.CodeOf(errs[n-1]) == orrery.Unavailable {
			over = errs[n-1]
		}
		r.told.flush(r.call)
	}
}

func (r *restoring) fail(name string, err error) {
	r.told.add(r.call, "fail create "+name+": "+err.Error())
}

// lineByLine is a JSON array of texts within a text. It is sent incrementally to show progress and to keep
// proxies from timing out.
type lineByLine struct{ begun bool }

func (l *lineByLine) add(c *call, line string) {
	element, _ := json.Marshal(line) // a text never fails
	within, _ := json.Marshal(string(element))
	before := ","
	if !l.begun {
		l.begun, before = true, `"[`
		c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	}
	_, _ = io.WriteString(c.w, before+string(within[1:len(within)-1])) // the client disconnected
}

func (l *lineByLine) flush(c *call) {
	c.stay(time.Minute)
	_ = http.NewResponseController(c.w).Flush()
}

func (l *lineByLine) end(c *call) error {
	if !l.begun {
		return c.json(http.StatusOK, "[]")
	}
	_, _ = io.WriteString(c.w, `]"`)
	return nil
}

// file returns the upload in the form field file. Without it the status is 404, as in Dkron.
func (c *call) file() ([]byte, error) {
	most := c.api.opts.MaxRestore
	if c.r.ContentLength > most {
		c.w.Header().Set("Connection", "close")
		return nil, tooLong(most)
	}
	c.r.Body = http.MaxBytesReader(c.w.ResponseWriter, c.r.Body, most)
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
	c.stay(manyJobs)
	if data, err = text.Decode(data); err != nil {
		return nil, orrery.Invalidf("Unable to parse payload: %v", err)
	}
	return data, nil
}
