package catalog

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CountFailures pauses a job that has failed pause_after times in a row. Manual runs do not count, so
// trying a fix never pauses a job. The pause ends with the success of any run that has begun during it, or of the
// lost run that has caused it. If a newer run has failed since, that one only lets the next success end the pause. An
// execution that is reopened has been counted.
func CountFailures(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	switch {
	case j.Deleted:
	case x.Outcome == uint32(orrery.OutcomeSucceeded) && stats.IsOutdated(tx, j, x):
		if x.Pause != "" {
			x.Pause = ""
			j.PausedAfterFence = 0
		}
	case x.Outcome == uint32(orrery.OutcomeSucceeded):
		j.Failures = 0
		if facts.IsReopened(x.ExecutionRecord) && x.Pause != "" {
			x.Pause = ""
			EndFailurePause(tx, j)
		} else if !beganBefore(x, j.PausedAfterFence) {
			EndFailurePause(tx, j)
		}
	case !facts.IsFailure(x.Outcome) || j.Def.Job.PauseAfter == 0 || tx.Knob("never-pause-after"):
	case x.Reason == string(orrery.ReasonIncomplete): // nothing has failed in it
	case !byHand(x) && x.Backfill == 0 && !facts.IsReopened(x.ExecutionRecord):
		j.Failures++
		if j.Failures >= uint64(j.Def.Job.PauseAfter) {
			beginFailurePause(tx, j, x)
		}
	}
}

// beganBefore reports whether an execution has an attempt whose fence is at most the given one.
func beganBefore(x *txn.Execution, fence uint64) bool {
	return slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
		return len(slot.Attempts) > 0 && slot.Attempts[0].Fence <= fence
	})
}

// beginFailurePause pauses a job, unless that pause is in force or the cluster has too many.
func beginFailurePause(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	usual := facts.FailurePauseName(&orrerypb.JobState{Uid: j.Uid, Name: j.Name})
	name := facts.FailurePauseName(j.JobState)
	if isForeignPause(tx, j, name) {
		name = orrery.FreePauseName(usual, func(name string) bool {
			return defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name)) != nil
		})
	}
	former := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name))
	if (former != nil && former.Named.Pause.GetResumedNs() == 0) || (former == nil && !limits.HasRoomForPause(tx, j.Scope)) {
		return
	}
	author := tx.Author
	tx.Author = nil // the cluster pauses the job, not the client whose command ended the execution
	PutNamed(tx, wire.FromPause(orrery.Pause{
		Name:        name,
		Description: fmt.Sprintf("failures in a row: %d", j.Failures),
		Jobs:        []string{j.Name},
		Scope:       j.Scope,
		From:        wire.Time(tx.At),
	}), former)
	tx.Author = author
	j.Failures = 0
	j.PausedAfter = true
	x.Pause = name
	j.FailurePause = pick.If(name == usual, "", name)
	if tx.Has(feature.Holds) {
		j.PausedAfterFence = tx.Meta.LastFence
		j.JustPaused = true
	}
}

// EndFailurePause deletes the pause that pause_after began, if there is one.
func EndFailurePause(tx *txn.Tx, j *txn.Job) {
	if !j.PausedAfter {
		return
	}
	name := facts.FailurePauseName(j.JobState)
	j.PausedAfter = false
	j.PausedAfterFence = 0
	j.FailurePause = ""
	if record := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name)); record != nil && !isForeignPause(tx, j, name) {
		DeleteNamed(tx, record, orrery.ReasonOver)
	}
}

// isForeignPause reports whether a pause exists and belongs to another scope than a job.
func isForeignPause(tx *txn.Tx, j *txn.Job, name string) bool {
	record := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name))
	return record != nil && record.Named.Pause.GetScope() != j.Scope && tx.Has(feature.Reach) && tx.State.Catalog.Scoped()
}
