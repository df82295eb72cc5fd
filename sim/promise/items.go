package promise

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery"
)

// item is what one slot of an execution is for: an element of its list, or a member.
type item struct {
	index, total int
	text         string
	key          string // of its results
}

// fansOut reports whether the slots of an execution become due in order, instead of starting together.
func (x *execution) fansOut() bool { return x.version != nil && x.version.def.FansOut() }

func (x *execution) hasItems() bool { return x.version != nil && !x.version.def.Each.IsZero() }

// itemsOf returns the items of an execution by slot, or false if its list is none. A repair has those that
// had not succeeded.
func (t *checker) itemsOf(x *execution) (all []item, ok bool) {
	if old := x.continues(); old != nil && old.hasItems() {
		former, _ := t.itemsOf(old)
		last := old.lastAttempts()
		for slot, one := range former {
			if a := last[slot]; a == nil || (a.outcome != orrery.OutcomeSucceeded && !t.leavesOut(x, a)) {
				all = append(all, one)
			}
		}
		return all, true
	}
	each := x.version.def.Each
	texts := slices.Clone(each.List)
	for i := range each.Shards {
		texts = append(texts, strconv.Itoa(i))
	}
	if each.From != "" {
		param, isParam := x.version.def.Params[each.From]
		name := each.From
		if !isParam {
			name, param = "", orrery.Param{From: each.From}
		}
		text, _ := t.valueOf(x, name, param)
		var list []json.RawMessage
		if json.Unmarshal([]byte(text), &list) != nil || list == nil || len(list) > orrery.MaxItems {
			return nil, false
		}
		for _, element := range list {
			texts = append(texts, strings.Trim(string(element), `"`))
		}
	}
	distinct := len(slices.Compact(slices.Sorted(slices.Values(texts)))) == len(texts)
	for i, text := range texts {
		all = append(all, item{i, len(texts), text, text})
		if !distinct {
			all[i].key = strconv.Itoa(i)
		}
	}
	return all, true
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
		if !x.fansOut() || x.marked != nil || !t.covers(x.job.name) {
			continue
		}
		t.checks++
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
// none begins after stop_after have failed. A lost attempt that may finish no longer counts.
func parallelRespected(t *checker) {
	l := t.ledger()
	for _, x := range l.executions {
		if !x.fansOut() || !t.covers(x.job.name) {
			continue
		}
		limit, stopped := t.parallelOf(x), x.stoppedAt()
		var running []*Process
		for _, p := range l.processes[x.id] {
			t.checks++
			running = append(slices.DeleteFunc(running, func(o *Process) bool {
				return o.until() <= p.Started || t.mayOverlap(o, p.Started)
			}), p)
			if limit > 0 && len(running) > limit {
				t.violation(p.Started,
					"when attempt %v of %s started at %s, %d processes of its execution ran; parallel allows %d",
					p.Attempt, p.Job, moment(p.Started), len(running), limit)
			}
			if a := l.assignmentOf(p); a != nil && a.id.N == 1 && stopped.before(a.assigned) {
				t.violation(p.Started,
					"attempt %v of %s was assigned at %s and started, although stop_after %d was reached at %s",
					p.Attempt, p.Job, moment(a.assigned.at), x.version.def.StopAfter, moment(stopped.at))
			}
		}
	}
}

// parallelOf returns how many slots of an execution may run at once; 0: all, or it is not known.
func (t *checker) parallelOf(x *execution) int {
	p := x.version.def.Parallel
	if !p.Percent {
		return p.N
	}
	total := len(x.chosen)
	if !x.hasItems() {
		for old := x.continues(); old != nil && !old.hasItems(); old = old.continues() {
			total = max(total, len(old.chosen))
		}
	} else if items, _ := t.itemsOf(x); len(items) > 0 {
		total = items[0].total
	} else {
		return 0
	}
	return max(1, total*p.N/100)
}

// stoppedAt returns when stop_after slots of an execution had failed or were lost, without a retry left.
func (x *execution) stoppedAt() point {
	def := x.version.def
	var ends []point
	for _, a := range x.attempts {
		retried := def.Retry.Again(a.id.N, a.outcome) &&
			!(a.outcome == orrery.OutcomeLost && def.OnLost == orrery.OnLostFail)
		if (a.outcome == orrery.OutcomeFailed || a.outcome == orrery.OutcomeLost) && !retried {
			ends = append(ends, a.over())
		}
	}
	if def.StopAfter == 0 || len(ends) < def.StopAfter {
		return point{}
	}
	slices.SortFunc(ends, func(a, b point) int { return a.seq - b.seq })
	return ends[def.StopAfter-1]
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
