package plan

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/withheld"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// ListOptions say how to read a list. The text may set Prune, PruneScope and Scope too.
type ListOptions struct {
	Scope      string // that the jobs of the list belong to
	Prune      bool   // delete all jobs that are not in the list, except those with a scope
	PruneScope bool   // delete all jobs of Scope that are not in the list

	Latest bool // compare with the leader's state, as a write must
	Next   int  // number of due times to plan for each job

	applies bool // set by Apply
}

// listedJob is a job of a [List].
type listedJob = compactJob[definition.Source]

// List is a valid list of definitions, compared with the state.
type List struct {
	client   *gateway.Client
	catalog  gateway.Catalog // with the other definitions of the list, once it is read
	existing map[string]*existingJob
	now      time.Time
	members  roster
	withheld withheld.Check
	next     int    // number of due times to return for each job
	scope    string // of the list
	applies  bool   // it is written, not only planned or rehearsed

	named []NamedChange // written first
	jobs  []*listedJob  // in the order of their changes

	repeats   *repeats
	renamedTo map[string]string // the existing job that had the name of a new one

	// While the list is read:
	wanted      jobSet[definition.Source] // kept if waits is set
	definitions []*definition.Definition  // all but jobs
	deferred    []listedJob               // jobs with days, whose calendars may follow
	listed      int                       // number of definitions
	waits       bool                      // some job has wait_for or finish_by
	withSecrets []*listedJob              // jobs that refer to secrets
	invalid     []api.Mistake
	dkron       string // the phrase for the last of those
	decodeErr   error  // the first decoding error
	readErr     error  // why a stored definition could not be read; not an error in the submitted list
}

// ReadList reads a list, checks it against the existing jobs and orders its changes. It validates each job as it is
// read, and stops after a hundred errors.
func (p *Planner) ReadList(c *gateway.Client, t Text, o ListOptions) (*List, error) {
	current := c.Catalog
	if o.Latest {
		current = c.LatestCatalog
	}
	k, err := current()
	if err != nil {
		return nil, err
	}
	l := &List{client: c, members: rosterOf(c), catalog: k, now: time.Now(), next: o.Next, applies: o.applies}
	l.repeats = newRepeats(c, k)
	l.existing, err = existingJobs(c)
	if err != nil { // at least as new as the catalog
		return nil, err
	}
	declared, err := p.decodeList(l, t, o.Scope)
	if err := l.listError(err); err != nil {
		return nil, err
	}
	if len(l.wanted.byName) == 0 && l.definitions != nil {
		declared.Jobs = nil // other definitions alone must not prune all jobs
	}
	declared.Prune = declared.Prune || o.Prune
	declared.PruneScope = declared.PruneScope || o.PruneScope
	declared.Scope = cmp.Or(declared.Scope, o.Scope)
	l.scope, l.withheld = declared.Scope, p.opts.Withheld.Check(c.Context(), l.catalog, l.members.alive)
	if err := cmp.Or(checkScope(declared), l.checkOwners()); err != nil {
		return nil, err
	}
	if declared.Prune || declared.PruneScope {
		l.prune()
	}
	if err := l.findRenamed(); err != nil {
		return nil, err
	}
	l.jobs, err = arrange(c, l.existing, l.wanted.byName)
	if err != nil {
		return nil, err
	}
	l.named, err = p.compareNamed(l.repeats, l.catalog, l.definitions, l.covers)
	if err != nil {
		return nil, err
	}
	l.warnOfIdleSkips()
	if !l.waits {
		l.wanted.byName = nil
	}
	for some := range slices.Chunk(l.withSecrets, maxBatch) {
		if err := checkSecrets(c, l.decodeAll(some)); err != nil {
			return nil, err
		}
	}
	return l, l.countWaiting()
}

// decodeList adds the definitions of a text to l. It validates the other definitions before the jobs that may use their
// calendars. scope is that of the list, unless the text has its own.
func (p *Planner) decodeList(l *List, t Text, scope string) (api.Declaration, error) {
	done, err := p.admit(l.client, t)
	if err != nil {
		return api.Declaration{}, err
	}
	decode := definition.DecodeJobs
	if t.YAML {
		decode = definition.DecodeYAMLJobs
	}
	declared, unknown, err := decode(t.Bytes, func(read *definition.Definition) error {
		return l.add(read)
	})
	done()
	if err := cmp.Or(err, definition.UnknownFields(unknown)); err != nil {
		return declared, err
	}
	l.readErr = keepMovedSkips(l.client, l.catalog, l.definitions...)
	if l.readErr != nil {
		return declared, l.readErr
	}
	var invalid []api.Mistake
	l.catalog, invalid = p.validateNamed(l.client, l.catalog, l.definitions, cmp.Or(declared.Scope, scope))
	l.invalid = append(invalid, l.invalid...)
	for _, j := range l.deferred {
		if err := cmp.Or(l.client.Err(), l.addJob(j.source.Read(), int(j.position))); err != nil {
			return declared, err
		}
	}
	l.deferred = nil
	return declared, nil
}

var (
	errTooManyErrors = errors.New("too many mistakes")
	notChecked       = api.Mistake{Message: "the rest was not checked"}
)

