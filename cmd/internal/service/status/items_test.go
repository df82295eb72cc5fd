package status

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestACauseNamesTheItemsThatAreLeft(t *testing.T) {
	for state, want := range map[items.State]string{
		items.Awaited: "it is waiting for items from extract: b",
		items.Away:    "its roll skipped members that were unavailable: b",
		items.Failed:  "1 of 2 items done or skipped, 1 left for a retry; not done: b",
	} {
		x := &orrerypb.ExecutionRecord{
			Reason:   string(execution.ReasonIncomplete),
			Progress: &orrerypb.Progress{Items: true},
			Others:   []*orrerypb.ItemRow{{Text: "a", State: string(items.Done)}, {Index: 1, Text: "b", State: string(state)}},
		}
		items.CountOthers(x.Progress, x.Others)
		k := &concern{Concern: &orrerypb.Concern{Job: "load", Culprit: "extract"}}
		if state == items.Away {
			k.Undone = &orrerypb.Undone{Reason: items.ReasonAway}
		}
		if got := whyItemsAreLeft(k, x); got != want {
			t.Errorf("%s: %q, want %q", state, got, want)
		}
	}
}
