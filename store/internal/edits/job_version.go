package edits

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// addVersion stores a record as the new current version of a job, and updates the job's state and indices to match. The
// caller fills in the definition; addVersion sets the record's uid, version number, timestamps and author. next is the
// job's next due time in Unix nanoseconds, or 0 if there is none.
func addVersion(tx *txn.Tx, j *txn.Job, record *orrerypb.JobRecord, next int64) {
	record.Uid = j.Uid
	record.Version = 1
	record.CreatedNs = tx.At
	record.UpdatedNs = tx.At
	record.Index = tx.Index
	record.Author = tx.Author
	former := j.Def
	if former != nil {
		record.Version = catalog.NextVersion(tx, j.Version, predatesRestore(tx, j))
		record.CreatedNs = former.Record.CreatedNs
		dues.Undecide(tx, j, next)
	}
	j.Def = tx.State.Define(record)
	j.Version = record.Version
	record.TriggersSinceNs, record.FormerTriggers = catalog.TriggersSince(tx, j.Def, former)
	j.Disabled = record.Job.Disabled
	if former != nil && j.Scope != j.Def.Job.Scope() {
		leaveScope(tx, j)
	}
	j.Scope = j.Def.Job.Scope()
	catalog.SetNextDue(tx, j, next)
	j.Over = j.Over && staysOver(former, j.Def)
	if j.Disabled || j.Over {
		j.NextNs = 0
	}
	if j.LastDecidedNs-tx.At > int64(tx.State.Config().MisfireAfter) {
		// The job's last decided due time lies in the future: the job was disabled when the cluster's time stepped
		// back.
		tx.WantHeads()
	}
	catalog.ReindexJob(tx, j, former)
	tx.KV.Put(records.Definitions.Key(j.Uid, j.Version), records.Encode(record))
	tx.SaveJob(j)
	alerts.RenewFinishCheck(tx, j)
	owed.TrackEditedNeeds(tx, j, former)
	if former != nil {
		catalog.TrimJobVersions(tx, j, former.Record.Version)
		// A finished ephemeral parent may have been kept only because the former version depended on it.
		life.DeleteUnneeded(tx, slices.Concat(former.Job.Needs, former.Job.WaitFor))
	}
}

// derivedRecord returns the record for a version that the store derives from a job's current version, when the job is
// enabled, disabled, renamed or detached. Nobody has resubmitted the definition, so the record keeps the secrets and the
// admin flag of the current version, and for approvals its last editor.
func derivedRecord(tx *txn.Tx, j *txn.Job, disabled bool) *orrerypb.JobRecord {
	stored := j.Def.Record
	record := &orrerypb.JobRecord{
		Job:     facts.WithDisabled(stored.Job, disabled),
		Secrets: stored.Secrets,
		Admin:   stored.Admin,
	}
	if stored.Job.Approval != nil {
		record.Editor = cmp.Or(life.EditorOf(stored), &orrerypb.Author{})
	}
	return record
}

// keptEditor returns the editor of a job's current version if the next version needs approvals and runs the same, and
// otherwise nil. Whoever wrote the command thus cannot approve it after a colleague has corrected the description.
func keptEditor(tx *txn.Tx, j *txn.Job, next *orrerypb.Job) *orrerypb.Author {
	if j.Def == nil || next.Approval == nil || !life.RunsTheSame(j.Def.Record.Job, next) {
		return nil
	}
	return cmp.Or(life.EditorOf(j.Def.Record), &orrerypb.Author{})
}

// emitNewVersion emits an event of the given kind for a job's new version. If the job is a finished ephemeral job,
// JobOver follows.
func emitNewVersion(tx *txn.Tx, j *txn.Job, kind string) {
	tx.EmitJob(j, &orrerypb.Event{Kind: kind, NextNs: facts.NextDue(j.JobState)})
	if j.Over {
		tx.EmitJob(j, &orrerypb.Event{Kind: event.JobOver})
	}
}

// predatesRestore reports whether a job was created before the latest restore of a backup. It compares uids, which jump
// at each restore. Timestamps would be unreliable, because the cluster's time may have stepped back.
func predatesRestore(tx *txn.Tx, j *txn.Job) bool {
	return facts.RestoresBefore(j.Uid) < facts.RestoresBefore(tx.Meta.LastUid)
}

// staysOver reports whether an ephemeral job that has already succeeded remains finished ("over") after an edit. The
// job becomes due again if the edit changes its work or its schedule, or makes the job permanent.
func staysOver(former, next *defs.Definition) bool {
	var settings job.ClusterConfig // the defaults, so that the result does not depend on the cluster's settings
	return next.Job.Ephemeral && next.Job.SameWork(former.Job) &&
		next.Job.WithDefaults(settings).SameSchedule(former.Job.WithDefaults(settings))
}

// leaveScope prepares a job's move to another scope, while j.Scope is still the old scope. The job's executions stay in
// the old scope. If pause_after has paused the job, that pause is deleted: it belongs to the old scope, so it would
// cover no job and never end.
func leaveScope(tx *txn.Tx, j *txn.Job) {
	history.DisownCut(tx, j.Cut)
	if tx.State.Catalog.Scoped() {
		j.Moved = j.Moved || tx.State.Catalog.Scope(j.Scope) != nil
		catalog.EndFailurePause(tx, j)
	}
}

// auditWeakenedApproval writes an audit row if an edit removes or relaxes a job's approval rule. It must be called
// while the old version is current, and does nothing for a new job.
func auditWeakenedApproval(tx *txn.Tx, j *txn.Job, next *orrerypb.Job) {
	if j.Def == nil || !j.Def.Job.Approval.Required {
		return
	}
	changes := approvalWeakenings(j.Def.Record.Job.Approval, next.Approval)
	if len(changes) == 0 {
		return
	}
	tx.AuditLog().Add(&orrerypb.AuditRecord{
		Action: gate.ActionWeaken,
		Job:    j.Name,
		Scope:  j.Scope,
		About:  fmt.Sprintf("%s; waiting runs: %d", strings.Join(changes, ", "), j.Unapproved),
	})
}

// approvalWeakenings describes, for the audit log, each way in which the approval rule next demands less than former.
// next is nil if the rule was removed.
func approvalWeakenings(former, next *orrerypb.ApprovalRule) (changes []string) {
	if next == nil {
		return []string{"approval removed"}
	}
	if next.Role < former.Role {
		changes = append(changes, "role lowered to "+gate.ApproverRole(next).String())
	}
	if former.SecondPerson && !next.SecondPerson {
		changes = append(changes, "second_person removed")
	}
	return changes
}
