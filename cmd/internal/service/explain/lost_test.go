package explain

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestWhyTellsWhatALostAttemptMayHaveDone(t *testing.T) {
	lost := uint32(execution.OutcomeLost)
	attempt := &orrerypb.AttemptRecord{N: 1, Member: "b", Outcome: lost, Reason: string(execution.ReasonSilent)}
	slot := &orrerypb.SlotRecord{
		State: uint32(execution.StateClosed), Outcome: lost, N: 1, Member: "b", Attempts: []*orrerypb.AttemptRecord{attempt},
		Item: &orrerypb.Item{Text: "x"},
	}
	items := &orrerypb.ExecutionRecord{
		Id: 7, State: uint32(execution.StateClosed), Outcome: lost, Total: 1, Slots: []*orrerypb.SlotRecord{slot},
		Progress: &orrerypb.Progress{Slots: 1, Started: 1, Failed: 1, Items: true},
	}
	away := Cluster{Disconnected: []placement.Candidate{{Member: "b"}}}
	if text := away.describe(items, job.Job{}).Text; !strings.Contains(text, "b is disconnected, and may still") {
		t.Errorf("while its worker is away: %s", text)
	}
	attempt.Late = true
	attempt.Result = &orrerypb.Result{Succeeded: true}
	text := away.describe(items, job.Job{}).Text
	if !strings.Contains(text, "but has succeeded on b") || strings.Contains(text, "may still") {
		t.Errorf("after a late success: %s", text)
	}
}

// someExecutions is a [State] that has only executions, newest first.
type someExecutions struct {
	State
	all []*orrerypb.ExecutionRecord
}

func (someExecutions) Work(*orrerypb.WorkRequest) (*orrerypb.Standing, error) { return nil, nil }

func (s someExecutions) PeekExecution(id uint64) (*orrerypb.ExecutionRecord, error) {
	for _, x := range s.all {
		if x.Id == id {
			return x, nil
		}
	}
	return nil, check.Errorf(check.NotFound, "no execution %d", id)
}

// lostAndRepaired returns execution 7, which was lost on b with a late result or nil, and its repair 8.
func lostAndRepaired(late *orrerypb.Result, end execution.Outcome) (c Cluster, original, repair *orrerypb.ExecutionRecord) {
	lost, closed := uint32(execution.OutcomeLost), uint32(execution.StateClosed)
	attempt := &orrerypb.AttemptRecord{
		N: 1, Member: "b", Outcome: lost, Reason: string(execution.ReasonSilent), Late: late != nil, Result: late,
	}
	original = &orrerypb.ExecutionRecord{
		Id: 7, JobName: "a", State: closed, ClosedNs: 1, Outcome: lost, RepairedBy: 8,
		Slots: []*orrerypb.SlotRecord{
			{State: closed, Outcome: lost, N: 1, Member: "b", Attempts: []*orrerypb.AttemptRecord{attempt}},
		},
	}
	repair = &orrerypb.ExecutionRecord{
		Id: 8, JobName: "a", State: closed, ClosedNs: 2, Outcome: uint32(end), Repairs: 7,
		Marked: end == execution.OutcomeSucceeded,
	}
	c.State = someExecutions{all: []*orrerypb.ExecutionRecord{repair, original}}
	c.Disconnected = []placement.Candidate{{Member: "b"}}
	return c, original, repair
}

func TestALossIsToldThroughItsRepairs(t *testing.T) {
	succeeded, failed := &orrerypb.Result{Succeeded: true}, &orrerypb.Result{Reason: string(execution.ReasonExit)}
	for name, tt := range map[string]struct {
		late            *orrerypb.Result
		end             execution.Outcome
		ofRepair, child string
	}{
		"a cancelled repair, and a success": {
			succeeded, execution.OutcomeCancelled,
			"execution 7 was declared lost, but has succeeded on b. If that attempt did all the work, run orrery execution done 8",
			"has succeeded on b. To continue the chain that stopped at a, run orrery execution done 8 if that attempt did all",
		},
		"a skipped repair, and no word": {
			nil, execution.OutcomeSkipped, "b is disconnected",
			"could repeat its work. To continue the chain that stopped at a, run orrery execution retry 8.",
		},
		"done, and no word":   {nil, execution.OutcomeSucceeded, "the result will be ignored", ""},
		"done, and a failure": {failed, execution.OutcomeSucceeded, "was declared lost, but has failed on b", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c, original, repair := lostAndRepaired(tt.late, tt.end)
			if text := finish(c.describe(repair, job.Job{})).Text; !strings.Contains(text, tt.ofRepair) {
				t.Errorf("of the repair: %s", text)
			}
			text := c.whyUnmet(job.Need{Job: "a"}, []*orrerypb.ExecutionRecord{original})
			if !strings.Contains(text, tt.child) {
				t.Errorf("of the job after it: %s", text)
			}
		})
	}
}

func TestARepairIsNotWarnedOfAnItemThatItLeavesOut(t *testing.T) {
	c, original, repair := lostAndRepaired(&orrerypb.Result{Succeeded: true}, execution.OutcomeCancelled)
	original.Progress = &orrerypb.Progress{Slots: 1, Items: true}
	original.Slots[0].Item = &orrerypb.Item{Index: 1}
	for index, want := range []int{0, 1} {
		repair.Rerun = []*orrerypb.Item{{Index: uint32(index)}}
		if got := c.Losses(repair).AboutRetry(); len(got) != want {
			t.Errorf("with item %d: %q", index, got)
		}
	}
}
