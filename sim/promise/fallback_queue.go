package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// fullQueues checks which executions a full queue has dropped.
func fullQueues(t *checker) {
	for _, x := range t.ledger().executions {
		if t.covers(x.job.name) {
			t.checkQueue(x)
		}
	}
}

// checkQueue checks an execution that was skipped because its job's queue was full: the queue must have been full, and
// queue_keep decides whether the newest or the oldest is dropped. Catch-ups and backfills have a separate queue.
func (t *checker) checkQueue(x *executionFacts) {
	if x.reason != execution.ReasonQueueFull || x.skippedBy == nil || x.skippedBy.def.Overlap != job.OverlapQueue {
		return
	}
	t.checks++
	limit := max(1, x.skippedBy.def.QueueLimit)
	others := 0
	older := 0
	passed := 0 // younger ones that came to the queue while x was held, or waited for other jobs
	for _, y := range t.ledger().executions {
		serial := y.cause == execution.CauseCatchUp || y.cause == execution.CauseBackfill ||
			(y.cause == execution.CauseBoot && !y.holdEnded().happened()) ||
			y.cause == execution.CauseRepair || y.backfill != nil || y.waitsAt(x.closed) || y.heldAt(x.closed) ||
			(y.cause == execution.CauseScheduled && y.missed.happened() && y.missed.before(x.closed))
		if y == x || y.job != x.job || serial || !y.created.before(x.closed) ||
			y.hadTurnAt(x.closed) || y.closed.before(x.closed) {
			continue
		}
		if x.skippedBy.def.QueueLimit == 0 && !x.rivals(y) {
			continue // the default limit only counts rivals
		}
		others++
		if y.id < x.id {
			older++
		} else if y.created.before(x.holdEnded()) || y.created.before(x.freed) {
			passed++
		}
	}
	switch latest := x.skippedBy.def.QueueKeep == job.QueueKeepLatest; {
	case others+x.openBeforeHistory() < limit:
		t.violation(x.closed.at,
			"execution %d of %s was skipped at %s because the queue was full, but only %d waited; its limit is %d",
			x.id, x.job.name, moment(x.closed.at), others, limit)
	case latest && older > 0, !latest && older+passed < others:
		t.violation(x.closed.at,
			"execution %d of %s was skipped at %s because the queue was full, but %d of %d others in it were older",
			x.id, x.job.name, moment(x.closed.at), older, others)
	}
}

// hadTurnAt reports whether the overlap policy had let an execution start by a point, and that was not taken back.
func (x *executionFacts) hadTurnAt(p point) bool {
	return x.permitted.before(p) ||
		slices.ContainsFunc(
			x.formerTurns, func(turn pauseSpan) bool { return turn.from.before(p) && p.before(turn.to) },
		)
}

// openBeforeHistory returns how many executions of the job were open when x was skipped, and are older than the
// history. Whether they waited is not known.
func (x *executionFacts) openBeforeHistory() int {
	n := x.others
	for _, y := range x.job.executions {
		if y != x && y.openAt(x.closed) {
			n--
		}
	}
	return min(max(n, 0), int(x.job.initial.GetOpen()))
}
