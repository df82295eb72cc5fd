package api

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestEachSlotIsAnExecution(t *testing.T) {
	record := &orrerypb.ExecutionRecord{
		Id: 17, JobName: "a", Cause: uint32(execution.CauseScheduled), DueNs: 1e18, CreatedNs: 1e18 + 1, Root: 17,
		State: uint32(execution.StateRunning),
		Slots: []*orrerypb.SlotRecord{
			{
				State:   uint32(execution.StateClosed),
				Outcome: uint32(execution.OutcomeSucceeded),
				N:       2,
				Member:  "m1",
				Fence:   5,
				Attempts: []*orrerypb.AttemptRecord{
					{
						N:          1,
						Member:     "m1",
						Fence:      3,
						AssignedNs: 1e18,
						EndedNs:    2e18,
						Outcome:    uint32(execution.OutcomeLost),
						Reason:     "silent",
						Late:       true,
						Result:     &orrerypb.Result{ExitCode: 3},
					},
					{
						N:          2,
						Member:     "m1",
						Fence:      5,
						AssignedNs: 2e18,
						EndedNs:    3e18,
						Outcome:    uint32(execution.OutcomeSucceeded),
						Result: &orrerypb.Result{
							Succeeded:  true,
							StartedNs:  2e18 + 1,
							FinishedNs: 3e18 - 1,
							Output:     []byte("done"),
							Truncated:  true,
						},
					},
				},
			},
			{State: uint32(execution.StateRunning), N: 1, Member: "m2", Fence: 4, Attempts: []*orrerypb.AttemptRecord{
				{N: 1, Member: "m2", Fence: 4, AssignedNs: 1e18},
			}},
		},
	}
	all := FromExecution(record)
	if len(all) != 2 {
		t.Fatalf("%d executions", len(all))
	}
	first, second := all[0], all[1]
	if first.ID != "17.0" || first.Group != 17 || first.Attempt != 2 ||
		!first.Success || first.State != "succeeded" || first.Output != "done" ||
		!first.OutputTruncated || first.NodeName != "m1" || first.StartedAt.UnixNano() != 2e18+1 ||
		first.FinishedAt.UnixNano() != 3e18-1 || !first.Closed() {
		t.Errorf("%+v", first)
	}
	diff := cmp.Diff([]string{"attempt 1 was declared lost and ended later: failed with exit code 3"}, first.Warnings)
	if diff != "" {
		t.Error(diff)
	}
	if second.ID != "17.1" || second.Group != 17 || second.Success || second.State != "running" ||
		!second.FinishedAt.IsZero() || second.StartedAt.UnixNano() != 1e18 || second.Closed() {
		t.Errorf("%+v", second)
	}
	one := proto.CloneOf(record)
	one.Slots = one.Slots[:1]
	if all := FromExecution(one); len(all) != 1 || all[0].ID != "17" {
		t.Errorf("%+v", all)
	}
}

// A slot without an attempt has only a member.
func TestASlotWithoutAnAttempt(t *testing.T) {
	all := FromExecution(&orrerypb.ExecutionRecord{
		Id:    3,
		State: uint32(execution.StateRunning),
		Slots: []*orrerypb.SlotRecord{{State: uint32(execution.StateRunning), Member: "m"}},
	})
	if len(all) != 1 || all[0].NodeName != "m" || !all[0].StartedAt.IsZero() || all[0].Attempts != nil {
		t.Errorf("%+v", all)
	}
}

func TestSkippedExecutionHasOneElement(t *testing.T) {
	all := FromExecution(&orrerypb.ExecutionRecord{
		Id:       3,
		State:    uint32(execution.StateClosed),
		Outcome:  uint32(execution.OutcomeSkipped),
		Reason:   "overlap",
		Blocker:  2,
		ClosedNs: 5,
		Root:     3,
	})
	if len(all) != 1 || all[0].ID != "3" || all[0].State != "skipped" || all[0].Reason != "overlap" ||
		all[0].Blocker != "2" || all[0].FinishedAt.UnixNano() != 5 || !all[0].Closed() {
		t.Fatalf("%+v", all)
	}
}

