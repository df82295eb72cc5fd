package starts

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var moveDueCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.MoveDue]{
	Since:     feature.MoveDue,
	AdminOnly: true,
	Basis:     func(*orrerypb.MoveDue) apply.Basis { return apply.AllDefinitions },
	Apply:     moveDue,
	NoAudit:   apply.Internal,
})

// moveDue moves the next due times of jobs that are as the leader saw them, if the cluster's zone
// is unchanged. A next due time always stays after the job's decided due times, unless those are in
// the future. It releases each job from its pause, unless the item holds it.
func moveDue(tx *txn.Tx, command *orrerypb.MoveDue) *orrerypb.Answer {
	answer := apply.Unchanged()
	if command.ZoneSet != tx.Meta.ZoneSet {
		return answer
	}
	answer.Changed = catalog.AdvanceWalk(tx, command)
	for _, moved := range command.Jobs {
		j := tx.Job(moved.Uid)
		if j == nil || !facts.IsEnabled(j.JobState) || j.Version != moved.Version || j.NextNs != moved.DueNs {
			continue
		}
		if j.LastDecidedNs > tx.Meta.LastAtNs && !dues.MayHaveClaim(tx, j) {
			if dues.RecordEarlyRuns(tx, j) {
				answer.Changed = true
			}
		}
		if !mayMove(tx, j, moved) {
			continue
		}
		revised := defs.UsesCalendars(j.Def) && j.Revision != tx.Meta.Revision // later due times may have moved
		catalog.MoveSkip(tx, moved.Skip)
		catalog.SetNextDue(tx, j, moved.NextNs)
		if moved.NextNs != moved.DueNs {
			j.MovedNs = moved.NextNs
			tx.EmitJob(j, &orrerypb.Event{Kind: event.DueMoved, DueNs: moved.DueNs, NextNs: moved.NextNs})
		} else {
			tx.HoldDueTime(j, moved.PausedBy, moved.PausedUntilNs)
		}
		if revised || moved.NextNs != moved.DueNs {
			tx.CheckSoon(j, 0)
		}
		tx.SaveJob(j)
		life.ReviewWaitersOf(tx, j, 0)
		answer.Changed = true
	}
	if command.Zones != "" && tx.Meta.Zones != command.Zones {
		tx.Meta.Zones = command.Zones
		answer.Changed = true
	}
	return answer
}

// mayMove reports whether an item changes a job, and is allowed to. A job without a due time gets
// one from a calendar, or after the clock was ahead.
func mayMove(tx *txn.Tx, j *txn.Job, moved *orrerypb.MovedDue) bool {
	switch next := moved.NextNs; {
	case next == j.NextNs:
		otherHold := j.PausedBy != moved.PausedBy || j.PausedUntilNs != moved.PausedUntilNs
		return (otherHold && facts.HasWorkToHold(j.JobState)) || (defs.UsesCalendars(j.Def) && j.Revision != tx.Meta.Revision)
	case next != 0 && next <= j.LastDecidedNs:
		return dues.Undecide(tx, j, next)
	case j.NextNs == 0 && !defs.UsesCalendars(j.Def):
		return tx.Has(feature.SetClock) && next > tx.At
	}
	return true
}
