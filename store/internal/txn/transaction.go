package txn

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Tx applies one entry. It decodes each record once, however many commands use it. Each
// save updates the indices and counters; the records are written at the end of the entry.
type Tx struct {
	apply.Context
	State   *State
	Scratch *Scratch // the state's while it applies an entry, and otherwise its own

	Touched []*Execution // of the current command: one for each job and scope; see [Tx.NoteAffected]
	Revised bool         // named definitions have changed since the current command was computed
	Trial   bool         // it only checks, and cannot write; see trial.go

	Jobs            map[uint64]*Job
	Executions      map[uint64]*Execution
	dirtyJobs       []*Job // records to write, in the order of their first save
	dirtyExecutions []*Execution
	Day             *orrerypb.DayCount // the day being counted; nil once written

	Restoring bool   // it settles the work of a backup
	Stopping  uint64 // the backfill whose executions are being ended; 0: none

	DeferDeletes bool          // a list is being written, so life.DeleteUnneeded is deferred
	Deferred     []orrery.Need // the arguments of the deferred calls
}

// Job is a job within a transaction.
type Job struct {
	*orrerypb.JobState
	Def         *defs.Definition // current version; nil once deleted and no longer kept
	due, Expiry int64            // its positions in these indices; 0: none
	marks       BookingMarks     // likewise
	dirty, gone bool
	Blocked     bool // no waiting execution may start
	Admitting   int  // see life.Admitting, as for the following
	JustPaused  bool // this command has begun its pause of pause_after, which the holds do not have yet
	ReviewAfter bool
	NoMember    bool // its catch-ups find no member
}

// Execution is an execution within a transaction.
type Execution struct {
	*orrerypb.ExecutionRecord
	Def         *defs.Definition // version that it fired under; nil: closed, and no longer kept
	IndexKeys   []index.Key
	Counts      index.Counts // its contribution to the job's counters
	Counted     int64        // its bytes in the history
	dirty, Gone bool

	Stored     map[int]*StoredSlot // its slots with records of their own, as far as they were read
	dirtySlots []*StoredSlot
}

func New(s *State, t *kv.Tx) *Tx {
	bugs := apply.Bugs{Knobs: s.Knobs, OnEvent: s.Bug}
	if s.Knobs["apply-new-early"] {
		bugs.Early = s.Offers
	}
	return &Tx{
		Context:    apply.Context{KV: t, Meta: s.Meta, Index: s.Index, Rights: access.AllRights, Bugs: bugs},
		State:      s,
		Scratch:    new(Scratch),
		Jobs:       make(map[uint64]*Job),
		Executions: make(map[uint64]*Execution),
	}
}

// Job returns a job by uid, or nil if it has no record.
func (tx *Tx) Job(uid uint64) *Job {
	if j, ok := tx.Jobs[uid]; ok {
		if j.gone {
			return nil
		}
		return j
	}
	value := tx.State.JobIndex.StateOf(tx.KV, uid)
	if value == "" {
		return nil
	}
	tx.KV.Spend(kv.WorkOfLookup + kv.WorkOfDecoding(value)) // in a trial
	state := tx.Scratch.jobs.take()
	records.Decode(value, state)
	j := &Job{JobState: state, Def: tx.State.Definition(tx.KV, uid, state.Version), marks: StoredMarks(state)}
	j.due, j.Expiry = facts.WakeOf(state), index.ExpiryOf(state, j.Def, tx.KeepsExpired())
	tx.Jobs[uid] = j
	if tx.Knob("old-record-drops-field") && tx.Has(feature.SkipsApart) && !j.SkipsApart {
		j.NextNs = 0
		tx.SaveJob(j)
	}
	return j
}

// JobNamed returns the job that currently has the name, or nil.
func (tx *Tx) JobNamed(name string) *Job {
	uid, ok := load.UID(tx.KV, name)
	if !ok {
		return nil
	}
	return tx.Job(uid)
}

// Execution returns an execution by id, or nil.
func (tx *Tx) Execution(id uint64) *Execution {
	if x, ok := tx.Executions[id]; ok {
		if x.Gone {
			return nil
		}
		return x
	}
	value, ok := tx.KV.Get(records.Executions.Key(id))
	if !ok {
		return nil
	}
	x := &Execution{ExecutionRecord: tx.Scratch.executions.take()}
	records.Decode(value, x.ExecutionRecord)
	x.Def = tx.State.Definition(tx.KV, x.Uid, x.JobVersion)
	x.IndexKeys, x.Counts = index.KeysOf(x.ExecutionRecord, x.Def), index.CountsOf(x.ExecutionRecord)
	if x.Closed() {
		x.Counted = int64(len(value))
	}
	tx.Executions[id] = x
	return x
}

