package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// listed is all that is kept of each job of a list, about 100 bytes. A decoded job takes ten to twenty times
// as much, so it is decoded again whenever it is needed.
type listed struct {
	step
	source definition.Source // unset for deletions
}

// declared is a job to write or delete.
type declared struct {
	name    string
	action  string
	fields  []string
	job     orrery.Job // unset for deletions
	version uint64     // version of the existing job that the change requires

	tally *orrerypb.Tally // what a new job has counted elsewhere; nil: nothing

	warnings []string
	changes  []api.FieldChange
	schedule string // in words
	next     []api.Occurrence
	source   definition.Source // position in the list
}

// writes reports whether the job is created or updated.
func (d declared) writes() bool { return d.action == api.ActionCreate || d.action == api.ActionUpdate }

// maxLines limits the number of errors listed in one.
const maxLines = 100

func lines(errs []error) string {
	var text []string
	for i, err := range errs {
		if i == maxLines && len(errs) > i+1 {
			text = append(text, fmt.Sprintf("and %d more", len(errs)-i))
			break
		}
		text = append(text, err.Error())
	}
	return strings.Join(text, "\n")
}

// manyJobs is the time limit for writing a list of jobs.
const manyJobs = 10 * time.Minute

// workers is the number of parallel changes, enough to fill the log's batches.
const workers = 64

func inParallel[T any](level []T, do func(i int, change T) error) []error {
	errs := make([]error, len(level))
	next := make(chan int)
	var wait sync.WaitGroup
	for range min(workers, len(level)) {
		wait.Go(func() {
			for i := range next {
				errs[i] = do(i, level[i])
			}
		})
	}
	for i := range level {
		next <- i
	}
	close(next)
	wait.Wait()
	return errs
}

// maxJobs limits the jobs of a list and their needs together, which take about as much memory. With it, a
// list takes at most 150 MB or six times its size.
const maxJobs = 250_000

// maxDeclared limits the size in bytes of jobs that are all decoded at once. Aliases let a short YAML text
// stand for gigabytes.
const maxDeclared = 16 << 20

// declare returns all changes of the list in the body at once. It is for bodies of at most MaxBody.
func (a *API) declare(c *call) (changes []declared, version uint32, err error) {
	end, err := c.beginList()
	if err != nil {
		return nil, 0, err
	}
	defer end()
	d, err := a.readList(c)
	if err != nil {
		return nil, 0, err
	}
	changes, size := make([]declared, len(d.changes)), 0
	for i, l := range d.changes {
		if changes[i] = d.change(l); !l.deletes {
			size += proto.Size(wire.FromJob(changes[i].job))
		}
		if size > maxDeclared {
			return nil, 0, orrery.Invalidf("the jobs have more than %d bytes: send fewer, or use orrery rehearse", maxDeclared)
		}
	}
	return changes, d.version, nil
}

