package starts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The state measures time by the leaders' stamps, which follow most members' clocks. When wrong
// clocks are corrected, the leader's time steps. The functions below keep that step from ending a
// wait early or late, and undo decisions about due times that are now in the future.

var setClockCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SetClock]{
	Since:     feature.SetClock,
	AdminOnly: true,
	Apply:     SetClock,
	NoAudit:   apply.Internal,
})

// SetClock shifts the start of every timer, so that its remaining time is unchanged. No start
// ends up in the future.
func SetClock(tx *txn.Tx, command *orrerypb.SetClock) *orrerypb.Answer {
	if command.ClockSet != tx.Meta.ClockSet {
		return apply.Unchanged()
	}
	by, now := command.ByNs, tx.At+command.ByNs
	move := func(ns *int64) {
		if *ns != 0 {
			*ns = min(*ns+by, now)
		}
	}
	for _, id := range records.AllIDs(tx.KV, records.Open.Prefix) {
		x := tx.Execution(id)
		if tx.Has(feature.Steps) {
			x.FirstCreatedNs = restore.FirstCreatedNs(x.ExecutionRecord)
		}
		move(&x.CreatedNs)
		move(&x.ReleasedNs)
		move(&x.ReadyNs)
		if tx.Has(feature.Holds) {
			move(&x.StartedNs) // see runs.lacksMemberSince
		}
		if tx.Has(feature.Holds) && !facts.HasSlots(x.ExecutionRecord) && x.DueNs > x.CreatedNs {
			x.Revision++ // see index.StartWithin
		}
		if gate.AwaitsApproval(x.ExecutionRecord) {
			move(&x.Approval.AskedNs)
			life.SetAnswerDeadline(x)
		}
		if x.Progress != nil {
			move(&x.Progress.HeldSinceNs)
		}
		if x.Watch != nil {
			move(&x.Watch.SetNs)
		}
		for i, slot := range tx.Slots(x) {
			move(&slot.BackoffSetNs)
			a := facts.LastAttempt(slot)
			if a != nil && tx.Has(feature.FiredOnce) && slot.State == uint32(orrery.StateRunning) && x.Elsewhere {
				move(&a.Result.StartedNs) // its run time is the difference of two stamps
			}
			tx.SaveSlot(x, i)
		}
		tx.Save(x)
	}
	if tx.Meta.FormerUntilNs != 0 {
		tx.Meta.FormerUntilNs = min(tx.Meta.FormerUntilNs+by, now+tx.Meta.FormerLostAfterNs)
	}
	if tx.Meta.LastAtNs-now > int64(tx.State.Config().MisfireAfter) {
		tx.Meta.Zones = "" // the leader then examines all due times: decided ones may be in the future
	}
	if tx.Has(feature.Steps) {
		alerts.Outbox(tx).Redate(move)
	}
	if tx.Has(feature.WorkerLives) {
		tx.AccessWriter().RedateAbsences(move)
	}
	dues.DismissEarly(tx, now)
	redateBookings(tx, now, tx.Meta.LastAtNs)
	tx.Meta.LastAtNs = now
	tx.Meta.ClockSet = tx.Index
	redateNamed(tx, now)
	tx.Emit(&orrerypb.Event{Kind: event.ClockSet, ForNs: by})
	alerts.ScheduleFinishChecks(tx, min(now, tx.At))
	return apply.Changed()
}
