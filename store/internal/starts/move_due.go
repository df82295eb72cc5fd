package starts

import (
	"cmp"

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
	AdminOnly: true,
	Basis:     func(*orrerypb.MoveDue) apply.Basis { return apply.AllDefinitions },
	Apply:     moveDue,
	NoAudit:   apply.Internal,
})

// moveDue stores the heads that the leader has recomputed after a change of a time zone, a calendar, a pause or the
// cluster's time. It ignores the whole command if the cluster's zone has changed meanwhile, and a single item if the
// item's job has changed. The last page of a recomputation completes it only if no later one has been asked for.
//
// An item that applies also says whether a pause holds the job's head. If the item names no pause, the job is released.
func moveDue(tx *txn.Tx, command *orrerypb.MoveDue) *orrerypb.Answer {
	answer := apply.Unchanged()
	isLatest := command.ZoneSet == cmp.Or(tx.Meta.HeadsWanted, tx.Meta.ZoneSet)
	if !isLatest && command.ZoneSet != tx.Meta.ZoneSet {
		return answer
	}
	answer.Changed = catalog.AdvanceWalk(tx, command)
	for _, moved := range command.Jobs {
		j := tx.Job(moved.Uid)
		if j == nil || j.Deleted || j.Over || j.Version != moved.Version || j.NextNs != moved.DueNs {
			continue
		}
		// If the job is decided into the future and no early ping explains that, the cluster's time has stepped back.
		if j.LastDecidedNs > tx.Meta.LastAtNs && !dues.MayHaveClaim(tx, j) {
			if dues.RecordEarlyRuns(tx, j) {
				answer.Changed = true
			}
		}
		if j.Disabled {
			continue // it has no head to move
		}
		moved = skipRepeat(tx, j, moved)
		if !prepareMove(tx, j, moved) {
			continue
		}
		// A changed calendar may have moved later due times even if the head stays. Compare the revisions before
		// setting the head, which updates j.Revision.
		revised := defs.UsesCalendars(j.Def) && j.Revision != tx.Meta.Revision
		catalog.MoveSkip(tx, moved.Skip)
		catalog.SetNextDue(tx, j, moved.NextNs)
		if moved.NextNs != moved.DueNs {
			j.MovedNs = moved.NextNs
			tx.EmitJob(j, &orrerypb.Event{Kind: event.DueMoved, DueNs: moved.DueNs, NextNs: moved.NextNs})
		} else {
			tx.HoldDueTime(j, moved.PausedBy, moved.PausedUntilNs)
		}
		if revised || moved.NextNs != moved.DueNs {
			tx.RecheckFinishBy(j, 0)
		}
		tx.SaveJob(j)
		life.ReviewWaitersOf(tx, j, 0)
		answer.Changed = true
	}
	if command.Zones != "" && isLatest && (tx.Meta.Zones != command.Zones || tx.Meta.HeadsWanted != 0) {
		tx.Meta.Zones = command.Zones
		tx.Meta.HeadsWanted = 0
		answer.Changed = true
	}
	return answer
}

// skipRepeat handles an item whose Skip names no pause. The leader has then moved the head beyond the due times in Skip,
// because they repeat a date. If a pause can skip them instead, so that users see the skip and can end it, skipRepeat
// writes the pause, and returns an item that moves the head to the first of them. Otherwise it returns moved.
func skipRepeat(tx *txn.Tx, j *txn.Job, moved *orrerypb.MovedDue) *orrerypb.MovedDue {
	skip := moved.Skip
	if skip == nil || skip.Pause != "" || skip.FromNs <= max(tx.At, j.LastDecidedNs) {
		return moved
	}
	if catalog.SkipRepeat(tx, j, skip) == "" {
		return moved
	}
	return &orrerypb.MovedDue{Uid: moved.Uid, Version: moved.Version, DueNs: moved.DueNs, NextNs: skip.FromNs}
}

// prepareMove reports whether the item moved should be applied to j. If the new head is a future due time that was
// decided while the clock was ahead, prepareMove first makes the job's future due times undecided again. A head never
// moves back to a decided due time in the past.
func prepareMove(tx *txn.Tx, j *txn.Job, moved *orrerypb.MovedDue) bool {
	switch next := moved.NextNs; {
	case next == j.NextNs:
		// The head stays, so the item matters only if the job's pause or the revision of its calendars has changed.
		otherHold := j.PausedBy != moved.PausedBy || j.PausedUntilNs != moved.PausedUntilNs
		return (otherHold && facts.HasWorkToHold(j.JobState)) ||
			(defs.UsesCalendars(j.Def) && j.Revision != tx.Meta.Revision)
	case next != 0 && next <= j.LastDecidedNs:
		return dues.Undecide(tx, j, next)
	case j.NextNs == 0 && !defs.UsesCalendars(j.Def):
		// Without a calendar, a schedule that has run out gets a due time again only after the time has stepped back.
		return next > tx.At
	}
	return true
}
