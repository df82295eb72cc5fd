package store

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// FailurePause returns the name of the pause that a job's pause_after has begun or, without one, its usual name.
func FailurePause(job *orrerypb.JobState) string {
	name := "failing-" + job.Name
	if len(name) > 128 { // the longest name
		name = fmt.Sprintf("failing-%d-%.16s", job.Uid, job.Name)
	}
	return cmp.Or(job.FailurePause, name)
}

// countFailures pauses a job that has failed pause_after times in a row. Manual runs do not count, so
// trying a fix never pauses a job. The pause ends with the success of any run that has begun during it, or of the
// lost run that has caused it. If a newer run has failed since, that one only lets the next success end the pause. An
// execution that is reopened has been counted.
func (c *transaction) countFailures(j *job, x *execution) {
	switch {
	case j.Deleted:
	case x.Outcome == uint32(orrery.OutcomeSucceeded) && c.isOutdated(j, x):
		if x.Pause != "" {
			x.Pause = ""
			j.PausedAfterFence = 0
		}
	case x.Outcome == uint32(orrery.OutcomeSucceeded):
		j.Failures = 0
		if isReopened(x.ExecutionRecord) && x.Pause != "" {
			x.Pause = ""
			c.endFailurePause(j)
		} else if !beganBefore(x, j.PausedAfterFence) {
			c.endFailurePause(j)
		}
	case !isFailure(x.Outcome) || j.def.Job.PauseAfter == 0 || c.Knob("never-pause-after"):
	case x.Reason == string(orrery.ReasonIncomplete): // nothing has failed in it
	case !byHand(x) && x.Backfill == 0 && !isReopened(x.ExecutionRecord):
		j.Failures++
		if j.Failures >= uint64(j.def.Job.PauseAfter) {
			c.beginFailurePause(j, x)
		}
	}
}

// beganBefore reports whether an execution has an attempt whose fence is at most the given one.
func beganBefore(x *execution, fence uint64) bool {
	return slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
		return len(slot.Attempts) > 0 && slot.Attempts[0].Fence <= fence
	})
}

// beginFailurePause pauses a job, unless that pause is in force or the cluster has too many.
func (c *transaction) beginFailurePause(j *job, x *execution) {
	usual := FailurePause(&orrerypb.JobState{Uid: j.Uid, Name: j.Name})
	name := FailurePause(j.JobState)
	if c.isForeignPause(j, name) {
		name = orrery.FreePauseName(usual, func(name string) bool {
			return c.s.catalog.current(refOf(wire.KindPause, name)) != nil
		})
	}
	former := c.s.catalog.current(refOf(wire.KindPause, name))
	if (former != nil && former.Named.Pause.GetResumedNs() == 0) || (former == nil && !c.hasRoomForPause(j.Scope)) {
		return
	}
	author := c.Author
	c.Author = nil // the cluster pauses the job, not the client whose command ended the execution
	c.putNamed(wire.FromPause(orrery.Pause{
		Name:        name,
		Description: fmt.Sprintf("failures in a row: %d", j.Failures),
		Jobs:        []string{j.Name},
		Scope:       j.Scope,
		From:        wire.Time(c.At),
	}), former)
	c.Author = author
	j.Failures = 0
	j.PausedAfter = true
	x.Pause = name
	j.FailurePause = ifElse(name == usual, "", name)
	if c.Has(feature.Holds) {
		j.PausedAfterFence = c.Meta.LastFence
		j.justPaused = true
	}
}

// endFailurePause deletes the pause that pause_after began, if there is one.
func (c *transaction) endFailurePause(j *job) {
	if !j.PausedAfter {
		return
	}
	name := FailurePause(j.JobState)
	j.PausedAfter = false
	j.PausedAfterFence = 0
	j.FailurePause = ""
	if record := c.s.catalog.current(refOf(wire.KindPause, name)); record != nil && !c.isForeignPause(j, name) {
		c.deleteNamed(record, orrery.ReasonOver)
	}
}

// isForeignPause reports whether a pause exists and belongs to another scope than a job.
func (c *transaction) isForeignPause(j *job, name string) bool {
	record := c.s.catalog.current(refOf(wire.KindPause, name))
	return record != nil && record.Named.Pause.GetScope() != j.Scope && c.Has(feature.Reach) && c.s.catalog.Scoped()
}
