package queue

import (
	"cmp"
	"math"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Turn is the place of a run among all runs. The zero value is none.
type Turn struct {
	Rank      uint32 // the lowest is served first
	Execution execution.ID
}

// Front returns a turn that no run comes before.
func Front() Turn { return Turn{Execution: 1} }

// Back returns the turn of a run of some rank that is yet to be created.
func Back(rank uint32) Turn { return Turn{rank, math.MaxUint64} }

func (t Turn) isNone() bool { return t == Turn{} }

func (t Turn) before(other Turn) bool { return t.position().compare(other.position()) < 0 }

func (t Turn) position() position { return position{rank: t.Rank, age: age{newest: t.Execution}} }

// earlier returns the earlier of two turns, of which either may be none.
func earlier(a, b Turn) Turn {
	if a.isNone() || (!b.isNone() && b.before(a)) {
		return b
	}
	return a
}

// position is the place of a waiter in the order of the package.
type position struct {
	rank uint32
	load int
	age
}

// age is when a waiter has joined the queue.
type age struct {
	newest   execution.ID // of all executions then; for a run, its own
	rejoined uint64       // counts the lists that went to the back; 0: it never did
}

func (p position) compare(other position) int {
	return cmp.Or(
		cmp.Compare(p.rank, other.rank),
		cmp.Compare(p.load, other.load),
		cmp.Compare(p.newest, other.newest),
		cmp.Compare(p.rejoined, other.rejoined),
	)
}

// following returns the turn right after t.
func (t Turn) following() Turn { return Turn{t.Rank, t.Execution + 1} }
