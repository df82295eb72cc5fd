package edits

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/notes"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var putJobCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.PutJob]{
	Permit: permitPut,
	Apply:  putJob,
	Audit:  auditPut,
})

// putJob creates a job, or adds a version to an existing job, unless a check refuses the write.
func putJob(tx *txn.Tx, command *orrerypb.PutJob) *orrerypb.Answer {
	if writesPaused(tx) {
		return refusedByPause()
	}
	name := command.Job.GetName()
	j := tx.JobNamed(name)
	if refused := tx.CheckJobVersion(name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	if refused := checkDependencies(tx, command.Job); refused != nil {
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
	return txn.ChangedJob(applyPut(tx, command))
}

// permitPut requires the role write in the job's current scope and in its new scope. The author must also be able to
// read each parent that the write adds, since a job receives its parents' output. A parent that the author may not read
// is reported as not found.
func permitPut(tx *txn.Tx, put *orrerypb.PutJob) (err error) {
	job := put.GetJob()
	if j := tx.JobNamed(job.GetName()); j != nil {
		err = tx.CheckRole(access.RoleWrite, j.Scope, apply.NameTaken("job", j.Name))
	}
	for _, need := range addedNeeds(tx, job) {
		if parent := tx.JobNamed(need.Job); parent != nil && !tx.Rights.May(access.RoleRead, parent.Scope) {
			err = cmp.Or(err, error(check.Errorf(check.NotFound, "specified parent job not found: %q", need.Job)))
		}
	}
	return cmp.Or(err, tx.CheckRole(access.RoleWrite, facts.ScopeOfJob(job), nil))
}

// addedNeeds returns the entries of a definition's needs and wait_for that the stored version of the job lacks. All
// entries count as added if the job moves to another scope.
func addedNeeds(tx *txn.Tx, job *orrerypb.Job) []*orrerypb.Need {
	stored := tx.StoredJob(job.GetName())
	if facts.ScopeOfJob(stored) != facts.ScopeOfJob(job) {
		stored = nil
	}
	return slices.Concat(
		withoutJobs(job.GetNeeds(), facts.NamesOfNeeds(stored.GetNeeds())...),
		withoutJobs(job.GetWaitFor(), facts.NamesOfNeeds(stored.GetWaitFor())...),
	)
}

// auditPut returns the audit row for a job that was created or updated.
func auditPut(tx *txn.Tx, put *orrerypb.PutJob, answer *orrerypb.Answer) *orrerypb.AuditRecord {
	return &orrerypb.AuditRecord{
		Action:  pick.If(answer.Version == 1, action.CreateJob, action.UpdateJob),
		Job:     put.Job.GetName(),
		Version: answer.Version,
		Scope:   tx.Jobs[answer.Uid].Scope,
	}
}

// applyPut stores the definition in a command that has passed all checks, and returns the job.
func applyPut(tx *txn.Tx, command *orrerypb.PutJob) *txn.Job {
	j := tx.JobNamed(command.Job.GetName())
	if j == nil {
		j = NewJob(tx, command.Job.GetName())
		importTally(tx, j, command.Tally)
	}
	// Past due times belong to the old version, so they are decided while that version is still current.
	starts.Settle(tx, j, command.Settle)
	catalog.MoveSkip(tx, command.Skip)
	moveOwnPauses(tx, j, facts.ScopeOfJob(command.Job))
	auditWeakenedApproval(tx, j, command.Job)
	tx.NoteMove("", j.Scope, facts.ScopeOfJob(command.Job))
	addVersion(tx, j, &orrerypb.JobRecord{
		Job:     command.Job,
		Secrets: command.Secrets,
		Admin:   tx.Author.GetAdmin(),
		Editor:  keptEditor(tx, j, command.Job),
	}, command.NextNs)
	emitNewVersion(tx, j, event.JobPut)
	notes.FollowEdit(tx, j)
	// The new version may keep less history, or let waiting executions start.
	history.Trim(tx, j)
	life.FollowEdit(tx, j)
	life.StartQueued(tx, j)
	// While a list of jobs is being written, a job that this job's wait_for names may come later in the list. So
	// writeJobs rechecks the waiting executions after the whole list.
	if !tx.DeferDeletes {
		life.ReviewWaitsAfterEdit(tx, j)
	}
	return j
}

// NewJob allocates a uid for a new job and registers the job's name, which must be free. The job has no definition yet:
// the caller must add one and save the job.
func NewJob(tx *txn.Tx, name string) *txn.Job {
	tx.Meta.LastUid++
	j := &txn.Job{JobState: &orrerypb.JobState{Uid: tx.Meta.LastUid, Name: name}}
	j.CountsSinceNs = tx.At
	tx.Jobs[j.Uid] = j
	tx.KV.Put(records.Names.Key(name), records.Number(j.Uid))
	return j
}

// importTally gives a new job the counts of successes and errors that it had in Dkron or in another cluster. t may be
// nil. Existing jobs keep their own counts, so an export can be imported twice, even after its jobs have run.
func importTally(tx *txn.Tx, j *txn.Job, t *orrerypb.Tally) {
	if t == nil {
		return
	}
	j.SuccessCount = t.Successes
	j.ErrorCount = t.Errors
	j.LastSuccessNs = t.LastSuccessNs
	j.LastErrorNs = t.LastErrorNs
	j.LastOutcome = uint32(latestOutcome(t))
}

// latestOutcome infers from imported counts how a job's last execution ended. It returns OutcomeNone if the counts and
// their times do not tell.
func latestOutcome(t *orrerypb.Tally) execution.Outcome {
	switch {
	case t.LastSuccessNs > t.LastErrorNs, t.Errors == 0 && t.Successes > 0:
		return execution.OutcomeSucceeded
	case t.LastErrorNs > t.LastSuccessNs, t.Successes == 0 && t.Errors > 0:
		return execution.OutcomeFailed
	}
	return execution.OutcomeNone
}

var setEnabledCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SetEnabled]{
	Permit: func(tx *txn.Tx, command *orrerypb.SetEnabled) error {
		return tx.CheckRoleOnJob(access.RoleWrite, command.Name)
	},
	Apply: setEnabled,
	Audit: func(_ *txn.Tx, command *orrerypb.SetEnabled, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{
			Action:  pick.If(command.Enabled, action.EnableJob, action.DisableJob),
			Job:     command.Name,
			Version: answer.Version,
		}
	},
})