// readList reads the list in the body, checks it against the existing jobs and orders its changes. It
// validates each job as it is read and stops after more mistakes than it can report. The caller must have
// called beginList.
func (a *API) readList(c *call) (*declaring, error) {
	next, err := c.number("next", 0, maxNextOfMany)
	if err != nil {
		return nil, err
	}
	body, err := c.body()
	if err != nil {
		return nil, err
	}
	c.stay(manyJobs)
	read := a.ask
	if c.op.scope > ScopeRead { // a write must be compared with the latest state
		read = a.askLeader
	}
	status, err := read(c.r.Context(), statusRequest())
	if err != nil {
		return nil, err
	}
	d := &declaring{
		api: a, ctx: c.r.Context(), cfg: wire.ToConfig(status.GetConfig()), version: status.GetVersion(),
		now: time.Now(), next: next, secrets: c.seesSecrets(), wanted: map[string]*listed{},
	}
	if d.there, err = c.existingJobs(); err != nil { // at least as new as the status
		return nil, err
	}
	list, unknown, err := c.decodeJobs(body, d.take)
	if len(unknown) > 0 {
		c.warn("ignored unknown fields: " + strings.Join(unknown, ", "))
	}
	if err := d.outcome(err); err != nil {
		return nil, err
	}
	list.Prune, list.PruneScope = list.Prune || c.has("prune"), list.PruneScope || c.has("prune_scope")
	list.Scope = cmp.Or(list.Scope, c.text("scope"))
	d.scope = list.Scope
	if err := cmp.Or(checkScope(list), d.checkOwners()); err != nil {
		return nil, err
	}
	if list.Prune || list.PruneScope {
		d.prune()
	}
	if d.changes, err = arrange(d.ctx, d.there, d.wanted); err != nil {
		return nil, err
	}
	d.wanted = nil
	for some := range slices.Chunk(d.withSecrets, atOnce) {
		if err := c.checkSecrets(d.changesOf(some)); err != nil {
			return nil, err
		}
	}
	if c.has("dry_run") {
		return d, nil
	}
	if c.op.scope > ScopeRead && writesPaused(status) && slices.ContainsFunc(d.changes, func(l *listed) bool { return d.change(l).writes() }) {
		return nil, errWritesPaused // before the first change
	}
	if d.knows != nil {
		d.version = a.raised(d.ctx, d.knows) // it is now the latest that all servers know
	}
	return d, nil
}

// declaring is a list of jobs and the state that it is compared with.
type declaring struct {
	api     *API
	ctx     context.Context // of the request
	cfg     orrery.ClusterConfig
	version uint32 // of the state
	secrets bool   // the caller may see secrets
	there   map[string]*existing
	now     time.Time
	next    int    // number of due times to return for each job
	scope   string // of the list

	changes []*listed // in order

	// While the list is read:
	wanted      map[string]*listed
	withSecrets []*listed                 // jobs that refer to secrets
	needs       int                       // of all jobs
	knows       func(version uint32) bool // for the first job that the state cannot store yet; nil: none
	invalid     []api.Mistake
	unread      error // the first unreadable value
}

var (
	errEnough  = errors.New("too many mistakes")
	notChecked = api.Mistake{Message: "the rest was not checked"}
)

func (d *declaring) take(read *definition.Definition) error {
	if d.ctx.Err() != nil {
		return errGone
	}
	if read.Errors != nil {
		d.unread = cmp.Or(d.unread, read.Errors[0])
		d.blame(read, read.Errors...)
		return d.enough()
	}
	j := &read.Job
	job, _, err := d.api.judge(j, d.cfg)
	_, twice := d.wanted[job.Name]
	switch {
	case err != nil:
		d.blame(read, d.api.problemsOf(j, d.cfg, err)...)
	case twice:
		d.blame(read, errors.New("is in the list twice"))
	default:
		if d.needs += len(job.Needs); len(d.wanted)+d.needs >= maxJobs {
			return tooManyJobs()
		}
		l := &listed{step{name: job.Name, needs: namesOf(job.Needs), nth: int32(len(d.wanted) + 1)}, read.Source.Compact()}
		d.wanted[job.Name] = l
		if len(job.SecretNames()) > 0 {
			d.withSecrets = append(d.withSecrets, l)
		}
		if knows := knowsAllOf(job, broughtBy(j)); d.knows == nil && !knows(d.version) {
			d.knows = knows
		}
	}
	return d.enough()
}

func (d *declaring) blame(read *definition.Definition, all ...error) {
	for _, err := range all[:min(len(all), maxLines)] {
		d.invalid = append(d.invalid, read.Mistake(read.Job.Name, err))
	}
}

func (d *declaring) enough() error {
	if len(d.invalid) < maxLines {
		return nil
	}
	d.invalid = append(d.invalid[:maxLines], notChecked)
	return errEnough
}

// outcome returns the error for the list. err is that of reading it.
func (d *declaring) outcome(err error) error {
	switch {
	case errors.Is(err, errGone):
		return err
	case err != nil && !errors.Is(err, errEnough):
		return unreadable(err, d.invalid...)
	case d.unread != nil:
		return unreadable(d.unread, d.invalid...)
	case len(d.invalid) > 0:
		return invalidJobs(d.invalid)
	}
	return nil
}

