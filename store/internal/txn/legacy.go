package txn

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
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
func (s *State) withLegacy(t *kv.Tx, record *orrerypb.JobRecord) *orrerypb.JobRecord {
	if record == nil || (record.LegacyKnown && !record.LegacyKept) ||
		record.Job.GetLegacy() || !dependsOnLegacy(record.Job) || !s.IsLegacy(t, record) {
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

// IsLegacy reports whether a release before 1.0.0 wrote the definition in a stored record. It looks at no text
// of the job, since Apply stores the result.
func (s *State) IsLegacy(t *kv.Tx, record *orrerypb.JobRecord) bool {
	for !record.LegacyKnown && !record.Job.GetLegacy() {
		former := load.Definition(t, record.Uid, record.Version-1)
		if former == nil || !isToggle(former.Job, record.Job) {
			return s.hasOlderAuthor(t, record)
		}
		record = former
	}
	return record.Job.GetLegacy() || record.LegacyKept
}

func isToggle(before, after *orrerypb.Job) bool {
	return before.GetDisabled() != after.GetDisabled() && proto.Equal(facts.WithDisabled(before, after.GetDisabled()), after)
}

func (s *State) hasOlderAuthor(t *kv.Tx, record *orrerypb.JobRecord) bool {
	switch {
	case len(record.Job.GetParams()) > 0:
		return false
	case record.Author != nil:
		return record.Author.Way == ""
	case s.Meta.Version == feature.Scopes.Version():
		return HasOlderAudit(t)
	}
	return !s.Meta.BeganAtSix
}

// HasOlderAudit reports whether the oldest change in the audit log was made with a release before 1.0.0. Nothing
// else shows that a state at version 6 was upgraded.
func HasOlderAudit(t *kv.Tx) bool {
	row := records.Load[orrerypb.AuditRecord](t, records.FirstKey(t, records.Audit.Prefix))
	return row != nil && row.Author.GetWay() == ""
}
