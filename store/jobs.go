package store

import (
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/leader"
)

// Definition is one version of a job: its record, its decoded form and its schedule. It is
// immutable and shared, so it is decoded and parsed only once.
type Definition = defs.Definition

// Define parses the version of a job in a record, and computes its schedule under the given cluster settings.
func Define(record *orrerypb.JobRecord, c job.ClusterConfig) *Definition {
	return defs.Define(record, c)
}

// InForce returns the current version and the state of the named job, or nil, nil if there is no such job.
func (s *State) InForce(name string) (def *Definition, state *orrerypb.JobState) {
	return leader.InForce(&s.data, name)
}

// Job is like [State.InForce], but returns the stored record of the current version instead of its parsed form.
func (s *State) Job(name string) (record *orrerypb.JobRecord, state *orrerypb.JobState) {
	return leader.Job(&s.data, name)
}

// NameOfUUID returns the name of the job whose UUID has the given hash, or "" if there is no such job. A job that runs
// outside Orrery can identify itself by that UUID when it reports a run.
func (s *State) NameOfUUID(hash string) (name string) { return leader.NameOfUUID(&s.data, hash) }

// NameOfUID returns the current name of the job with a uid, or "" if that job is deleted.
func (s *State) NameOfUID(uid uint64) (name string) { return leader.NameOfUID(&s.data, uid) }

// HadName reports whether a job had the given name before it was renamed. The job's state may be nil.
func HadName(state *orrerypb.JobState, name string) bool { return facts.HadName(state, name) }

// WritesPausedText is the text of the error that a write of a job gets while writes are paused. The error has the code
// Unavailable and the mark writes_paused, because retrying only helps after the pause. Clients of Dkron recognize this
// text.
const WritesPausedText = edits.WritesPausedText

// Catalog is the parsed form of the named definitions (calendars, pauses, resources and scopes) at one revision. It is
// immutable and shared. A nil Catalog is valid, and stands for a state that has never had a named definition.
type Catalog = defs.Catalog

// NewCatalog parses named definitions. The records are shared and must not be modified.
func NewCatalog(source *orrerypb.Catalog) *Catalog { return defs.NewCatalog(source) }

// Catalog returns the current named definitions, or nil if the state has never had any.
func (s *State) Catalog() *Catalog { return s.data.Catalog }