// setEnabled enables or disables a job by adding a version. Disabling first decides the due times that have already
// passed. Enabling does not catch up on the due times that passed while the job was disabled.
func setEnabled(tx *txn.Tx, command *orrerypb.SetEnabled) *orrerypb.Answer {
	j := tx.JobNamed(command.Name)
	if j == nil {
		return apply.Refuse(check.NotFound, "no job %q", command.Name)
	}
	if refused := tx.CheckJobVersion(command.Name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	if j.Disabled != command.Enabled { // the job is already as requested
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
	addVersion(tx, j, derivedRecord(tx, j, !command.Enabled), next)
	emitNewVersion(tx, j, kind)
	life.FollowEdit(tx, j)
	life.ReviewWaitersOf(tx, j, 0)
	return txn.ChangedJob(j)
}

var deleteJobCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.DeleteJob]{
	Permit: func(tx *txn.Tx, command *orrerypb.DeleteJob) error {
		return tx.CheckRoleOnJob(access.RoleWrite, command.Name)
	},
	Apply: deleteJob,
	Audit: auditDelete,
})

// deleteJob deletes a job, unless other jobs depend on it. The job disappears for users at once. Its running executions
// may finish, and its waiting executions are cancelled.
func deleteJob(tx *txn.Tx, command *orrerypb.DeleteJob) *orrerypb.Answer {
	j := tx.JobNamed(command.Name)
	if j == nil {
		return apply.Refuse(check.NotFound, "no job %q", command.Name)
	}
	if refused := tx.CheckJobVersion(command.Name, j, command.CheckVersion, command.Base); refused != nil {
		return refused
	}
	if dependents := load.LinkedIDs(tx.KV, j.Name, load.EdgeAny); len(dependents) > 0 {
		return apply.Refuse(check.Conflict, "job %q has dependents: %s",
			j.Name, strings.Join(tx.ShownNames(dependents), ", "))
	}
	if refused := starts.CheckSettle(tx, j, command.Settle, 0, 0); refused != nil {
		return refused
	}
	starts.Settle(tx, j, command.Settle)
	life.RemoveJob(tx, j, execution.ReasonDeleted)
	return txn.ChangedJob(j)
}

// auditDelete returns the audit row for a deleted job. It reads tx.Jobs directly, because tx.Job returns nil once the
// job's record has been dropped.
func auditDelete(tx *txn.Tx, command *orrerypb.DeleteJob, answer *orrerypb.Answer) *orrerypb.AuditRecord {
	return &orrerypb.AuditRecord{
		Action:  action.DeleteJob,
		Job:     command.Name,
		Version: answer.Version,
		Scope:   tx.Jobs[answer.Uid].Scope,
	}
}
