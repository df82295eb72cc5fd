package store

import (
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Index keys and counters are derived from single records. Every change compares the values
// before and after, so the indices always agree with the records.

// indexKey is one key of an index and its value.
type indexKey struct{ key, value string }

// indexKeysOf returns the index keys of an execution. def is the version that it fired under; closed
// executions need none.
func indexKeysOf(x *orrerypb.ExecutionRecord, def *Definition) []indexKey {
	if x.Outcome != uint32(orrery.OutcomeNone) {
		key := pastKey
		if x.Skips > 0 {
			key = skipKey
		}
		return []indexKey{{key: key(x.Uid, x.Id)}, {key: closedKey(x.ClosedNs, x.Id)}}
	}
	keys := make([]indexKey, 0, 4)
	keys = append(keys, indexKey{key: openKey(x.Uid, x.JobVersion, x.Id)})
	switch {
	case isExpected(x):
		keys = append(keys, indexKey{key: expectedPrefix(x.Uid) + number(x.Id)})
	case awaits(x):
		keys = append(keys, indexKey{key: awaitPrefix(x.Uid, x.Date) + number(x.Id)})
	case waits(x):
		keys = append(keys, indexKey{key: queueKey(x.Uid, laneOf(x), x.Id)})
	case len(x.Slots) == 0 && len(def.Job.Uses) > 0:
		keys = append(keys, indexKey{key: linedSpace + number(x.Id)})
	case len(x.Slots) == 0:
		keys = append(keys, indexKey{key: readyKey(TurnOf(x.Rank, orrery.ExecutionID(x.Id)))})
	case runs(x):
		keys = append(keys, indexKey{key: assignedKey(x.Id)})
		if hasOrphan(x) {
			keys = append(keys, indexKey{key: orphanSpace + number(x.Id)})
		}
	}
	return appendTimers(appendUses(keys, x, def), x, def)
}

// appendTimers adds the timers of an open execution.
func appendTimers(keys []indexKey, x *orrerypb.ExecutionRecord, def *Definition) []indexKey {
	limit, since := int64(def.Job.StartDeadline), setAt{x.CreatedNs, x.CreatedTerm}
	if awaits(x) {
		limit = int64(def.Job.WaitLimit())
	}
	if limit > 0 && len(x.Slots) == 0 && x.Backfill == 0 {
		keys = append(keys, timerIndexKey(x, TimerStartDeadline, 0, since, startWithin(x, limit)))
	}
	if x.ReleasedNs != 0 {
		since = setAt{x.ReleasedNs, x.ReleasedTerm}
	}
	if limit := int64(def.Job.Deadline); limit > 0 && x.Cancelling == "" && !standsBack(x) && !isExpected(x) {
		keys = append(keys, timerIndexKey(x, TimerDeadline, 0, since, limit))
	}
	if w := x.Watch; w != nil && !w.Slow {
		keys = append(keys, timerIndexKey(x, TimerSlow, 0, setAt{w.SetNs, w.Term}, w.ForNs))
	}
	for i, slot := range x.Slots {
		if slot.State == uint32(orrery.StateBackoff) {
			keys = append(keys, timerIndexKey(x, TimerBackoff, uint32(i), setAt{slot.BackoffSetNs, slot.BackoffTerm}, slot.BackoffForNs))
		}
	}
	return keys
}

// startWithin returns the time from its creation within which an execution may start. The limit
// counts from the due time, or from the creation if there is no due time or it was
// intentionally in the past. Catch-ups from before version 6, which have no date, also count from
// their creation.
func startWithin(x *orrerypb.ExecutionRecord, limit int64) int64 {
	if cause := orrery.CauseKind(x.Cause); cause != orrery.CauseScheduled && cause != orrery.CauseBooking && (cause != orrery.CauseCatchUp || x.Date == 0) {
		return limit
	}
	return max(0, after(x.DueNs, limit)-x.CreatedNs)
}

// setAt says when a timer was set, by a leader's stamp, and by which leader.
type setAt struct {
	stamp int64
	term  uint64
}

// timerIndexKey is a timer that a leader set for a duration. The value contains all of it: other
// leaders wait at most that duration.
func timerIndexKey(x *orrerypb.ExecutionRecord, kind TimerKind, slot uint32, set setAt, span int64) indexKey {
	n := uint64(0)
	if kind == TimerBackoff {
		n = uint64(x.Slots[slot].N)
	}
	return indexKey{
		key:   timerKey(after(set.stamp, span), x.Id, kind, slot),
		value: number(uint64(set.stamp)) + number(uint64(span)) + number(n) + number(set.term),
	}
}

// after adds a duration to an instant, without overflow.
func after(at, span int64) int64 {
	if span > 0 && at > math.MaxInt64-span {
		return math.MaxInt64
	}
	return at + span
}

// share is an execution's contribution to the counters of its job.
type share struct{ open, waiting, awaiting, serial, serialWaiting, backfills, backfillsWaiting, bookedAhead, kept, skips uint64 }

func shareOf(x *orrerypb.ExecutionRecord) share {
	if x.Outcome != uint32(orrery.OutcomeNone) {
		return share{kept: 1, skips: min(x.Skips, 1)}
	}
	s := share{open: 1}
	if waits(x) {
		s.waiting = 1
	}
	if x.Booking != "" && !slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool { return slot.N > 0 }) {
		s.bookedAhead = 1
	}
	switch laneOf(x) {
	case laneAwaiting:
		s.awaiting = 1
	case laneSerial:
		s.serial, s.serialWaiting = s.open, s.waiting
	case laneBackfill:
		s.backfills, s.backfillsWaiting = s.open, s.waiting
	}
	return s
}