// checkOwners refuses a list with jobs that belong to another scope.
func (d *declaring) checkOwners() error {
	if d.scope == "" {
		return nil
	}
	var foreign []api.Mistake
	var code orrery.Code
	for _, name := range slices.Sorted(maps.Keys(d.wanted)) {
		if d.ctx.Err() != nil {
			return errGone
		}
		read := d.wanted[name].source.Read()
		if err := belong(&orrery.Job{Metadata: read.Job.Metadata}, d.there[name].view(), d.scope); err != nil {
			code = cmp.Or(code, orrery.CodeOf(err))
			if foreign = append(foreign, read.MistakeIn(name, "metadata ", err)); len(foreign) == maxLines {
				foreign = append(foreign, notChecked)
				break
			}
		}
	}
	if len(foreign) > 0 {
		return &refusal{cause: orrery.Errorf(code, "%s", lines(texts(foreign))), status: statusOf(code), mistakes: foreign[:min(len(foreign), maxLines)]}
	}
	return nil
}

// change decodes a job and compares it with the existing one.
func (d *declaring) change(l *listed) declared {
	if l.deletes {
		there := d.there[l.name]
		return declared{name: l.name, action: api.ActionDelete, job: wire.ToJob(there.view().GetRecord().GetJob()), version: there.version}
	}
	read := l.source.Read()
	job, _ := read.Job.ToDomain(d.cfg) // validated by take
	return d.compare(read, job)
}

func (d *declaring) changesOf(some []*listed) (all []declared) {
	for _, l := range some {
		all = append(all, d.change(l))
	}
	return all
}

// explain is change with warnings and due times.
func (d *declaring) explain(l *listed) declared {
	if l.deletes {
		return d.change(l)
	}
	read := l.source.Read()
	job, warnings, err := d.api.judge(&read.Job, d.cfg)
	if err != nil { // the cluster has changed since take accepted the job
		job, _ = read.Job.ToDomain(d.cfg)
	}
	wanted := d.compare(read, job)
	wanted.warnings = slices.Concat(ignored(read), warnings, wanted.warnings)
	d.foresee(&wanted)
	return wanted
}

func (d *declaring) compare(read *definition.Definition, job orrery.Job) declared {
	there := d.there[job.Name].view()
	_ = belong(&job, there, d.scope) // checked by checkOwners
	wanted := compare(there, job, d.cfg, d.secrets)
	wanted.source, wanted.tally = read.Source.Compact(), broughtBy(&read.Job)
	return wanted
}

// maxNextOfMany is the maximum number of due times for each job in a list.
const maxNextOfMany = 10

// foresee adds the schedule in words and the next due times.
func (d *declaring) foresee(wanted *declared) {
	created := d.now
	if there := d.there[wanted.name]; there != nil {
		created = wire.Time(there.createdNs)
	}
	wanted.schedule = api.DescribeSchedule(wanted.job, d.cfg, created)
	if d.next == 0 || wanted.job.Disabled {
		return
	}
	if schedule, err := orrery.ParseSchedule(wanted.job.ScheduleSpec(d.cfg, created)); err == nil {
		wanted.next = Occurrences(schedule, d.now, d.next)
	}
}

// prune deletes the jobs of the list's scope that are not in the list.
func (d *declaring) prune() {
	for name, there := range d.there {
		if d.wanted[name] == nil && there.scope == d.scope {
			d.wanted[name] = &listed{step: step{name: name, needs: there.needs, deletes: true}}
		}
	}
}

func tooManyJobs() error {
	return orrery.Invalidf("more than %d jobs and needs: send them in several lists, without prune", maxJobs)
}

func (c *call) allJobs() ([]*orrerypb.JobView, int, error) {
	return c.findJobs(&orrerypb.ListJobsRequest{}, pageOf{end: math.MaxInt}, nil)
}

