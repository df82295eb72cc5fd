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

// listedJob is the compact form of a job in a list, about 100 bytes. A decoded job takes ten to twenty times as much,
// so it is decoded again whenever it is needed.
type listedJob struct {
	step
	source definition.Source // unset for deletions
}

// jobChange is a job to write or delete.
type jobChange struct {
	name    string
	action  string
	fields  []string
	job     orrery.Job // unset for deletions
	version uint64     // version of the existing job that the change requires

	tally *orrerypb.Tally // counters imported with a new job; nil: none

	warnings []string
	cautions []string // some of the warnings
	changes  []api.FieldChange
	schedule string // human-readable
	next     []api.Occurrence
	source   definition.Source // position in the list
}

// writes reports whether the job is created or updated.
func (d jobChange) writes() bool { return d.action == api.ActionCreate || d.action == api.ActionUpdate }

// maxListedErrors limits how many errors a response lists.
const maxListedErrors = 100

func joinErrors(errs []error) string {
	var text []string
	for i, err := range errs {
		if i == maxListedErrors && len(errs) > i+1 {
			text = append(text, fmt.Sprintf("and %d more", len(errs)-i))
			break
		}
		text = append(text, err.Error())
	}
	return strings.Join(text, "\n")
}

// bulkTimeout is the time limit for writing a list of jobs.
const bulkTimeout = 10 * time.Minute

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

// maxJobs limits the number of jobs plus needs in a list; a need takes about as much memory as a job. A list thus
// takes at most 150 MB or six times its size.
const maxJobs = 250_000

// maxDeclared limits the total size in bytes of jobs that are decoded together. With aliases, a short YAML text can
// expand to gigabytes.
const maxDeclared = 16 << 20

// decodeChanges returns the changes of all jobs of the list in the body, decoded, and the other definitions that
// change. It is for bodies of at most MaxBody.
func (a *API) decodeChanges(c *call, q pruneParams) (changes []jobChange, named []api.Named, err error) {
	end, err := c.acquireList()
	if err != nil {
		return nil, nil, err
	}
	defer end()
	d, err := a.readList(c, planParams{pruneParams: q})
	if err != nil {
		return nil, nil, err
	}
	changes, size := make([]jobChange, len(d.changes)), 0
	for i, l := range d.changes {
		if changes[i] = d.decode(l); !l.deletes {
			size += proto.Size(wire.FromJob(changes[i].job))
		}
		if size > maxDeclared {
			return nil, nil, orrery.Invalidf("the jobs have more than %d bytes: send fewer, or use orrery rehearse", maxDeclared)
		}
	}
	for _, n := range d.named {
		if n.Action != api.ActionNone {
			named = append(named, api.FromNamed(n.named))
		}
	}
	return changes, named, nil
}

