package plan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/agenda"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Job is a job that a caller has sent.
type Job struct {
	job.Job
	tally   *orrerypb.Tally
	omitted job.Omitted
	source  definition.Source
	stored  func() *orrerypb.JobView
}

// ReadJob decodes and validates a job, and warns the caller of what is probably unintended. name is the name that
// it must have, or "". If the job is invalid under k, which may be cached, it tries again with the current catalog. After an
// error the result has a name if the text could be decoded.
func (p *Planner) ReadJob(c *gateway.Client, k gateway.Catalog, t Text, name string) (j Job, err error) {
	read, err := p.decodeJob(c, k, t, name)
	if err != nil {
		return j, err
	}
	j.source, j.tally = read.Source, importedTally(&read.Job)
	var warnings []string
	members := rosterOf(c)
	j.stored = peekJob(c, read.Job.Name)
	j.Job, warnings, err = validateJob(c, members, &read.Job, k.Config)
	if err != nil {
		current := c.Catalog
		if k.Config.Calendars.Check(j.Days) != nil {
			current = c.LatestCatalog // the calendar may just have been written through another member
		}
		if k, err = current(); err != nil {
			return j, err
		}
		j.Job, warnings, err = validateJob(c, members, &read.Job, k.Config)
	}
	if err != nil {
		mistakes := mistakesOf(read, problemsOf(members, &read.Job, k.Config, err))
		return j, invalidJob(read.Job.Name, errors.New(read.RespellError(err)), check.FieldOf(err), mistakes)
	}
	// This is for the warnings. The leader inherits again, from the job that the write replaces.
	j.omitted = read.Job.Omitted()
	j.Job = j.Inheriting(gateway.DefinitionOf(j.stored()), j.omitted)
	c.Warn(j.Name, slices.Concat(
		read.RespellAll(warnings), useWarnings(k, j.Job),
		agenda.WaitWarnings(c, j.Job, k.Config), agenda.PauseWarnings(k, j.Job),
	)...)
	keepEmptyConcurrency(t.Bytes, &j.Job)
	if err := assignOwnScope(c, &j.Job, k); err != nil {
		return j, err
	}
	if j.Triggers != nil && j.stored() != nil {
		c.Warn(j.Name, read.RespellAll(triggerWarnings(gateway.DefinitionOf(j.stored()), j.Job))...)
	}
	c.Warn(j.Name, historyCautions(j.stored(), j.Job)...)
	c.Warn(j.Name, skipWarnings(k, j.stored, j.Job, time.Now())...)
	c.Warn(j.Name, lostDateWarnings(k, j.stored, j.Job, time.Now())...)
	c.Warn(j.Name, fitWarnings(members, k, j.Job)...)
	c.Warn(j.Name, slices.Concat(scopeWarnings(members, k, j.Job), workerWarnings(members, k, j.Job))...)
	c.Warn(j.Name, p.opts.Withheld.Check(c.Context(), k, members.alive).Warnings(c, j.Job)...)
	return j, nil
}

func (p *Planner) decodeJob(c *gateway.Client, k gateway.Catalog, t Text, name string) (*definition.Definition, error) {
	done, err := p.admit(c, t)
	if err != nil {
		return nil, parseError(err)
	}
	read, err := definition.DecodeJob(t.Bytes, t.YAML)
	done()
	if err != nil {
		return nil, parseError(err)
	}
	read.Job.Name = cmp.Or(read.Job.Name, name)
	if refused := read.Refused(k.Config); refused != nil {
		return nil, parseError(refused[0], mistakesOf(read, refused)...)
	}
	if name != "" && name != read.Job.Name {
		return nil, check.Invalidf("name %s: expected %q, as in the path; to copy the job, send it to its new path or to /v1/jobs",
			check.Quote(read.Job.Name), name)
	}
	c.Warn(read.Job.Name, textWarnings(read)...)
	return read, nil
}

// Put creates or replaces the job. Unless version is 0, the stored one must have it. With run, a new job also runs.
// invalid is the error of [Planner.ReadJob]: a retry still gets the answer to its first try, when the job was valid.
func (j Job) Put(
	c *gateway.Client, k gateway.Catalog, invalid error, version uint64, run bool,
) (gateway.Written, error) {
	put := &orrerypb.PutJobRequest{
		Job:          wire.FromJob(j.Job),
		CheckVersion: version,
		RunOnCreate:  run,
		Tally:        j.tally,
		Omitted:      uint32(j.omitted),
	}
	switch {
	case invalid != nil && j.Name == "":
		return gateway.Written{}, invalid
	case invalid != nil:
		return c.Unless(invalid).PutJob(put)
	}
	r := newRepeats(c, k)
	// Dkron's clients expect every due time to run, and cannot end a pause.
	r.onlyWarn = cmp.Or(j.Compat, k.Config.Compat) == schedule.CompatDkron
	if err := r.addEdit(j.stored(), j.Job, k.Config); err != nil {
		return c.Unless(err).PutJob(put)
	}
	defer r.skip()
	done, err := c.PutJob(put)
	if err == nil {
		c.Warn(j.Name, r.cautions[j.Name]...)
		c.Warn(j.Name, leftOutWarnings(gateway.DefinitionOf(j.stored()), j.Job, j.omitted)...)
	}
	if check.CodeOf(err) == check.Invalid {
		err = invalidJob(j.Name, err, check.FieldOfAnswer(err.Error()), []api.Mistake{j.source.Mistake(j.Name, err)})
	}
	return done, err
}