// apply replaces the contribution before by s.
func (s share) apply(j *orrerypb.JobState, before share) {
	j.Open += s.open - before.open
	j.Waiting += s.waiting - before.waiting
	j.Awaiting += s.awaiting - before.awaiting
	j.Backfills += s.backfills - before.backfills
	j.BackfillsWaiting += s.backfillsWaiting - before.backfillsWaiting
	j.Serial += s.serial - before.serial
	j.SerialWaiting += s.serialWaiting - before.serialWaiting
	j.BookedAhead += s.bookedAhead - before.bookedAhead
	j.Kept += s.kept - before.kept
	j.SkipsKept += s.skips - before.skips
}

// stateOf returns the state of an execution.
func stateOf(x *orrerypb.ExecutionRecord) orrery.State {
	switch {
	case x.Outcome != uint32(orrery.OutcomeNone):
		return orrery.StateClosed
	case len(x.Slots) == 0:
		return orrery.StateQueued
	case x.Cancelling != "":
		return orrery.StateCancelling
	case runs(x):
		return orrery.StateRunning
	}
	return orrery.StateBackoff
}

// waits reports whether an open execution waits in a lane.
func waits(x *orrerypb.ExecutionRecord) bool { return len(x.Slots) == 0 && !x.Ready }

// runs reports whether an open execution has a running attempt.
func runs(x *orrerypb.ExecutionRecord) bool {
	return slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool { return slot.State == uint32(orrery.StateRunning) })
}

// standsBack reports whether an open execution waits for other jobs, or for its turn in a backfill.
// It then blocks nothing, and its deadline has not begun.
func standsBack(x *orrerypb.ExecutionRecord) bool { return awaits(x) || x.Backfill != 0 && waits(x) }

// laneOf returns the lane of an open execution. Backfills from before version 6 are serial.
func laneOf(x *orrerypb.ExecutionRecord) string {
	switch cause := orrery.CauseKind(x.Cause); {
	case awaits(x):
		return laneAwaiting
	case x.Backfill != 0:
		return laneBackfill
	case cause == orrery.CauseCatchUp, cause == orrery.CauseRepair, cause == orrery.CauseBackfill:
		return laneSerial
	}
	return laneCurrent
}

// dueOf returns the next due time for the scheduler to decide, or 0.
func dueOf(j *orrerypb.JobState) int64 {
	if j.Disabled || j.Deleted {
		return 0
	}
	return j.NextNs
}

// wakeOf returns when the scheduler must examine a job: at its next due time, or at the end of the
// pause that holds it; 0 is never.
func wakeOf(j *orrerypb.JobState) int64 {
	if dueOf(j) == 0 {
		return 0 // it may be held for its bookings
	}
	return max(j.NextNs, j.PausedUntilNs)
}

// enabled reports whether a job may have due times.
func enabled(j *orrerypb.JobState) bool { return !j.Disabled && !j.Deleted && !j.Over }

// parseTimer is the inverse of timerIndexKey.
func parseTimer(key, value string) Timer {
	ids := key[len(timerSpace)+17:] // 16 digits and a slash each
	return Timer{
		At:        wire.Time(timeOf(timerSpace, key)),
		Set:       wire.Time(int64(parseNumber(value[:16]))),
		For:       time.Duration(parseNumber(value[16:32])),
		Kind:      TimerKind(parseNumber(ids[17:33])),
		Execution: orrery.ExecutionID(parseNumber(ids[:16])),
		Slot:      int(lastNumber(key)),
		N:         int(parseNumber(value[32:48])),
		Term:      parseNumber(value[48:]),
	}
}

// Turn is the position of an execution that waits for members: lower turns are placed first. It
// combines the rank, from the job's priority, with the id. 0 is none.
type Turn uint64

// idBits is the number of bits for the id: enough for a thousand executions a second for two
// million years.
const idBits = 56

