package edits

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var putJobCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.PutJob]{
	Since:    feature.Basics,
	Fields:   putFieldsNeed,
	Texts:    putTextsNeed,
	PassedOn: putRulesNeed,
	Permit:   permitPut,
	Apply:    putJob,
	Audit:    auditPut,
})

// putJob writes a version of a job. Due times before it are decided first, under the old
// version.
func putJob(tx *txn.Tx, command *orrerypb.PutJob) *orrerypb.Answer {
	if writesPaused(tx) {
		return refusedByPause()
	}
	name := command.Job.GetName()
	j := tx.JobNamed(name)
	if refused := tx.CheckJobVersion(name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	if refused := checkNeeds(tx, command.Job); refused != nil {
		return refused
	}
	if refused := checkPut(tx, j, command); refused != nil {
		return refused
	}
	if refused := cmp.Or(checkWatches(tx, command), checkUUIDs(tx, []*orrerypb.PutJob{command}, nil)); refused != nil {
		return refused
	}
	if refused := checkJobQuotas(tx, []*orrerypb.PutJob{command}, nil); refused != nil {
		return refused
	}
	return txn.ChangedJob(write(tx, command))
}

func auditPut(tx *txn.Tx, put *orrerypb.PutJob, answer *orrerypb.Answer) *orrerypb.AuditRecord {
	action := pick.If(answer.Version == 1, action.CreateJob, action.UpdateJob)
	return &orrerypb.AuditRecord{
		Action:  action,
		Job:     put.Job.GetName(),
		Version: answer.Version,
		Scope:   tx.Jobs[answer.Uid].Scope,
	}
}

// checkPut makes those checks of a job that do not depend on other jobs. j is nil for a new job.
func checkPut(tx *txn.Tx, j *txn.Job, put *orrerypb.PutJob) *orrerypb.Answer {
	return cmp.Or(
		secrets.CheckAuthor(&tx.Context, put.Secrets), checkScope(tx, put), checkDues(tx, j, put), checkUses(tx, j, put.Job),
	)
}

// write writes a version of a job after all checks.
func write(tx *txn.Tx, command *orrerypb.PutJob) *txn.Job {
	j := tx.JobNamed(command.Job.GetName())
	if j == nil {
		j = NewJob(tx, command.Job.GetName())
		importTally(tx, j, command.Tally)
	}
	starts.Settle(tx, j, command.Settle)
	catalog.MoveSkip(tx, command.Skip)
	auditWeakening(tx, j, command.Job)
	tx.NoteMove("", j.Scope, facts.ScopeOfJob(command.Job))
	setVersion(tx, j, &orrerypb.JobRecord{
		Job:         command.Job,
		Secrets:     command.Secrets,
		Admin:       tx.Has(feature.Secrets) && tx.Author.GetAdmin(),
		LegacyKnown: writesLegacyKnown(tx),
		Rules:       catalog.CurrentRules(tx),
	}, command.NextNs)
	emitWritten(tx, j, event.JobPut)
	history.Trim(tx, j)
	life.FollowEdit(tx, j)
	life.StartQueued(tx, j)
	if !tx.DeferDeletes {
		life.ReviewWaitsAfterEdit(tx, j)
	}
	return j
}

// NewJob returns a job without a version.
func NewJob(tx *txn.Tx, name string) *txn.Job {
	tx.Meta.LastUid++
	j := &txn.Job{JobState: &orrerypb.JobState{Uid: tx.Meta.LastUid, Name: name}}
	if tx.Has(feature.ClearHistory) {
		j.CountsSinceNs = tx.At
	}
	if tx.Has(feature.KeptByAge) {
		j.Cut = new(orrerypb.HistoryCut)
	}
	j.SkipsApart = tx.Has(feature.SkipsApart)
	tx.Jobs[j.Uid] = j
	tx.KV.Put(records.Names.Key(name), records.Number(j.Uid))
	return j
}

// setVersion makes a new version of a job current. record has the definition and its author.
func setVersion(tx *txn.Tx, j *txn.Job, record *orrerypb.JobRecord, next int64) {
	record.Uid = j.Uid
	record.Version = 1
	record.CreatedNs = tx.At
	record.UpdatedNs = tx.At
	record.Index = tx.Index
	if tx.Has(feature.FormerVersions) {
		record.Author = tx.Author
	}
	former := j.Def
	if former != nil {
		record.Version = catalog.NextVersion(tx, j.Version, predatesRestore(tx, j))
		record.CreatedNs = former.Record.CreatedNs
		if tx.Has(feature.Steps) {
			dues.Undecide(tx, j, next)
		}
	}
	j.Def = tx.State.Define(tx.State.WithInferredRules(tx.KV, record))
	j.Version = record.Version
	record.TriggersSinceNs, record.FormerTriggers = catalog.TriggersSince(tx, j.Def, former)
	// It may be a copy.
	j.Def.Record.TriggersSinceNs = record.TriggersSinceNs
	j.Def.Record.FormerTriggers = record.FormerTriggers
	j.Disabled = record.Job.Disabled
	if tx.Has(feature.Scopes) {
		if former != nil && j.Scope != j.Def.Job.Scope() {
			leaveScope(tx, j)
		}
		j.Scope = j.Def.Job.Scope()
	}
	catalog.SetNextDue(tx, j, next)
	j.Over = j.Over && staysOver(former, j.Def)
	if j.Disabled || j.Over {
		j.NextNs = 0
	}
	if tx.Has(feature.SetClock) && j.LastDecidedNs-tx.At > int64(tx.State.Config().MisfireAfter) {
		// The job was disabled when the time stepped back: have the leader examine all due times again.
		tx.Meta.Zones = ""
	}
	catalog.ReindexJob(tx, j, former)
	tx.KV.Put(records.Definitions.Key(j.Uid, j.Version), records.Encode(record))
	tx.SaveJob(j)
	alerts.RenewFinishCheck(tx, j)
	owed.TrackEditedNeeds(tx, j, former)
	if former != nil {
		catalog.TrimJobVersions(tx, j, former.Record.Version)
		life.DeleteUnneeded(tx, slices.Concat(former.Job.Needs, former.Job.WaitFor))
	}
}

var setEnabledCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SetEnabled]{
	Since: feature.Basics,
	Permit: func(tx *txn.Tx, command *orrerypb.SetEnabled) error {
		return tx.CheckRoleOnJob(orrery.RoleWrite, command.Name)
	},
	Apply: setEnabled,
	Audit: func(_ *txn.Tx, command *orrerypb.SetEnabled, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		action := pick.If(command.Enabled, action.EnableJob, action.DisableJob)
		return &orrerypb.AuditRecord{Action: action, Job: command.Name, Version: answer.Version}
	},
})

