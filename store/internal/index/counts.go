package index

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// Counts is what one execution contributes to the counters in its job's JobState. Each field is 0 or 1.
type Counts struct {
	Open       uint64 // the execution is open
	Waiting    uint64 // the execution waits in any lane
	Awaiting   uint64 // the execution is in LaneAwaiting
	Unapproved uint64 // the execution is in LaneUnapproved
	Held       uint64 // the execution is in LaneHeld

	Serial, SerialWaiting       uint64 // Open and Waiting, for an execution of LaneSerial
	Backfills, BackfillsWaiting uint64 // Open and Waiting, for an execution of LaneBackfill
	BookedAhead                 uint64 // the execution is for a booking, and has not started

	Kept                  uint64 // the execution is closed, and in the history
	Skips                 uint64 // the record stands for one or more skips
	RunsAside, SkipsAside uint64 // the run or skip is kept beyond the job's history limit
}

// CountsOf returns what an execution in its current state contributes to the counters of its job.
func CountsOf(x *orrerypb.ExecutionRecord) Counts {
	if x.Outcome != uint32(execution.OutcomeNone) {
		c := Counts{Kept: 1, Skips: min(x.Skips, 1)}
		if x.Aside {
			c.RunsAside = 1 - c.Skips
			c.SkipsAside = c.Skips
		}
		return c
	}
	c := Counts{Open: 1}
	if facts.WaitsInLane(x) {
		c.Waiting = 1
	}
	if x.Booking != "" && !work.HasStarted(x) {
		c.BookedAhead = 1
	}
	switch LaneOf(x) {
	case LaneAwaiting:
		c.Awaiting = 1
	case LaneUnapproved:
		c.Unapproved = 1
	case LaneHeld:
		c.Held = 1
	case LaneSerial:
		c.Serial = c.Open
		c.SerialWaiting = c.Waiting
	case LaneBackfill:
		c.Backfills = c.Open
		c.BackfillsWaiting = c.Waiting
	}
	return c
}

// Apply updates a job's counters for an execution whose contribution has changed from before to c. A negative
// difference wraps around, so adding it decrements the unsigned counter.
func (c Counts) Apply(j *orrerypb.JobState, before Counts) {
	j.Open += c.Open - before.Open
	j.Waiting += c.Waiting - before.Waiting
	j.Awaiting += c.Awaiting - before.Awaiting
	j.Unapproved += c.Unapproved - before.Unapproved
	j.Held += c.Held - before.Held
	j.Backfills += c.Backfills - before.Backfills
	j.BackfillsWaiting += c.BackfillsWaiting - before.BackfillsWaiting
	j.Serial += c.Serial - before.Serial
	j.SerialWaiting += c.SerialWaiting - before.SerialWaiting
	j.BookedAhead += c.BookedAhead - before.BookedAhead
	j.Kept += c.Kept - before.Kept
	j.SkipsKept += c.Skips - before.Skips
	j.RunsAside += c.RunsAside - before.RunsAside
	j.SkipsAside += c.SkipsAside - before.SkipsAside
}
