package runs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// warnOfItems warns if a retry covers other items or members than an edit or the changed values suggest.
func warnOfItems(c *gateway.Client, old *orrerypb.ExecutionRecord, changed map[string]string) {
	done := countSucceeded(old)
	hasItems := (old.GetProgress().GetItems() && len(old.GetSlots())+len(old.GetOthers()) > 0) ||
		(len(old.GetRerun()) > 0 && len(old.GetMembers()) == 0)
	if view, err := c.PeekJob(old.GetJobName()); err == nil && hasItems {
		each := gateway.DefinitionOf(view).Each
		list, _, _ := strings.Cut(each.From, ".")
		if _, isChanged := changed[list]; isChanged {
			c.Warn("", fmt.Sprintf(
				"A retry runs the former items that have not succeeded, not the new list in %s. To run that, use orrery job run.",
				list))
			return
		}
		if each.IsZero() && done > 0 {
			c.Warn("", fmt.Sprintf("The job no longer has each, so the retry runs it as a whole, although %s had succeeded.",
				check.Plural(done, "item")))
			return
		}
	}
	if len(changed) > 0 && done > 0 {
		c.Warn("", "The items or members that have succeeded with the former values do not run again. To run all with the new ones, use orrery job run.")
	}
}

// warnOfLaterRoll warns if the retry of a roll may bring back what a later one has replaced. old may be nil.
func warnOfLaterRoll(c *gateway.Client, old *orrerypb.ExecutionRecord) {
	if !items.IsRoll(old) {
		return
	}
	view, _ := c.PeekJob(old.JobName) // the leader says that it is gone
	if items.IsOvertaken(old, view.GetState()) {
		c.Warn("", "A later roll has succeeded, and this retry has the values of the earlier one. Cancel it if it would undo that.")
	}
}

// countSucceeded counts the items or members that have succeeded in an execution, or in those that it repairs.
func countSucceeded(x *orrerypb.ExecutionRecord) int {
	if len(x.GetOthers()) > 0 {
		return int(items.Count(items.Rows(x), items.Succeeded.Is))
	}
	n := max(0, int(x.GetTotal())-max(len(x.GetSlots()), len(x.GetRerun())))
	for _, slot := range x.GetSlots() {
		if orrery.Outcome(slot.GetOutcome()) == orrery.OutcomeSucceeded {
			n++
		}
	}
	return n
}

// warnOfEditedValues says how an edit has made the values of a retry differ from those of the execution that it repairs.
func warnOfEditedValues(c *gateway.Client, retry *orrerypb.ExecutionRecord) {
	old, err := c.PeekExecution(retry.GetRepairs())
	if err != nil || old.GetJobVersion() == retry.GetJobVersion() {
		return
	}
	before, _ := c.Values(old.GetId()) // without them, nothing is named
	after, err := c.Values(retry.GetId())
	if err != nil {
		return
	}
	if dropped := droppedValues(before, after); dropped != nil {
		c.Warn("", fmt.Sprintf(
			"The job was edited since execution %d, so the retry runs without %s. If it needs that, cancel it, and retry or run the job with -p.",
			old.GetId(), strings.Join(dropped, ", ")))
	}
	if edited := editedDefaults(before, after); edited != nil && countSucceeded(old) > 0 {
		c.Warn("", fmt.Sprintf(
			"The retry has the new default of %s. The items or members that have succeeded with the former one do not run again. To run all, use orrery job run.",
			strings.Join(edited, ", ")))
	}
}

func isWritten(v *orrerypb.Value) bool { return v.Source != string(orrery.SourceDefault) }

// editedDefaults names the parameters that have their default both times, and another value.
func editedDefaults(before, after []*orrerypb.Value) (names []string) {
	for _, was := range before {
		isEdited := func(v *orrerypb.Value) bool { return v.Name == was.Name && !isWritten(v) && v.Value != was.Value }
		if !isWritten(was) && slices.ContainsFunc(after, isEdited) {
			names = append(names, was.Name)
		}
	}
	return names
}

// droppedValues describes the written values that are gone. One that has a new name is not.
func droppedValues(before, after []*orrerypb.Value) (dropped []string) {
	isNew := func(v *orrerypb.Value) bool {
		return !slices.ContainsFunc(before, func(was *orrerypb.Value) bool { return was.Name == v.Name })
	}
	for _, was := range before {
		isKept := slices.ContainsFunc(after, func(v *orrerypb.Value) bool {
			return (v.Name == was.Name && isWritten(v)) || (isNew(v) && !was.Secret && v.Value == was.Value)
		})
		switch {
		case isKept || !isWritten(was):
		case was.Secret:
			dropped = append(dropped, "the secret value of "+was.Name)
		default:
			dropped = append(dropped, was.Name+"="+check.Shorten(was.Value))
		}
	}
	return dropped
}
