package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// fansOut reports whether the slots of an execution become due in order, instead of starting together.
func (x *executionFacts) fansOut() bool { return x.version != nil && x.version.def.FansOut() }

func (x *executionFacts) hasItems() bool { return x.version != nil && !x.version.def.Each.IsZero() }

// eachItemOnce checks the processes of executions with items. Which items those are is up to the reference scheduler.
func eachItemOnce(t *checker) {
	if t.Opening != nil {
		return // earlier processes are not known
	}
	for _, x := range t.ledger().executions {
		if x.fansOut() && !x.markedWhole() && t.covers(x.job.name) {
			t.checks++
			t.checkSuccesses(x, len(x.chosen))
		}
	}
}

// checkSuccesses checks that no process of a slot follows a successful one, unless that was declared lost, and that
// each slot of a successful execution has had one. In a repair, that can be a late success of an earlier execution.
func (t *checker) checkSuccesses(x *executionFacts, slots int) {
	l, done := t.ledger(), map[int]*Process{}
	for _, p := range l.processes[x.id] {
		if before := done[p.Attempt.Slot]; before != nil {
			t.violation(p.Started, "attempt %v of %s started at %s, although attempt %v had succeeded at %s",
				p.Attempt, p.Job, moment(p.Started), before.Attempt, moment(before.Ended))
		}
		if a := l.assignmentOf(p); p.Result.Succeeded && a != nil && a.outcome == execution.OutcomeSucceeded {
			done[p.Attempt.Slot] = p
		}
	}
	spare, last := l.lateSuccessesFor(x), x.lastAttempts()
	for slot := 0; slot < slots && x.outcome == execution.OutcomeSucceeded; slot++ {
		if last[slot] == nil && spare > 0 {
			spare--
		} else if p := done[slot]; p == nil || p.until() > x.closed.at {
			t.violation(x.closed.at,
				"execution %d of %s succeeded at %s, before a process had succeeded for slot %d of %d",
				x.id, x.job.name, moment(x.closed.at), slot, slots)
			return
		}
	}
}

// lateSuccessesFor counts the items that a closed repair has not run, and that had succeeded by its end in a lost attempt
// of an execution that it repairs.
func (l *ledger) lateSuccessesFor(x *executionFacts) int {
	indexes := map[int]bool{}
	for old := x.repairs; old != nil; old = old.repairs {
		for _, p := range l.processes[old.id] {
			a := l.assignmentOf(p)
			if p.Result.Succeeded && p.until() <= x.closed.at && a != nil && a.outcome == execution.OutcomeLost {
				indexes[p.Index] = true
			}
		}
	}
	for _, p := range l.processes[x.id] {
		delete(indexes, p.Index)
	}
	return len(indexes)
}

// parallelRespected checks that no more slots of an execution have processes at once than parallel allows, and that
// none begins after stop_after, or a canary, have failed. A lost attempt that may finish no longer counts.
func parallelRespected(t *checker) {
	l := t.ledger()
	for _, x := range l.executions {
		if !x.fansOut() || !t.covers(x.job.name) {
			continue
		}
		stopped := t.stoppedAt(x)
		var running []*Process
		for _, p := range l.processes[x.id] {
			t.checks++
			running = append(slices.DeleteFunc(running, func(o *Process) bool {
				return o.until() <= p.Started || t.mayOverlap(o, p.Started)
			}), p)
			if limit, _ := t.parallelAt(x, t.pointAt(p.Started)); limit > 0 && len(running) > limit {
				t.violation(p.Started,
					"when attempt %v of %s started at %s, %d processes of its execution ran; parallel allows %d",
					p.Attempt, p.Job, moment(p.Started), len(running), limit)
			}
			if a := l.assignmentOf(p); a != nil && a.id.N == 1 && stopped.before(a.assigned) {
				t.violation(p.Started,
					"attempt %v of %s was assigned at %s and started, although too many had failed at %s",
					p.Attempt, p.Job, moment(a.assigned.at), moment(stopped.at))
			}
		}
	}
}

// totalOf returns the number of items or members that the percentages of an execution refer to; 0: it is not known.
func (t *checker) totalOf(x *executionFacts) int {
	switch processes := t.ledger().processes[x.id]; {
	case len(processes) > 0 && processes[0].Total > 0:
		return processes[0].Total
	case x.cause == execution.CauseRepair, x.pinned:
		return 0
	case x.hasItems():
		return len(x.version.def.Each.List) + x.version.def.Each.Shards
	}
	return len(x.chosen)
}

// shareOf returns how many slots a step of parallel stands for; 0: all, or it is not known.
func shareOf(p job.Parallel, total int) int {
	if p.Percent {
		return min(total, max(1, total*p.N/100))
	}
	return p.N
}

// parallelAt returns how many slots of an execution could run at a point, as [shareOf] does, and whether they were
// the rest of a canary.
func (t *checker) parallelAt(x *executionFacts, p point) (n int, canary bool) {
	def, total := x.version.def, t.totalOf(x)
	for i := 0; i < len(x.attempts) && len(def.Canary) > 0; i++ {
		if a := x.attempts[i]; a.outcome == execution.OutcomeSucceeded && a.ended.before(p) {
			n--
		}
	}
	for _, batch := range def.Canary {
		n += shareOf(batch, total)
		if n > 0 {
			return n, true
		}
	}
	return shareOf(def.Parallel, total), false
}

// stoppedAt returns when stop_after slots of an execution, or one of a canary, had failed or were lost without a retry
// left.
func (t *checker) stoppedAt(x *executionFacts) point {
	def := x.version.def
	var ends []point
	for _, a := range x.attempts {
		if isFailure(a.outcome) && !t.mayRetry(a) && !a.cancelled {
			ends = append(ends, a.over())
		}
	}
	slices.SortFunc(ends, func(a, b point) int { return a.seq - b.seq })
	limit := max(def.StopAfter, (t.totalOf(x)*def.StopAfterPercent+99)/100)
	for i, end := range ends {
		if _, canary := t.parallelAt(x, end); canary || i+1 == limit {
			return end
		}
	}
	return point{}
}

// mostItems returns the largest number of items that open executions had together.
func (l *ledger) mostItems() (most int) {
	var open []*executionFacts
	for _, x := range l.executions {
		if !x.hasItems() || len(l.processes[x.id]) == 0 {
			continue
		}
		open = append(slices.DeleteFunc(open, func(o *executionFacts) bool { return o.closed.before(x.created) }), x)
		items := 0
		for _, o := range open {
			items += l.processes[o.id][0].Total
		}
		most = max(most, items)
	}
	return most
}
