package notify

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestACorrectedEndHasItsOwnKey(t *testing.T) {
	lost, succeeded := uint32(execution.OutcomeLost), uint32(execution.OutcomeSucceeded)
	now := &orrerypb.ExecutionRecord{Outcome: succeeded, FormerOutcome: lost}
	loss := &orrerypb.Notification{
		Kind: store.NotificationAfter, Outcome: lost, Record: &orrerypb.ExecutionRecord{Outcome: lost},
	}
	success := &orrerypb.Notification{Kind: store.NotificationAfter, Outcome: succeeded, Record: now}
	if first, second := keySuffix(loss), keySuffix(success); first != "after" || second != "after-succeeded" {
		t.Errorf("the keys end in %q and %q", first, second)
	}
	if !isTakenBack(loss, now) || isTakenBack(success, now) {
		t.Error("a loss that is delivered late would describe the success")
	}
}
