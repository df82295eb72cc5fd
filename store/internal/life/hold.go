package life

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// While a job is paused or disabled, its executions without slots are held: they wait in a lane that the overlap policy
// ignores. The store does not compute when a pause begins or ends. The leader reports the pauses in force with the
// command Holds, before it proposes any start.

// HoldsCommand declares the command by which the leader reports the pauses of jobs that are in force.
var HoldsCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Holds]{
	AdminOnly: true,
	Basis:     func(*orrerypb.Holds) apply.Basis { return apply.AllDefinitions },
	Apply:     setHolds,
	NoAudit:   apply.Internal,
})

// setHolds replaces the stored list of pauses in force. If the list has changed, it holds or frees the executions of
// all jobs accordingly.
func setHolds(tx *txn.Tx, command *orrerypb.Holds) *orrerypb.Answer {
	next, since := proto.CloneOf(command), map[string]uint64{}
	for _, h := range pausesInForce(tx.State, tx.KV) {
		since[h.Pause] = h.LastExecution
	}
	// Each pause remembers the last execution id from before it began. A backfill with a higher id was requested during
	// the pause, and is exempt from it.
	for _, h := range next.Holds {
		if last, known := since[h.Pause]; known {
			h.LastExecution = last
		} else {
			h.LastExecution = tx.Meta.LastExecution
		}
		h.DueOnly = holdsDueOnly(tx, h.Pause)
	}
	record := records.Encode(next)
	if former, _ := tx.KV.Get(records.InForce.Key()); record == former {
		return apply.Unchanged()
	}
	tx.KV.Del(records.InForce.Key())
	if record != "" {
		tx.KV.Put(records.InForce.Key(), record)
	}
	ReviewAllHolds(tx)
	return apply.Changed()
}

// holdsDueOnly reports whether the named pause only holds due times, and lets existing executions start.
func holdsDueOnly(tx *txn.Tx, name string) bool {
	p := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name)).GetNamed().GetPause()
	return pause.Holds(p.GetHolds()) == pause.HoldsDue
}

// pausesInForce returns the pauses of jobs that the leader has last reported as in force. The result is cached, and
// must not be modified.
func pausesInForce(s *txn.State, t *kv.Tx) []*orrerypb.Hold {
	if s.Catalog == nil {
		return nil
	}
	if record, _ := t.Get(records.InForce.Key()); record != s.HoldCache.Record {
		decoded := new(orrerypb.Holds)
		records.Decode(record, decoded)
		s.HoldCache = txn.HoldCache{Record: record, Holds: decoded.Holds}
	}
	return s.HoldCache.Holds
}

// HasHolds reports whether any pause of jobs is in force, according to the latest report of a leader.
func HasHolds(s *txn.State) (some bool) {
	s.KV.View(func(t *kv.Tx) { some = len(pausesInForce(s, t)) > 0 })
	return some
}

// IsPaused reports whether a pause in force covers a job, even a pause that only holds due times.
func IsPaused(tx *txn.Tx, j *txn.Job) bool {
	return slices.ContainsFunc(pausesInForce(tx.State, tx.KV), func(h *orrerypb.Hold) bool { return covers(h, j) })
}

// covers reports whether a pause applies to a job, by the job's name and scope.
func covers(h *orrerypb.Hold, j *txn.Job) bool {
	return pause.Pause{Jobs: h.Jobs, Scope: h.Scope}.CoversJob(j.Name, j.Scope)
}

// pauseOf returns the pause in force that applies to an execution, or nil. Among several, it returns the pause whose
// setting missed is strictest. A pause does not apply to a backfill that was requested during the pause, or to an
// execution that a person has released from it.
func pauseOf(tx *txn.Tx, j *txn.Job, x *txn.Execution) (strictest *orrerypb.Hold) {
	for _, h := range pausesInForce(tx.State, tx.KV) {
		if !h.DueOnly && x.Backfill <= h.LastExecution && covers(h, j) &&
			!slices.Contains(x.Waiver.GetPauses(), h.Pause) &&
			(strictest == nil || h.Missed > strictest.Missed) {
			strictest = h
		}
	}
	return strictest
}

