package txn

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A version of a job is legacy if a release before 1.0.0 wrote it. Such a version is shown and run with
// [job.Job.Legacy], which gives its options their old meaning. Old records do not name their release and are never
// rewritten, so readers infer the release:
//
//   - Since 1.0.0, each write records in Author.Way how its caller was authenticated. An author without a Way is older.
//   - A version that only enables or disables the job is legacy if the previous version is.
//   - A state below version 4 records no author at all. But a new cluster of 1.0.0 is also below version 4 in its first
//     second, so a version without an author is only legacy if the cluster was upgraded from an earlier release.
//
// From version 7 on, new records have LegacyKnown, and need no inference. Legacy changes how members run a job, never
// how a command applies.

// IsLegacy reports whether a release before 1.0.0 wrote the definition in a stored record. Commands store the result,
// so it must be the same in every release, and therefore does not depend on how the job's options are interpreted.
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

// withLegacy returns a copy of record with Job.Legacy set, if the version is legacy and that changes the job's meaning.
// Otherwise it returns record itself, which may be nil.
func (s *State) withLegacy(t *kv.Tx, record *orrerypb.JobRecord) *orrerypb.JobRecord {
	if record == nil || (record.LegacyKnown && !record.LegacyKept) ||
		record.Job.GetLegacy() || !dependsOnLegacy(record.Job) || !s.IsLegacy(t, record) {
		return record
	}
	record = proto.CloneOf(record)
	record.Job.Legacy = true
	return record
}

// dependsOnLegacy reports whether a job has options that meant something else before release 1.0.0. It converts only
// the relevant fields, because it is called for every job of a list.
func dependsOnLegacy(w *orrerypb.Job) bool {
	job := job.Job{Executor: w.GetExecutor(), ExecutorConfig: w.GetExecutorConfig()}
	if syslog := w.GetProcessors()[option.ProcessorSyslog]; syslog != nil {
		job.Processors = map[string]map[string]string{option.ProcessorSyslog: syslog.Config}
	}
	return job.LegacyChanges() != nil
}

// isToggle reports whether two versions of a job differ in Disabled and in nothing else.
func isToggle(before, after *orrerypb.Job) bool {
	return before.GetDisabled() != after.GetDisabled() &&
		proto.Equal(facts.WithDisabled(before, after.GetDisabled()), after)
}

// hasOlderAuthor infers from a record's author, or from the lack of one, whether a release before 1.0.0 wrote the
// record.
func (s *State) hasOlderAuthor(t *kv.Tx, record *orrerypb.JobRecord) bool {
	switch {
	case len(record.Job.GetParams()) > 0:
		return false // earlier releases had no parameters
	case record.Author != nil:
		return record.Author.Way == ""
	case s.Meta.Version == feature.Scopes.Version():
		return HasOlderAudit(t)
	}
	return !s.Meta.BeganAtSix
}

// HasOlderAudit reports whether the oldest row of the audit log was written by a release before 1.0.0. In a state at
// version 6, that is the only evidence that the cluster was upgraded rather than created by 1.0.0.
func HasOlderAudit(t *kv.Tx) bool {
	row := records.Load[orrerypb.AuditRecord](t, records.FirstKey(t, records.Audit.Prefix))
	return row != nil && row.Author.GetWay() == ""
}
