package explain

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestWhyTellsWhatALostAttemptMayHaveDone(t *testing.T) {
	lost := uint32(orrery.OutcomeLost)
	attempt := &orrerypb.AttemptRecord{N: 1, Member: "b", Outcome: lost, Reason: string(orrery.ReasonSilent)}
	slot := &orrerypb.SlotRecord{
		State: uint32(orrery.StateClosed), Outcome: lost, N: 1, Member: "b", Attempts: []*orrerypb.AttemptRecord{attempt},
		Item: &orrerypb.Item{Text: "x"},
	}
	items := &orrerypb.ExecutionRecord{
		Id: 7, State: uint32(orrery.StateClosed), Outcome: lost, Total: 1, Slots: []*orrerypb.SlotRecord{slot},
		Progress: &orrerypb.Progress{Slots: 1, Started: 1, Failed: 1, Items: true},
	}
	away := Cluster{Disconnected: []orrery.Candidate{{Member: "b"}}}
	if text := away.describe(items, orrery.Job{}).Text; !strings.Contains(text, "b is disconnected, and may still") {
		t.Errorf("while its worker is away: %s", text)
	}
	attempt.Late = true
	attempt.Result = &orrerypb.Result{Succeeded: true}
	text := away.describe(items, orrery.Job{}).Text
	if !strings.Contains(text, "but has succeeded on b") || strings.Contains(text, "may still") {
		t.Errorf("after a late success: %s", text)
	}
}
