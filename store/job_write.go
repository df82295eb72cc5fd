package store

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
)

var putJobCommand = apply.Declare(apply.Command[*transaction, *orrerypb.PutJob]{
	Since:    feature.Basics,
	Fields:   putFieldsNeed,
	Texts:    putTextsNeed,
	PassedOn: putRulesNeed,
	Permit:   (*transaction).permitPut,
	Apply:    (*transaction).putJob,
	Audit:    (*transaction).auditPut,
})

// putJob writes a version of a job. Due times before it are decided first, under the old
// version.
func (c *transaction) putJob(command *orrerypb.PutJob) *orrerypb.Answer {
	if c.writesPaused() {
		return refusedByPause()
	}
	name := command.Job.GetName()
	j := c.jobNamed(name)
	if refused := c.checkJobVersion(name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	if refused := c.checkNeeds(command.Job); refused != nil {
		return refused
	}
	if refused := c.checkPut(j, command); refused != nil {
		return refused
	}
	if refused := cmp.Or(c.checkWatches(command), c.checkUUIDs([]*orrerypb.PutJob{command}, nil)); refused != nil {
		return refused
	}
	if refused := c.checkJobQuotas([]*orrerypb.PutJob{command}, nil); refused != nil {
		return refused
	}
	return changedJob(c.write(command))
}

func (c *transaction) auditPut(put *orrerypb.PutJob, answer *orrerypb.Answer) *orrerypb.AuditRecord {
	action := ifElse(answer.Version == 1, ActionCreateJob, ActionUpdateJob)
	return &orrerypb.AuditRecord{
		Action:  action,
		Job:     put.Job.GetName(),
		Version: answer.Version,
		Scope:   c.jobs[answer.Uid].Scope,
	}
}

// checkPut makes those checks of a job that do not depend on other jobs. j is nil for a new job.
func (c *transaction) checkPut(j *job, put *orrerypb.PutJob) *orrerypb.Answer {
	return cmp.Or(
		secrets.CheckAuthor(&c.Context, put.Secrets), c.checkScope(put), c.checkDues(j, put), c.checkUses(j, put.Job),
	)
}

// write writes a version of a job after all checks.
func (c *transaction) write(command *orrerypb.PutJob) *job {
	j := c.jobNamed(command.Job.GetName())
	if j == nil {
		j = c.newJob(command.Job.GetName())
		c.importTally(j, command.Tally)
	}
	c.settle(j, command.Settle)
	c.moveSkip(command.Skip)
	c.auditWeakening(j, command.Job)
	c.NoteMove("", j.Scope, scopeOfJob(command.Job))
	c.setVersion(j, &orrerypb.JobRecord{
		Job:         command.Job,
		Secrets:     command.Secrets,
		Admin:       c.Has(feature.Secrets) && c.Author.GetAdmin(),
		LegacyKnown: c.writesLegacyKnown(),
		Rules:       c.rulesOfWrite(),
	}, command.NextNs)
	c.emitWritten(j, EventJobPut)
	c.trim(j)
	c.followEdit(j)
	c.release(j)
	if !c.deferDeletes {
		c.reviewWaitsAfterEdit(j)
	}
	return j
}

// checkJobVersion rejects a write if the job is not as expected. It compares the job first with want, the
// version that the client asked for (0: any), and then with base, the version that the leader
// computed the write from.
func (c *transaction) checkJobVersion(name string, j *job, want uint64, base *orrerypb.JobBase) *orrerypb.Answer {
	var uid, version uint64
	if j != nil {
		uid, version = j.Uid, j.Version
	}
	switch {
	case want != 0 && j == nil:
		return apply.Refuse(orrery.Conflict, "job %q is gone; the write asked for its version %d", name, want)
	case want != 0 && want != version:
		return apply.Refuse(orrery.Conflict, "job %q is at version %d; the write asked for version %d",
			name, version, want)
	case base.GetUid() != uid || base.GetVersion() != version:
		return apply.Outdated("job %q changed while it was being written: it is at version %d now", name, version)
	}
	return nil
}

// newJob returns a job without a version.
func (c *transaction) newJob(name string) *job {
	c.Meta.LastUid++
	j := &job{JobState: &orrerypb.JobState{Uid: c.Meta.LastUid, Name: name}}
	if c.Has(feature.ClearHistory) {
		j.CountsSinceNs = c.At
	}
	if c.Has(feature.KeptByAge) {
		j.Cut = new(orrerypb.HistoryCut)
	}
	j.SkipsApart = c.Has(feature.SkipsApart)
	c.jobs[j.Uid] = j
	c.Tx.Put(records.Names.Key(name), records.Number(j.Uid))
	return j
}

// setVersion makes a new version of a job current. record has the definition and its author.
func (c *transaction) setVersion(j *job, record *orrerypb.JobRecord, next int64) {
	record.Uid = j.Uid
	record.Version = 1
	record.CreatedNs = c.At
	record.UpdatedNs = c.At
	record.Index = c.Index
	if c.Has(feature.FormerVersions) {
		record.Author = c.Author
	}
	former := j.def
	if former != nil {
		record.Version = c.nextVersion(j.Version, c.predatesRestore(j))
		record.CreatedNs = former.Record.CreatedNs
		if c.Has(feature.Steps) {
			c.undecide(j, next)
		}
	}
	j.def = c.s.define(c.s.shown(c.Tx, record))
	j.Version = record.Version
	record.TriggersSinceNs, record.FormerTriggers = c.triggersSince(j.def, former)
	// It may be a copy.
	j.def.Record.TriggersSinceNs = record.TriggersSinceNs
	j.def.Record.FormerTriggers = record.FormerTriggers
	j.Disabled = record.Job.Disabled
	if c.Has(feature.Scopes) {
		if former != nil && j.Scope != j.def.Job.Scope() {
			c.leaveScope(j)
		}
		j.Scope = j.def.Job.Scope()
	}
	c.setHead(j, next)
	j.Over = j.Over && staysOver(former, j.def)
	if j.Disabled || j.Over {
		j.NextNs = 0
	}
	if c.Has(feature.SetClock) && j.LastDecidedNs-c.At > int64(c.s.Config().MisfireAfter) {
		// The job was disabled when the time stepped back: have the leader examine all due times again.
		c.Meta.Zones = ""
	}
	c.setEdges(j, former)
	c.Tx.Put(records.Definitions.Key(j.Uid, j.Version), records.Encode(record))
	c.saveJob(j)
	c.renewCheck(j)
	c.keepOwedChains(j, former)
	if former != nil {
		c.keepFormer(j, former.Record.Version)
		c.deleteUnneeded(slices.Concat(former.Job.Needs, former.Job.WaitFor))
	}
}

// setEdges updates the indices of a job's needs, secrets, named definitions and watches from its former version to the
// current one.
func (c *transaction) setEdges(j *job, former *Definition) {
	c.setWatches(j, former)
	if former != nil {
		for _, edge := range edgesOf(former) {
			c.Tx.Del(edge.key)
		}
		for _, secret := range former.Record.Secrets {
			c.Tx.Del(records.SecretUsers.Key(secret, j.Uid))
		}
		for _, ref := range former.refs {
			c.setUser(ref, j.Uid, false)
		}
	}
	if j.Deleted {
		return
	}
	for _, edge := range edgesOf(j.def) {
		c.Tx.Put(edge.key, edge.value)
	}
	for _, secret := range j.def.Record.Secrets {
		c.Tx.Put(records.SecretUsers.Key(secret, j.Uid), "")
	}
	for _, ref := range j.def.refs {
		c.setUser(ref, j.Uid, true)
	}
}

var setEnabledCommand = apply.Declare(apply.Command[*transaction, *orrerypb.SetEnabled]{
	Since: feature.Basics,
	Permit: func(c *transaction, command *orrerypb.SetEnabled) error {
		return c.checkRoleOnJob(orrery.RoleWrite, command.Name)
	},
	Apply: (*transaction).setEnabled,
	Audit: func(_ *transaction, command *orrerypb.SetEnabled, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		action := ifElse(command.Enabled, ActionEnableJob, ActionDisableJob)
		return &orrerypb.AuditRecord{Action: action, Job: command.Name, Version: answer.Version}
	},
})

// setEnabled enables or disables a job, as a new version of it. Before it is disabled, its past
// due times are decided; after it is enabled, none are caught up.
func (c *transaction) setEnabled(command *orrerypb.SetEnabled) *orrerypb.Answer {
	j := c.jobNamed(command.Name)
	if j == nil {
		return apply.Refuse(orrery.NotFound, "no job %q", command.Name)
	}
	if refused := c.checkJobVersion(command.Name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	if j.Disabled != command.Enabled {
		return &orrerypb.Answer{Uid: j.Uid, Version: j.Version}
	}
	next, kind := command.NextNs, EventJobEnabled
	if !command.Enabled {
		next, kind = 0, EventJobDisabled
	}
	if refused := c.checkSettle(j, command.Settle, next, c.At); refused != nil {
		return refused
	}
	c.settle(j, command.Settle)
	c.moveSkip(command.Skip)
	c.setVersion(j, c.toggled(j, !command.Enabled), next)
	c.emitWritten(j, kind)
	c.followEdit(j)
	c.reviewWaitersOf(j, 0)
	return changedJob(j)
}

// emitWritten emits the event for a new version.
func (c *transaction) emitWritten(j *job, kind string) {
	c.emitJob(j, &orrerypb.Event{Kind: kind, NextNs: dueOf(j.JobState)})
	if j.Over {
		c.emitJob(j, &orrerypb.Event{Kind: EventJobOver})
	}
}

// importTally imports the counts of a new job from Dkron or another cluster. An existing job
// keeps its own, so an export can be restored twice, and over jobs that have run since.
func (c *transaction) importTally(j *job, t *orrerypb.Tally) {
	if t == nil || !c.Has(feature.Tally) {
		return
	}
	j.SuccessCount = t.Successes
	j.ErrorCount = t.Errors
	j.LastSuccessNs = t.LastSuccessNs
	j.LastErrorNs = t.LastErrorNs
	j.LastOutcome = uint32(latestOutcome(t))
}

// latestOutcome returns how the last execution in a tally ended, if known.
func latestOutcome(t *orrerypb.Tally) orrery.Outcome {
	switch {
	case t.LastSuccessNs > t.LastErrorNs, t.Errors == 0 && t.Successes > 0:
		return orrery.OutcomeSucceeded
	case t.LastErrorNs > t.LastSuccessNs, t.Successes == 0 && t.Errors > 0:
		return orrery.OutcomeFailed
	}
	return orrery.OutcomeNone
}

// withDisabled returns a copy of a definition with disabled set.
func withDisabled(definition *orrerypb.Job, disabled bool) *orrerypb.Job {
	changed := proto.CloneOf(definition)
	changed.Disabled = disabled
	return changed
}

// changedJob answers a command that changed a job.
func changedJob(j *job) *orrerypb.Answer {
	return &orrerypb.Answer{Uid: j.Uid, Version: j.Version, Changed: true}
}
