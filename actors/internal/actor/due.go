package actor

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// FireDue passes the Scheduler's decisions to the Dispatcher, which chooses members and proposes the decisions. The
// answer is Proposed.
type FireDue struct {
	Ref   uint64
	Term  uint64
	At    time.Time // the cluster's time of the decisions, which becomes the command's stamp
	Items []DueItem

	Revision uint64 // the revision of the catalog that the decisions were computed from
}

// DueItem is the Scheduler's decision about one job, with what the Dispatcher needs to choose members for the job.
type DueItem struct {
	Item      *orrerypb.FireItem
	Placement placement.Placement
	Priority  int    // the item with the highest priority is placed first
	Start     bool   // one of the due times may start immediately, so the item needs members
	Key       uint64 // spreads the choice of members evenly
}

// BurstAhead reports the next instant at which many jobs are due together: see [store.MinBurst]. From the Scheduler to
// the Dispatcher, once for each such burst.
type BurstAhead struct {
	Term uint64
	At   time.Time
}

// BackoffElapsed reports that a slot's next attempt is due. From the Scheduler to the Dispatcher.
type BackoffElapsed struct {
	Term      uint64
	Execution execution.ID
	Slot      int
	N         int // the number of the attempt that failed; 0 if the slot waits for its first attempt
}

// SpreadKey returns the [DueItem.Key] for a job's next due time. Any bits will do, since the placement mixes them.
func SpreadKey(due store.DueJob) uint64 {
	return due.Record.GetUid()*0x9e3779b97f4a7c15 ^ uint64(wire.Nanos(due.Head))
}

// StartsAtOnce reports whether the next execution of a job can get its members in the Fire command that creates it. An
// execution that waits for other executions, uses resources or fans out over members gets them by a later Assign.
func StartsAtOnce(catalog *store.Catalog, due store.DueJob) bool {
	return MayStart(&due.Job, due.Open) && len(catalog.Uses(&due.Job)) == 0 && !job.FansOutOver(&due.Job, true)
}

// MayStart guesses whether a new execution of a job could start beside the given number of open executions. Apply
// decides; a wrong guess only costs an Assign, or an unused choice of members.
func MayStart(j *job.Job, open int) bool {
	if open == 0 {
		return true
	}
	belowLimit := j.MaxParallel == 0 || open < j.MaxParallel
	return j.Overlap == job.OverlapAllow && !j.Ephemeral && belowLimit
}
