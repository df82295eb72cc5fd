package life

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// While a job is paused or disabled, its executions without members are held in a lane of their own, where the overlap
// policy does not see them. Apply computes no times, so the leader reports which pauses are in force, before it
// proposes any start.

// holds returns the pauses in force. They are shared and must not be modified.
func holds(s *txn.State, t *kv.Tx) []*orrerypb.Hold {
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

// HasHolds reports whether a pause of jobs is in force, according to the last leader that said so.
func HasHolds(s *txn.State) (some bool) {
	s.KV.View(func(t *kv.Tx) { some = len(holds(s, t)) > 0 })
	return some
}

var HoldsCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Holds]{
	Since:     feature.Holds,
	AdminOnly: true,
	Basis:     func(*orrerypb.Holds) apply.Basis { return apply.AllDefinitions },
	Apply:     setHolds,
	NoAudit:   apply.Internal,
})

// setHolds stores the pauses in force, and holds or frees executions accordingly.
func setHolds(tx *txn.Tx, command *orrerypb.Holds) *orrerypb.Answer {
	next, since := proto.CloneOf(command), map[string]uint64{}
	for _, h := range holds(tx.State, tx.KV) {
		since[h.Pause] = h.LastExecution
	}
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

// holdsDueOnly reports whether a pause lets executions start.
func holdsDueOnly(tx *txn.Tx, name string) bool {
	pause := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name)).GetNamed().GetPause()
	return tx.Has(feature.Rules) && orrery.PauseHolds(pause.GetHolds()) == orrery.HoldsDue && !tx.Knob("forget-rules")
}

func covers(h *orrerypb.Hold, j *txn.Job) bool {
	return orrery.Pause{Jobs: h.Jobs, Scope: h.Scope}.CoversJob(j.Name, j.Scope)
}

// IsPaused reports whether a pause of a job is in force.
func IsPaused(tx *txn.Tx, j *txn.Job) bool {
	return slices.ContainsFunc(holds(tx.State, tx.KV), func(h *orrerypb.Hold) bool { return covers(h, j) })
}

// pauseOf returns the pause with the strictest missed of those that cover an execution, or nil. A backfill passes the
// pauses that were in force when a person asked for it, and a released run those of its waiver.
func pauseOf(tx *txn.Tx, j *txn.Job, x *txn.Execution) (strictest *orrerypb.Hold) {
	for _, h := range holds(tx.State, tx.KV) {
		if !h.DueOnly && x.Backfill <= h.LastExecution && covers(h, j) &&
			!slices.Contains(x.Waiver.GetPauses(), h.Pause) &&
			(strictest == nil || h.Missed > strictest.Missed) {
			strictest = h
		}
	}
	return strictest
}

// HoldOf returns what holds an execution without members, or "", and the name of that pause.
func HoldOf(tx *txn.Tx, j *txn.Job, x *txn.Execution) (wait gate.Wait, pause string) {
	if !tx.Has(feature.Holds) || waivesAll(x) || x.Elsewhere || tx.Knob("start-in-pause") {
		return "", ""
	}
	switch rules, h := gate.Of(owed.SourceOf(x.ExecutionRecord)), pauseOf(tx, j, x); {
	case j.Disabled && rules.Disabled == gate.Waits && !x.Waiver.GetDisabled():
		return gate.ForEnabling, ""
	case h != nil && rules.Pause == gate.Waits:
		return gate.ForPause, h.Pause
	case tx.Meta.Paused && rules.SchedulePaused == gate.Waits && !x.Waiver.GetSchedulePaused():
		return gate.ForSchedule, ""
	}
	return "", ""
}

// holdRun holds an execution without members if it must be, and reports whether it is held.
func holdRun(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	wait, pause := HoldOf(tx, j, x)
	if wait == "" || (x.Held == string(wait) && x.HeldBy == pause) {
		return wait != ""
	}
	x.Held = string(wait)
	x.HeldBy = pause
	x.WasHeld = true
	takeBack(tx, x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Held, Reason: x.Held, Name: pause})
	return true
}

// takeBack ends the turn of an execution without members, which waits for an earlier condition again.
func takeBack(tx *txn.Tx, x *txn.Execution) {
	x.Ready = false
	x.Reason = ""
	x.Replacing = 0
	x.Revision++
	tx.Save(x)
}

// endHold passes a held execution on to the overlap policy, if its wait_for is still met. Its deadline counts from now.
func endHold(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	x.Held = ""
	x.HeldBy = ""
	x.ReleasedNs = tx.At
	x.ReleasedTerm = tx.State.Term
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.HoldEnded})
	if !AwaitAgain(tx, j, x) {
		enter(tx, j, x, nil)
	}
}

// reviewHolds holds the executions of a job that must be held, and then frees the others, oldest first.
func reviewHolds(tx *txn.Tx, j *txn.Job) {
	var free []*txn.Execution
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		x := tx.Execution(id)
		expireWaiver(tx, j, x)
		if x.Progress != nil {
			HoldSlots(tx, j, x)
			continue
		}
		if facts.HasSlots(x.ExecutionRecord) || facts.AwaitsJobs(x.ExecutionRecord) || gate.AwaitsApproval(x.ExecutionRecord) {
			continue
		}
		mustBeHeld := holdRun(tx, j, x)
		if !mustBeHeld && facts.IsHeld(x.ExecutionRecord) {
			free = append(free, x)
		}
	}
	StartQueued(tx, j)
	for _, x := range free {
		if facts.IsHeld(x.ExecutionRecord) { // an earlier one may have ended it
			endHold(tx, j, x)
		}
	}
}

// ReviewAllHolds is reviewHolds for each job with open executions.
func ReviewAllHolds(tx *txn.Tx) {
	if !tx.Has(feature.Holds) {
		return
	}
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
