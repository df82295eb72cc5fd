package api

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// An execution has slots for the items that it runs, and a row for every other item of its run. Both are parts with an
// id: the rows are numbered after the slots.

// The reasons of an item without a slot.
const (
	ReasonAwaited = string(items.Awaited)
	ReasonAway    = string(items.Away)
	ReasonLeft    = "left"   // it did not succeed in an earlier execution
	ReasonLetGo   = "let_go" // a person has skipped it
)

// AllItems returns an element for each item of an execution's run, or else for each of its members, in the order of
// their ids.
func AllItems(r *orrerypb.ExecutionRecord) []Execution {
	all := Slots(r)
	if !HasItems(r) { // the ids of its rows are not known until it has its slots
		return all
	}
	base := commonToItems(r)
	for _, row := range r.GetOthers() {
		x := base
		x.ID = fmt.Sprintf("%d.%d", r.GetId(), len(all))
		x.setRow(row)
		x.Results = r.GetCarried()[items.Key(r, row)].GetPlain()
		all = append(all, x)
	}
	return all
}

// Items is [AllItems] without those that were settled before the execution.
func Items(r *orrerypb.ExecutionRecord) (listed []Execution) {
	for i, x := range AllItems(r) {
		if row := RowAt(r, i); !items.StateOf(row).Settled() || row.GetExecution() == r.GetId() {
			listed = append(listed, x)
		}
	}
	return NotNull(listed)
}

// AskedItems returns an element for each item that an execution would run once it is approved, with the values that only
// this item gets. Items have no ids before the start, so each has that of the execution.
func AskedItems(r *orrerypb.ExecutionRecord, asked []*orrerypb.ItemValues) []Execution {
	x := commonToItems(r)
	x.ID = FormatID(r.GetId())
	x.State = StateOf(r)
	x.ItemState = string(items.Open)
	x.ChosenItems = nil
	x.setHold(gate.ForApproval, "")
	all := make([]Execution, len(asked))
	for i, item := range asked {
		x.Item = cmp.Or(item.Text, `""`)
		x.Values = FromValues(item.Values)
		all[i] = x
	}
	return all
}

// ItemHistory is [Items] for a list of several executions, where a failure must show only once: it omits the items
// that are left from an earlier one.
func ItemHistory(r *orrerypb.ExecutionRecord) []Execution {
	return slices.DeleteFunc(Items(r), func(x Execution) bool { return x.Reason == ReasonLeft })
}

// RowAt returns the row of the item that is a part of an execution, or nil if there is none. Do not modify it.
func RowAt(r *orrerypb.ExecutionRecord, part int) *orrerypb.ItemRow {
	slots := r.GetSlots()
	switch {
	case !HasItems(r) || part >= len(slots)+len(r.GetOthers()):
		return nil
	case part < len(slots):
		return items.RowOf(r, part, slots[part])
	}
	return r.GetOthers()[part-len(slots)]
}

// NoSuchPart returns the error for a part beyond those of an execution. Its code is NotFound.
func NoSuchPart(r *orrerypb.ExecutionRecord, part int) error {
	n := len(FromExecution(r))
	if HasItems(r) {
		n = len(r.GetSlots()) + len(r.GetOthers())
	}
	return check.Errorf(check.NotFound, "execution %d has no part %d: it has %d, counted from 0", r.GetId(), part, n)
}

// commonToItems returns the fields that the items of an execution take from it.
func commonToItems(r *orrerypb.ExecutionRecord) Execution {
	base := common(r)
	base.Values = nil
	base.Results = nil
	base.Reason = ""
	base.Approval = nil
	return base
}

// chosenItems returns the items or members that a person has chosen for an execution that has not started.
func chosenItems(r *orrerypb.ExecutionRecord) (names []string) {
	if (!r.GetChosen() && !r.GetPartOfList()) || HasItems(r) {
		return nil
	}
	if len(r.Members) > 0 {
		return r.Members
	}
	for _, item := range r.Rerun {
		names = append(names, item.Text)
	}
	return names
}