// SaveJob updates the indices of a job and schedules its record for writing.
func (tx *Tx) SaveJob(j *Job) {
	if j.PausedBy != "" && !facts.Holdable(j.JobState) {
		tx.HoldDueTime(j, "", 0)
	}
	if due := facts.WakeOf(j.JobState); due != j.due {
		tx.moveInIndex(records.Due, j.Uid, j.due, due)
		j.due = due
	}
	if expiry := index.ExpiryOf(j.JobState, j.Def, tx.KeepsExpired()); expiry != j.Expiry {
		tx.moveInIndex(records.Expiries, j.Uid, j.Expiry, expiry)
		j.Expiry = expiry
	}
	if !j.dirty {
		j.dirty = true
		tx.dirtyJobs = append(tx.dirtyJobs, j)
	}
}

// moveInIndex changes the position of a number in an index ordered by time. 0 means none.
func (tx *Tx) moveInIndex(index records.ByTime, id uint64, from, to int64) {
	if from != 0 {
		tx.KV.Del(index.Key(from, id))
	}
	if to != 0 {
		tx.KV.Put(index.Key(to, id), "")
	}
}

// Save updates the indices of an execution and the counters of its job, and schedules its
// record for writing.
func (tx *Tx) Save(x *Execution) {
	x.State = uint32(facts.StateOf(x.ExecutionRecord))
	tx.Reindex(x, index.KeysOf(x.ExecutionRecord, x.Def))
	tx.SetCounts(x, index.CountsOf(x.ExecutionRecord))
	if !x.dirty {
		x.dirty = true
		tx.dirtyExecutions = append(tx.dirtyExecutions, x)
	}
}

// Reindex replaces the index keys of an execution.
func (tx *Tx) Reindex(x *Execution, indexKeys []index.Key) {
	for _, p := range x.IndexKeys {
		if !slices.Contains(indexKeys, p) {
			tx.KV.Del(p.Key)
		}
	}
	for _, p := range indexKeys {
		if !slices.Contains(x.IndexKeys, p) {
			tx.KV.Put(p.Key, p.Value)
		}
	}
	x.IndexKeys = indexKeys
}

// SetCounts replaces an execution's contribution to the counters of its job.
func (tx *Tx) SetCounts(x *Execution, to index.Counts) {
	if x.Counts == to {
		return
	}
	j := tx.Job(x.Uid)
	if x.Counts == (index.Counts{}) && to.Open > 0 {
		j.LastSkip = 0 // later skips start a new record
	}
	to.Apply(j.JobState, x.Counts)
	tx.Meta.BackfillsWaiting += to.BackfillsWaiting - x.Counts.BackfillsWaiting
	tx.Meta.Unapproved += to.Unapproved - x.Counts.Unapproved
	tx.Meta.Held += to.Held - x.Counts.Held
	if by := to.Awaiting - x.Counts.Awaiting; by != 0 {
		tx.Meta.Awaiting += by
		tx.UpdateBackfill(x.Backfill, func(b *orrerypb.BackfillRecord) { b.Awaiting += by })
	}
	x.Counts = to
	tx.SaveJob(j)
}

// RollBackCaches resets the derived data to match the records after a rollback. Its cost is proportional
// to the transaction.
func (tx *Tx) RollBackCaches() {
	s := tx.State
	s.Versions.Clear()
	s.EndCounts.Fresh, s.JobIndex.Streaks.Fresh = s.EndCounts.Fresh[:0], s.JobIndex.Streaks.Fresh[:0]
	s.KV.View(func(t *kv.Tx) {
		s.Meta = load.Meta(t)
		if s.Catalog.Revision() != s.Meta.Revision {
			s.Catalog = defs.LoadCatalog(t, s.Meta)
		}
		for id := range tx.Executions {
			value, _ := t.Get(records.Executions.Key(id))
			cache.SetMembership(&s.Unsuccessful, id, facts.IsUnsuccessful(uint32(peek.Number(value, field.ExecutionOutcome))))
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

// Flush writes the saved records.
func (tx *Tx) Flush() {
	if tx.Trial {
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
			tx.Meta.HistoryBytes += int64(len(value)) - x.Counted
			x.Counted = int64(len(value))
		}
		tx.KV.Put(records.Executions.Key(x.Id), value)
		if facts.IsUnsuccessful(x.Outcome) {
			tx.State.Unsuccessful.Insert(x.Id)
		}
	}
	for _, j := range tx.dirtyJobs {
		j.dirty = false
		if j.Bookings+j.BookingsDone > 0 || j.marks != (BookingMarks{}) {
			tx.MarkBookings(j)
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

// DropJobIfUnused removes the record of a deleted job once nothing refers to it.
func (tx *Tx) DropJobIfUnused(j *Job) {
	if j.Deleted && j.Open == 0 && j.Kept == 0 && j.Outbox == 0 && j.Bookings+j.BookingsDone == 0 {
		tx.KV.Del(records.Jobs.Key(j.Uid))
		j.gone = true
	}
}
