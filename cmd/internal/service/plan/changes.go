package plan

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/agenda"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// Changes yields what applying the list does. It stops early if the request ends.
func (l *List) Changes(yield func(api.Change) bool) {
	for _, n := range l.named {
		if !yield(n.Change) {
			return
		}
	}
	for _, j := range l.jobs {
		if l.client.Err() != nil || !yield(l.describe(j)) {
			return
		}
	}
}

// decode decodes a job and compares it with the existing one.
func (l *List) decode(j *listedJob) change {
	if j.deletes {
		current := l.existing[j.name]
		return change{
			name:    j.name,
			action:  api.ActionDelete,
			job:     gateway.DefinitionOf(current.view()),
			version: current.version,
		}
	}
	read := j.source.Read()
	job, _ := read.Job.ToDomain(l.catalog.Config) // validated by addJob
	return l.compare(read, l.inherit(&read.Job, job))
}

// inherit gives j, which is converted from written, the stored values of the keys that it keeps if they are left out.
func (l *List) inherit(written *api.Job, j job.Job) job.Job {
	return j.Inheriting(gateway.DefinitionOf(l.existing[j.Name].view()), written.OmittedInList())
}

func (l *List) decodeAll(some []*listedJob) (all []change) {
	for _, j := range some {
		all = append(all, l.decode(j))
	}
	return all
}

func (l *List) compare(read *definition.Definition, j job.Job) change {
	current := l.existing[j.Name].view()
	_ = assignScope(&j, current, l.scope, l.client.Caller().Rights) // checked by checkOwners
	wanted := compare(
		current,
		j,
		l.catalog.Config,
		l.client.SeesSecrets(j.Scope()) && (current == nil || l.client.SeesSecrets(gateway.ScopeOf(current))),
	)
	wanted.source, wanted.tally = read.Source.Compact(), importedTally(&read.Job)
	return wanted
}

// describe is like decode, and adds warnings and due times.
func (l *List) describe(j *listedJob) api.Change {
	if j.deletes {
		shown := api.Change{Name: j.name, Action: api.ActionDelete, Version: l.existing[j.name].version}
		l.existing[j.name].addWaiting(&shown, job.Job{})
		l.existing[j.name].addUndone(&shown, "")
		return shown
	}
	read, cfg := j.source.Read(), l.catalog.Config
	def, warnings, err := l.validate(&read.Job)
	if err != nil { // the cluster has changed since addJob accepted the job
		def, _ = read.Job.ToDomain(cfg)
	}
	def = l.inherit(&read.Job, def)
	ch := l.compare(read, def)
	shown := api.Change{Name: ch.name, Action: ch.action, Fields: ch.fields, Changes: ch.values, Version: ch.version}
	shown.KeyChanges = ch.keys
	view := l.existing[def.Name].view()
	stored := gateway.DefinitionOf(view)
	leftBehind := leftOutWarnings(stored, ch.job, read.Job.OmittedInList())
	if ch.action == api.ActionUpdate {
		leftBehind = slices.Concat(leftBehind, triggerWarnings(stored, ch.job), l.chainWarnings(stored, ch.job),
			skipWarnings(l.catalog, l.existing[def.Name].view, ch.job, l.now),
			lostDateWarnings(l.catalog, l.existing[def.Name].view, ch.job, l.now))
		shown.Cautions = slices.Concat(historyCautions(view, def), l.repeats.cautions[def.Name])
	}
	shown.Warnings = slices.Concat(shown.Cautions, leftBehind, l.renamedWarning(def.Name),
		textWarnings(read), warnings, ch.warnings, useWarnings(l.catalog, def),
		api.ChainWarnings(def, cfg, l.now, l.jobAfter), agenda.PauseWarnings(l.catalog, ch.job),
		l.withheld.Warnings(l.client, ch.job),
		fitWarnings(l.members, l.catalog, ch.job),
		scopeWarnings(l.members, l.catalog, ch.job), workerWarnings(l.members, l.catalog, ch.job))
	shown.Cautions = read.RespellAll(shown.Cautions)
	shown.Warnings = read.RespellAll(shown.Warnings)
	_, shown.WarningParts = unknownFields(read)
	for _, warning := range shown.Warnings {
		if parts := read.Reword(warning); parts.Line > 0 {
			shown.WarningParts = append(shown.WarningParts, parts)
		}
	}
	l.existing[def.Name].addWaiting(&shown, def)
	l.existing[def.Name].addUndone(&shown, ch.job.Scope())
	shown.ScheduleText, shown.Next = l.schedule(ch.job)
	if l.next > 0 {
		inherited := l.catalog.Scope(ch.job.Scope()).Notifies(cfg.Notify)
		shown.NotifyWhen = api.NotifiedEvents(ch.job.WithDefaults(cfg), inherited)
	}
	return shown
}

// jobAfter returns a job as it is after the list is applied.
func (l *List) jobAfter(name string) (job.Job, bool) {
	if j := l.wanted.byName[name]; j != nil {
		return l.decode(j).job, true
	}
	return gateway.DefinitionOf(l.existing[name].view()), l.existing[name] != nil
}

// schedule returns the description of a job's schedule, and its next due times.
func (l *List) schedule(j job.Job) (text string, next []api.Occurrence) {
	created, cfg := l.now, l.catalog.Config
	if current := l.existing[j.Name]; current != nil {
		created = wire.Time(current.createdNs)
	}
	if l.next > 0 && !j.Disabled {
		if schedule, err := schedule.Parse(j.ScheduleSpec(cfg, created)); err == nil {
			next = agenda.OccurrencesOf(j, schedule, l.catalog.Pauses, l.now, l.next)
		}
	}
	return api.DescribeSchedule(j, cfg, created), next
}

// Edit is what a list does to one job.
type Edit struct {
	Action string  // one of the Action constants of package api
	Job    job.Job // afterwards or, for a deletion, before
}

// maxDeclared limits the total size in bytes of jobs that are decoded together. With aliases, a short YAML text can
// expand to gigabytes.
const maxDeclared = 16 << 20

// Edits returns all jobs of the list, decoded, and the other definitions that change. It is for short lists: the error
// is Invalid if the jobs take too much memory.
func (l *List) Edits() (jobs []Edit, named []api.Named, err error) {
	size := 0
	for _, j := range l.jobs {
		ch := l.decode(j)
		jobs = append(jobs, Edit{ch.action, ch.job})
		if !j.deletes {
			size += proto.Size(wire.FromJob(ch.job))
		}
		if size > maxDeclared {
			return nil, nil, check.Invalidf("the jobs have more than %d bytes: send fewer, or use orrery rehearse",
				maxDeclared)
		}
	}
	for _, n := range l.named {
		if n.Action != api.ActionNone {
			named = append(named, api.FromNamed(n.Named))
		}
	}
	return jobs, named, nil
}