// readList reads the list in the body, checks it against the existing jobs and orders its changes. It validates each
// job as it is read, and stops after maxListedErrors errors. The caller must have called acquireList.
func (a *API) readList(c *call, q planParams) (*planner, error) {
	body, err := c.body()
	if err != nil {
		return nil, err
	}
	c.extendDeadline(bulkTimeout)
	read := a.catalog
	if c.op.needs.role > orrery.RoleRead { // a write must be compared with the latest state
		read = a.latestCatalog
	}
	k, err := read(c.r.Context())
	if err != nil {
		return nil, err
	}
	d := &planner{
		api: a, call: c, ctx: c.r.Context(), catalog: k, version: k.status.GetVersion(),
		now: time.Now(), next: q.Next, wanted: map[string]*listedJob{},
	}
	if d.existing, err = c.existingJobs(); err != nil { // at least as new as the status
		return nil, err
	}
	list, unknown, err := c.decodeJobs(body, d.add)
	if len(unknown) > 0 {
		c.warn("ignored unknown fields: " + strings.Join(unknown, ", "))
	}
	if err == nil {
		err = d.addDeferred()
	}
	if err := d.listError(err); err != nil {
		return nil, err
	}
	if len(d.wanted) == 0 && d.definitions != nil {
		list.Jobs = nil // other definitions alone must not prune all jobs
	}
	list.Prune, list.PruneScope, list.Scope = list.Prune || q.Prune, list.PruneScope || q.PruneScope, cmp.Or(list.Scope, q.Scope)
	d.scope, d.withheld = list.Scope, a.withholding(d.ctx, d.catalog, a.candidates())
	if err := cmp.Or(checkScope(list), d.checkOwners()); err != nil {
		return nil, err
	}
	if list.Prune || list.PruneScope {
		d.prune()
	}
	if d.changes, err = arrange(d.ctx, d.existing, d.wanted); err != nil {
		return nil, err
	}
	var listed []scheduledJob
	for name := range d.wanted {
		if d.definitions != nil {
			listed = append(listed, scheduledJob{name: name, dueJob: dueJob{scope: d.scope}})
		}
	}
	if d.named, err = c.planNamed(k, d.catalog, d.definitions, listed); err != nil {
		return nil, err
	}
	if !d.waits {
		d.wanted = nil
	}
	for some := range slices.Chunk(d.withSecrets, maxBatch) {
		if err := c.checkSecrets(d.decodeAll(some)); err != nil {
			return nil, err
		}
	}
	if q.DryRun {
		return d, nil
	}
	if c.op.needs.role > orrery.RoleRead && writesPaused(k.status) && slices.ContainsFunc(d.changes, func(l *listedJob) bool { return d.decode(l).writes() }) {
		return nil, errWritesPaused // before the first change
	}
	if d.knows != nil {
		d.version = a.awaitVersion(d.ctx, d.knows) // the latest version that all servers support
	}
	return d, nil
}

// planner compares a list of jobs with the state.
type planner struct {
	api      *API
	call     *call
	ctx      context.Context // of the request
	catalog                  // with the calendars of the list, once it is read
	version  uint32          // of the state
	existing map[string]*existingJob
	now      time.Time
	withheld withholding
	next     int    // number of due times to return for each job
	scope    string // of the list

	named   []namedChange // written first
	changes []*listedJob  // in order

	// While the list is read:
	wanted      map[string]*listedJob     // kept if waits is set
	definitions []*definition.Definition  // all but jobs
	deferred    []listedJob               // jobs with days, whose calendars may follow
	listed      int                       // number of jobs
	waits       bool                      // some job has wait_for
	withSecrets []*listedJob              // jobs that refer to secrets
	needs       int                       // total over all jobs
	knows       func(version uint32) bool // whether a version can store the first job that the current one cannot; nil: there is no such job
	invalid     []api.Mistake
	decodeErr   error // the first decoding error
}

var (
	errTooManyErrors = errors.New("too many mistakes")
	notChecked       = api.Mistake{Message: "the rest was not checked"}
)

func (d *planner) add(read *definition.Definition) error {
	if d.ctx.Err() != nil {
		return errClientGone
	}
	if read.Errors != nil {
		d.decodeErr = cmp.Or(d.decodeErr, read.Errors[0])
		d.addErrors(read, read.Errors...)
		return d.checkErrorLimit()
	}
	switch d.listed++; {
	case d.listed > maxJobs:
		return tooManyJobs()
	case read.Named != nil && len(d.definitions) == orrery.MaxCalendars+orrery.MaxPauses+orrery.MaxResources+orrery.MaxScopes:
		return orrery.Invalidf("more than %d calendars, pauses, resources and scopes, the maximum of a cluster", len(d.definitions))
	case read.Named != nil:
		d.definitions = append(d.definitions, read)
	case read.Job.Days != nil:
		d.deferred = append(d.deferred, listedJob{step{position: int32(d.listed)}, read.Source.Compact()})
	default:
		return d.addJob(read, d.listed)
	}
	return nil
}

