package txn

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// A definition keeps the meaning that it had when it was written. From version 8 on, its record has the number of those
// rules. Calendars and pauses get theirs when the state is raised. Jobs are too many, so the rules of older ones are
// inferred:
//
//   - In a state that never had version 7, they are those of release 1.0.0.
//   - Otherwise a record says whether it was written under version 7: see legacy.go.
//   - Release 1.1.0 counted W by its own rules in all jobs. Their dates must not move a second time, so
//     they keep these.

// RulesOf returns the rules of a version of a job. Apply stores the result.
func (s *State) RulesOf(record *orrerypb.JobRecord) orrery.Rules {
	switch known := cmp.Or(record.Job.GetRules(), record.Rules); {
	case known != 0:
		return orrery.Rules(known)
	case s.hadVersion7() && record.LegacyKnown, s.hasMovedDates(record):
		return schedule.Rules7
	}
	return schedule.Rules6
}

func (s *State) hadVersion7() bool { return s.Has(feature.Legacy) && !s.Meta.SkippedSeven }

// hasMovedDates reports whether release 1.1.0 has changed how W counts in a job that 1.0.0 wrote.
func (s *State) hasMovedDates(record *orrerypb.JobRecord) bool {
	if !s.hadVersion7() || record.LegacyKnown || record.Rules != 0 ||
		record.Job.GetRules() != 0 || record.Job.GetForDate() == 0 {
		return false
	}
	return jobs.CountsWorkingDates(wire.ToJob(record.Job))
}

// WithInferredRules returns a record as readers get it: its job has the rules that it keeps, where those make a difference. It does
// not modify its argument.
func (s *State) WithInferredRules(t *kv.Tx, record *orrerypb.JobRecord) *orrerypb.JobRecord {
	record = s.withLegacy(t, record)
	if record == nil || record.Job.GetRules() != 0 || !mayDependOnRules(record.Job) {
		return record
	}
	rules := s.RulesOf(record)
	if rules == schedule.CurrentRules || len(jobs.RuleChanges(wire.ToJob(record.Job), rules)) == 0 {
		return record
	}
	moved := s.hasMovedDates(record)
	record = proto.CloneOf(record)
	record.Job.Rules = uint32(rules)
	record.DatesMoved = moved
	return record
}

// mayDependOnRules spares most jobs of a list their conversion.
func mayDependOnRules(w *orrerypb.Job) bool {
	return w.GetForDate() != 0 || len(w.GetUses()) > 0 || len(w.GetParams()) > 0 || w.GetEach() != nil ||
		w.GetExecutor() == orrery.ExecutorKubernetes || w.GetMaxParallel() != 0 || w.GetParallel() != 0
}