// setEnabled enables or disables a job, as a new version of it. Before it is disabled, its past
// due times are decided; after it is enabled, none are caught up.
func setEnabled(tx *txn.Tx, command *orrerypb.SetEnabled) *orrerypb.Answer {
	j := tx.JobNamed(command.Name)
	if j == nil {
		return apply.Refuse(orrery.NotFound, "no job %q", command.Name)
	}
	if refused := tx.CheckJobVersion(command.Name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	if j.Disabled != command.Enabled {
		return &orrerypb.Answer{Uid: j.Uid, Version: j.Version}
	}
	next, kind := command.NextNs, event.JobEnabled
	if !command.Enabled {
		next, kind = 0, event.JobDisabled
	}
	if refused := starts.CheckSettle(tx, j, command.Settle, next, tx.At); refused != nil {
		return refused
	}
	starts.Settle(tx, j, command.Settle)
	catalog.MoveSkip(tx, command.Skip)
	setVersion(tx, j, toggled(tx, j, !command.Enabled), next)
	emitWritten(tx, j, kind)
	life.FollowEdit(tx, j)
	life.ReviewWaitersOf(tx, j, 0)
	return txn.ChangedJob(j)
}

// emitWritten emits the event for a new version.
func emitWritten(tx *txn.Tx, j *txn.Job, kind string) {
	tx.EmitJob(j, &orrerypb.Event{Kind: kind, NextNs: facts.NextDue(j.JobState)})
	if j.Over {
		tx.EmitJob(j, &orrerypb.Event{Kind: event.JobOver})
	}
}

// importTally imports the counts of a new job from Dkron or another cluster. An existing job
// keeps its own, so an export can be restored twice, and over jobs that have run since.
func importTally(tx *txn.Tx, j *txn.Job, t *orrerypb.Tally) {
	if t == nil || !tx.Has(feature.Tally) {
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
