package placing

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/queue"
)

// Backlog starts the sweeps over the runs that wait in the state, and requests their pages. [queue.Backlog] tracks
// where a sweep is, and [Rounds.ServePage] places the runs of each page.
type Backlog struct {
	lead    *leadership.State
	members *members.Table
	queue   *waitQueue

	ref uint64 // the reference of the pending query for a page; 0 if there is none
}

// sweepFrom notes that runs may wait from a turn on, and has them placed. If a member has room, the round
// after this message restarts the sweep at the first waiting run, so that the new runs do not overtake older ones.
func (b *Backlog) sweepFrom(from queue.Turn) {
	backlog := &b.queue.Backlog
	backlog.Add(from)
	if b.lead.Placing {
		backlog.Sweep(from)
	}
}

// add has a new run placed.
func (b *Backlog) add(turn queue.Turn) {
	if b.lead.Placing {
		b.queue.Backlog.Arrive(turn)
	}
	b.sweepFrom(turn)
}

// SweepAll sweeps the backlog from its front, whether or not any run is known to wait.
func (b *Backlog) SweepAll() { b.sweepFrom(queue.Front()) }

// SweepWaiting sweeps the backlog again if earlier sweeps have left runs waiting.
func (b *Backlog) SweepWaiting() {
	if first, waits := b.queue.Backlog.First(); waits {
		b.sweepFrom(first)
	}
}

// RequestPage asks the Store for the next page of the sweep in progress, unless a page is being read.
func (b *Backlog) RequestPage() {
	if b.queue.Backlog.Sweeping() && !b.IsReading() {
		after, limit := b.queue.Backlog.Page()
		b.ref = readReady(b.lead, after, limit)
	}
}

// IsReading reports whether a page has been requested and has not arrived.
func (b *Backlog) IsReading() bool { return b.ref != 0 }

// Awaits reports whether ref is the reference of the pending query.
func (b *Backlog) Awaits(ref uint64) bool { return ref == b.ref }

// IsBlocked reports whether a run of the backlog waits because its members are full.
func (b *Backlog) IsBlocked() bool { return b.queue.Backlog.Blocked() }

func (b *Backlog) pageArrived() { b.ref = 0 }

// proposed lets sweeps visit a run again, now that the command that was to start the run has its outcome. stale says
// that the state has rejected a choice of members because of an edit, and failed that the command changed nothing.
func (b *Backlog) proposed(id execution.ID, stale, failed bool) {
	b.queue.Backlog.Settle(id)
	if stale {
		b.SweepAll() // the sweep that followed the edit has skipped this run, whose command was pending
	} else if failed {
		b.queue.Backlog.Add(queue.Front()) // from the front, because an edit may have raised the run's priority
	}
}

// readReady requests up to limit runs of the backlog that come after a turn, and returns the query's reference.
func readReady(lead *leadership.State, after queue.Turn, limit int) (ref uint64) {
	return lead.Query(func(ref uint64) any {
		return actor.ReadReady{
			ReplyTo: actor.DispatcherName, Ref: ref, After: after.Execution, Rank: after.Rank, Limit: limit,
		}
	})
}
