package txn

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Tx applies the commands of one log entry. It decodes each job and execution once, so all commands of the entry share
// the same [Job] and [Execution] values, and see each other's changes. These values must not be used after the entry,
// because their memory is reused.
type Tx struct {
	apply.Context
	State   *State
	Scratch *Scratch // the State's memory while an entry is applied, and otherwise memory of this Tx alone

	// Affected has one execution for each job and scope that the current command has affected; see [Tx.NoteAffected].
	Affected []*Execution

	// CatalogChanged says that a calendar, pause, resource or scope has changed since the leader computed the current
	// command.
	CatalogChanged bool

	// IsTrial marks a dry run within a query. The transaction only checks whether commands would be accepted, and must
	// not write to KV.
	IsTrial bool

	Jobs            map[uint64]*Job       // the jobs loaded or created so far, by uid
	Executions      map[uint64]*Execution // the executions loaded or created so far, by id
	dirtyJobs       []*Job                // the jobs that Flush must write, in the order of their first save
	dirtyExecutions []*Execution          // the executions that Flush must write, in the order of their first save
	Day             *orrerypb.DayCount    // the daily count of outcomes that FlushDay must write, or nil

	Restoring        bool   // the transaction prepares a backup for a restore, instead of applying an entry
	StoppingBackfill uint64 // the id of the backfill whose executions are being ended, or 0

	// FormerRow returns the archive's row for a closed execution if the state that a restore replaces has archived the
	// same record, and otherwise 0. It is nil outside a restore.
	FormerRow func(*orrerypb.ExecutionRecord) uint64

	// DeferDeletes is set while a command writes a list of jobs. A finished ephemeral job is normally deleted as soon
	// as no job needs it, but a later job of the list may need it again.
	DeferDeletes bool

	// DeferredDeletes collects the jobs to consider for deletion once DeferDeletes is cleared.
	DeferredDeletes []job.Need
}

// New returns a transaction that changes s through t. The transaction has all rights until [Tx.Authorize] restricts
// them to those of an author.
func New(s *State, t *kv.Tx) *Tx {
	bugs := apply.Bugs{Knobs: s.Knobs, OnEvent: s.OnEvent}
	return &Tx{
		Context:    apply.Context{KV: t, Meta: s.Meta, Index: s.Index, Rights: auth.AllRights, Bugs: bugs},
		State:      s,
		Scratch:    new(Scratch),
		Jobs:       make(map[uint64]*Job),
		Executions: make(map[uint64]*Execution),
	}
}

// Flush writes the saved executions and jobs, the daily count and StateMeta, and updates the caches of the State. It
// runs at the end of each entry. A command may call Flush earlier, if it needs current records or a current JobIndex.
// In a dry run, Flush does nothing.
func (tx *Tx) Flush() {
	if tx.IsTrial {
		return
	}
	for _, x := range tx.dirtyExecutions {
		x.dirty = false
		if x.Gone {
			continue
		}
		tx.flushSlots(x)
		value := records.Encode(x.ExecutionRecord)
		if x.Closed() {
			tx.Meta.HistoryBytes += int64(len(value)) - x.HistoryBytes
			x.HistoryBytes = int64(len(value))
		}
		tx.KV.Put(records.Executions.Key(x.Id), value)
		if facts.IsUnsuccessful(x.Outcome) {
			tx.State.Unsuccessful.Insert(x.Id)
		}
	}
	for _, j := range tx.dirtyJobs {
		j.dirty = false
		// ReindexBookings sets fields of the job, so it precedes the write. The JobIndex reads the written record, so
		// its update follows the write.
		if j.Bookings+j.BookingsDone > 0 || j.marks != (BookingMarks{}) {
			tx.ReindexBookings(j)
		}
		if !j.gone {
			tx.KV.Put(records.Jobs.Key(j.Uid), records.Encode(j.JobState))
		}
		tx.State.JobIndex.Update(tx.KV, j.JobState)
	}
	tx.dirtyExecutions = tx.dirtyExecutions[:0]
	tx.dirtyJobs = tx.dirtyJobs[:0]
	tx.FlushDay()
	tx.KV.Put(records.Meta.Key(), records.Encode(tx.Meta))
}

// FlushDay writes and clears the daily count in tx.Day, if there is one. It drops the oldest day once there are more
// than [DaysKept].
func (tx *Tx) FlushDay() {
	if tx.Day == nil {
		return
	}
	key := records.Days.Key(tx.Day.DayNs)
	if tx.Day.Succeeded+tx.Day.Failed > 0 {
		tx.KV.Put(key, records.Encode(tx.Day))
	} else {
		tx.KV.Del(key) // the day's only ended execution was reopened
	}
	tx.Day = nil
	if tx.KV.Count(records.Days.Prefix) > DaysKept {
		tx.KV.Del(records.FirstKey(tx.KV, records.Days.Prefix))
	}
}

// DaysKept is the number of days for which the state keeps a count of outcomes. A day on which nothing ended has no
// record, so the oldest count may be more than a year old.
const DaysKept = 365

// RollBackCaches makes the State's caches match the records again, after the writes of tx have been rolled back. It
// only revisits the jobs and executions that tx has loaded or created.
func (tx *Tx) RollBackCaches() {
	s := tx.State
	s.Versions.Clear()
	s.EndCounts.Pending = s.EndCounts.Pending[:0]
	s.JobIndex.Streaks.Pending = s.JobIndex.Streaks.Pending[:0]
	s.KV.View(func(t *kv.Tx) {
		s.Meta = load.Meta(t)
		if s.Catalog.Revision() != s.Meta.Revision {
			s.Catalog = defs.LoadCatalog(t, s.Meta)
		}
		for id := range tx.Executions {
			value, _ := t.Get(records.Executions.Key(id))
			outcome := uint32(peek.Number(value, field.ExecutionOutcome))
			cache.SetMembership(&s.Unsuccessful, id, facts.IsUnsuccessful(outcome))
		}
		for uid := range tx.Jobs {
			j := load.Job(t, uid)
			if j == nil {
				j = &orrerypb.JobState{Uid: uid, Deleted: true}
			}
			s.JobIndex.Update(t, j)
		}
	})
}

// Date returns the date of the current command's timestamp, in UTC.
func (tx *Tx) Date() schedule.Date { return schedule.DateOf(wire.Time(tx.At), time.UTC) }

// NthDate returns dates[i], or 0 if the list is too short.
func NthDate(dates []int32, i int) int32 {
	if i >= len(dates) {
		return 0
	}
	return dates[i]
}

// CommitCaches adds the transaction's outcomes to the statistics that live outside the records. Call it once the entry
// can no longer be rolled back.
func (tx *Tx) CommitCaches() {
	tx.State.EndCounts.Commit()
	tx.State.JobIndex.Streaks.Commit(&tx.State.JobIndex)
}
