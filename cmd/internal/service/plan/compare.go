package plan

import (
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// change is what happens to one job.
type change struct {
	name    string
	action  string  // one of the Action constants of package api, or an action of bulk.go
	job     job.Job // after the change or, for a deletion, before it
	version uint64  // of the existing job, which the change requires; 0: any

	tally     *orrerypb.Tally   // counters imported with a new job; nil: none
	omitted   job.Omitted       // for a write without a version, whose job has not inherited yet
	execution uint64            // that a retry repairs; 0: there is none
	source    definition.Source // position in the list
	refusal   error             // why it is not even tried; nil: it is

	fields   []string // that an update changes
	values   []api.FieldChange
	keys     []api.FieldChange // values in the keys of the manual
	warnings []string
}

// writes reports whether the job is created or updated.
func (ch change) writes() bool { return ch.action == api.ActionCreate || ch.action == api.ActionUpdate }

// compare determines the change of a job. Explicit and omitted defaults are equal. Without secrets,
// possible secrets are not compared, since that would let the caller guess them.
func compare(v *orrerypb.JobView, j job.Job, cfg job.ClusterConfig, secrets bool) change {
	ch := change{name: j.Name, action: api.ActionCreate, job: j}
	if v == nil {
		return ch
	}
	current := gateway.DefinitionOf(v)
	ch.version = v.GetState().GetVersion()
	if api.HasEmptyConcurrency(current) {
		api.KeepEmptyConcurrency(&ch.job)
	}
	desired := ch.job
	if !secrets {
		hide, redacted := job.Job.Redacted, desired.CheckShown() != nil
		if redacted { // it was read without secrets
			hide = job.Job.ForReaders
		}
		shown := hide(desired)
		if redacted || !reflect.DeepEqual(shown, desired) {
			ch.warnings = []string{"possible secrets are not compared without the role write: plan with such a token to see whether they change"}
		}
		current, desired = hide(current), shown
	}
	ch.fields = api.Differing(api.WithExplicitDefaults(current, cfg), api.WithExplicitDefaults(desired, cfg))
	ch.action = api.ActionUpdate
	if len(ch.fields) == 0 {
		ch.action = api.ActionNone
		return ch
	}
	show := job.Job.ForReaders
	if secrets {
		show = job.Job.Redacted // plans end up in CI logs
	}
	before, after := api.FromDomain(show(current).WithDefaults(cfg)), api.FromDomain(show(desired).WithDefaults(cfg))
	if before.History == after.History || before.History.IsNone() || after.History.IsNone() {
		// The default differs from its number.
		before.History, after.History = api.CountOrDefault(current.History), api.CountOrDefault(desired.History)
	}
	for _, name := range ch.fields {
		ch.values = append(ch.values,
			api.FieldChange{Field: name, Before: detached(before.Field(name)), After: detached(after.Field(name))})
	}
	ch.keys = keyChanges(current, desired, show)
	return ch
}

// keyChanges returns the keys in which two jobs differ, with the values that show leaves of them.
func keyChanges(current, desired job.Job, show func(job.Job) job.Job) (all []api.FieldChange) {
	before := api.FromDomain(show(current)).AsWritten().Values()
	after := api.FromDomain(show(desired)).AsWritten().Values()
	for _, key := range api.DifferingKeys(api.FromDomain(current), api.FromDomain(desired)) {
		all = append(all, api.FieldChange{Field: key, Before: before[key], After: after[key]})
	}
	return all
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
	formerNames  []string
	waits        int32
	uid, version uint64
	createdNs    int64
	nextNs       int64 // its first undecided due time
	job          []byte

	open, bookings int32             // its executions that have not ended, and its bookings that wait
	undone         int32             // its pieces of undone work
	runs           *orrerypb.JobRuns // what of the former waits; see countWaiting
}

// existingJobs returns all jobs by name.
func existingJobs(c *gateway.Client) (map[string]*existingJob, error) {
	current := map[string]*existingJob{}
	err := c.EachJob(&orrerypb.ListJobsRequest{}, func(v *orrerypb.JobView) bool {
		e := newExistingJob(v)
		current[e.name] = e
		return true
	})
	return current, err
}

func newExistingJob(v *orrerypb.JobView) *existingJob {
	state, job := v.GetState(), v.GetRecord().GetJob()
	e := &existingJob{
		name:      state.GetName(),
		scope:     gateway.ScopeOf(v),
		uid:       state.GetUid(),
		version:   state.GetVersion(),
		createdNs: v.GetRecord().GetCreatedNs(),
		nextNs:    state.GetNextNs(),
	}
	for _, need := range slices.Concat(job.GetNeeds(), job.GetWaitFor()) {
		e.needs = append(e.needs, need.GetJob())
	}
	e.waits = int32(len(job.GetWaitFor()))
	e.open = int32(state.GetOpen())
	e.undone = int32(state.GetUndone() + state.GetUndoneDropped())
	e.bookings = int32(state.GetBookings())
	for _, former := range state.GetFormerNames() {
		e.formerNames = append(e.formerNames, former.GetName())
	}
	e.job, _ = proto.Marshal(job) // it was decoded from the same format
	return e
}

// view returns the definition, version, creation time and next due time of the job, or nil if e is nil.
func (e *existingJob) view() *orrerypb.JobView {
	if e == nil {
		return nil
	}
	job := new(orrerypb.Job)
	_ = proto.Unmarshal(e.job, job) // encoded by newExistingJob
	return &orrerypb.JobView{
		State:  &orrerypb.JobState{Name: e.name, Version: e.version, NextNs: e.nextNs},
		Record: &orrerypb.JobRecord{Job: job, CreatedNs: e.createdNs},
	}
}
