package notify

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var ended = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// failed is an execution of two slots, of which the second failed.
func failed(output string) (*orrerypb.Notification, *orrerypb.ExecutionRecord) {
	slot := func(member string, outcome execution.Outcome, output string) *orrerypb.SlotRecord {
		return &orrerypb.SlotRecord{
			Member:  member,
			N:       2,
			Outcome: uint32(outcome),
			Attempts: []*orrerypb.AttemptRecord{{
				N:          2,
				Member:     member,
				AssignedNs: ended.Add(-time.Minute).UnixNano(),
				EndedNs:    ended.UnixNano(),
				Outcome:    uint32(outcome),
				Result: &orrerypb.Result{
					Succeeded: outcome == execution.OutcomeSucceeded,
					ExitCode:  3,
					Output:    []byte(output),
				},
			}},
		}
	}
	return &orrerypb.Notification{
		Id:        7,
		Kind:      "after",
		Job:       "backup",
		Uid:       1,
		Execution: 42,
		Outcome:   uint32(execution.OutcomeFailed),
		Reason:    "exit",
		AtNs:      ended.UnixNano(),
	}, &orrerypb.ExecutionRecord{
		Id:        42,
		JobName:   "backup",
		StartedNs: ended.Add(-time.Minute).UnixNano(),
		Outcome:   uint32(execution.OutcomeFailed),
		Slots: []*orrerypb.SlotRecord{
			slot("m1", execution.OutcomeSucceeded, "fine"),
			slot("m2", execution.OutcomeFailed, output),
		},
	}
}

// The report is Dkron's, line by line.
func TestReport(t *testing.T) {
	want := `Executed: backup
Reporting node: m3
Start time: 2026-01-02 03:03:05 +0000 UTC
End time: 2026-01-02 03:04:05 +0000 UTC
Success: false
Node: m2
Output: disk full
Execution group: 42
	[Node]: m1 [Start]: 2026-01-02 03:03:05 +0000 UTC [End]: 2026-01-02 03:04:05 +0000 UTC [Success]: true
	[Node]: m2 [Start]: 2026-01-02 03:03:05 +0000 UTC [End]: 2026-01-02 03:04:05 +0000 UTC [Success]: false
`
	n, record := failed("disk full")
	if got := noticeOf(n, record, "m3").Report; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// An execution that is no longer kept is reported with the data in the notification. A start has no
// end time.
func TestNoticeWithoutRecord(t *testing.T) {
	n, record := failed("x")
	gone := noticeOf(n, nil, "m3")
	if gone.Outcome != "failed" || gone.JobName != "backup" ||
		!gone.FinishedAt.Equal(ended) || gone.Output != "" || gone.ExitCode != 255 {
		t.Errorf("an execution that is gone: %+v", gone)
	}
	n.Kind = "before"
	n.Outcome = 0
	starts := noticeOf(n, record, "m3")
	if !starts.FinishedAt.IsZero() || starts.Output != "" ||
		starts.Outcome != "none" || starts.Success || starts.ExitCode != 0 {
		t.Errorf("an execution that starts: %+v", starts)
	}
}

// A failure never has exit code 0, and a success always has.
func TestFailureHasExitCode(t *testing.T) {
	n, record := failed("")
	record.Slots[1].Attempts[0].Result.ExitCode = 0
	record.Slots[0].Attempts[0].Result.ExitCode = 0
	n.Outcome = uint32(execution.OutcomeSucceeded)
	if e := noticeOf(n, record, "m3"); !e.Success || e.ExitCode != 0 {
		t.Errorf("exit code of a success: %d", e.ExitCode)
	}
	n.Outcome = uint32(execution.OutcomeFailed)
	if e := noticeOf(n, record, "m3"); e.ExitCode != 255 {
		t.Errorf("exit code of a timeout that exited with 0: %d", e.ExitCode)
	}
	record.Slots[1].Attempts[0].Result = nil
	if e := noticeOf(n, record, "m3"); e.ExitCode != 255 {
		t.Errorf("exit code of a lost attempt: %d", e.ExitCode)
	}
}

// For an execution that is gone from the history, the notification's copy is used.
func TestNoticeUsesEmbeddedRecord(t *testing.T) {
	n, record := failed("disk full")
	n.Record = &orrerypb.ExecutionRecord{Id: 42, StartedNs: record.StartedNs, Slots: record.Slots[1:]}
	e := noticeOf(n, nil, "m3")
	if e.ExitCode != 3 || e.Output != "disk full" || e.NodeName != "m2" || e.StartTime.IsZero() {
		t.Errorf("%+v", e)
	}
}

// One message covers all members: how each ended, and the output of those that share the execution's
// outcome. That also holds if the execution is gone from the history.
func TestMessageCoversAllMembers(t *testing.T) {
	n, record := failed("disk full")
	for i, outcome := range []execution.Outcome{
		execution.OutcomeFailed, execution.OutcomeLost, execution.OutcomeSucceeded, execution.OutcomeFailed,
	} {
		member := fmt.Sprint("m", i+3)
		record.Slots = append(record.Slots, &orrerypb.SlotRecord{
			Member:  member,
			N:       1,
			Outcome: uint32(outcome),
			Attempts: []*orrerypb.AttemptRecord{{
				N: 1, Member: member, Outcome: uint32(outcome), Reason: []string{"timeout", "silent", "", "exit"}[i],
				Result: &orrerypb.Result{ExitCode: 7, Output: []byte("of " + member + "\n")},
			}},
		})
	}
	const ends = "failed on m2 (exit code 3), m3 (timeout), m6 (exit code 7); was lost on m4; succeeded on m1, m5"
	e := noticeOf(n, record, "m9")
	if want := "m2:\ndisk full\n\nm3:\nof m3\n\nm6:\nof m6"; e.Members != ends || e.Output != want {
		t.Errorf("it ended: %s\nand wrote\n%s\nwant\n%s", e.Members, e.Output, want)
	}
	filled, err := job.Webhook{URL: "http://h"}.Fill(e)
	if err != nil || !strings.Contains(filled.Payload, `"members":"`+ends+`"`) {
		t.Errorf("%s, %v", filled.Payload, err)
	}
	gone := func(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
		return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.NotFound)}}, nil
	}
	n.Record = record
	s := &Sender{cfg: Config{Ask: gone}}
	story, err := s.reportOf(t.Context(), n)
	if err != nil || story.headline() != "backup failed on 3 of 6 members" || story.why != "It "+ends+"." {
		t.Errorf("%v: %s. %s", err, story.headline(), story.why)
	}
}

