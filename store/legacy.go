package store

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A version of a job that a release before 1.0.0 wrote is shown and run with [orrery.Job.Legacy]. Its record
// cannot say so, and is never rewritten, so readers infer it:
//
//   - Since 1.0.0, the member that accepts a write says how the caller was authenticated: Author.way.
//   - A version that only enables or disables the job is as old as the one before it.
//   - A state below version 4 keeps no author. A cluster of 1.0.0 is such a state in its first second, so in a
//     state that 1.0.0 has raised, these versions only count if the audit log shows that it was upgraded.
//
// From version 7 on, new records need no inference. What Apply does never depends on Legacy.

// withLegacy returns a record with Legacy set if that applies and makes a difference. It does
// not modify its argument.
func (s *State) withLegacy(t *tx, record *orrerypb.JobRecord) *orrerypb.JobRecord {
	if record == nil || (record.LegacyKnown && !record.LegacyKept) ||
		record.Job.GetLegacy() || !dependsOnLegacy(record.Job) || !s.isLegacy(t, record) {
		return record
	}
	record = proto.CloneOf(record)
	record.Job.Legacy = true
	return record
}

// dependsOnLegacy converts only what it needs: it is called for every job of a list.
func dependsOnLegacy(w *orrerypb.Job) bool {
	job := orrery.Job{Executor: w.GetExecutor(), ExecutorConfig: w.GetExecutorConfig()}
	if syslog := w.GetProcessors()[orrery.ProcessorSyslog]; syslog != nil {
		job.Processors = map[string]map[string]string{orrery.ProcessorSyslog: syslog.Config}
	}
	return job.LegacyChanges() != nil
}

// isLegacy reports whether a release before 1.0.0 wrote the definition in a stored record. It looks at no text
// of the job, since Apply stores the result.
func (s *State) isLegacy(t *tx, record *orrerypb.JobRecord) bool {
	for !record.LegacyKnown && !record.Job.GetLegacy() {
		former := loadDefinition(t, record.Uid, record.Version-1)
		if former == nil || !isToggle(former.Job, record.Job) {
			return s.hasOlderAuthor(t, record)
		}
		record = former
	}
	return record.Job.GetLegacy() || record.LegacyKept
}

func isToggle(before, after *orrerypb.Job) bool {
	return before.GetDisabled() != after.GetDisabled() && proto.Equal(withDisabled(before, after.GetDisabled()), after)
}

func (s *State) hasOlderAuthor(t *tx, record *orrerypb.JobRecord) bool {
	switch {
	case len(record.Job.GetParams()) > 0:
		return false
	case record.Author != nil:
		return record.Author.Way == ""
	case s.meta.Version == feature.Scopes.Version():
		return hasOlderAudit(t)
	}
	return !s.meta.BeganAtSix
}

// hasOlderAudit reports whether the oldest change in the audit log was made with a release before 1.0.0. Nothing
// else shows that a state at version 6 was upgraded.
func hasOlderAudit(t *tx) bool {
	row := records.Load[orrerypb.AuditRecord](t, records.FirstKey(t, records.Audit.Prefix))
	return row != nil && row.Author.GetWay() == ""
}

// migrateLegacy keeps what the inference needs to know about the version that the state was raised from.
func (c *transaction) migrateLegacy(former uint32) {
	if former == feature.Scopes.Version() && c.Has(feature.Legacy) {
		c.Meta.BeganAtSix = !hasOlderAudit(c.Tx)
	}
}

// writesLegacyKnown reports whether the job of a write says for itself if it is legacy. Members of older releases
// may still accept writes.
func (c *transaction) writesLegacyKnown() bool {
	return c.Has(feature.Legacy) && (c.Author == nil || c.Author.Way != "")
}

// toggled returns the record of the version that enables or disables a job.
func (c *transaction) toggled(j *job, disabled bool) *orrerypb.JobRecord {
	stored := loadDefinition(c.Tx, j.Uid, j.Version) // j.def has it as it is shown
	record := &orrerypb.JobRecord{Job: withDisabled(stored.Job, disabled), Secrets: stored.Secrets, Admin: stored.Admin}
	if c.Has(feature.Legacy) {
		record.LegacyKnown, record.LegacyKept = true, c.s.isLegacy(c.Tx, stored)
	}
	if c.Has(feature.Rules) {
		record.Rules = uint32(c.s.rulesOf(stored))
	}
	if stored.Job.Approval != nil {
		record.Editor = cmp.Or(editorOf(stored), &orrerypb.Author{})
	}
	return record
}

// PredatesRelease1 reports whether a record that a query returned was certainly written by 48d6b2b, or is legacy.
// Unlike Legacy, it also holds for jobs to which that makes no difference.
func PredatesRelease1(record *orrerypb.JobRecord) bool {
	return record.GetJob().GetLegacy() || record.GetLegacyKept() ||
		(record.GetAuthor() != nil && record.Author.Way == "" && !record.LegacyKnown)
}
