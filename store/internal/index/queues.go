package index

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// The lanes are a job's queues of executions that may not start yet. When an execution's wait in LaneAwaiting,
// LaneUnapproved or LaneHeld ends, the execution moves on to the next lane that applies. The letters are part of stored
// keys.
const (
	LaneCurrent    = "c" // ordinary executions: started by the schedule, by a request or by a parent job
	LaneSerial     = "s" // catch-ups and repairs, which run one at a time whatever the overlap policy
	LaneBackfill   = "b" // executions of backfills, which are served after LaneCurrent and LaneSerial
	LaneAwaiting   = "w" // executions that wait for the jobs in wait_for
	LaneUnapproved = "u" // executions that wait for an approval
	LaneHeld       = "h" // executions whose job is paused or disabled
)

// LaneOf returns the lane that an open execution belongs to, whether or not the execution still waits. Executions of
// backfills from before version 6 have no backfill id, and belong to LaneSerial.
func LaneOf(x *orrerypb.ExecutionRecord) string {
	switch cause := execution.CauseKind(x.Cause); {
	case facts.AwaitsJobs(x):
		return LaneAwaiting
	case gate.AwaitsApproval(x):
		return LaneUnapproved
	case facts.IsHeld(x):
		return LaneHeld
	case x.Backfill != 0:
		return LaneBackfill
	case cause == execution.CauseCatchUp,
		cause == execution.CauseRepair, cause == execution.CauseBackfill,
		x.QueuedBoot:
		return LaneSerial
	}
	return LaneCurrent
}

// Turn is the position of an execution in the cluster's queue for members: lower turns are placed first. The high bits
// hold the rank, which follows from the job's priority, and the low bits hold the execution's id. So among equal
// priorities, the oldest execution comes first. The zero Turn stands for no execution.
type Turn uint64

// idBits is the number of bits of a Turn that hold the execution's id: enough for a thousand executions a second for
// two million years.
const idBits = 56

// TurnOf returns the turn of the execution with the given rank and id.
func TurnOf(rank uint32, id execution.ID) Turn { return Turn(rank)<<idBits | Turn(id) }

// LastTurn returns the greatest turn that an execution of a job with the given priority can have.
func LastTurn(priority int) Turn { return TurnOf(RankOf(priority), 1<<idBits-1) }

// Rank returns the rank of the execution that has the turn. A lower rank means a higher priority.
func (t Turn) Rank() uint32 { return uint32(t >> idBits) }

// Execution returns the id of the execution that has the turn.
func (t Turn) Execution() execution.ID { return execution.ID(t & (1<<idBits - 1)) }

// defaultRank is the rank of jobs without a priority. Executions from before ranks existed have 0
// and come first, as they are older.
const defaultRank = 128

// RankOf converts a job's priority to a rank. The order is reversed, so that an ascending index begins with the most
// urgent work: priority 100 is rank 28, and priority -100 is rank 228.
func RankOf(priority int) uint32 { return uint32(defaultRank - priority) }