func TestEventOf(t *testing.T) {
	for name, c := range map[string]struct {
		kind     string
		outcome  execution.Outcome
		recovers job.News
		want     job.News
	}{
		"a start":   {kind: store.NotificationBefore},
		"a success": {outcome: execution.OutcomeSucceeded},
		"one after a failure": {
			outcome:  execution.OutcomeSucceeded,
			recovers: job.NewsFailure,
			want:     job.NewsRecovery,
		},
		"a failure":          {outcome: execution.OutcomeFailed, want: job.NewsFailure},
		"a loss":             {outcome: execution.OutcomeLost, want: job.NewsFailure},
		"what was cancelled": {outcome: execution.OutcomeCancelled},
		"what did not start": {
			kind:    store.NotificationMissed,
			outcome: execution.OutcomeSkipped,
			want:    job.NewsMissed,
		},
		"what takes too long": {kind: store.NotificationSlow, want: job.NewsSlow},
	} {
		got := eventOf(&orrerypb.Notification{Kind: c.kind, Outcome: uint32(c.outcome), Recovers: uint32(c.recovers)})
		if got != c.want {
			t.Errorf("%s is news of kind %v, want %v", name, got, c.want)
		}
	}
}

// A part that never started is not reported, as in Dkron.
func TestPartsThatNeverStarted(t *testing.T) {
	n, record := failed("x")
	record.Slots[0].Attempts = nil
	got := noticeOf(n, record, "m3").Report
	if strings.Contains(got, "[Node]: m1") || !strings.Contains(got, "[Node]: m2") {
		t.Errorf("%s", got)
	}
}

// Receivers may serve several clusters, each of which numbers its executions from 1.
func TestKeysNameTheCluster(t *testing.T) {
	url, got := listen(t, nil)
	h := open(t, Hooks{}, nil)
	h.cfg.Cluster = func() string { return "C1" }
	done := h.post(job.Webhook{URL: url})
	if done.Err != "" || len(got()) != 1 || got()[0].header.Get("Idempotency-Key") != "C1-42-after" {
		t.Errorf("%+v: received %+v", done, got())
	}
}
