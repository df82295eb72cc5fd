package leader

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/forecast"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Queries of the leader's actors: due jobs, timers and pending work. The cost of an answer depends
// on its size, not on that of the state.

// Due returns up to limit jobs whose head is not after now, earliest first, and the head of the
// first one left out, or zero. For a job that is held, the end of its pause counts instead.
func Due(s *txn.State, now time.Time, limit int) (due []DueJob, next time.Time) {
	until := now.UnixNano()
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Due.Prefix, "", func(key, _ string) bool {
			if wake := records.Due.Time(key); wake > until || len(due) >= limit {
				next = wire.Time(wake)
				return false
			}
			due = append(due, dueJob(s, t, records.LastNumber(key)))
			return true
		})
	})
	return due, next
}

func dueJob(s *txn.State, t *kv.Tx, uid uint64) DueJob {
	j := load.Job(t, uid)
	d := nextDue(s, t, j)
	return DueJob{
		Definition: d.Definition,
		Record:     d.Record,
		Head:       d.Head,
		Open:       int(j.Open),
		State:      d.State,
		Needs:      chains.RequiredFeaturesOfJob(s, t, j),
	}
}

// lacksHead reports whether a job without a next due time should have one: the job was written while the
// clock was ahead of its last due time.
func lacksHead(s *txn.State, t *kv.Tx, j *orrerypb.JobState) bool {
	schedule := s.WithSchedule(t, j.Uid, j.Version).Schedule
	return schedule != nil && !schedule.Next(wire.Time(s.Meta.LastAtNs)).IsZero()
}

// NextDues examines up to limit jobs after the given uid. It returns those that have or should have a next
// due time, and those with decided due times that are still in the future. last is the highest uid
// examined, or 0 if there are no more.
func NextDues(s *txn.State, after orrery.UID, limit int) (found []NextDue, last orrery.UID) {
	examined := 0
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Jobs.Prefix, records.Jobs.Key(uint64(after)+1), func(key, value string) bool {
			j := new(orrerypb.JobState)
			records.Decode(value, j)
			if facts.NextDue(j) != 0 || j.PausedBy != "" ||
				(facts.IsEnabled(j) && (j.LastDecidedNs > s.Meta.LastAtNs || lacksHead(s, t, j))) {
				found = append(found, nextDue(s, t, j))
			}
			examined, last = examined+1, orrery.UID(j.Uid)
			return examined < limit
		})
	})
	if examined < limit {
		last = 0
	}
	return found, last
}

func nextDue(s *txn.State, t *kv.Tx, j *orrerypb.JobState) NextDue {
	d := NextDue{
		Definition: s.WithSchedule(t, j.Uid, j.Version),
		Head:       wire.Time(j.NextNs),
		Last:       wire.Time(j.LastDecidedNs),
		Moved:      j.MovedNs == j.NextNs,
	}
	if s.Catalog != nil || j.LastDecidedNs > s.Meta.LastAtNs {
		d.State = j
	}
	return d
}

// Timers returns up to limit timers that have expired, and the earliest time at which another
// may expire, both in the leader's time; zero means none.
func Timers(s *txn.State, by LeaderTime, limit int) (timers []index.Timer, next time.Time) {
	wait := func(at time.Time) {
		if next.IsZero() || at.Before(next) {
			next = at
		}
	}
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Timers.Prefix, "", func(key, value string) bool {
			timer := index.ParseTimer(key, value)
			switch at := ExpiresAt(by, timer); {
			case len(timers) >= limit:
				wait(at)
				return false
			case !at.After(by.Now):
				if timer.Kind == index.TimerFinishBy {
					timer.Verdict = forecast.Verdict(txn.Query{State: s, KV: t}, uint64(timer.Execution), by.Now)
				}
				timers = append(timers, timer)
			case timer.At.After(by.Now.Add(by.Ahead)):
				wait(timer.At.Add(-by.Ahead)) // no later timer expires before that
				return false
			default:
				wait(at)
			}
			return true
		})
	})
	return timers, next
}

