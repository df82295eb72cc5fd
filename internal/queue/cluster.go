package queue

import (
	"iter"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// SlotCost is one slot of a member, in the units in which candidates and placements count slots here. A call takes a
// fraction of it.
const SlotCost = job.ProcessCost

// Moment is when a round takes place, and on which members.
type Moment struct {
	Now        time.Time
	Boot       time.Duration
	Candidates []placement.Candidate // the round counts on them what it starts and keeps
}

// Cluster is what a round asks, and reports to. No method may change the queue.
type Cluster[T any] interface {
	Usage
	Chooser[T]

	// Start proposes a waiter on some members, and adds its slots to Running of those among the candidates.
	Start(w *Waiter[T], members []string, candidates []placement.Candidate)

	// Kept reports that something was kept from later waiters.
	Kept(Kept)

	// Knob reports whether a rule is to be broken on purpose.
	Knob(name string) bool
}

// Usage says what the cluster has, and what is in use.
type Usage interface {
	// Capacity returns that of a resource of the cluster or a quota. For a resource of members, ok is false.
	Capacity(resource string) (n int64, ok bool)

	// Holdings yields all that runs, and what pending proposals hold of resources, in any order.
	Holdings() iter.Seq[Holding]

	// Running returns how many attempts of an execution are assigned, and have not ended.
	Running(execution.ID) int
}

// Chooser says what waiters need, and where they may go.
type Chooser[T any] interface {
	// Uses returns the resources of a waiter, with its scope's quota. It is empty if it only needs a slot.
	Uses(*Waiter[T]) map[string]int64

	// Eligible returns a copy of the candidates that could run a waiter if they were idle, and its placement. Uses of
	// that has what it needs of each member, always with slots.
	Eligible(*Waiter[T], []placement.Candidate) ([]placement.Candidate, placement.Placement)

	// Choose returns the members for a waiter, or nil if it has to wait.
	Choose(*Waiter[T], []placement.Candidate) []string
}

// Holding is an attempt, or anything else that holds resources. Those of the cluster count once for an execution, or
// for each of its items.
type Holding struct {
	Execution execution.ID // 0: it has none
	List      List
	Member    string // "": none
	Uses      map[string]int64
}

// Kept is what a round keeps from later waiters.
type Kept uint8

const (
	KeptResource   Kept = iota // the one resource of the cluster that a waiter lacks
	KeptMember                 // room on a member
	KeptEverything             // all that a waiter needs, after [OvertakenFor]
	KeptHeadroom               // what a list leaves free
	KeptMore                   // further room on a member that has some kept for another waiter
)

// The knobs that a round asks for.
const (
	KnobIgnoreCapacity        = "ignore-capacity"
	KnobIgnoreMemberResources = "ignore-member-resources"
	KnobOvertakeInLine        = "overtake-in-line"
	KnobServeLatestFirst      = "serve-latest-first"
	KnobItemsFillSlots        = "items-fill-slots"
	KnobItemsFillQuota        = "items-fill-quota"
	KnobOldestListFirst       = "oldest-list-first"
)
