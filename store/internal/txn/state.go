package txn

import (
	"github.com/tidwall/btree"

	"github.com/orrery-scheduler/orrery/internal/job"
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

// State is the data of one server's replicated state: the records, and the caches that are derived from them. Commands
// change it through a [Tx], and queries read it through a [Query]. It is not safe for concurrent use.
type State struct {
	KV        *kv.Map // all records and indices
	Offers    uint32  // the newest version of Apply that this server supports
	NoHistory bool    // executions are dropped as soon as they close; see store.OpenBare
	Index     uint64  // the raft index of the last applied entry
	Term      uint64  // the raft term of the last applied entry
	BackupOf  string  // the id of the cluster, if the state was read from a backup that names it

	Meta      *orrerypb.StateMeta // the decoded settings and counters of the whole state
	Versions  cache.VersionCache  // decoded versions of jobs; see State.Definition
	Scratch   Scratch             // memory that one entry after another uses
	Catalog   *defs.Catalog       // the parsed calendars, pauses, resources and scopes; may be nil
	HoldCache HoldCache

	MaxBookings     int                   // the cluster's limit of bookings; only tests change it
	MaxJobs         int64                 // the cluster's limit of jobs; only tests change it
	ArchiveLimits   archive.Limits        // see store.State.LimitArchive
	Knobs           map[string]bool       // the rules that are broken on purpose, by name
	CommandsApplied uint64                // the number of commands since Open; only for the knob "diverge"
	OnEvent         func(*orrerypb.Event) // called with each event, so that a test or knob can plant a panic
	Panics          []string              // descriptions of commands that panicked, for the check of invariants

	// Unsuccessful has the ids of the executions that failed, were lost or were cancelled. Such executions are rare but
	// often searched for. The set is derived from the records.
	Unsuccessful btree.Set[uint64]

	JobIndex  cache.JobIndex  // finds jobs by their properties; Tx.Flush updates it
	EndCounts cache.EndCounts // the outcomes of the last hour
}

// HoldCache avoids decoding the list of pauses in force for every execution. The cache is valid as long as Record
// equals the value in [records.InForce].
type HoldCache struct {
	Record string
	Holds  []*orrerypb.Hold
}

// Reset replaces all records by content, the state as of the log entry with the given index and term, and rebuilds the
// caches. It scans every job and execution.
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
		s.EndCounts.CompleteSince = s.Meta.LastAtNs
		t.Scan(records.Executions.Prefix, "", func(key, value string) bool {
			if facts.IsUnsuccessful(uint32(peek.Number(value, field.ExecutionOutcome))) {
				s.Unsuccessful.Insert(records.LastNumber(key))
			}
			s.EndCounts.AddFromSnapshot(value, s.Meta.LastAtNs)
			return true
		})
		j := new(orrerypb.JobState)
		t.Scan(records.Jobs.Prefix, "", func(_, value string) bool {
			records.Decode(value, j)
			s.JobIndex.Update(t, j)
			if s.JobIndex.Failing.Contains(j.Uid) {
				s.JobIndex.Streaks.AddFromSnapshot(t, j)
			}
			return true
		})
	})
}

// Config returns the cluster's settings, with defaults and calendars.
func (s *State) Config() job.ClusterConfig {
	config := wire.ToConfig(s.Meta.Config).WithDefaults()
	config.Calendars = s.Catalog.Calendars()
	return config
}

// Teams returns the rules by which scopes share the capacity of the state's tables.
func (s *State) Teams() teams.Teams { return teams.New(s.Catalog) }

// JobCount returns the number of jobs that are not deleted, without scanning them.
func (s *State) JobCount() int { return s.KV.Count(records.Names.Prefix) }

// JobRow returns the encoded records of a job, and counts the work of examining them. The row of a deleted job has only
// State, and is empty once the job's record is gone too.
func (s *State) JobRow(t *kv.Tx, uid uint64) cache.JobRow {
	row := s.JobIndex.Rows.Get(uid)
	t.Spend(kv.WorkOfVisit + WorkOfExamining(&row))
	if row.State == "" {
		row.State, _ = t.Get(records.Jobs.Key(uid))
	}
	return row
}

// WorkOfExamining returns the cost of searching a job's definition, in the units of [kv.Tx.Spend]. The cost grows with
// the size of the definition.
func WorkOfExamining(row *cache.JobRow) int { return 1 + len(row.Definition)/128 }
