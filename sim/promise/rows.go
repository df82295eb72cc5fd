package promise

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery"
)

// This file derives from definitions, requests and attempts where each item of a run stands. It never reads the rows
// that the state keeps.

// item is an element of a run's list, or one of its members.
type item struct {
	index, total int
	text         string
	key          string // of its results
	isMember     bool

	state   itemState
	member  string // of its last attempt; "": it had none
	results map[string]string
	source  *item // in the job that its run follows
}

type itemState int

const (
	itemLeft    itemState = iota // it has to run
	itemDone                     // it has succeeded, or was marked so
	itemLetGo                    // by a person
	itemAwaited                  // it has not succeeded in the job that its run follows
	itemAway                     // it is a member that was absent
)

func (one item) settled() bool { return one.state == itemDone || one.state == itemLetGo }

// among reports whether some names have the text of an item, or its index.
func (one item) among(names []string) bool {
	return slices.Contains(names, one.text) || slices.Contains(names, strconv.Itoa(one.index))
}

// itemPlan is how an execution divides its list.
type itemPlan struct {
	slots  []item // that it runs
	others []item
	isList bool
}

func (p *itemPlan) add(one item, runs bool) {
	if runs {
		p.slots = append(p.slots, one)
	} else {
		p.others = append(p.others, one)
	}
}

// extendTotal counts the members that were away and now get their turn. They come last.
func (p *itemPlan) extendTotal() {
	for _, rows := range [][]item{p.slots, p.others} {
		for i := 0; i < len(rows) && len(p.slots) > 0; i++ {
			rows[i].total = max(rows[i].total, p.slots[len(p.slots)-1].index+1)
		}
	}
}

// planOf returns what an execution had to start with.
func (t *checker) planOf(x *execution) *itemPlan {
	if x.plan != nil {
		return x.plan
	}
	rows, isList := t.formerRows(x), true
	if rows == nil {
		rows, isList = t.firstRows(x)
	}
	x.plan = &itemPlan{isList: isList}
	sources := t.rowsOf(t.followedBy(x))
	for _, one := range rows {
		one.source = nil
		if i := slices.IndexFunc(sources, func(source item) bool { return source.index == one.index }); i >= 0 {
			one.source = &sources[i]
		}
		x.plan.add(x.treat(one))
	}
	x.plan.extendTotal()
	return x.plan
}

// treat returns what an execution makes of an item, and whether it runs it.
func (x *execution) treat(one item) (_ item, runs bool) {
	switch chooses := x.repairs != nil && x.named != nil; {
	case one.state == itemDone, chooses && !one.among(x.named), !chooses && one.settled():
	case one.state == itemAway && !chooses && !x.completes:
	case x.marked.GetSkip():
		one.state = itemLetGo
	case x.marked != nil:
		one.state = itemDone
		one.results = maps.Collect(maps.All(one.results))
		maps.Copy(one.results, x.marked.GetResults())
	case chooses:
		runs = true
	case one.state == itemLeft:
		runs = !x.followsUp
	case one.state == itemAway:
		runs = x.completes
	case one.source == nil: // since an edit, there is nothing to wait for
		runs = true
	case one.source.state == itemLetGo:
		one.state = itemLetGo
	default:
		runs = one.source.state == itemDone
	}
	return one, runs
}

// formerRows returns the rows that a repair continues with, or nil if it starts over.
func (t *checker) formerRows(x *execution) []item {
	rows := t.rowsOf(x.repairs)
	if len(rows) == 0 || (rows[0].isMember == x.hasItems() && x.marked == nil) {
		return nil
	}
	old := x.continues()
	if old == nil {
		return rows
	}
	last := old.lastAttempts()
	for slot, one := range t.planOf(old).slots {
		i := slices.IndexFunc(rows, func(row item) bool { return row.index == one.index })
		if a := last[slot]; a != nil && i >= 0 && t.leavesOut(x, a) {
			rows[i].state = itemDone
			rows[i].results = a.result.GetResults()
		}
	}
	return rows
}