// HoldOf returns what must hold an execution now: its disabled job, a pause, or the pause of the whole schedule. wait
// is "" if nothing does, and pause is a name only for [gate.ForPause]. Which holds apply depends on what has created
// the execution; see [gate.Of].
func HoldOf(tx *txn.Tx, j *txn.Job, x *txn.Execution) (wait gate.Wait, pause string) {
	if waivesAll(x) || x.Elsewhere || tx.Knob("start-in-pause") {
		return "", ""
	}
	switch rules, h := gate.Of(gate.SourceOf(x.ExecutionRecord)), pauseOf(tx, j, x); {
	case j.Disabled && rules.Disabled == gate.Waits && !x.Waiver.GetDisabled():
		return gate.ForEnabling, ""
	case h != nil && rules.Pause == gate.Waits:
		return gate.ForPause, h.Pause
	case tx.Meta.Paused && rules.SchedulePaused == gate.Waits && !x.Waiver.GetSchedulePaused():
		return gate.ForSchedule, ""
	}
	return "", ""
}

// holdIfNeeded holds an execution without slots if [HoldOf] demands it, and reports whether a hold applies. It never
// ends a hold.
func holdIfNeeded(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	wait, pause := HoldOf(tx, j, x)
	if wait == "" || (x.Held == string(wait) && x.HeldBy == pause) {
		return wait != ""
	}
	x.Held = string(wait)
	x.HeldBy = pause
	x.WasHeld = true
	revokeTurn(tx, x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Held, Reason: x.Held, Name: pause})
	return true
}

// ReviewSlotHold keeps further slots of a fan-out from starting while its job is paused or disabled, and lets them
// start afterwards. x.Progress must not be nil.
func ReviewSlotHold(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	wait, pause := HoldOf(tx, j, x)
	attempts.SetHold(tx, x, wait, pause)
}

// endHold passes a held execution on to the overlap policy, or back to wait_for if that is no longer met. The
// execution's deadline counts from now.
func endHold(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	x.Held = ""
	x.HeldBy = ""
	x.ReleasedNs = tx.At
	x.ReleasedTerm = tx.State.Term
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.HoldEnded})
	if !recheckWaitFor(tx, j, x) {
		applyOverlap(tx, j, x, nil)
	}
}

// ReviewAllHolds holds or frees the open executions of all jobs, as the pauses in force and the jobs' states demand.
func ReviewAllHolds(tx *txn.Tx) {
	var uids []uint64
	tx.KV.Scan(records.Open.Prefix, "", func(key, _ string) bool {
		uids = append(uids, records.Open.Owner(key))
		return true
	})
	for _, uid := range slices.Compact(uids) {
		if j := tx.Job(uid); j != nil && !j.Deleted {
			reviewHolds(tx, j)
		}
	}
}

// reviewHolds holds the executions of a job to which a hold applies, and frees the held executions to which none
// applies any more, oldest first.
func reviewHolds(tx *txn.Tx, j *txn.Job) {
	var free []*txn.Execution
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		x := tx.Execution(id)
		expireWaiver(tx, j, x)
		if x.Progress != nil {
			ReviewSlotHold(tx, j, x)
			continue
		}
		if facts.HasSlots(x.ExecutionRecord) || facts.AwaitsJobs(x.ExecutionRecord) ||
			gate.AwaitsApproval(x.ExecutionRecord) {
			continue
		}
		mustBeHeld := holdIfNeeded(tx, j, x)
		if !mustBeHeld && facts.IsHeld(x.ExecutionRecord) {
			free = append(free, x)
		}
	}
	// All holds are set before anything starts, so no turn goes to an execution that is about to be held. Queued
	// executions go before freed ones, because the overlap policy assumes that nobody waits for a free turn.
	StartQueued(tx, j)
	for _, x := range free {
		if facts.IsHeld(x.ExecutionRecord) { // freeing an earlier execution may have closed this one
			endHold(tx, j, x)
		}
	}
}