// addDeferred validates the other definitions of the list, and then the jobs that may use its calendars.
func (d *planner) addDeferred() (err error) {
	var invalid []api.Mistake
	d.catalog, invalid = d.call.withNamed(d.catalog, d.definitions)
	d.invalid = append(invalid, d.invalid...)
	for _, l := range d.deferred {
		if err := cmp.Or(d.ctx.Err(), d.addJob(l.source.Read(), int(l.position))); err != nil {
			return err
		}
	}
	d.deferred = nil
	return nil
}

func (d *planner) addJob(read *definition.Definition, position int) error {
	j := &read.Job
	job, _, err := d.api.validateJob(j, d.cfg)
	_, twice := d.wanted[job.Name]
	switch {
	case err != nil:
		d.addErrors(read, d.api.problemsOf(j, d.cfg, err)...)
	case twice:
		d.addErrors(read, errors.New("is in the list twice"))
	default:
		if d.needs += len(job.Needs) + len(job.WaitFor); len(d.wanted)+d.needs >= maxJobs {
			return tooManyJobs()
		}
		l := &listedJob{stepOf(job, position), read.Source.Compact()}
		d.wanted[job.Name], d.waits = l, d.waits || l.waits > 0
		if len(job.SecretNames()) > 0 {
			d.withSecrets = append(d.withSecrets, l)
		}
		if knows := canStore(job, importedTally(j)); d.knows == nil && !knows(d.version) {
			d.knows = knows
		}
	}
	return d.checkErrorLimit()
}

func (d *planner) addErrors(read *definition.Definition, all ...error) {
	for _, err := range all[:min(len(all), maxListedErrors)] {
		d.invalid = append(d.invalid, read.Mistake(read.Name(), err))
	}
}

func (d *planner) checkErrorLimit() error {
	if len(d.invalid) < maxListedErrors {
		return nil
	}
	d.invalid = append(d.invalid[:maxListedErrors], notChecked)
	return errTooManyErrors
}

// listError returns the error response for the list, or nil. err is the error of the decoder.
func (d *planner) listError(err error) error {
	switch {
	case errors.Is(err, errClientGone):
		return err
	case err != nil && !errors.Is(err, errTooManyErrors):
		return parseError(err, d.invalid...)
	case d.decodeErr != nil:
		return parseError(d.decodeErr, d.invalid...)
	case len(d.invalid) > 0:
		return invalidJobs(d.invalid)
	}
	return nil
}

// checkOwners rejects a list with jobs that belong to another scope, or do not fit theirs.
func (d *planner) checkOwners() error {
	if d.scope == "" && d.scopeNames() == nil {
		return nil
	}
	var foreign []api.Mistake
	var code orrery.Code
	for _, name := range slices.Sorted(maps.Keys(d.wanted)) {
		if d.ctx.Err() != nil {
			return errClientGone
		}
		read := d.wanted[name].source.Read()
		job, _ := read.Job.ToDomain(d.cfg) // validated by add
		err, about := assignScope(&job, d.existing[name].view(), d.scope, d.call.who.rights), "metadata "
		if err == nil {
			err, about = d.checkJob(job), ""
		}
		if err != nil {
			code = cmp.Or(code, orrery.CodeOf(err))
			if foreign = append(foreign, read.MistakeIn(name, about, err)); len(foreign) == maxListedErrors {
				foreign = append(foreign, notChecked)
				break
			}
		}
	}
	if len(foreign) > 0 {
		return &httpError{cause: orrery.Errorf(code, "%s", joinErrors(mistakeLines(foreign))), status: statusOf(code), mistakes: foreign[:min(len(foreign), maxListedErrors)]}
	}
	return nil
}

// decode decodes a job and compares it with the existing one.
func (d *planner) decode(l *listedJob) jobChange {
	if l.deletes {
		current := d.existing[l.name]
		return jobChange{name: l.name, action: api.ActionDelete, job: wire.ToJob(current.view().GetRecord().GetJob()), version: current.version}
	}
	read := l.source.Read()
	job, _ := read.Job.ToDomain(d.cfg) // validated by take
	return d.compare(read, job)
}