// rowStates translates the state of a row to those that all clients know.
var rowStates = map[items.State]struct{ state, reason string }{
	items.Succeeded:  {"succeeded", ""},
	items.Done:       {"succeeded", ""},
	items.Skipped:    {"skipped", ReasonLetGo},
	items.Failed:     {"failed", ReasonLeft},
	items.Lost:       {"lost", ReasonLeft},
	items.Cancelled:  {"cancelled", ReasonLeft},
	items.NotStarted: {"skipped", ReasonLeft},
	items.Awaited:    {"skipped", ReasonAwaited},
	items.Away:       {"skipped", ReasonAway},
}

// setRow adds the data of an item without a slot.
func (x *Execution) setRow(row *orrerypb.ItemRow) {
	state := items.StateOf(row)
	x.setStanding(row)
	x.Item = cmp.Or(row.GetText(), `""`)
	x.State = rowStates[state].state
	x.Reason = rowStates[state].reason
	x.Success = state.GoesOn()
	x.Marked = state == items.Done || state == items.Skipped
	if row.GetMember() != "" && !x.Marked {
		x.Earlier = fmt.Sprintf("%d.%d", row.GetExecution(), row.GetSlot())
		x.NodeName = row.GetMember()
		x.ExitCode = int(row.GetExitCode())
	}
}

func (x *Execution) setStanding(row *orrerypb.ItemRow) {
	x.Index = new(int(row.GetIndex()))
	x.ItemState = row.GetState()
}

// ListItems names the first of some rows, and counts the others.
func ListItems(rows []*orrerypb.ItemRow) string {
	names := make([]string, len(rows))
	for i, row := range rows {
		names[i] = ShortItem(cmp.Or(row.GetText(), `""`))
	}
	return ListNames(names)
}

// ItemFlag returns the flag that chooses a row of an execution in a shell: by its text if that is short, plain and
// unique, or else by its index.
func ItemFlag(r *orrerypb.ExecutionRecord, row *orrerypb.ItemRow) string {
	if !r.GetByIndex() && isPlainWord(row.GetText()) {
		return "--item " + row.GetText()
	}
	return "--item '" + items.IndexName(row.GetIndex()) + "'"
}

// maxPlainWord is the length of a short text, in characters. As a count in plainWord, it would cost every process 2 MB.
const maxPlainWord = 60

var plainWord = regexp.MustCompile(`^[\pL\pN/][\pL\pN_.@/:-]*$`)

func isPlainWord(text string) bool {
	return utf8.RuneCountInString(text) <= maxPlainWord && plainWord.MatchString(text)
}

// ItemChoice is the request to cancel some items of an execution.
type ItemChoice struct {
	Items []string `json:"items,omitempty" doc:"the items, each named by its text, its member in a roll, or its index as in '#3'. Required unless the path has the id of an item"`
}

// ItemRepair is the request to retry some items of an execution, or to mark them as done.
type ItemRepair struct {
	Items  []string    `json:"items,omitempty" doc:"the items, each named by its text, its member in a roll, or its index as in '#3'. Required unless the path has the id of an item"`
	Values GivenValues `json:"values,omitempty" doc:"for a retry, the values to change; for done, the results of each item"`
	Skip   bool        `json:"skip,omitempty" doc:"for done: skip the items, so that downstream jobs that follow the items skip them too"`
}

// ItemRun is the request to run a job for some items.
type ItemRun struct {
	Items  []string    `json:"items" doc:"items from the job's list, or members of its roll. If the job gets its list through 'from', these items replace it"`
	Values GivenValues `json:"values,omitempty" doc:"values of the job's parameters"`
	Date   string      `json:"date,omitempty" doc:"the date that the execution is for, such as 2027-05-06; default today, moved by for_date"`
}

// GivenValues are parameters or results by name. Any JSON is read as its text.
type GivenValues map[string]string

func (v *GivenValues) UnmarshalJSON(data []byte) (err error) {
	*v, err = job.ParseValues(data)
	return err
}