// firstRows returns the list of an execution that continues none, or false if that is no list.
func (t *checker) firstRows(x *execution) (rows []item, isList bool) {
	if !x.hasItems() {
		return x.memberRows(), true
	}
	if parent := t.followedBy(x); parent != nil {
		for _, one := range t.rowsOf(parent) {
			if one.state != itemAway {
				rows = append(rows, item{
					index: one.index, total: one.total, text: one.text, key: one.key, state: itemAwaited,
				})
			}
		}
		return rows, true
	}
	texts, isList := t.listOf(x)
	distinct := len(slices.Compact(slices.Sorted(slices.Values(texts)))) == len(texts)
	for i, text := range texts {
		one := item{index: i, total: len(texts), text: text, key: text}
		if !distinct {
			one.key = strconv.Itoa(i)
		}
		if only := x.original().named; only == nil || one.among(only) {
			rows = append(rows, one)
		}
	}
	return rows, isList
}

func (x *execution) memberRows() (rows []item) {
	members := x.chosen
	if only := x.original().named; only != nil {
		members = only
	}
	for i, name := range slices.Concat(members, x.away) {
		rows = append(rows, item{index: i, total: len(members), text: name, key: name, isMember: true})
		if i >= len(members) {
			rows[i].state = itemAway
		}
	}
	return rows
}

// listOf returns the items that the definition of an execution names.
func (t *checker) listOf(x *execution) (texts []string, isList bool) {
	each := x.version.def.Each
	if each.From == "" {
		for i := range each.Shards {
			texts = append(texts, strconv.Itoa(i))
		}
		return append(texts, each.List...), true
	}
	if only := x.original().named; only != nil {
		return only, true
	}
	param, isParam := x.version.def.Params[each.From]
	name := each.From
	if !isParam {
		name, param = "", orrery.Param{From: each.From}
	}
	text, _ := t.valueOf(x, nil, name, param)
	var list []json.RawMessage
	if json.Unmarshal([]byte(text), &list) != nil || list == nil || len(list) > orrery.MaxItems {
		return nil, false
	}
	for _, element := range list {
		texts = append(texts, strings.Trim(string(element), `"`))
	}
	return texts, true
}

// hasOwnRows reports whether an execution has got as far as its list.
func (x *execution) hasOwnRows() bool {
	return x.assigned || x.pinned || x.reason == orrery.ReasonIncomplete ||
		(x.outcome == orrery.OutcomeSucceeded && (x.marked == nil || (x.repairs != nil && x.repairs.hasRows())))
}

func (x *execution) hasRows() bool {
	return x.hasOwnRows() || (x.repairs != nil && x.repairs.hasRows())
}

// rowsOf returns where all items stood at the end of an execution, which may be nil, by index.
func (t *checker) rowsOf(x *execution) []item {
	if x == nil {
		return nil
	} else if !x.hasOwnRows() {
		return t.rowsOfUnstarted(x)
	}
	plan, last := t.planOf(x), x.lastAttempts()
	rows := slices.Concat(plan.slots, plan.others)
	for slot := range plan.slots {
		rows[slot].endWith(last[slot], x.closed)
	}
	slices.SortFunc(rows, func(a, b item) int { return cmp.Compare(a.index, b.index) })
	return rows
}

// rowsOfUnstarted returns the rows that an execution has taken over. Those that a follow-up was to run need a retry.
func (t *checker) rowsOfUnstarted(x *execution) []item {
	rows := t.rowsOf(x.repairs)
	if !x.followsUp || !x.closed.happened() || x.reason == orrery.ReasonParameters {
		return rows
	}
	for i, one := range rows {
		if slices.ContainsFunc(t.planOf(x).slots, func(slot item) bool { return slot.index == one.index }) {
			rows[i].state = itemLeft
		}
	}
	return rows
}

// endWith gives an item what was known at a point of its last attempt, which may be nil.
func (one *item) endWith(a *attempt, p point) {
	one.state = itemLeft
	one.results = nil
	one.member = ""
	if a == nil {
		return
	}
	one.member = a.member
	if a.ended.before(p) {
		one.results = a.result.GetResults()
		if a.outcome == orrery.OutcomeSucceeded {
			one.state = itemDone
		}
	}
}

// lacksMembers reports whether members that were away at the start of a roll are still left out after an execution.
func (x *execution) lacksMembers() bool { return len(x.stillAway()) > 0 }

func (x *execution) stillAway() (rows []item) {
	switch {
	case x.away != nil:
		return x.memberRows()[len(x.chosen):]
	case x.repairs == nil, x.completes && x.named == nil, x.hasItems():
		return nil
	}
	return slices.DeleteFunc(x.repairs.stillAway(), func(one item) bool { return one.among(x.named) })
}

// standsForDate reports whether the end of an execution counts for wait_for and finish_by.
func (x *execution) standsForDate() bool { return !x.dropped && !x.someItems && !x.completes }