// explicit returns a job with its defaults, and the options of its executor as written: compat: dkron translates
// those.
func explicit(job orrery.Job, cfg orrery.ClusterConfig) api.Job {
	options := job.ExecutorConfig
	job = job.WithDefaults(cfg)
	job.ExecutorConfig = options
	return api.FromDomain(job)
}

// compare determines the change of a job. Explicit and omitted defaults are equal. Without secrets,
// possible secrets are not compared, since that would let the caller guess them.
func compare(v *orrerypb.JobView, job orrery.Job, cfg orrery.ClusterConfig, secrets bool) declared {
	d := declared{name: job.Name, action: api.ActionCreate, job: job}
	if v == nil {
		return d
	}
	is := wire.ToJob(v.GetRecord().GetJob())
	d.version = v.GetState().GetVersion()
	if api.HasEmptyConcurrency(is) {
		api.KeepEmptyConcurrency(&d.job)
	}
	will := d.job
	if !secrets {
		shown := will.Redacted()
		if !reflect.DeepEqual(shown, will) {
			d.warnings = []string{"possible secrets are not compared without scope write: plan with such a token to see whether they change"}
		}
		is, will = is.Redacted(), shown
	}
	d.action, d.fields = api.ActionUpdate, api.Differing(explicit(is, cfg), explicit(will, cfg))
	if len(d.fields) == 0 {
		d.action = api.ActionNone
		return d
	}
	show := orrery.Job.ForReaders
	if secrets {
		show = orrery.Job.Redacted // plans end up in the logs of pipelines
	}
	before, after := api.FromDomain(show(is).WithDefaults(cfg)), api.FromDomain(show(will).WithDefaults(cfg))
	for _, name := range d.fields {
		d.changes = append(d.changes, api.FieldChange{Field: name, Before: detached(before.Field(name)), After: detached(after.Field(name))})
	}
	return d
}

// detached returns a copy of a field's value. The value itself keeps the whole job in memory.
func detached(value any) any {
	if value == nil {
		return nil
	}
	own := reflect.New(reflect.TypeOf(value)).Elem()
	own.Set(reflect.ValueOf(value))
	return own.Interface()
}

// existing is a job of the cluster, as a list is compared with it. It stays encoded, which takes a fraction
// of the memory.
type existing struct {
	name, scope  string
	needs        []string
	uid, version uint64
	createdNs    int64
	job          []byte
}

// existingJobs returns all jobs by name.
func (c *call) existingJobs() (map[string]*existing, error) {
	all, _, err := collect(pageOf{end: math.MaxInt}, true,
		func(e *existing) uint64 { return e.uid },
		func(start, limit uint64) (page []*existing, total uint64, err error) {
			response, err := c.askNew(pageOfJobs(&orrerypb.ListJobsRequest{}, start, limit))
			c.index(response.GetIndex())
			for _, v := range response.GetJobs() {
				page = append(page, existingOf(v))
			}
			return page, response.GetTotal(), err
		})
	there := make(map[string]*existing, len(all))
	for _, e := range all {
		there[e.name] = e
	}
	return there, err
}

func existingOf(v *orrerypb.JobView) *existing {
	state, job := v.GetState(), v.GetRecord().GetJob()
	e := &existing{name: state.GetName(), scope: scopeOf(v), uid: state.GetUid(), version: state.GetVersion(), createdNs: v.GetRecord().GetCreatedNs()}
	for _, need := range job.GetNeeds() {
		e.needs = append(e.needs, need.GetJob())
	}
	e.job, _ = proto.Marshal(job) // it was decoded from the same format
	return e
}

// view returns the definition, version and creation time of the job, or nil if e is nil.
func (e *existing) view() *orrerypb.JobView {
	if e == nil {
		return nil
	}
	job := new(orrerypb.Job)
	_ = proto.Unmarshal(e.job, job) // encoded by existingOf
	return &orrerypb.JobView{State: &orrerypb.JobState{Name: e.name, Version: e.version}, Record: &orrerypb.JobRecord{Job: job, CreatedNs: e.createdNs}}
}
