package index

import (
	"math"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// TimerKind says what a timer is for.
type TimerKind uint8

// The kinds of timers, each with what its expiry means. The numbers are part of stored keys.
const (
	TimerBackoff       TimerKind = iota // the slot's next attempt may start
	TimerStartDeadline                  // the execution has waited too long to start
	TimerDeadline                       // the execution has taken too long
	TimerSlow                           // the execution has run long enough to be reported as slow
	TimerFinishBy                       // the leader must check whether a job can still meet its finish_by
)

// Timer is a timeout that is stored in the state, so that it survives a change of leader. The state reads no clock: the
// leader watches the timers, and proposes a command when one expires.
type Timer struct {
	At        time.Time     // when the timer expires: Set plus For, except for TimerFinishBy
	Set       time.Time     // when the timer was set, by the clock of the leader at that time
	For       time.Duration // the duration that the timer was set for
	Kind      TimerKind
	Execution execution.ID // the timer's execution; for TimerFinishBy, the uid of the job
	Slot      int          // for TimerBackoff, the number of the slot that waits

	// N tells the timer apart from earlier timers of the same kind. For TimerBackoff, N is the number of the attempt
	// that ended; for TimerFinishBy, the number of the check; and otherwise the revision of the execution.
	N int

	Term uint64 // the raft term of the leader that set the timer

	Verdict *orrerypb.CheckFinish // for TimerFinishBy, the command that the leader should propose
}

// ParseTimer decodes a key and value of the index [records.Timers]. It leaves Verdict nil.
func ParseTimer(key, value string) Timer {
	at, id, kind, slot := records.Timers.Split(key)
	part := func(i int) uint64 { return records.ParseNumber(value[i*records.Digits:][:records.Digits]) }
	return Timer{
		At:        wire.Time(at),
		Set:       wire.Time(int64(part(0))),
		For:       time.Duration(part(1)),
		Kind:      TimerKind(kind),
		Execution: execution.ID(id),
		Slot:      int(slot),
		N:         int(part(2)),
		Term:      part(3),
	}
}

// BackoffTimer returns the index key of the timer that ends the back-off of slot i, or the zero Key if the slot is not
// in back-off. A slot of a fan-out that is due for its first attempt has the state back-off too, but needs no timer,
// because an event tells the leader about the slot.
func BackoffTimer(x *orrerypb.ExecutionRecord, i int, slot *orrerypb.SlotRecord) Key {
	if slot.State != uint32(execution.StateBackoff) || (slot.N == 0 && x.Progress != nil) {
		return Key{}
	}
	set := setAt{slot.BackoffSetNs, slot.BackoffTerm}
	return encodeTimer(x.Id, TimerBackoff, uint32(i), slot.N, set, slot.BackoffForNs)
}

// FinishCheckTimer returns the index key of the timer for the next check of a job's finish_by. j.Finish must not be
// nil. The check is due at a fixed instant, so the timer has the greatest possible duration: otherwise a new leader,
// which waits at most for a timer's duration, could check too early.
func FinishCheckTimer(j *orrerypb.JobState) Key {
	at := j.Finish.AtNs
	if at == 0 {
		at = math.MaxInt64
	}
	return Key{
		Key:   records.Timers.Key(at, j.Uid, uint64(TimerFinishBy), 0),
		Value: records.Number(0) + records.Number(math.MaxInt64) + records.Number(j.Finish.N) + records.Number(0),
	}
}

// StartWithin converts a limit on the start of an execution, in nanoseconds, into a duration from the execution's
// creation. The limit normally counts from the due time: an execution that was due at 02:00 with a limit of 10 minutes,
// and was created at 02:03, has 7 minutes left.
//
// These executions get the full limit from their creation:
//
//   - An execution whose cause is not the schedule, a catch-up or a booking, such as a manual run.
//   - A catch-up from before version 6, which is recognized by having no date.
//   - An execution whose due time lies after its creation, because the cluster's time has stepped back (from version 7
//     on).
func StartWithin(x *orrerypb.ExecutionRecord, limit int64) int64 {
	if x.Revision > 0 && x.DueNs > x.CreatedNs {
		return limit
	}
	cause := execution.CauseKind(x.Cause)
	if cause != execution.CauseScheduled && cause != execution.CauseBooking &&
		(cause != execution.CauseCatchUp || x.Date == 0) {
		return limit
	}
	return max(0, facts.AddCapped(x.DueNs, limit)-x.CreatedNs)
}

// appendTimers appends the timers of an open execution: start deadline, deadline, slow alert and back-offs.
func appendTimers(keys []Key, x *orrerypb.ExecutionRecord, def *defs.Definition) []Key {
	limit, since := int64(def.Job.StartDeadline), setAt{x.CreatedNs, x.CreatedTerm}
	if facts.AwaitsJobs(x) {
		limit = int64(def.Job.WaitLimit())
	}
	if approvalExpiresFirst(x) {
		a := x.Approval
		keys = append(keys, executionTimer(x, TimerStartDeadline, setAt{a.AskedNs, a.AskedTerm}, a.Rule.WithinNs))
	} else if limit > 0 && !facts.HasSlots(x) && x.Backfill == 0 {
		keys = append(keys, executionTimer(x, TimerStartDeadline, since, StartWithin(x, limit)))
	}
	// Time spent waiting for other jobs or for a turn in a backfill does not count toward the deadline.
	if x.ReleasedNs != 0 {
		since = setAt{x.ReleasedNs, x.ReleasedTerm}
	}
	deadlineRuns := x.Cancelling == "" && !facts.WaitsAside(x) && !facts.AwaitsPing(x) &&
		x.Progress.GetHeldSinceNs() == 0
	if limit := int64(def.Job.Deadline); limit > 0 && deadlineRuns {
		keys = append(keys, executionTimer(x, TimerDeadline, since, facts.AddCapped(limit, x.Progress.GetHeldForNs())))
	}
	if w := x.Watch; w != nil && !w.Slow {
		keys = append(keys, executionTimer(x, TimerSlow, setAt{w.SetNs, w.Term}, w.ForNs))
	}
	for i, slot := range x.Slots {
		if timer := BackoffTimer(x, i, slot); timer.Key != "" {
			keys = append(keys, timer)
		}
	}
	return keys
}

// approvalExpiresFirst reports whether an execution waits for an approval, and the approval's own time limit ends that
// wait rather than an earlier start deadline.
func approvalExpiresFirst(x *orrerypb.ExecutionRecord) bool {
	a := x.Approval
	return gate.AwaitsApproval(x) && a.UntilNs == facts.AddCapped(a.AskedNs, a.Rule.WithinNs)
}

// setAt says when a timer was set: the timestamp of the command, and the raft term of the leader whose clock gave that
// timestamp.
type setAt struct {
	stamp int64
	term  uint64
}

// executionTimer returns the index key of a timer that concerns a whole execution instead of one slot.
func executionTimer(x *orrerypb.ExecutionRecord, kind TimerKind, set setAt, span int64) Key {
	return encodeTimer(x.Id, kind, 0, x.Revision, set, span)
}

// encodeTimer returns the index key of a timer that expires span nanoseconds after it was set. The value also stores
// span itself: a later leader's clock may be behind, and that leader waits at most for span. [ParseTimer] is the
// inverse.
func encodeTimer(id uint64, kind TimerKind, slot, n uint32, set setAt, span int64) Key {
	return Key{
		Key: records.Timers.Key(facts.AddCapped(set.stamp, span), id, uint64(kind), uint64(slot)),
		Value: records.Number(uint64(set.stamp)) + records.Number(uint64(span)) +
			records.Number(uint64(n)) + records.Number(set.term),
	}
}
