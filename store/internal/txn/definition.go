package txn

import (
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
)

// WorkOfParsing is the cost of parsing a schedule, in the units of [kv.Tx.Spend].
const WorkOfParsing = 100

// Definition returns a version of a job through the cache, or nil if the version is no longer kept. The result's
// schedule may be missing or outdated; callers that need the schedule use [State.WithSchedule].
func (s *State) Definition(t *kv.Tx, uid, version uint64) *defs.Definition {
	if def := s.Versions.Get(uid, version); def != nil {
		return def
	}
	record := load.Definition(t, uid, version)
	if record == nil {
		return nil
	}
	def := s.Define(record)
	s.Versions.Put(def)
	return def
}

// WithSchedule is like [State.Definition], and also parses the schedule with the cluster's current time zone and
// calendars.
func (s *State) WithSchedule(t *kv.Tx, uid, version uint64) *defs.Definition {
	def := s.Definition(t, uid, version)
	if def == nil {
		return nil
	}
	parsed := defs.WithSettings(def, s.Config())
	if parsed != def {
		t.Spend(WorkOfParsing)
		s.Versions.Replace(parsed)
	}
	return parsed
}

// Define decodes a version of a job under the state's settings. It neither uses the cache nor parses the schedule.
func (s *State) Define(record *orrerypb.JobRecord) *defs.Definition {
	return defs.Decode(record, s.compat())
}

// compat returns the cluster's compatibility mode, which applies to jobs that do not set their own.
func (s *State) compat() schedule.Compat { return schedule.Compat(s.Meta.GetConfig().GetCompat()) }
