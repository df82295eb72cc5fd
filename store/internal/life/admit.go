package life

import (
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Every execution passes the conditions of package gate in one order. Where it stands is in its record, and
// [gate.WaitOf] reads it there.
//
//	admit ──▶ wait_for ──▶ approval ──▶ pause, disabled ──▶ overlap ──▶ resources, scope, member ──▶ first attempt
//	          wait.go      approval.go  hold.go ◀──────────────┴───────────────┘ a hold takes it back
//
// wait_for is asked again when a hold ends and before the first attempt; see [AwaitAgain].

// Admit takes every new execution through the conditions, until one keeps it. If none does, it is assigned to the given
// members, if there are any. admit reports whether it has used them.
func Admit(tx *txn.Tx, j *txn.Job, x *txn.Execution, members []*orrerypb.Place) bool {
	tx.EmitCreated(x)
	defer Admitting(tx, j)()
	if admitElsewhere(tx, j, x) {
		return false
	}
	if shed(tx, j, x) {
		return false
	}
	if await(tx, j, x) {
		return false
	}
	return proceed(tx, j, x, members)
}

// proceed is [Admit] for the conditions after wait_for.
func proceed(tx *txn.Tx, j *txn.Job, x *txn.Execution, members []*orrerypb.Place) bool {
	if awaitApproval(tx, j, x) {
		return false
	}
	if holdRun(tx, j, x) {
		return false
	}
	return enter(tx, j, x, members)
}

// shed keeps the runs of a job from piling up, and reports whether it has skipped the new one.
func shed(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	switch source := owed.SourceOf(x.ExecutionRecord); {
	case !tx.Has(feature.Holds):
		return false
	case source == gate.Chain:
		return shedChained(tx, j, x)
	case source != gate.DueTime, !x.UsesResources(), tx.Knob("pile-up"):
		return false
	}
	limit := lineLimit(tx, j)
	if j.Open-j.Waiting < uint64(limit) {
		return false
	}
	inLine := slices.DeleteFunc(load.OpenIDs(tx.KV, j.Uid), func(id uint64) bool {
		other := tx.Execution(id)
		return !other.Ready || owed.SourceOf(other.ExecutionRecord) != gate.DueTime
	})
	if len(inLine) < limit {
		return false
	}
	alerts.ReportMissed(tx, j, x, orrery.ReasonPiledUp)
	Skip(tx, x, orrery.ReasonPiledUp, inLine[0])
	return true
}

// lineLimit returns how many due times of a job may wait for resources.
func lineLimit(tx *txn.Tx, j *txn.Job) int {
	const none = math.MaxInt
	knowsRules := tx.Has(feature.Rules) && !tx.Knob("forget-rules")
	switch job := &j.Def.Job; {
	case knowsRules && job.ResourceQueue > 0:
		return job.ResourceQueue
	case job.StartDeadline > 0:
		return none
	case knowsRules && len(job.Uses) > 0 && tx.State.RulesOf(j.Def.Record) == schedule.Rules6:
		return none
	}
	return gate.MaxInLine
}

// shedChained bounds the owed runs that wait, and applies the key missed of a pause to a chained run that arrives during
// it. The latest of its rivals stay.
func shedChained(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if owed.BacklogIsFull(tx, j, x) {
		alerts.ReportMissed(tx, j, x, orrery.ReasonPiledUp)
		Skip(tx, x, orrery.ReasonPiledUp, oldestOpen(tx, j))
		return true
	}
	h := pauseOf(tx, j, x)
	if h == nil {
		return false
	}
	held := slices.DeleteFunc(owed.RivalsIn(tx, records.Queued.Of(j.Uid, index.LaneHeld), x), func(id uint64) bool {
		return owed.SourceOf(tx.Execution(id).ExecutionRecord) != gate.Chain
	})
	switch orrery.Missed(h.Missed) {
	case orrery.MissedSkip:
		if owed.KeepsTurn(tx, x) && (x.Subject != 0 || x.OwnDate) { // the pause's author has only let scheduled dates go
			x.Pause = h.Pause
			alerts.ReportMissed(tx, j, x, orrery.ReasonPaused)
		}
		skipPaused(tx, x, h)
		return true
	case orrery.MissedOnce:
		for _, id := range held {
			skipPaused(tx, tx.Execution(id), h)
		}
	default:
		for _, id := range held[:max(0, len(held)+1-gate.MaxHeld)] {
			alerts.ReportMissed(tx, j, tx.Execution(id), orrery.ReasonPiledUp)
			Skip(tx, tx.Execution(id), orrery.ReasonPiledUp, 0)
		}
	}
	return false
}

func skipPaused(tx *txn.Tx, x *txn.Execution, h *orrerypb.Hold) {
	x.Pause = h.Pause
	Skip(tx, x, orrery.ReasonPaused, 0)
}