// TurnOf returns the turn of an execution with the rank in its record.
func TurnOf(rank uint32, id orrery.ExecutionID) Turn { return Turn(rank)<<idBits | Turn(id) }

// Rank returns the rank in the execution's record.
func (t Turn) Rank() uint32 { return uint32(t >> idBits) }

// Execution returns the id of the execution.
func (t Turn) Execution() orrery.ExecutionID { return orrery.ExecutionID(t & (1<<idBits - 1)) }

// defaultRank is the rank of jobs without a priority. Executions from before ranks existed have 0
// and come first, as they are older.
const defaultRank = 128

// rankOf converts a job's priority to a rank from 28 to 228.
func rankOf(priority int) uint32 { return uint32(defaultRank - priority) }

// Queries of the leader's actors: due jobs, timers and pending work. The cost of an answer depends
// on its size, not on that of the state.

// Due returns up to limit jobs whose head is not after now, earliest first, and the head of the
// first one left out, or zero. For a job that is held, the end of its pause counts instead.
func (s *State) Due(now time.Time, limit int) (due []DueJob, next time.Time) {
	until := now.UnixNano()
	s.kv.view(func(t *tx) {
		t.scan(dueSpace, "", func(key, _ string) bool {
			if wake := timeOf(dueSpace, key); wake > until || len(due) >= limit {
				next = wire.Time(wake)
				return false
			}
			j := loadJob(t, lastNumber(key))
			d := s.nextDue(t, j)
			due = append(due, DueJob{Definition: d.Definition, Record: d.Record, Head: d.Head, Open: int(j.Open), State: d.State})
			return true
		})
	})
	return due, next
}

// lacksHead reports whether a job without a next due time should have one: it was written by a clock that was
// past its last.
func (s *State) lacksHead(t *tx, j *orrerypb.JobState) bool {
	schedule := s.scheduled(t, j.Uid, j.Version).Schedule
	return schedule != nil && !schedule.Next(wire.Time(s.meta.LastAtNs)).IsZero()
}