func (d *planner) decodeAll(some []*listedJob) (all []jobChange) {
	for _, l := range some {
		all = append(all, d.decode(l))
	}
	return all
}

// describe is like decode, and adds warnings and due times.
func (d *planner) describe(l *listedJob) jobChange {
	if l.deletes {
		return d.decode(l)
	}
	read := l.source.Read()
	job, warnings, err := d.api.validateJob(&read.Job, d.cfg)
	if err != nil { // the cluster has changed since add accepted the job
		job, _ = read.Job.ToDomain(d.cfg)
	}
	wanted := d.compare(read, job)
	if wanted.action == api.ActionUpdate && read.Job.MayNeedCaution() {
		wanted.cautions = read.Job.Cautions(wire.ToJob(d.existing[job.Name].view().GetRecord().GetJob()), job, d.cfg)
	}
	wanted.warnings = slices.Concat(wanted.cautions, textWarnings(read), warnings, wanted.warnings, d.useWarnings(job),
		job.WaitWarnings(d.cfg, d.now, d.jobAfter), d.withheld.warnings(d.call, wanted.job))
	d.addSchedule(&wanted)
	return wanted
}

// jobAfter returns a job as it is after the list is applied.
func (d *planner) jobAfter(name string) (orrery.Job, bool) {
	if l := d.wanted[name]; l != nil {
		return d.decode(l).job, true
	}
	return wire.ToJob(d.existing[name].view().GetRecord().GetJob()), d.existing[name] != nil
}

func (d *planner) compare(read *definition.Definition, job orrery.Job) jobChange {
	current := d.existing[job.Name].view()
	_ = assignScope(&job, current, d.scope, d.call.who.rights) // checked by checkOwners
	wanted := compare(current, job, d.cfg, d.call.seesSecrets(job.Scope()) && (current == nil || d.call.seesSecrets(scopeOf(current))))
	wanted.source, wanted.tally = read.Source.Compact(), importedTally(&read.Job)
	return wanted
}

// addSchedule adds the description of the schedule and the next due times.
func (d *planner) addSchedule(wanted *jobChange) {
	created := d.now
	if current := d.existing[wanted.name]; current != nil {
		created = wire.Time(current.createdNs)
	}
	wanted.schedule = api.DescribeSchedule(wanted.job, d.cfg, created)
	if d.next == 0 || wanted.job.Disabled {
		return
	}
	if schedule, err := orrery.ParseSchedule(wanted.job.ScheduleSpec(d.cfg, created)); err == nil {
		wanted.next = d.occurrences(wanted.job, schedule, d.now, d.next)
	}
}

// prune deletes the jobs of the list's scope that are not in the list.
func (d *planner) prune() {
	for name, current := range d.existing {
		if d.wanted[name] == nil && current.scope == d.scope {
			d.wanted[name] = &listedJob{step: step{name: name, needs: current.needs, deletes: true}}
		}
	}
}

func tooManyJobs() error {
	return orrery.Invalidf("more than %d jobs and needs: send them in several lists, without prune", maxJobs)
}

func (c *call) allJobs() ([]*orrerypb.JobView, int, error) {
	return c.findJobs(&orrerypb.ListJobsRequest{}, pageRange{end: math.MaxInt}, nil)
}

// withExplicitDefaults returns a job with its defaults filled in, but with its executor options as written, since compat: dkron
// would translate them.
func withExplicitDefaults(job orrery.Job, cfg orrery.ClusterConfig) api.Job {
	options := job.ExecutorConfig
	job = job.WithDefaults(cfg)
	job.ExecutorConfig = options
	return api.FromDomain(job)
}

