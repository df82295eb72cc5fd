// Package items says where each item of a run stands. The members of a roll count as items.
//
// A run may take several executions: the first one, and its repairs. Each has slots for the items that it runs, and
// carries a row for every other. So the latest execution alone describes the whole run, whatever the history keeps.
package items

import (
	"cmp"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// State is where an item stands. The values are stored, and are part of the API.
type State string

// The states.
const (
	Open       State = "open" // its slot has not ended
	Succeeded  State = "succeeded"
	Done       State = "done"    // a person has marked it
	Skipped    State = "skipped" // a person has let it go, in this job or in one that it follows
	Failed     State = "failed"
	Lost       State = "lost"
	Cancelled  State = "cancelled"
	NotStarted State = "not_started" // its run has stopped before its turn
	Awaited    State = "awaited"     // it has not succeeded in the job that this one follows
	Away       State = "away"        // the member was absent when the roll started
)

// ReasonAway is the reason of undone work that consists of [Away] members.
const ReasonAway = string(Away)

// StateOf returns the state of a row, or "" for nil.
func StateOf(row *orrerypb.ItemRow) State { return State(row.GetState()) }

// GoesOn reports whether a job that follows the items runs this one.
func (s State) GoesOn() bool { return s == Succeeded || s == Done }

// Settled reports whether nothing is left to do for the item.
func (s State) Settled() bool { return s.GoesOn() || s == Skipped }

// Left reports whether the item needs a repair.
func (s State) Left() bool { return s == Failed || s == Lost || s == Cancelled || s == NotStarted }

// Unsettled reports whether the item is left, awaited or away.
func (s State) Unsettled() bool { return !s.Settled() }

// HasRows reports whether the list of an execution is known. It may be empty.
func HasRows(x *orrerypb.ExecutionRecord) bool {
	return x.GetProgress() != nil || len(x.GetOthers()) > 0
}

// IsRoll reports whether the rows of an execution are members. x may be nil.
func IsRoll(x *orrerypb.ExecutionRecord) bool {
	return x.GetOfMembers() || (x.GetProgress() != nil && !x.Progress.Items)
}

// Rows returns a new row for every item of an execution's run, by index and without results. The record must be whole,
// unlike those in lists. A repair under release 1.1.0 knows only its own items.
func Rows(x *orrerypb.ExecutionRecord) (rows []*orrerypb.ItemRow) {
	if !HasRows(x) {
		return nil
	}
	for _, row := range x.Others {
		rows = append(rows, proto.CloneOf(row))
	}
	for i, slot := range x.Slots {
		rows = append(rows, RowOf(x, i, slot))
	}
	Sort(rows)
	return rows
}

// CurrentRows is [Rows] for a closed execution, but shows an item as succeeded if a run in another chain has done it
// since. A repair starts from these rows.
func CurrentRows(x *orrerypb.ExecutionRecord) []*orrerypb.ItemRow {
	rows := Rows(x)
	for _, done := range x.GetDoneElsewhere() {
		if i, found := search(rows, done.Index); found {
			rows[i] = proto.CloneOf(done)
		}
	}
	return rows
}

// RowAt returns the row of the item with the given index, or nil if there is none. rows must be sorted by index.
func RowAt(rows []*orrerypb.ItemRow, index uint32) *orrerypb.ItemRow {
	i, found := search(rows, index)
	if !found {
		return nil
	}
	return rows[i]
}

// Match is like [RowAt] for an item of another execution, whose list may differ. The row must also have the item's text.
func Match(rows []*orrerypb.ItemRow, index uint32, text string) *orrerypb.ItemRow {
	if row := RowAt(rows, index); row.GetText() == text {
		return row
	}
	return nil
}

func search(rows []*orrerypb.ItemRow, index uint32) (i int, found bool) {
	return slices.BinarySearchFunc(rows, index, func(row *orrerypb.ItemRow, index uint32) int {
		return cmp.Compare(row.Index, index)
	})
}

// Sort orders rows by index.
func Sort(rows []*orrerypb.ItemRow) {
	slices.SortFunc(rows, func(a, b *orrerypb.ItemRow) int { return cmp.Compare(a.Index, b.Index) })
}

// RowOf returns the row of the i-th slot of an execution that fans out.
func RowOf(x *orrerypb.ExecutionRecord, i int, slot *orrerypb.SlotRecord) *orrerypb.ItemRow {
	row := &orrerypb.ItemRow{
		Index:     slot.Item.GetIndex(),
		Text:      slot.Item.GetText(),
		State:     string(stateOfSlot(slot)),
		Execution: x.Id,
		Slot:      uint32(i),
	}
	if !x.Progress.GetItems() {
		row.Text = slot.Member
	}
	if n := len(slot.Attempts); n > 0 && slot.N > 0 {
		row.Member = slot.Member
		row.ExitCode = slot.Attempts[n-1].GetResult().GetExitCode()
	}
	if IsSpared(slot) {
		row.Member = slot.Member
	}
	return row
}

// SlotOf returns the slot in which x has run the item of row. It returns nil if another execution has run the item, or
// none has.
func SlotOf(x *orrerypb.ExecutionRecord, row *orrerypb.ItemRow) *orrerypb.SlotRecord {
	if row.Execution != x.Id || int(row.Slot) >= len(x.Slots) {
		return nil
	}
	return x.Slots[row.Slot]
}

// IsSpared reports whether a slot of a repair has succeeded without an attempt, because the lost attempt that it was to
// repeat has turned out to have succeeded.
func IsSpared(slot *orrerypb.SlotRecord) bool {
	return slot.N == 0 && slot.TakenOverBy != 0 && execution.Outcome(slot.Outcome) == execution.OutcomeSucceeded
}

func stateOfSlot(slot *orrerypb.SlotRecord) State {
	switch outcome := execution.Outcome(slot.Outcome); {
	case execution.State(slot.State) != execution.StateClosed:
		return Open
	case outcome == execution.OutcomeSucceeded:
		return Succeeded
	case outcome == execution.OutcomeLost:
		return Lost
	case slot.N == 0 && !slot.Cancelling:
		return NotStarted
	case outcome == execution.OutcomeFailed:
		return Failed
	}
	return Cancelled
}

// Key returns the name under which an execution keeps the results of a row.
func Key(x *orrerypb.ExecutionRecord, row *orrerypb.ItemRow) string {
	if x.ByIndex {
		return strconv.Itoa(int(row.Index))
	}
	return row.Text
}

// CountOthers sets the counts of an execution's other rows in its progress.
func CountOthers(p *orrerypb.Progress, others []*orrerypb.ItemRow) {
	p.Settled = Count(others, State.Settled)
	p.Left = Count(others, State.Left)
	p.Awaited = Count(others, Awaited.Is)
	p.Away = Count(others, Away.Is)
}

// Is reports whether two states are equal. It makes a state a condition for [Count] and [Filter].
func (s State) Is(other State) bool { return s == other }

// Count returns how many rows meet a condition.
func Count(rows []*orrerypb.ItemRow, meets func(State) bool) uint32 {
	return uint32(len(Filter(rows, meets)))
}

// Filter returns the rows that meet a condition.
func Filter(rows []*orrerypb.ItemRow, meets func(State) bool) (found []*orrerypb.ItemRow) {
	for _, row := range rows {
		if meets(StateOf(row)) {
			found = append(found, row)
		}
	}
	return found
}

// OnlyAwaits reports whether all that an execution has not done waits for the job that it follows. p may be nil.
func OnlyAwaits(p *orrerypb.Progress) bool {
	return p.GetAwaited() > 0 && p.Left == 0 && p.Succeeded == p.Slots
}

// IndexName returns a name for [Find] that means an index, even if the items are numbers.
func IndexName(index uint32) string { return "#" + strconv.Itoa(int(index)) }

// Find returns the row that a name means: the one with that text, or else with that [IndexName]. Unless items are
// numbers, a bare index will do. The error has code NotFound, or Invalid if several rows have the text.
func Find(rows []*orrerypb.ItemRow, name string) (*orrerypb.ItemRow, error) {
	found, err := FindAll(rows, []string{name})
	if err != nil {
		return nil, err
	}
	return found[0], nil
}

// FindAll is [Find] for several names. It returns each row once, in the order of rows.
func FindAll(rows []*orrerypb.ItemRow, names []string) ([]*orrerypb.ItemRow, error) {
	byName := nameRows(rows)
	chosen := map[*orrerypb.ItemRow]bool{}
	for _, name := range names {
		switch found := byName[name]; len(found) {
		case 0:
			return nil, notFound(rows, name)
		case 1:
			chosen[found[0]] = true
		default:
			return nil, check.Invalidf("item %s is listed %d times; name one by its index, such as '%s'",
				check.Quote(name), len(found), IndexName(found[0].Index))
		}
	}
	return slices.DeleteFunc(slices.Clone(rows), func(row *orrerypb.ItemRow) bool { return !chosen[row] }), nil
}

func nameRows(rows []*orrerypb.ItemRow) map[string][]*orrerypb.ItemRow {
	byName := map[string][]*orrerypb.ItemRow{}
	numbers := false // then a mistyped item must not mean another by its index
	for _, row := range rows {
		byName[row.Text] = append(byName[row.Text], row)
		numbers = numbers || check.IsNumber(row.Text)
	}
	for i, row := range rows {
		if name := IndexName(row.Index); byName[name] == nil {
			byName[name] = rows[i : i+1]
		}
		if !numbers {
			byName[strconv.Itoa(int(row.Index))] = rows[i : i+1]
		}
	}
	return byName
}

func notFound(rows []*orrerypb.ItemRow, name string) error {
	if len(rows) == 0 {
		return check.Errorf(check.NotFound, "no item %s: the list is empty", check.Quote(name))
	}
	return check.Errorf(check.NotFound, "no item %s; expected one such as %s, or its index '%s'",
		check.Quote(name), check.Quote(rows[0].Text), IndexName(rows[0].Index))
}