// Ready returns up to limit executions that are waiting for members, in order, after the given one,
// or from the first if that execution is no longer kept.
func Ready(s *txn.State, after orrery.ExecutionID, limit int) []JobExecution {
	turn := index.Turn(0)
	s.KV.View(func(t *kv.Tx) {
		if x := load.Execution(t, uint64(after)); x != nil {
			turn = index.TurnOf(x.Rank, after)
		}
	})
	return Waiting(s, turn, limit)
}

// Waiting is like Ready, but starts after a turn.
func Waiting(s *txn.State, after index.Turn, limit int) []JobExecution {
	return indexed(s, records.Ready.Prefix, uint64(after), limit)
}

// Assigned returns up to limit executions with a running attempt or a due slot, by id, after
// the given one.
func Assigned(s *txn.State, after orrery.ExecutionID, limit int) []JobExecution {
	return indexed(s, records.Assigned.Prefix, uint64(after), limit)
}

// indexed returns the executions in an index by id or turn, after a given one.
func indexed(s *txn.State, space string, after uint64, limit int) (found []JobExecution) {
	s.KV.View(func(t *kv.Tx) {
		t.Scan(space, space+records.Number(after+1), func(key, _ string) bool {
			if len(found) >= limit {
				return false
			}
			found = append(found,
				jobExecution(s, t, txn.LoadSlots(t, load.Execution(t, uint64(index.Turn(records.LastNumber(key)).Execution())))))
			return true
		})
	})
	return found
}

// Executions returns the requested executions that are still kept, open or closed.
func Executions(s *txn.State, ids []orrery.ExecutionID) (found []JobExecution) {
	s.KV.View(func(t *kv.Tx) {
		for _, id := range ids {
			if x := load.Execution(t, uint64(id)); x != nil {
				found = append(found, jobExecution(s, t, txn.LoadSlots(t, x)))
			}
		}
	})
	return found
}

// ExecutionsWith is like Executions, at a cost that does not depend on the items of an execution. Of the slots of a
// fan-out, it reads only the first, and those that are given by number. See [JobExecution.Slots].
func ExecutionsWith(s *txn.State, ids []orrery.ExecutionID, slots map[orrery.ExecutionID][]int) (found []JobExecution) {
	s.KV.View(func(t *kv.Tx) {
		for _, id := range ids {
			x := load.Execution(t, uint64(id))
			if x == nil {
				continue
			}
			je := jobExecution(s, t, x)
			if txn.SlotsApart(x) {
				je.Some = &SomeSlots{ByNumber: map[int]*orrerypb.SlotRecord{0: load.Slot(t, x.Id, 0)}}
				for _, i := range slots[id] {
					if i < facts.CountSlots(x) && je.Slot(i) == nil {
						je.Some.ByNumber[i] = load.Slot(t, x.Id, i)
					}
				}
			}
			found = append(found, je)
		}
	})
	return found
}

func jobExecution(s *txn.State, t *kv.Tx, x *orrerypb.ExecutionRecord) JobExecution {
	def := s.WithSchedule(t, x.Uid, x.JobVersion)
	if def == nil {
		return JobExecution{Execution: x}
	}
	chains.AddTables(t, x, &def.Job)
	return JobExecution{Execution: x, Job: def.Record, Definition: def, Needs: chains.RequiredFeatures(s, t, x, def)}
}

// Outbox returns up to limit chain decisions that are due, by parent.
func Outbox(s *txn.State, limit int) (rows []*orrerypb.OutboxRow) {
	scanFirst(s, records.ChainOutbox.Prefix, "", limit, func(value string) {
		row := new(orrerypb.OutboxRow)
		records.Decode(value, row)
		rows = append(rows, row)
	})
	return rows
}

// Notifications returns up to limit waiting notifications after the given one, oldest first.
func Notifications(s *txn.State, after uint64, limit int) (notes []*orrerypb.Notification) {
	scanFirst(s, records.Notifications.Prefix, records.Notifications.Key(after+1), limit, func(value string) {
		note := new(orrerypb.Notification)
		records.Decode(value, note)
		notes = append(notes, note)
	})
	return notes
}

