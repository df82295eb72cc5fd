package txn

import (
	"github.com/tidwall/btree"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// JobCount returns the number of jobs, at no cost.
func (s *State) JobCount() int { return s.KV.Count(records.Names.Prefix) }

// HoldCache is the decoded record of the pauses in force.
type HoldCache struct {
	Record string
	Holds  []*orrerypb.Hold
}

// JobRow returns the encoded records of a job. A deleted job has no definition, and no state either once its record is
// gone.
func (s *State) JobRow(t *kv.Tx, uid uint64) cache.JobRow {
	row := s.JobIndex.Rows.Get(uid)
	t.Spend(kv.WorkOfVisit + WorkOfExamining(&row))
	if row.State == "" {
		row.State, _ = t.Get(records.Jobs.Key(uid))
	}
	return row
}

// WorkOfExamining returns what it takes to search a job, which is more than to compare it.
func WorkOfExamining(row *cache.JobRow) int { return 1 + len(row.Definition)/128 }

func (s *State) Teams() teams.Teams { return teams.New(s.Meta.Version, s.Catalog) }

// State is the data of one server's replicated state: the records, and the caches that are derived from them. Commands
// change it through a [Tx], and queries read it through a [Query]. It is not safe for concurrent use.
type State struct {
	KV              *kv.Map
	Offers          uint32 // newest version of Apply that it can be raised to
	NoHistory       bool   // keeps no history, see OpenBare
	Index           uint64 // of the last applied entry
	Term            uint64
	DeclaredVersion uint32 // the version that the last entry needs, according to its proposer
	BackupOf        string // the id of the cluster, if the state was read from a backup that names it
	Meta            *orrerypb.StateMeta
	Versions        cache.VersionCache
	Scratch         Scratch
	Catalog         *defs.Catalog
	HoldCache       HoldCache
	MaxBookings     int                   // MaxBookings, except in tests
	MaxJobs         int64                 // MaxJobs, likewise
	ArchiveLimits   archive.Limits        // see store.State.LimitArchive
	Knobs           map[string]bool       // rules that are broken on purpose
	Applied         uint64                // commands since Open; only for the knob "diverge"
	Bug             func(*orrerypb.Event) // sees each event, and may panic; for tests and a knob
	Faults          []string              // panics of commands; only for invariants.Check

	IsTwin  bool                     // the state replays an old log by the rules of release 1.0.0; see store/twin.go
	Dropped []*orrerypb.DroppedWrite // confirmed writes that such a replay has lost

	// Unsuccessful contains the closed executions that neither succeeded nor were skipped. It
	// is an index, as these are rare but often searched for. It is derived from the records.
	Unsuccessful btree.Set[uint64]

	// JobIndex caches properties of jobs, and cache.EndCounts counts recent outcomes. Both are derived too.
	JobIndex  cache.JobIndex
	EndCounts cache.EndCounts
}

// Reset replaces the records by those as of the given entry, and derives all caches from them again.
func (s *State) Reset(content *kv.Map, index, term uint64) {
	s.KV = content
	s.Index = index
	s.Term = term
	s.Versions.Clear()
	s.Unsuccessful = btree.Set[uint64]{}
	s.JobIndex = cache.JobIndex{}
	s.EndCounts = cache.EndCounts{}
	content.View(func(t *kv.Tx) {
		s.Meta = load.Meta(t)
		s.Catalog = defs.LoadCatalog(t, s.Meta)
		s.EndCounts.Cut = s.Meta.LastAtNs
		t.Scan(records.Executions.Prefix, "", func(key, value string) bool {
			if facts.IsUnsuccessful(uint32(peek.Number(value, field.ExecutionOutcome))) {
				s.Unsuccessful.Insert(records.LastNumber(key))
			}
			s.EndCounts.Recall(value, s.Meta.LastAtNs)
			return true
		})
		j := new(orrerypb.JobState)
		t.Scan(records.Jobs.Prefix, "", func(_, value string) bool {
			records.Decode(value, j)
			s.JobIndex.Update(t, j)
			if s.JobIndex.Failing.Contains(j.Uid) {
				s.JobIndex.Streaks.Recall(t, j)
			}
			return true
		})
	})
}

// Config returns the cluster's settings, with defaults and calendars.
func (s *State) Config() orrery.ClusterConfig {
	config := wire.ToConfig(s.Meta.Config).WithDefaults()
	config.Calendars = s.Catalog.Calendars()
	return config
}

// Has reports whether the state has a feature.
func (s *State) Has(f feature.Feature) bool {
	return feature.Has(s.Meta.Version, f) || (s.IsTwin && f == feature.Ungated)
}
