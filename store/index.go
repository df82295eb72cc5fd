package store

import (
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Index keys and counters are derived from single records. Every change compares the values
// before and after, so the indices always agree with the records.

// indexKey is one key of an index and its value.
type indexKey struct{ key, value string }

// indexKeysOf returns the index keys of an execution. def is the version that it fired under; closed
// executions need none.
func indexKeysOf(x *orrerypb.ExecutionRecord, def *Definition) []indexKey {
	if x.Outcome != uint32(orrery.OutcomeNone) {
		return []indexKey{
			{key: historyOf(x).Key(x.Uid, x.Id), value: ifElse(x.Undone, keptForRepair, "")},
			{key: records.Closed.Key(x.ClosedNs, x.Id)},
		}
	}
	keys := make([]indexKey, 0, 4)
	keys = append(keys, indexKey{key: records.Open.Key(x.Uid, x.JobVersion, x.Id)})
	switch {
	case isExpected(x):
		keys = append(keys, indexKey{key: records.Expected.Key(x.Uid, x.Id)})
	case awaitsJobs(x):
		keys = append(keys, indexKey{key: records.Queued.KeyOnDate(x.Uid, laneAwaiting, x.Date, x.Id)})
	case waitsInLane(x):
		keys = append(keys, indexKey{key: records.Queued.Key(x.Uid, laneOf(x), x.Id)})
	case !hasSlots(x) && UsesResources(x, def):
		keys = append(keys, indexKey{key: records.InLine.Key(x.Id)})
	case !hasSlots(x):
		keys = append(keys, indexKey{key: records.Ready.Key(uint64(TurnOf(x.Rank, orrery.ExecutionID(x.Id))))})
	case holdsResources(x), x.Progress.GetDue() > 0:
		keys = append(keys, indexKey{key: records.Assigned.Key(x.Id)})
		if hasOrphan(x) {
			keys = append(keys, indexKey{key: records.Orphans.Key(x.Id)})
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
func appendTimers(keys []indexKey, x *orrerypb.ExecutionRecord, def *Definition) []indexKey {
	limit, since := int64(def.Job.StartDeadline), setAt{x.CreatedNs, x.CreatedTerm}
	if awaitsJobs(x) {
		limit = int64(def.Job.WaitLimit())
	}
	if expiresByWithin(x) {
		a := x.Approval
		keys = append(keys, timerIndexKey(x, TimerStartDeadline, setAt{a.AskedNs, a.AskedTerm}, a.Rule.WithinNs))
	} else if limit > 0 && !hasSlots(x) && x.Backfill == 0 {
		keys = append(keys, timerIndexKey(x, TimerStartDeadline, since, startWithin(x, limit)))
	}
	if x.ReleasedNs != 0 {
		since = setAt{x.ReleasedNs, x.ReleasedTerm}
	}
	counting := x.Cancelling == "" && !waitsAside(x) && !isExpected(x) && x.Progress.GetHeldSinceNs() == 0
	if limit := int64(def.Job.Deadline); limit > 0 && counting {
		keys = append(keys, timerIndexKey(x, TimerDeadline, since, after(limit, x.Progress.GetHeldForNs())))
	}
	if w := x.Watch; w != nil && !w.Slow {
		keys = append(keys, timerIndexKey(x, TimerSlow, setAt{w.SetNs, w.Term}, w.ForNs))
	}
	for i, slot := range x.Slots {
		if timer := backoffTimer(x, i, slot); timer.key != "" {
			keys = append(keys, timer)
		}
	}
	return keys
}

// backoffTimer returns the timer of a slot, or the zero value. A due slot of a fan-out needs none: the leader
// follows the events.
func backoffTimer(x *orrerypb.ExecutionRecord, i int, slot *orrerypb.SlotRecord) indexKey {
	if slot.State != uint32(orrery.StateBackoff) || (slot.N == 0 && x.Progress != nil) {
		return indexKey{}
	}
	return timerOf(x.Id, TimerBackoff, uint32(i), slot.N, setAt{slot.BackoffSetNs, slot.BackoffTerm}, slot.BackoffForNs)
}

// startWithin returns the time from its creation within which an execution may start. The limit
// counts from the due time, or from the creation if the execution has no due time or was requested
// for a past one. Catch-ups from before version 6, which have no date, also count from their
// creation. So do those whose due time is ahead again, because the time has stepped back under version 7.
func startWithin(x *orrerypb.ExecutionRecord, limit int64) int64 {
	if x.Revision > 0 && x.DueNs > x.CreatedNs {
		return limit
	}
	cause := orrery.CauseKind(x.Cause)
	if cause != orrery.CauseScheduled && cause != orrery.CauseBooking && (cause != orrery.CauseCatchUp || x.Date == 0) {
		return limit
	}
	return max(0, after(x.DueNs, limit)-x.CreatedNs)
}

// setAt says when a timer was set, by a leader's stamp, and by which leader.
type setAt struct {
	stamp int64
	term  uint64
}

// timerIndexKey is a timer of a whole execution.
func timerIndexKey(x *orrerypb.ExecutionRecord, kind TimerKind, set setAt, span int64) indexKey {
	return timerOf(x.Id, kind, 0, x.Revision, set, span)
}

// timerOf is a timer that a leader set for a duration. The value contains that duration,
// since other leaders wait at most that long.
func timerOf(id uint64, kind TimerKind, slot, n uint32, set setAt, span int64) indexKey {
	return indexKey{
		key: records.Timers.Key(after(set.stamp, span), id, uint64(kind), uint64(slot)),
		value: records.Number(uint64(set.stamp)) + records.Number(uint64(span)) +
			records.Number(uint64(n)) + records.Number(set.term),
	}
}

// after adds a duration to an instant, without overflow.
func after(at, span int64) int64 {
	if span > 0 && at > math.MaxInt64-span {
		return math.MaxInt64
	}
	return at + span
}

// counts is an execution's contribution to the counters of its job.
type counts struct {
	open, waiting, awaiting, unapproved, held                       uint64
	serial, serialWaiting, backfills, backfillsWaiting, bookedAhead uint64
	kept, skips, runsAside, skipsAside                              uint64
}

func countsOf(x *orrerypb.ExecutionRecord) counts {
	if x.Outcome != uint32(orrery.OutcomeNone) {
		s := counts{kept: 1, skips: min(x.Skips, 1)}
		if x.Aside {
			s.runsAside = 1 - s.skips
			s.skipsAside = s.skips
		}
		return s
	}
	s := counts{open: 1}
	if waitsInLane(x) {
		s.waiting = 1
	}
	if x.Booking != "" && !hasStarted(x) {
		s.bookedAhead = 1
	}
	switch laneOf(x) {
	case laneAwaiting:
		s.awaiting = 1
	case laneUnapproved:
		s.unapproved = 1
	case laneHeld:
		s.held = 1
	case laneSerial:
		s.serial = s.open
		s.serialWaiting = s.waiting
	case laneBackfill:
		s.backfills = s.open
		s.backfillsWaiting = s.waiting
	}
	return s
}

// apply updates a job's counters for an execution whose counts have changed from before to s.
func (s counts) apply(j *orrerypb.JobState, before counts) {
	j.Open += s.open - before.open
	j.Waiting += s.waiting - before.waiting
	j.Awaiting += s.awaiting - before.awaiting
	j.Unapproved += s.unapproved - before.unapproved
	j.Held += s.held - before.held
	j.Backfills += s.backfills - before.backfills
	j.BackfillsWaiting += s.backfillsWaiting - before.backfillsWaiting
	j.Serial += s.serial - before.serial
	j.SerialWaiting += s.serialWaiting - before.serialWaiting
	j.BookedAhead += s.bookedAhead - before.bookedAhead
	j.Kept += s.kept - before.kept
	j.SkipsKept += s.skips - before.skips
	j.RunsAside += s.runsAside - before.runsAside
	j.SkipsAside += s.skipsAside - before.skipsAside
}

// stateOf returns the state of an execution.
func stateOf(x *orrerypb.ExecutionRecord) orrery.State {
	switch {
	case x.Outcome != uint32(orrery.OutcomeNone):
		return orrery.StateClosed
	case !hasSlots(x):
		return orrery.StateQueued
	case x.Cancelling != "":
		return orrery.StateCancelling
	case isRunning(x):
		return orrery.StateRunning
	}
	return orrery.StateBackoff
}

// waitsInLane reports whether an open execution waits in a lane.
func waitsInLane(x *orrerypb.ExecutionRecord) bool { return !hasSlots(x) && !x.Ready }

// isRunning reports whether an open execution has a running attempt.
func isRunning(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetRunning() > 0 ||
		slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
			return slot.State == uint32(orrery.StateRunning)
		})
}

// waitsAside reports whether an open execution waits for other jobs or an approval, is held, or waits for its turn in a
// backfill. It then blocks nothing, and its deadline has not begun.
func waitsAside(x *orrerypb.ExecutionRecord) bool {
	return awaitsJobs(x) || gate.AwaitsApproval(x) || isHeld(x) || (x.Backfill != 0 && waitsInLane(x))
}

// laneOf returns the lane of an open execution. Backfills from before version 6 are serial.
func laneOf(x *orrerypb.ExecutionRecord) string {
	switch cause := orrery.CauseKind(x.Cause); {
	case awaitsJobs(x):
		return laneAwaiting
	case gate.AwaitsApproval(x):
		return laneUnapproved
	case isHeld(x):
		return laneHeld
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

// parseTimer is the inverse of timerOf.
func parseTimer(key, value string) Timer {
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

// rankOf converts a job's priority to a rank from 28 to 228.
func rankOf(priority int) uint32 { return uint32(defaultRank - priority) }

// A job's waiting executions are in lanes.
const (
	laneCurrent    = "c" // due times, requests and parents
	laneSerial     = "s" // catch-ups and repairs, which run one at a time whatever the overlap policy
	laneBackfill   = "b" // served after both
	laneAwaiting   = "w" // those that wait for other jobs; they enter one of the others when released
	laneUnapproved = "u" // those that wait for an approval; likewise
	laneHeld       = "h" // those of a job that is paused or disabled; likewise
)