// RunUpdated runs the job after a Put that has not: the state only runs new jobs, Dkron also existing ones.
func (j Job) RunUpdated(c *gateway.Client, put gateway.Written) (gateway.Written, error) {
	if put.GetExecution() != 0 {
		return put, nil
	}
	ran, err := c.Part("/update/run").Run(&orrerypb.RunRequest{Name: j.Name})
	if j.Disabled && check.CodeOf(err) == check.NotFound { // the write succeeded; Dkron does not run a disabled job
		c.Warn(j.Name, err.Error())
		return put, nil
	}
	return ran, err
}

// historyCautions returns a caution if a job keeps fewer executions than the stored one, which is nil for a new job.
// [api.Job.Cautions] covers history: 0.
func historyCautions(stored *orrerypb.JobView, j job.Job) []string {
	before := cmp.Or(int(stored.GetRecord().GetJob().GetHistory()), job.DefaultHistory)
	after := cmp.Or(j.History, job.DefaultHistory)
	if stored == nil || after >= before || after == job.NoHistory {
		return nil
	}
	which := "except failures, misses and repairs"
	if after < job.DefaultHistory {
		which = "including failures other than the latest"
	}
	return []string{fmt.Sprintf("history: is lowered from %d to %d, which deletes any older executions at once, %s",
		before, after, which)}
}

// keepEmptyConcurrency preserves an explicit concurrency of "": Terraform compares it.
func keepEmptyConcurrency(body []byte, j *job.Job) {
	if !bytes.Contains(bytes.ToLower(body), []byte("concurrency")) {
		return
	}
	var sent struct{ Concurrency *string }
	if json.Unmarshal(body, &sent) == nil && sent.Concurrency != nil && *sent.Concurrency == "" {
		api.KeepEmptyConcurrency(j)
	}
}

// importedTally returns the counters that a job imported from Dkron keeps, or nil. A job with a version comes from
// Orrery, and its copy starts at zero.
func importedTally(j *api.Job) *orrerypb.Tally {
	if j.Version != 0 {
		return nil
	}
	return tallyOf(j)
}

// tallyOf returns the counters of an imported job, or nil if it has none.
func tallyOf(j *api.Job) *orrerypb.Tally {
	if j.SuccessCount == 0 && j.ErrorCount == 0 && j.LastSuccess.IsZero() && j.LastError.IsZero() {
		return nil
	}
	return &orrerypb.Tally{
		Successes:     j.SuccessCount,
		Errors:        j.ErrorCount,
		LastSuccessNs: wire.Nanos(j.LastSuccess.Time),
		LastErrorNs:   wire.Nanos(j.LastError.Time),
	}
}

// Versions returns the versions of a job's definition, latest first.
func Versions(c *gateway.Client, name string) ([]api.Version, error) {
	view, err := c.JobWithFormer(name)
	if err != nil {
		return nil, err
	}
	c.ReportIndex()
	records := append([]*orrerypb.JobRecord{view.GetRecord()}, view.GetFormer()...)
	versions := make([]api.Version, len(records))
	for i, record := range records {
		job := wire.ToJob(record.GetJob())
		if !c.SeesSecrets(job.Scope()) {
			job = job.ForReaders()
		}
		versions[i] = api.Version{
			Version: record.GetVersion(),
			Written: wire.Time(record.GetUpdatedNs()),
			By:      record.GetAuthor().GetWho(),
			Job:     api.FromDomain(job),
		}
		versions[i].Job.ID = versions[0].Job.ID
		if i > 0 { // it repeats the name
			versions[i-1].Changed = api.Differing(versions[i].Job, versions[i-1].Job)
			versions[i-1].ChangedKeys = api.DifferingKeys(versions[i].Job, versions[i-1].Job)
		}
	}
	for i := range versions { // otherwise restoring one from before a rename would create another job
		versions[i].Job.Name = versions[0].Job.Name
		versions[i].Definition = versions[i].Job.AsWritten().Values()
	}
	return versions, nil
}

// peekJob returns a function that reads the stored job of a name on its first call, since most writes do not need it.
// That returns nil if there is none, or if the read fails.
func peekJob(c *gateway.Client, name string) func() *orrerypb.JobView {
	return sync.OnceValue(func() *orrerypb.JobView {
		view, _ := c.PeekJob(name)
		return view
	})
}

// readFailure returns err if it leaves open whether a definition exists, as during an election. Otherwise it returns
// nil, and the caller may treat the definition as missing.
func readFailure(err error) error {
	switch check.CodeOf(err) {
	case check.NotFound, check.Invalid, check.Forbidden: // the write reports a bad name or missing rights
		return nil
	}
	return err
}
