package txn

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
)

func (tx *Tx) Descendants(j *Job, ways load.Edge) []uint64 {
	return load.Descendants(tx.KV, j.Uid, ways, func(uid uint64) string { return tx.Job(uid).Name })
}

// StoredJob returns the current definition of a job, or nil.
func (tx *Tx) StoredJob(name string) *orrerypb.Job {
	if j := tx.JobNamed(name); j != nil {
		return j.Def.Record.Job
	}
	return nil
}

// Define decodes a version of a job under the state's settings and features.
func (s *State) Define(record *orrerypb.JobRecord) *defs.Definition {
	if !s.Has(feature.Ungated) {
		return defs.DecodeWithoutPings(record, s.compat())
	}
	return defs.Decode(record, s.compat())
}

// Definition returns a version of a job, or nil if it is no longer kept.
func (s *State) Definition(t *kv.Tx, uid, version uint64) *defs.Definition {
	if def := s.Versions.Get(uid, version); def != nil {
		return def
	}
	record := load.Definition(t, uid, version)
	if record == nil {
		return nil
	}
	def := s.Define(s.WithInferredRules(t, record))
	s.Versions.Put(def)
	return def
}

// compat returns the rules for jobs that set none.
func (s *State) compat() orrery.Compat { return orrery.Compat(s.Meta.GetConfig().GetCompat()) }

// WithSchedule is like definition, with the schedule parsed.
func (s *State) WithSchedule(t *kv.Tx, uid, version uint64) *defs.Definition {
	def := s.Definition(t, uid, version)
	if def == nil {
		return nil
	}
	read := defs.WithSettings(def, s.Config())
	if read != def {
		t.Spend(WorkOfParsing)
		s.Versions.Replace(read)
	}
	return read
}

// WasRenamed reports whether the job with the name to had the name from, which no other job has taken since.
func (tx *Tx) WasRenamed(from, to string) bool {
	j := tx.JobNamed(to)
	return j != nil && facts.HadName(j.JobState, from) && tx.JobNamed(from) == nil
}

// WorkOfParsing is the work of parsing a schedule.
const WorkOfParsing = 100