func (l *List) add(read *definition.Definition) error {
	if err := l.client.Err(); err != nil {
		return err
	}
	if refused := read.Refused(l.catalog.Config); refused != nil {
		l.decodeErr = cmp.Or(l.decodeErr, refused[0])
		l.addErrors(read, refused...)
		return l.checkErrorLimit()
	}
	l.listed++
	switch {
	case l.listed > maxJobs:
		return tooManyJobs()
	case read.Named != nil &&
		len(l.definitions) == schedule.MaxCalendars+pause.MaxPauses+placement.MaxResources+access.MaxScopes:
		return check.Invalidf("more than %d calendars, pauses, resources and scopes, the maximum of a cluster",
			len(l.definitions))
	case read.Named != nil:
		l.definitions = append(l.definitions, read)
	case read.Job.Days != nil:
		l.deferred = append(l.deferred, listedJob{step{position: int32(l.listed)}, read.Source.Compact()})
	default:
		return l.addJob(read, l.listed)
	}
	return nil
}

func (l *List) addJob(read *definition.Definition, position int) error {
	job, _, err := l.validate(&read.Job)
	switch {
	case err != nil && l.acceptsRedacted(&read.Job):
		l.addErrors(read, err)
	case err != nil:
		l.addErrors(read, problemsOf(l.members, &read.Job, l.catalog.Config, err)...)
	case l.wanted.byName[job.Name] != nil:
		l.addErrors(read, errListedTwice)
	case l.checkOrigin(read.Job) != nil:
		l.addErrors(read, l.checkOrigin(read.Job))
	default:
		j, err := l.wanted.add(job, position, read.Source.Compact())
		if err != nil {
			return err
		}
		l.readErr = l.repeats.addEdit(l.existing[job.Name].view(), l.inherit(&read.Job, job), l.catalog.Config)
		if l.readErr != nil {
			return l.readErr
		}
		l.waits = l.waits || j.waits > 0 || job.FinishBy != ""
		if len(job.SecretNames()) > 0 {
			l.withSecrets = append(l.withSecrets, j)
		}
	}
	return l.checkErrorLimit()
}

// checkOrigin rejects an imported job that would replace one which was imported from something else, such as the crontab of
// another machine.
func (l *List) checkOrigin(job api.Job) error {
	existing := l.existing[job.Name]
	if job.Metadata[api.OriginKey] == "" || existing == nil {
		return nil
	}
	stored := api.FromDomain(gateway.DefinitionOf(existing.view()))
	if !api.Displaces(job, stored) {
		return nil
	}
	return check.Invalidf("is from %s, and would replace the job from %s: import it with --prefix, or rename it. "+
		"To replace that job, remove %s from the metadata", api.OriginOf(job.Metadata), api.OriginOf(stored.Metadata), api.OriginKey)
}

var errListedTwice = errors.New("is in the list twice")

func (l *List) addErrors(read *definition.Definition, all ...error) {
	for _, err := range all[:min(len(all), maxListedErrors)] {
		l.invalid = append(l.invalid, read.Mistake(read.Name(), err))
		l.dkron = dkronPhrase(read.Name(), check.FieldOf(err))
	}
}

func (l *List) checkErrorLimit() error {
	if len(l.invalid) < maxListedErrors {
		return nil
	}
	l.invalid = append(l.invalid[:maxListedErrors], notChecked)
	return errTooManyErrors
}

// listError returns the error response for the list, or nil. err is the error of the decoder.
func (l *List) listError(err error) error {
	switch {
	case l.readErr != nil:
		return l.readErr
	case errors.Is(err, gateway.ErrClientGone):
		return err
	case err != nil && !errors.Is(err, errTooManyErrors):
		return parseError(err, l.invalid...)
	case l.decodeErr != nil:
		return parseError(l.decodeErr, l.invalid...)
	case len(l.invalid) > 0:
		return invalidList(l.dkron, l.invalid)
	}
	return nil
}

// checkOwners rejects a list with jobs that belong to another scope, or do not fit theirs.
func (l *List) checkOwners() error {
	if l.scope == "" && l.catalog.ScopeNames() == nil {
		return nil
	}
	var foreign []api.Mistake
	var code check.Code
	for _, name := range slices.Sorted(maps.Keys(l.wanted.byName)) {
		if err := l.client.Err(); err != nil {
			return err
		}
		read := l.wanted.byName[name].source.Read()
		job, _ := read.Job.ToDomain(l.catalog.Config) // validated by add
		err, about := assignScope(&job, l.existing[name].view(), l.scope, l.client.Caller().Rights), "metadata"
		if err == nil {
			err, about = l.catalog.CheckJob(job), ""
		}
		if err != nil {
			code = cmp.Or(code, check.CodeOf(err))
			if foreign = append(foreign, read.MistakeIn(name, about, err)); len(foreign) == maxListedErrors {
				foreign = append(foreign, notChecked)
				break
			}
		}
	}
	if len(foreign) > 0 {
		return refuse(code, foreign)
	}
	return nil
}

// prune deletes the jobs of the list's scope that are not in the list.
func (l *List) prune() {
	for name, current := range l.existing {
		if l.wanted.byName[name] == nil && current.scope == l.scope {
			l.wanted.put(&listedJob{step: step{name: name, needs: current.needs, deletes: true}})
		}
	}
}

// covers reports whether a pause covers a job of the list.
func (l *List) covers(p pause.Pause) bool {
	return slices.ContainsFunc(l.jobs, func(j *listedJob) bool { return p.CoversJob(j.name, l.scope) })
}