// compare determines the change of a job. Explicit and omitted defaults are equal. Without secrets,
// possible secrets are not compared, since that would let the caller guess them.
func compare(v *orrerypb.JobView, job orrery.Job, cfg orrery.ClusterConfig, secrets bool) jobChange {
	d := jobChange{name: job.Name, action: api.ActionCreate, job: job}
	if v == nil {
		return d
	}
	current := wire.ToJob(v.GetRecord().GetJob())
	d.version = v.GetState().GetVersion()
	if api.HasEmptyConcurrency(current) {
		api.KeepEmptyConcurrency(&d.job)
	}
	desired := d.job
	if !secrets {
		shown := desired.Redacted()
		if !reflect.DeepEqual(shown, desired) {
			d.warnings = []string{"possible secrets are not compared without the role write: plan with such a token to see whether they change"}
		}
		current, desired = current.Redacted(), shown
	}
	d.action, d.fields = api.ActionUpdate, api.Differing(withExplicitDefaults(current, cfg), withExplicitDefaults(desired, cfg))
	if len(d.fields) == 0 || current.Legacy && slices.Equal(d.fields, []string{"legacy"}) { // the unchanged file of a legacy job
		d.action, d.fields, d.job.Legacy = api.ActionNone, nil, current.Legacy
		return d
	}
	show := orrery.Job.ForReaders
	if secrets {
		show = orrery.Job.Redacted // plans end up in CI logs
	}
	before, after := api.FromDomain(show(current).WithDefaults(cfg)), api.FromDomain(show(desired).WithDefaults(cfg))
	for _, name := range d.fields {
		d.changes = append(d.changes, api.FieldChange{Field: name, Before: detached(before.Field(name)), After: detached(after.Field(name))})
	}
	return d
}

// detached returns a copy of a field's value, since the original keeps the whole job in memory.
func detached(value any) any {
	if value == nil {
		return nil
	}
	own := reflect.New(reflect.TypeOf(value)).Elem()
	own.Set(reflect.ValueOf(value))
	return own.Interface()
}

// existingJob is a job of the cluster that a list is compared with. It stays encoded, which takes a fraction of the
// memory.
type existingJob struct {
	name, scope  string
	needs        []string // as in a step
	waits        int32
	uid, version uint64
	createdNs    int64
	job          []byte
}

// existingJobs returns all jobs by name.
func (c *call) existingJobs() (map[string]*existingJob, error) {
	all, _, err := collect(pageRange{end: math.MaxInt}, true,
		func(e *existingJob) uint64 { return e.uid },
		func(start, limit uint64) (page []*existingJob, total uint64, err error) {
			response, err := c.askUpgraded(pageOfJobs(&orrerypb.ListJobsRequest{}, start, limit))
			c.setIndex(response.GetIndex())
			for _, v := range response.GetJobs() {
				page = append(page, newExistingJob(v))
			}
			return page, response.GetTotal(), err
		})
	current := make(map[string]*existingJob, len(all))
	for _, e := range all {
		current[e.name] = e
	}
	return current, err
}

func newExistingJob(v *orrerypb.JobView) *existingJob {
	state, job := v.GetState(), v.GetRecord().GetJob()
	e := &existingJob{name: state.GetName(), scope: scopeOf(v), uid: state.GetUid(), version: state.GetVersion(), createdNs: v.GetRecord().GetCreatedNs()}
	for _, need := range slices.Concat(job.GetNeeds(), job.GetWaitFor()) {
		e.needs = append(e.needs, need.GetJob())
	}
	e.waits = int32(len(job.GetWaitFor()))
	e.job, _ = proto.Marshal(job) // it was decoded from the same format
	return e
}

// view returns the definition, version and creation time of the job, or nil if e is nil.
func (e *existingJob) view() *orrerypb.JobView {
	if e == nil {
		return nil
	}
	job := new(orrerypb.Job)
	_ = proto.Unmarshal(e.job, job) // encoded by newExistingJob
	return &orrerypb.JobView{State: &orrerypb.JobState{Name: e.name, Version: e.version}, Record: &orrerypb.JobRecord{Job: job, CreatedNs: e.createdNs}}
}