// scanFirst calls fn for the first limit records of a space, starting at a key.
func scanFirst(s *txn.State, space, from string, limit int, fn func(value string)) {
	s.KV.View(func(t *kv.Tx) {
		t.Scan(space, from, func(_, value string) bool {
			if limit <= 0 {
				return false
			}
			limit--
			fn(value)
			return true
		})
	})
}

// Job is like InForce, but returns only the record.
func Job(s *txn.State, name string) (record *orrerypb.JobRecord, state *orrerypb.JobState) {
	def, state := InForce(s, name)
	if def == nil {
		return nil, nil
	}
	return def.Record, state
}

// InForce returns the current version of the job with that name, and its state, or nil, nil.
func InForce(s *txn.State, name string) (def *defs.Definition, state *orrerypb.JobState) {
	s.KV.View(func(t *kv.Tx) {
		uid, ok := load.UID(t, name)
		if !ok {
			return
		}
		state = load.Job(t, uid)
		def = s.WithSchedule(t, uid, state.Version)
	})
	return def, state
}

// DueJob is a job whose next due time has come.
type DueJob struct {
	*defs.Definition                     // current version
	Record           *orrerypb.JobRecord // that of Definition
	Head             time.Time
	Open             int                // executions not closed
	State            *orrerypb.JobState // as in NextDue
	Needs            orrery.Features    // as in JobExecution
}

// NextDue is the head of a job, and what it was computed from.
type NextDue struct {
	*defs.Definition           // current version
	Head             time.Time // zero: none
	Last             time.Time // latest decided due time; zero: none
	Moved            bool      // Head was moved since Last was decided

	State *orrerypb.JobState // for [defs.Catalog.Timeline]; nil if the state has no catalog
}

// LeaderTime is the time against which a leader evaluates timers.
type LeaderTime struct {
	Now    time.Time     // its own time
	Term   uint64        // in which it is the leader
	Gained time.Time     // when it became the leader, by its own time
	Ahead  time.Duration // how far earlier leaders' stamps were ahead at that moment; at least 0
}

// ExpiresAt returns when t expires in the leader's time. A timer that this leader set expires at
// At. A timer set by another leader, whose clock may have been ahead, expires at the latest once
// this leader has led for its whole duration.
func ExpiresAt(l LeaderTime, t index.Timer) time.Time {
	if waited := l.Gained.Add(t.For); t.Term != l.Term && waited.Before(t.At) {
		return waited
	}
	return t.At
}

// JobExecution is an execution with the version of the job that it fired under. Definition is
// nil for a closed execution whose version is no longer kept. The record is shared and must not
// be modified.
type JobExecution struct {
	Execution *orrerypb.ExecutionRecord
	Job       *orrerypb.JobRecord // that of Definition
	*defs.Definition

	Some *SomeSlots // nil: Execution has all its slots

	Needs orrery.Features // of its members, for the jobs before and after it
}

// SomeSlots are those slots of an execution that were asked for.
type SomeSlots struct{ ByNumber map[int]*orrerypb.SlotRecord }

// Slots yields the slots that were read, in the order of their numbers.
func (je JobExecution) Slots() iter.Seq2[int, *orrerypb.SlotRecord] {
	if je.Some == nil {
		return slices.All(je.Execution.GetSlots())
	}
	return func(yield func(int, *orrerypb.SlotRecord) bool) {
		for _, i := range slices.Sorted(maps.Keys(je.Some.ByNumber)) {
			if !yield(i, je.Slot(i)) {
				return
			}
		}
	}
}

// Slot returns a slot by its number, or nil if it does not exist or was not read.
func (je JobExecution) Slot(i int) *orrerypb.SlotRecord {
	if je.Some != nil {
		return je.Some.ByNumber[i]
	}
	if slots := je.Execution.GetSlots(); i < len(slots) {
		return slots[i]
	}
	return nil
}
