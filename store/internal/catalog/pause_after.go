package catalog

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// ApplyPauseAfter counts a job's consecutive failures when an execution closes, and pauses the job when they reach
// pause_after. Failures of manual runs, repairs and backfills do not count, so trying a fix never pauses a job. Nor
// does the second end of a reopened execution, whose loss was already counted.
//
// The pause ends when a run that began during the pause succeeds, or when the lost run that caused the pause is
// resumed and succeeds. The caller saves the job and the execution.
func ApplyPauseAfter(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	switch {
	case j.Deleted:
	case x.Outcome == uint32(execution.OutcomeSucceeded) && stats.IsOutdated(tx, j, x):
		// x was counted as lost, and has now succeeded. The job stays paused, because a newer execution has failed.
		// If that mistaken loss began the pause, the next success ends the pause, whenever its execution started.
		if x.Pause != "" {
			x.Pause = ""
			j.PausedAfterFence = 0
		}
	case x.Outcome == uint32(execution.OutcomeSucceeded):
		j.Failures = 0
		if facts.IsReopened(x.ExecutionRecord) && x.Pause != "" {
			x.Pause = ""
			EndFailurePause(tx, j)
		} else if !beganBefore(x, j.PausedAfterFence) {
			EndFailurePause(tx, j)
		}
	case !facts.IsFailure(x.Outcome) || j.Def.Job.PauseAfter == 0 || tx.Knob("never-pause-after"):
	case x.Reason == string(execution.ReasonIncomplete): // none of the execution's own attempts has failed
	case !isManualOrRepair(x) && x.Backfill == 0 && !facts.IsReopened(x.ExecutionRecord):
		j.Failures++
		if j.Failures >= uint64(j.Def.Job.PauseAfter) {
			beginFailurePause(tx, j, x)
		}
	}
}

// isManualOrRepair reports whether an execution is a manual run or a repair.
func isManualOrRepair(x *txn.Execution) bool {
	return execution.CauseKind(x.Cause) == execution.CauseManual ||
		execution.CauseKind(x.Cause) == execution.CauseRepair
}

// beganBefore reports whether an execution had begun by the time that the given fence was issued. Fences grow with
// every attempt, so they order events without a clock.
func beganBefore(x *txn.Execution, fence uint64) bool {
	return slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
		return len(slot.Attempts) > 0 && slot.Attempts[0].Fence <= fence
	})
}

// beginFailurePause creates the pause of a job that has reached pause_after, and records the pause's name in x, the
// failure that caused it. It does nothing if that pause is already in force, or if there is no room for another pause.
// If another scope has a pause with the usual name, a free name is chosen.
func beginFailurePause(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	usual := facts.FailurePauseName(&orrerypb.JobState{Uid: j.Uid, Name: j.Name})
	name := facts.FailurePauseName(j.JobState)
	if isForeignPause(tx, j, name) {
		name = pause.FreeName(usual, func(name string) bool {
			return defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name)) != nil
		})
	}
	former := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name))
	if (former != nil && former.Named.Pause.GetResumedNs() == 0) ||
		(former == nil && !limits.HasRoomForPause(tx, j.Scope)) {
		return
	}
	author := tx.Author
	tx.Author = nil // the cluster pauses the job, not the client whose command ended the execution
	PutNamed(tx, wire.FromPause(pause.Pause{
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
	j.PausedAfterFence = tx.Meta.LastFence
	j.JustPaused = true
}

// EndFailurePause deletes the pause that pause_after has created for a job, if there is one. The caller saves the job.
func EndFailurePause(tx *txn.Tx, j *txn.Job) {
	if !j.PausedAfter {
		return
	}
	name := facts.FailurePauseName(j.JobState)
	j.PausedAfter = false
	j.PausedAfterFence = 0
	j.FailurePause = ""
	record := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name))
	if record != nil && !isForeignPause(tx, j, name) {
		DeleteNamed(tx, record, execution.ReasonOver)
	}
}

// isForeignPause reports whether a pause with the given name exists in a scope other than the job's. pause_after must
// neither overwrite nor delete such a pause.
func isForeignPause(tx *txn.Tx, j *txn.Job, name string) bool {
	record := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name))
	return record != nil && record.Named.Pause.GetScope() != j.Scope && tx.State.Catalog.Scoped()
}
