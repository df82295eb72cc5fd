package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
)

// fansOut reports whether the slots of an execution become due in order, instead of starting together.
func (x *execution) fansOut() bool { return x.version != nil && x.version.def.FansOut() }

func (x *execution) hasItems() bool { return x.version != nil && !x.version.def.Each.IsZero() }

// itemsOf returns the items of an execution by slot, or false if its list is none. A repair has those that
// had not succeeded.
func (t *checker) itemsOf(x *execution) (all []item, ok bool) {
	plan := t.planOf(x)
	return plan.slots, plan.isList
}

// leavesOut reports whether a lost attempt of the execution that x continues has reported a success while x, or a
// repair between the two, waited for its first member.
func (t *checker) leavesOut(x *execution, a *attempt) bool {
	if a.outcome != orrery.OutcomeLost || !a.result.GetSucceeded() || a.ended.at < t.raised(resumedFrom) {
		return false
	}
	for repair := x; repair != a.x; repair = repair.repairs {
		if repair.hasItems() && repair.created.before(a.ended) && a.ended.before(repair.firstAssigned()) &&
			a.ended.before(repair.closed) {
			return true
		}
	}
	return false
}

// continues returns the latest execution with slots among those that x repairs, or nil.
func (x *execution) continues() *execution {
	old := x.repairs
	for old != nil && !old.assigned {
		old = old.repairs
	}
	return old
}

// eachItemOnce checks the processes of executions with items. Each gets its own item, none runs for an item that has
// succeeded, also in a repair, and an execution succeeds only after a process has succeeded for each item.
func eachItemOnce(t *checker) {
	if t.Opening != nil {
		return // earlier lists are not known
	}
	for _, x := range t.ledger().executions {
		if !x.fansOut() || x.markedWhole() || !t.covers(x.job.name) {
			continue
		}
		t.checks++
		t.checkOthers(x)
		slots, isList := len(x.chosen), true
		if x.hasItems() {
			var items []item
			items, isList = t.itemsOf(x)
			slots = len(items)
			t.checkItems(x, items)
		}
		t.checkSuccesses(x, slots)
		if !isList && x.outcome == orrery.OutcomeSucceeded {
			t.violation(x.closed.at, "execution %d of %s succeeded at %s, although its list was none",
				x.id, x.job.name, moment(x.closed.at))
		}
	}
}

// markedWhole reports whether a person has marked an execution as done, and not only some of its items.
func (x *execution) markedWhole() bool { return x.marked != nil && x.named == nil }

// checkOthers checks that an execution has not succeeded while an item that it did not run was still to do.
func (t *checker) checkOthers(x *execution) {
	for _, one := range t.planOf(x).others {
		if x.outcome == orrery.OutcomeSucceeded && !one.settled() && one.state != itemAway {
			t.violation(x.closed.at, "execution %d of %s succeeded at %s, although its item %s had not",
				x.id, x.job.name, moment(x.closed.at), one.text)
		}
	}
}

// checkItems compares what each process was given with the item of its slot.
func (t *checker) checkItems(x *execution, items []item) {
	name := x.version.def.Each.Name
	for _, p := range t.ledger().processes[x.id] {
		t.checks++
		if p.Attempt.Slot >= len(items) {
			t.violation(p.Started, "attempt %v of %s started at %s, but its execution had %d items to run",
				p.Attempt, p.Job, moment(p.Started), len(items))
			continue
		}
		switch want := items[p.Attempt.Slot]; {
		case name != "" && p.Params[name] != want.text:
			t.violation(p.Started, "attempt %v of %s got %s=%q instead of %q",
				p.Attempt, p.Job, name, p.Params[name], want.text)
		case !t.RealTime && (p.Index != want.index || p.Total != want.total):
			t.violation(p.Started, "attempt %v of %s got the index %d of %d instead of %d of %d",
				p.Attempt, p.Job, p.Index, p.Total, want.index, want.total)
		}
	}
}

// checkSuccesses checks that no process of a slot follows a successful one, unless that was declared lost, and that
// each slot of a successful execution has had one.
func (t *checker) checkSuccesses(x *execution, slots int) {
	l, done := t.ledger(), map[int]*Process{}
	for _, p := range l.processes[x.id] {
		if before := done[p.Attempt.Slot]; before != nil {
			t.violation(p.Started, "attempt %v of %s started at %s, although attempt %v had succeeded at %s",
				p.Attempt, p.Job, moment(p.Started), before.Attempt, moment(before.Ended))
		}
		if a := l.assignmentOf(p); p.Result.Succeeded && a != nil && a.outcome == orrery.OutcomeSucceeded {
			done[p.Attempt.Slot] = p
		}
	}
	for slot := 0; slot < slots && x.outcome == orrery.OutcomeSucceeded; slot++ {
		if p := done[slot]; p == nil || p.until() > x.closed.at {
			t.violation(x.closed.at,
				"execution %d of %s succeeded at %s, before a process had succeeded for slot %d of %d",
				x.id, x.job.name, moment(x.closed.at), slot, slots)
			return
		}
	}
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
func (t *checker) totalOf(x *execution) int {
	if slots := t.planOf(x).slots; len(slots) > 0 {
		return slots[0].total
	}
	return 0
}

// shareOf returns how many slots a step of parallel stands for; 0: all, or it is not known.
func shareOf(p orrery.Parallel, total int) int {
	if p.Percent {
		return min(total, max(1, total*p.N/100))
	}
	return p.N
}

// parallelAt returns how many slots of an execution could run at a point, as [shareOf] does, and whether they were
// the rest of a canary.
func (t *checker) parallelAt(x *execution, p point) (n int, canary bool) {
	def, total := x.version.def, t.totalOf(x)
	for i := 0; i < len(x.attempts) && len(def.Canary) > 0; i++ {
		if a := x.attempts[i]; a.outcome == orrery.OutcomeSucceeded && a.ended.before(p) {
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
func (t *checker) stoppedAt(x *execution) point {
	def := x.version.def
	var ends []point
	for _, a := range x.attempts {
		retried := def.Retry.Again(a.id.N, a.outcome) &&
			!(a.outcome == orrery.OutcomeLost && def.OnLost == orrery.OnLostFail)
		if isFailure(a.outcome) && !retried && !a.cancelled {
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
	var open []*execution
	for _, x := range l.executions {
		if !x.hasItems() || len(l.processes[x.id]) == 0 {
			continue
		}
		open = append(slices.DeleteFunc(open, func(o *execution) bool { return o.closed.before(x.created) }), x)
		items := 0
		for _, o := range open {
			items += l.processes[o.id][0].Total
		}
		most = max(most, items)
	}
	return most
}
