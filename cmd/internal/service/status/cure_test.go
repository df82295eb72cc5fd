package status

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAnEditedFinishByIsNotSaidToHavePassed(t *testing.T) {
	s := &survey{zone: "Europe/Berlin"}
	missed := time.Date(2026, 1, 5, 5, 0, 0, 0, time.UTC)
	for current, want := range map[string]string{
		"06:00": "its finish_by 06:00 Europe/Berlin",
		"09:00": "its former finish_by",
	} {
		if got := s.finishBy(job.Job{FinishBy: current}, missed); got != want {
			t.Errorf("with %s: got %q, want %q", current, got, want)
		}
	}
}

func TestACancelThatReachedNoMemberNeedsCaution(t *testing.T) {
	const user = string(execution.ReasonUser)
	for reason, want := range map[execution.Reason]bool{execution.ReasonSilent: true, execution.ReasonUser: false} {
		slot := &orrerypb.SlotRecord{Attempts: []*orrerypb.AttemptRecord{{Reason: string(reason)}}}
		x := &orrerypb.ExecutionRecord{Reason: user, Cancelling: user, Slots: []*orrerypb.SlotRecord{slot}}
		if got := endedInSilence(x); got != want {
			t.Errorf("an attempt that ended as %s: %v, want %v", reason, got, want)
		}
	}
}

func TestADrainedMemberIsNotSaidToBeBack(t *testing.T) {
	c := causeOfMember(api.Member{Name: "w1", Status: api.MemberAlive, Draining: true}, false)
	if want := "member w1 is drained, and has left work undone"; c.text != want {
		t.Errorf("got %q, want %q", c.text, want)
	}
}

func TestNoRetryIsAdvisedForDeletedMembers(t *testing.T) {
	s := &survey{members: []api.Member{{Name: "away", Status: api.MemberFailed}, {Name: "left", Status: api.MemberLeft}}}
	k := &concern{Concern: &orrerypb.Concern{
		Job: "patch", Culprit: "patch", Execution: 7, Broken: 7, Undone: &orrerypb.Undone{Reason: items.ReasonLeftOut},
	}}
	for members, want := range map[string]string{
		"away":         "to run it on them: orrery execution retry 7",
		"deleted left": "orrery job dismiss patch --execution 7",
		"away deleted": "cancel it and dismiss the rest: orrery execution retry 7",
	} {
		x := &orrerypb.ExecutionRecord{Id: 7}
		for name := range strings.FieldsSeq(members) {
			x.Lacking = append(x.Lacking, &orrerypb.Item{Text: name})
		}
		if got := s.withoutGoneMembers(cureOf(k), k, x).String(); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, want %q", members, got, want)
		}
	}
}

func TestAdviceForHeldBookingsNamesTheirCommands(t *testing.T) {
	advice := cureOf(&concern{Concern: &orrerypb.Concern{Kind: attention.Held}}).Advice
	if !strings.Contains(advice, "release or discard") {
		t.Errorf("got %q", advice)
	}
}
