package status

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAnEditedFinishByIsNotSaidToHavePassed(t *testing.T) {
	s := &survey{zone: "Europe/Berlin"}
	missed := time.Date(2026, 1, 5, 5, 0, 0, 0, time.UTC)
	for current, want := range map[string]string{
		"06:00": "its finish_by 06:00 Europe/Berlin",
		"09:00": "its former finish_by",
	} {
		if got := s.finishBy(orrery.Job{FinishBy: current}, missed); got != want {
			t.Errorf("with %s: got %q, want %q", current, got, want)
		}
	}
}

func TestACancelThatReachedNoMemberNeedsCaution(t *testing.T) {
	const user = string(orrery.ReasonUser)
	for reason, want := range map[orrery.Reason]bool{orrery.ReasonSilent: true, orrery.ReasonUser: false} {
		slot := &orrerypb.SlotRecord{Attempts: []*orrerypb.AttemptRecord{{Reason: string(reason)}}}
		x := &orrerypb.ExecutionRecord{Reason: user, Cancelling: user, Slots: []*orrerypb.SlotRecord{slot}}
		if got := endedInSilence(x); got != want {
			t.Errorf("an attempt that ended as %s: %v, want %v", reason, got, want)
		}
	}
}
