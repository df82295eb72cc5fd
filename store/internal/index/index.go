package index

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Index keys and counters are derived from single records. Every change compares the values
// before and after, so the indices always agree with the records.

// Key is one key of an index and its value.
type Key struct{ Key, Value string }

// KeysOf returns the index keys of an execution. def is the version that it fired under; closed
// executions need none.
func KeysOf(x *orrerypb.ExecutionRecord, def *defs.Definition) []Key {
	if x.Outcome != uint32(orrery.OutcomeNone) {
		return []Key{
			{Key: historyOf(x).Key(x.Uid, x.Id), Value: pick.If(x.Undone, facts.KeptForRepair, "")},
			{Key: records.Closed.Key(x.ClosedNs, x.Id)},
		}
	}
	keys := make([]Key, 0, 4)
	keys = append(keys, Key{Key: records.Open.Key(x.Uid, x.JobVersion, x.Id)})
	switch {
	case facts.IsExpected(x):
		keys = append(keys, Key{Key: records.Expected.Key(x.Uid, x.Id)})
	case facts.AwaitsJobs(x):
		keys = append(keys, Key{Key: records.Queued.KeyOnDate(x.Uid, LaneAwaiting, x.Date, x.Id)})
	case facts.WaitsInLane(x):
		keys = append(keys, Key{Key: records.Queued.Key(x.Uid, LaneOf(x), x.Id)})
	case !facts.HasSlots(x) && UsesResources(x, def):
		keys = append(keys, Key{Key: records.InLine.Key(x.Id)})
	case !facts.HasSlots(x):
		keys = append(keys, Key{Key: records.Ready.Key(uint64(TurnOf(x.Rank, orrery.ExecutionID(x.Id))))})
	case HoldsResources(x), x.Progress.GetDue() > 0:
		keys = append(keys, Key{Key: records.Assigned.Key(x.Id)})
		if facts.HasOrphan(x) {
			keys = append(keys, Key{Key: records.Orphans.Key(x.Id)})
		}
	}
	return appendTimers(appendUses(keys, x, def), x, def)
}

// historyOf returns the part of its job's history that a closed execution is in.
func historyOf(x *orrerypb.ExecutionRecord) records.ByOwner {
	switch {
	case x.Aside && x.Skips > 0:
		return records.SkipsAside
	case x.Aside:
		return records.RunsAside
	case x.Skips > 0:
		return records.Skips
	}
	return records.Runs
}

// appendTimers adds the timers of an open execution.
func appendTimers(keys []Key, x *orrerypb.ExecutionRecord, def *defs.Definition) []Key {
	limit, since := int64(def.Job.StartDeadline), setAt{x.CreatedNs, x.CreatedTerm}
	if facts.AwaitsJobs(x) {
		limit = int64(def.Job.WaitLimit())
	}
	if expiresByWithin(x) {
		a := x.Approval
		keys = append(keys, timerIndexKey(x, TimerStartDeadline, setAt{a.AskedNs, a.AskedTerm}, a.Rule.WithinNs))
	} else if limit > 0 && !facts.HasSlots(x) && x.Backfill == 0 {
		keys = append(keys, timerIndexKey(x, TimerStartDeadline, since, StartWithin(x, limit)))
	}
	if x.ReleasedNs != 0 {
		since = setAt{x.ReleasedNs, x.ReleasedTerm}
	}
	counting := x.Cancelling == "" && !facts.WaitsAside(x) && !facts.IsExpected(x) && x.Progress.GetHeldSinceNs() == 0
	if limit := int64(def.Job.Deadline); limit > 0 && counting {
		keys = append(keys, timerIndexKey(x, TimerDeadline, since, facts.AddCapped(limit, x.Progress.GetHeldForNs())))
	}
	if w := x.Watch; w != nil && !w.Slow {
		keys = append(keys, timerIndexKey(x, TimerSlow, setAt{w.SetNs, w.Term}, w.ForNs))
	}
	for i, slot := range x.Slots {
		if timer := BackoffTimer(x, i, slot); timer.Key != "" {
			keys = append(keys, timer)
		}
	}
	return keys
}

// BackoffTimer returns the timer of a slot, or the zero value. A due slot of a fan-out needs none: the leader
// follows the events.
func BackoffTimer(x *orrerypb.ExecutionRecord, i int, slot *orrerypb.SlotRecord) Key {
	if slot.State != uint32(orrery.StateBackoff) || (slot.N == 0 && x.Progress != nil) {
		return Key{}
	}
	return timerOf(x.Id, TimerBackoff, uint32(i), slot.N, setAt{slot.BackoffSetNs, slot.BackoffTerm}, slot.BackoffForNs)
}

// StartWithin returns the time from its creation within which an execution may start. The limit
// counts from the due time, or from the creation if the execution has no due time or was requested
// for a past one. Catch-ups from before version 6, which have no date, also count from their
// creation. So do those whose due time is ahead again, because the time has stepped back under version 7.
func StartWithin(x *orrerypb.ExecutionRecord, limit int64) int64 {
	if x.Revision > 0 && x.DueNs > x.CreatedNs {
		return limit
	}
	cause := orrery.CauseKind(x.Cause)
	if cause != orrery.CauseScheduled && cause != orrery.CauseBooking && (cause != orrery.CauseCatchUp || x.Date == 0) {
		return limit
	}
	return max(0, facts.AddCapped(x.DueNs, limit)-x.CreatedNs)
}

