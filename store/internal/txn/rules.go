package txn

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// A definition keeps the meaning that it had when it was written, even if a later release reads the same text
// differently. Each such set of meanings has a number, the rules. From version 8 of the state on, every new record
// stores its rules. Existing calendars and pauses get the number when the state is raised to version 8. Jobs are too
// many to rewrite, so the rules of an older job are inferred:
//
//   - If the state never had version 7, the job has Rules6, the rules of release 1.0.0.
//   - Otherwise, a record with LegacyKnown was written under version 7, and has Rules7, the rules of release 1.1.0.
//   - Release 1.1.0 applied its way of counting working days (W) to older jobs too. The dates of such a job must not
//     move a second time, so the job also has Rules7. All other older jobs have Rules6.

// RulesOf returns the stored or inferred rules of a version of a job. Commands store the result, so the inference must
// never change.
func (s *State) RulesOf(record *orrerypb.JobRecord) schedule.Rules {
	switch known := cmp.Or(record.Job.GetRules(), record.Rules); {
	case known != 0:
		return schedule.Rules(known)
	case s.hadVersion7() && record.LegacyKnown, s.hasMovedDates(record):
		return schedule.Rules7
	}
	return schedule.Rules6
}

// WithInferredRules returns a job's record in the form in which the job is shown and run: Job.Legacy and Job.Rules are
// set if the job has older rules and those rules change its meaning. If a field must be set, the result is a copy.
// record may be nil.
func (s *State) WithInferredRules(t *kv.Tx, record *orrerypb.JobRecord) *orrerypb.JobRecord {
	record = s.withLegacy(t, record)
	if record == nil || record.Job.GetRules() != 0 || !mayDependOnRules(record.Job) {
		return record
	}
	rules := s.RulesOf(record)
	if rules == schedule.CurrentRules || len(job.RuleChanges(wire.ToJob(record.Job), rules)) == 0 {
		return record
	}
	moved := s.hasMovedDates(record)
	record = proto.CloneOf(record)
	record.Job.Rules = uint32(rules)
	record.DatesMoved = moved
	return record
}

// hadVersion7 reports whether the state is or has been at version 7, as opposed to being older or having skipped that
// version.
func (s *State) hadVersion7() bool { return s.Has(feature.Legacy) && !s.Meta.SkippedSeven }

// hasMovedDates reports whether release 1.0.0 wrote a job, and release 1.1.0 then changed how the job counts working
// days (W).
func (s *State) hasMovedDates(record *orrerypb.JobRecord) bool {
	if !s.hadVersion7() || record.LegacyKnown || record.Rules != 0 ||
		record.Job.GetRules() != 0 || record.Job.GetForDate() == 0 {
		return false
	}
	return job.CountsWorkingDates(wire.ToJob(record.Job))
}

// mayDependOnRules reports whether a job uses any key whose meaning differs between rules. This cheap test saves
// converting most jobs of a long list.
func mayDependOnRules(w *orrerypb.Job) bool {
	return w.GetForDate() != 0 || len(w.GetUses()) > 0 || len(w.GetParams()) > 0 || w.GetEach() != nil ||
		w.GetExecutor() == option.ExecutorKubernetes || w.GetMaxParallel() != 0 || w.GetParallel() != 0
}