// NextDues examines up to limit jobs after the given uid. It returns those that have or should have a next
// due time, and those with decided due times that are still in the future. last is the highest uid
// examined, or 0 if there are no more.
func (s *State) NextDues(after orrery.UID, limit int) (found []NextDue, last orrery.UID) {
	examined := 0
	s.kv.view(func(t *tx) {
		t.scan(jobSpace, jobKey(uint64(after)+1), func(key, value string) bool {
			j := new(orrerypb.JobState)
			decode(value, j)
			if dueOf(j) != 0 || j.PausedBy != "" || enabled(j) && (j.LastDecidedNs > s.meta.LastAtNs || s.lacksHead(t, j)) {
				found = append(found, s.nextDue(t, j))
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

func (s *State) nextDue(t *tx, j *orrerypb.JobState) NextDue {
	d := NextDue{Definition: s.scheduled(t, j.Uid, j.Version), Head: wire.Time(j.NextNs), Last: wire.Time(j.LastDecidedNs), Moved: j.MovedNs == j.NextNs}
	if s.catalog != nil || j.LastDecidedNs > s.meta.LastAtNs {
		d.State = j
	}
	return d
}

// Timers returns up to limit timers that have expired, and the earliest time at which another
// may expire, both in the leader's time; zero means none.
func (s *State) Timers(by LeaderTime, limit int) (timers []Timer, next time.Time) {
	wait := func(at time.Time) {
		if next.IsZero() || at.Before(next) {
			next = at
		}
	}
	s.kv.view(func(t *tx) {
		t.scan(timerSpace, "", func(key, value string) bool {
			timer := parseTimer(key, value)
			switch at := by.expiresAt(timer); {
			case len(timers) >= limit:
				wait(at)
				return false
			case !at.After(by.Now):
				if timer.Kind == TimerFinishBy {
					timer.Verdict = query{s: s, t: t}.verdict(uint64(timer.Execution), by.Now)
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

// Ready returns up to limit executions that are waiting for members, in order, after the given
// one, or from the first if that is not kept.
func (s *State) Ready(after orrery.ExecutionID, limit int) []JobExecution {
	turn := Turn(0)
	s.kv.view(func(t *tx) {
		if x := loadExecution(t, uint64(after)); x != nil {
			turn = TurnOf(x.Rank, after)
		}
	})
	return s.Waiting(turn, limit)
}

// Waiting is like Ready, but starts after a turn.
func (s *State) Waiting(after Turn, limit int) []JobExecution {
	return s.indexed(readySpace, uint64(after), limit)
}

// Assigned returns up to limit executions with a running attempt, by id, after the given one.
func (s *State) Assigned(after orrery.ExecutionID, limit int) []JobExecution {
	return s.indexed(assignedSpace, uint64(after), limit)
}

// indexed returns the executions in an index by id or turn, after a given one.
func (s *State) indexed(space string, after uint64, limit int) (found []JobExecution) {
	s.kv.view(func(t *tx) {
		t.scan(space, space+number(after+1), func(key, _ string) bool {
			if len(found) >= limit {
				return false
			}
			found = append(found, s.jobExecution(t, loadExecution(t, uint64(Turn(lastNumber(key)).Execution()))))
			return true
		})
	})
	return found
}

// Executions returns the requested executions that are still kept, open or closed.
func (s *State) Executions(ids []orrery.ExecutionID) (found []JobExecution) {
	s.kv.view(func(t *tx) {
		for _, id := range ids {
			if x := loadExecution(t, uint64(id)); x != nil {
				found = append(found, s.jobExecution(t, x))
			}
		}
	})
	return found
}

func (s *State) jobExecution(t *tx, x *orrerypb.ExecutionRecord) JobExecution {
	def := s.scheduled(t, x.Uid, x.JobVersion)
	if def == nil {
		return JobExecution{Execution: x}
	}
	return JobExecution{Execution: x, Job: def.Record, Definition: def}
}

// Outbox returns up to limit chain decisions that are due, by parent.
func (s *State) Outbox(limit int) (rows []*orrerypb.OutboxRow) {
	s.first(outboxSpace, "", limit, func(value string) {
		row := new(orrerypb.OutboxRow)
		decode(value, row)
		rows = append(rows, row)
	})
	return rows
}

// Notifications returns up to limit waiting notifications after the given one, oldest first.
func (s *State) Notifications(after uint64, limit int) (notes []*orrerypb.Notification) {
	s.first(noteSpace, noteKey(after+1), limit, func(value string) {
		note := new(orrerypb.Notification)
		decode(value, note)
		notes = append(notes, note)
	})
	return notes
}

// first calls fn for the first limit records of a space, starting at a key.
func (s *State) first(space, from string, limit int, fn func(value string)) {
	s.kv.view(func(t *tx) {
		t.scan(space, from, func(_, value string) bool {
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
func (s *State) Job(name string) (record *orrerypb.JobRecord, state *orrerypb.JobState) {
	def, state := s.InForce(name)
	if def == nil {
		return nil, nil
	}
	return def.Record, state
}

// InForce returns the current version of the job with that name, and its state, or nil, nil.
func (s *State) InForce(name string) (def *Definition, state *orrerypb.JobState) {
	s.kv.view(func(t *tx) {
		uid, ok := lookupName(t, name)
		if !ok {
			return
		}
		state = loadJob(t, uid)
		def = s.scheduled(t, uid, state.Version)
	})
	return def, state
}

// DueJob is a job whose next due time has come.
type DueJob struct {
	*Definition                     // current version
	Record      *orrerypb.JobRecord // that of Definition
	Head        time.Time
	Open        int                // executions not closed
	State       *orrerypb.JobState // as in NextDue
}

// NextDue is the head of a job, and what it was computed from.
type NextDue struct {
	*Definition           // current version
	Head        time.Time // zero: none
	Last        time.Time // latest decided due time; zero: none
	Moved       bool      // Head was moved since Last was decided

	State *orrerypb.JobState // for [Catalog.Timeline]; nil if the state has no catalog
}

// TimerKind says what a timer is for.
type TimerKind uint8

const (
	TimerBackoff       TimerKind = iota // the slot's next attempt may start
	TimerStartDeadline                  // it is too late to start
	TimerDeadline                       // the execution has taken too long
	TimerSlow                           // it has taken long enough to be reported as slow
	TimerFinishBy                       // a job's finish_by may not hold any more
)

// Timer is a timeout in the state.
type Timer struct {
	At        time.Time // Set plus For
	Set       time.Time // stamp of the leader that set it
	For       time.Duration
	Kind      TimerKind
	Execution orrery.ExecutionID // TimerFinishBy: the uid of the job
	Slot      int
	N         int    // TimerBackoff: the attempt that ended; TimerFinishBy: the number of the check
	Term      uint64 // of the leader that set it

	Verdict *orrerypb.CheckFinish // TimerFinishBy: the command to propose
}

// LeaderTime is the time against which a leader evaluates timers.
type LeaderTime struct {
	Now    time.Time     // its own time
	Term   uint64        // in which it is the leader
	Gained time.Time     // when it became the leader, by its own time
	Ahead  time.Duration // how far earlier leaders' stamps were ahead at that moment; at least 0
}

// expiresAt returns when t expires in the leader's time. A timer that this leader set expires at
// At. One set by another leader, whose clock may have been ahead, expires at the latest once
// this leader has led for its whole duration.
func (l LeaderTime) expiresAt(t Timer) time.Time {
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
	*Definition
}
