package starts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The state measures time by the stamps of log entries, which follow the clocks of most members. When wrong clocks are
// corrected, the stamps jump forward or back. The leader announces such a step with a SetClock command, so that the
// step makes no wait end early or late.

var setClockCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SetClock]{
	AdminOnly: true,
	Apply:     SetClock,
	NoAudit:   apply.Internal,
})

// SetClock adapts the state to a step of the cluster's time by command.ByNs, which is negative for a step back. It
// shifts the start of every timer by the step, but never beyond the new present. For example, a back-off with 20
// seconds left still has 20 seconds left after the time has stepped back by an hour.
//
// A step of 0 only moves times that lie in the future to the present. SetClock does nothing if another step was applied
// since the command was computed.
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
		x.FirstCreatedNs = restore.FirstCreatedNs(x.ExecutionRecord)
		move(&x.CreatedNs)
		move(&x.ReleasedNs)
		move(&x.ReadyNs)
		move(&x.StartedNs) // the wait for another member may count from this time
		if !facts.HasSlots(x.ExecutionRecord) && x.DueNs > x.CreatedNs {
			// The due time is in the future again. With a revision, the start deadline counts from the execution's
			// creation instead of from the due time.
			x.Revision++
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
			if a != nil && slot.State == uint32(execution.StateRunning) && x.Elsewhere {
				// The run time of a job elsewhere is the difference between the stamps of two pings.
				move(&a.Result.StartedNs)
			}
			tx.SaveSlot(x, i)
		}
		tx.SaveExecution(x)
	}
	if tx.Meta.FormerUntilNs != 0 {
		tx.Meta.FormerUntilNs = min(tx.Meta.FormerUntilNs+by, now+tx.Meta.FormerLostAfterNs)
	}
	if tx.Meta.LastAtNs-now > int64(tx.State.Config().MisfireAfter) {
		tx.WantHeads() // decided due times may be in the future now
	}
	alerts.Outbox(tx).Redate(move)
	tx.AccessWriter().RedateAbsences(move)
	redateRequestFloor(tx, by, now)
	dues.DismissEarly(tx, now)
	// redateBookings needs the latest stamp from before the step, so LastAtNs is updated afterwards.
	redateBookings(tx, now, tx.Meta.LastAtNs)
	tx.Meta.LastAtNs = now
	tx.Meta.ClockSet = tx.Index
	tx.Meta.StaleBeforeNs = pick.If(by > int64(tx.State.Config().MisfireAfter), now-by/2, 0)
	redateNamed(tx, now)
	tx.Emit(&orrerypb.Event{Kind: event.ClockSet, ForNs: by})
	alerts.ScheduleFinishChecks(tx, min(now, tx.At))
	return apply.Changed()
}

// redateRequestFloor takes back the floor of requests if a restore has set it to a time that lies in the future after a
// step by by, to now. Until that time, every request would be refused as too old.
//
// The restore's other times stay. The step may be the mistake, and files and messages that have run would then no
// longer be held.
func redateRequestFloor(tx *txn.Tx, by, now int64) {
	if floor := tx.Meta.RequestFloorNs; now < floor && floor <= tx.Meta.Restored.GetAtNs() {
		tx.Meta.RequestFloorNs = min(floor+by, now)
	}
}

// redateBookings keeps waiting bookings due after the time has stepped back from latest to now. A booking that was made
// to run at once has the stamp of its creation, which may now be in the future; it is moved to just before now. A
// booking for an explicit time keeps that time.
func redateBookings(tx *txn.Tx, now, latest int64) {
	var keys []string
	tx.KV.Scan(records.WaitingBookings.Prefix, "", func(key, _ string) bool {
		if _, at, _ := records.WaitingBookings.Split(key); at > now && at <= latest {
			keys = append(keys, key)
		}
		return true
	})
	for i, indexKey := range keys {
		uid, _, key := records.WaitingBookings.Split(indexKey)
		j := tx.Job(uid)
		if b := load.Booking(tx.KV, j.Uid, key); !b.Dated {
			b.AtNs = now - int64(len(keys)-i) // one nanosecond apart, to keep the bookings' order
			bookings.Set(tx, j, key, b)
		}
	}
}

// redateNamed corrects the named definitions, such as pauses and calendars, after the time has stepped back. Each
// version whose time of writing is later than now is redated to now, and so is a later time at which such a version of
// a pause was resumed.
func redateNamed(tx *txn.Tx, now int64) {
	for _, ref := range defs.Refs(tx.State.Catalog, "") {
		current := defs.Current(tx.State.Catalog, ref)
		if current.UpdatedNs <= now {
			continue
		}
		versions := slices.Clone(defs.VersionsOf(tx.State.Catalog, ref))
		for i, v := range versions {
			pause := v.Named.Pause
			if v.UpdatedNs > now {
				versions[i].NamedRecord = &orrerypb.NamedRecord{
					Named:         catalog.WithResumption(v.Named, min(pause.GetResumedNs(), now), pause.GetResumedMissed()),
					Version:       v.Version,
					UpdatedNs:     now,
					Author:        v.Author,
					Revision:      catalog.NextRevision(tx),
					Addresses:     v.Addresses,
					ReservesUsers: v.ReservesUsers,
				}
			}
		}
		catalog.ReplaceVersions(tx, current.Named, versions)
	}
}