// setAt says when a timer was set, by a leader's stamp, and by which leader.
type setAt struct {
	stamp int64
	term  uint64
}

// timerIndexKey is a timer of a whole execution.
func timerIndexKey(x *orrerypb.ExecutionRecord, kind TimerKind, set setAt, span int64) Key {
	return timerOf(x.Id, kind, 0, x.Revision, set, span)
}

// timerOf is a timer that a leader set for a duration. The value contains that duration,
// since other leaders wait at most that long.
func timerOf(id uint64, kind TimerKind, slot, n uint32, set setAt, span int64) Key {
	return Key{
		Key: records.Timers.Key(facts.AddCapped(set.stamp, span), id, uint64(kind), uint64(slot)),
		Value: records.Number(uint64(set.stamp)) + records.Number(uint64(span)) +
			records.Number(uint64(n)) + records.Number(set.term),
	}
}

// Counts is an execution's contribution to the counters of its job.
type Counts struct {
	Open, Waiting, Awaiting, Unapproved, Held                       uint64
	Serial, SerialWaiting, Backfills, BackfillsWaiting, BookedAhead uint64
	Kept, Skips, RunsAside, SkipsAside                              uint64
}

func CountsOf(x *orrerypb.ExecutionRecord) Counts {
	if x.Outcome != uint32(orrery.OutcomeNone) {
		s := Counts{Kept: 1, Skips: min(x.Skips, 1)}
		if x.Aside {
			s.RunsAside = 1 - s.Skips
			s.SkipsAside = s.Skips
		}
		return s
	}
	s := Counts{Open: 1}
	if facts.WaitsInLane(x) {
		s.Waiting = 1
	}
	if x.Booking != "" && !facts.HasStarted(x) {
		s.BookedAhead = 1
	}
	switch LaneOf(x) {
	case LaneAwaiting:
		s.Awaiting = 1
	case LaneUnapproved:
		s.Unapproved = 1
	case LaneHeld:
		s.Held = 1
	case LaneSerial:
		s.Serial = s.Open
		s.SerialWaiting = s.Waiting
	case LaneBackfill:
		s.Backfills = s.Open
		s.BackfillsWaiting = s.Waiting
	}
	return s
}

// Apply updates a job's counters for an execution whose counts have changed from before to s.
func (s Counts) Apply(j *orrerypb.JobState, before Counts) {
	j.Open += s.Open - before.Open
	j.Waiting += s.Waiting - before.Waiting
	j.Awaiting += s.Awaiting - before.Awaiting
	j.Unapproved += s.Unapproved - before.Unapproved
	j.Held += s.Held - before.Held
	j.Backfills += s.Backfills - before.Backfills
	j.BackfillsWaiting += s.BackfillsWaiting - before.BackfillsWaiting
	j.Serial += s.Serial - before.Serial
	j.SerialWaiting += s.SerialWaiting - before.SerialWaiting
	j.BookedAhead += s.BookedAhead - before.BookedAhead
	j.Kept += s.Kept - before.Kept
	j.SkipsKept += s.Skips - before.Skips
	j.RunsAside += s.RunsAside - before.RunsAside
	j.SkipsAside += s.SkipsAside - before.SkipsAside
}

// LaneOf returns the lane of an open execution. Backfills from before version 6 are serial.
func LaneOf(x *orrerypb.ExecutionRecord) string {
	switch cause := orrery.CauseKind(x.Cause); {
	case facts.AwaitsJobs(x):
		return LaneAwaiting
	case gate.AwaitsApproval(x):
		return LaneUnapproved
	case facts.IsHeld(x):
		return LaneHeld
	case x.Backfill != 0:
		return LaneBackfill
	case cause == orrery.CauseCatchUp, cause == orrery.CauseRepair, cause == orrery.CauseBackfill:
		return LaneSerial
	}
	return LaneCurrent
}

// ParseTimer is the inverse of timerOf.
func ParseTimer(key, value string) Timer {
	at, id, kind, slot := records.Timers.Split(key)
	part := func(i int) uint64 { return records.ParseNumber(value[i*records.Digits:][:records.Digits]) }
	return Timer{
		At:        wire.Time(at),
		Set:       wire.Time(int64(part(0))),
		For:       time.Duration(part(1)),
		Kind:      TimerKind(kind),
		Execution: orrery.ExecutionID(id),
		Slot:      int(slot),
		N:         int(part(2)),
		Term:      part(3),
	}
}

// Turn is the place in line of an execution that waits for members: lower turns are placed first. It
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

// RankOf converts a job's priority to a rank from 28 to 228.
func RankOf(priority int) uint32 { return uint32(defaultRank - priority) }

// A job's waiting executions are in lanes.
const (
	LaneCurrent    = "c" // due times, requests and parents
	LaneSerial     = "s" // catch-ups and repairs, which run one at a time whatever the overlap policy
	LaneBackfill   = "b" // served after both
	LaneAwaiting   = "w" // those that wait for other jobs; they enter one of the others when released
	LaneUnapproved = "u" // those that wait for an approval; likewise
	LaneHeld       = "h" // those of a job that is paused or disabled; likewise
)