func TestParseExecutionID(t *testing.T) {
	for text, want := range map[string][2]int{
		"17":                     {17, 0},
		"17.2":                   {17, 2},
		"0":                      {},
		"":                       {},
		"x":                      {},
		"1.":                     {},
		"1.-2":                   {},
		"1.2.3":                  {},
		"-1":                     {},
		"99999999999999999999.1": {},
	} {
		id, slot, err := ParseExecutionID(text)
		if int(id) != want[0] || slot != want[1] || (err == nil) != (want[0] != 0) {
			t.Errorf("%q: %d, %d, %v", text, id, slot, err)
		}
	}
}

// A lost attempt has no output, so the reason takes its place.
func TestLostAttemptShowsItsReason(t *testing.T) {
	// Some have their own output.
	results := map[execution.Reason]*orrerypb.Result{
		execution.ReasonRestarted: {Reason: string(execution.ReasonRestarted)},
	}
	for reason, want := range map[execution.Reason]string{
		execution.ReasonSilent:    "lost: m1 was unreachable for too long\n",
		execution.ReasonRestarted: "lost: m1 or its supervisor restarted and lost track of it\n",
		execution.ReasonRefused:   "lost: m1 refused to start it\n",
		execution.ReasonShutdown:  "lost: m1 was stopped or deleted\n",
	} {
		got := FromExecution(&orrerypb.ExecutionRecord{
			Id:      1,
			State:   uint32(execution.StateClosed),
			Outcome: uint32(execution.OutcomeLost),
			Slots: []*orrerypb.SlotRecord{{
				State: uint32(execution.StateClosed), Outcome: uint32(execution.OutcomeLost), N: 1, Member: "m1",
				Attempts: []*orrerypb.AttemptRecord{{
					N:       1,
					Member:  "m1",
					Outcome: uint32(execution.OutcomeLost),
					Reason:  string(reason),
					Result:  results[reason],
				}},
			}},
		})
		if len(got) != 1 || got[0].Output != want {
			t.Errorf("%s: %q, want %q", reason, got[0].Output, want)
		}
	}
}

// Ending returns a phrase, not the reason's code.
func TestEnding(t *testing.T) {
	for _, tt := range []struct {
		x    Execution
		want string
	}{
		{Execution{State: "failed", Reason: "exit", ExitCode: 3}, "exit code 3"},
		{Execution{State: "failed", Reason: "start_failed"}, "its process could not be started"},
		{Execution{State: "lost", Reason: "silent", NodeName: "w1"}, "w1 was unreachable for too long"},
		{Execution{State: "lost", Reason: "silent"}, "its member was unreachable for too long"},
		{Execution{State: "failed", Reason: "of_tomorrow"}, "of tomorrow"},
		{Execution{State: "succeeded"}, "succeeded"},
	} {
		if got := tt.x.Ending(); got != tt.want {
			t.Errorf("%+v: %q, want %q", tt.x, got, tt.want)
		}
	}
}

// A list shows the reason that ended the execution, as why does, not that of the attempt before a deadline.
func TestListShowsTheDecidingReason(t *testing.T) {
	x := &orrerypb.ExecutionRecord{
		Id:      1,
		State:   uint32(execution.StateClosed),
		Outcome: uint32(execution.OutcomeFailed),
		Reason:  "deadline",
		Slots: []*orrerypb.SlotRecord{{
			State:    uint32(execution.StateClosed),
			Outcome:  uint32(execution.OutcomeFailed),
			N:        1,
			Attempts: []*orrerypb.AttemptRecord{{N: 1, Outcome: uint32(execution.OutcomeFailed), Reason: "exit"}},
		}},
	}
	if got := FromExecution(x)[0].Reason; got != "deadline" {
		t.Errorf("%s, want deadline", got)
	}
}
