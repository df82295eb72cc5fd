package plan

import (
	"errors"
	"iter"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Plan returns what [Planner.Apply] would change, or the error with which it would refuse the list. A pause of writes
// is only a warning, since it will end.
func (p *Planner) Plan(c *gateway.Client, t Text, o ListOptions) (iter.Seq[api.Change], error) {
	l, err := p.ReadList(c, t, o)
	if err != nil {
		return nil, err
	}
	if l.catalog.WritesPaused {
		c.Warn("", "writes of jobs are paused: apply refuses to create or update any until they are resumed")
	}
	return l.Changes, l.try()
}

// maxTriedNamed limits the other definitions in a trial, in bytes. Each part of a long list repeats them.
const maxTriedNamed = gateway.MaxJobsBytes / 2

// try returns the error with which the state would refuse the list. The caller does not see all that decides this, such
// as the names and secrets of other scopes, so the state is asked. A list that is too long for one request is
// tried in parts.
func (l *List) try() error {
	request := &orrerypb.TrialRequest{Jobs: new(orrerypb.WriteJobs)}
	for _, n := range l.named {
		if n.Action != api.ActionNone {
			request.Named = append(request.Named, n.Named)
		}
	}
	named := proto.Size(request)
	if named > maxTriedNamed {
		l.client.Warn("", "too many calendars, pauses, resources and scopes change to check them in advance: one of the writes may be refused")
		return nil
	}
	size := named
	added := map[string]int64{}
	created := int64(0)
	for _, j := range l.jobs {
		if err := l.client.Err(); err != nil {
			return err
		}
		ch := l.decode(j)
		if was := l.existing[j.name]; !j.deletes && (was == nil || was.scope != ch.job.Scope()) {
			added[ch.job.Scope()]++ // deletions make no room: a list in parts has them last
			if was == nil {
				created++
			}
		}
		one, err := asTried(ch)
		if err != nil {
			return refuse(check.Invalid, []api.Mistake{j.source.Mistake(j.name, err)})
		}
		if size += proto.Size(one); size > gateway.MaxJobsBytes {
			request.Partial = true
			if err := l.ask(request); err != nil {
				return err
			}
			request = &orrerypb.TrialRequest{Named: request.Named, Jobs: new(orrerypb.WriteJobs), Partial: true}
			size = named + proto.Size(one)
		}
		request.Jobs.Puts = append(request.Jobs.Puts, one.Puts...)
		request.Jobs.Deletes = append(request.Jobs.Deletes, one.Deletes...)
	}
	if size == named && request.Named == nil {
		return nil
	}
	if request.Partial {
		maps.DeleteFunc(added, func(scope string, _ int64) bool { return l.catalog.Scope(scope) == nil })
		request.JobsAdded = added
		request.JobsCreated = created
	}
	return l.ask(request)
}

// asTried returns a change as a list, which is empty if nothing changes. The error is the leader's.
func asTried(ch change) (*orrerypb.WriteJobs, error) {
	switch ch.action {
	case api.ActionNone:
		return new(orrerypb.WriteJobs), nil
	case api.ActionDelete:
		return &orrerypb.WriteJobs{Deletes: []*orrerypb.DeleteJob{{Name: ch.name}}}, nil
	case api.ActionUpdate:
		ch.tally = nil
	}
	put := &orrerypb.PutJob{Job: wire.FromJob(ch.job), Secrets: ch.job.SecretNames()}
	return &orrerypb.WriteJobs{Puts: []*orrerypb.PutJob{put}}, actors.CheckLimits(put.Secrets, ch.tally)
}

// ask makes a trial, and returns its objections as mistakes in their definitions.
func (l *List) ask(request *orrerypb.TrialRequest) error {
	objections, err := l.client.Try(request)
	if err != nil || len(objections) == 0 {
		return err
	}
	var all []api.Mistake
	for _, o := range objections {
		m := api.Mistake{Message: o.Text}
		if o.Name != "" {
			source := l.sourceOf(o.Kind, o.Name)
			m = source.Mistake(o.Name, errors.New(o.Text))
			m.Kind = o.Kind
		}
		all = append(all, m)
	}
	return refuse(check.Code(objections[0].Code), all)
}

// sourceOf returns where the list defines something. The kind of a job is "".
func (l *List) sourceOf(kind, name string) (source definition.Source) {
	if i := slices.IndexFunc(l.jobs, func(j *listedJob) bool { return j.name == name }); kind == "" && i >= 0 {
		return l.jobs[i].source
	}
	for _, read := range l.definitions {
		if read.Named.Kind() == kind && read.Name() == name {
			return read.Source
		}
	}
	return source
}
