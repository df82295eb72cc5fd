package explain

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestExplain(t *testing.T) {
	due := time.Date(2026, 12, 1, 3, 0, 0, 0, time.UTC)
	at := func(s int) int64 { return due.Add(time.Duration(s) * time.Second).UnixNano() }
	job := job.Job{
		Name:          "a",
		Executor:      "shell",
		Overlap:       job.OverlapSkip,
		Retry:         job.Retry{Max: 2},
		StartDeadline: 5 * time.Second,
		Tags:          map[string]string{"role": "db"},
	}
	const drains = "every matching member is draining: h3."
	members := []placement.Candidate{
		{Member: "h1", Tags: map[string]string{"role": "web"}},
		{Member: "h2", Tags: map[string]string{"role": "db"}, Executors: []string{"http"}},
		{Member: "h3", Tags: map[string]string{"role": "db"}, Drains: true},
	}
	skipped := func(reason execution.Reason) *orrerypb.ExecutionRecord {
		return &orrerypb.ExecutionRecord{
			Id:      7,
			State:   uint32(execution.StateClosed),
			Outcome: uint32(execution.OutcomeSkipped),
			Reason:  string(reason),
			Blocker: 5,
		}
	}
	slot := func(state execution.State, outcome execution.Outcome, a *orrerypb.AttemptRecord) *orrerypb.ExecutionRecord {
		a.AssignedNs = at(1)
		a.N = 2
		a.Member = "h1"
		return &orrerypb.ExecutionRecord{
			Id:      7,
			State:   uint32(state),
			Outcome: uint32(outcome),
			Slots: []*orrerypb.SlotRecord{{
				State:        uint32(state),
				Outcome:      uint32(outcome),
				N:            2,
				Member:       "h1",
				BackoffSetNs: at(10),
				BackoffForNs: int64(5 * time.Second),
				Attempts:     []*orrerypb.AttemptRecord{a},
			}},
		}
	}
	late := slot(execution.StateClosed, execution.OutcomeSucceeded, &orrerypb.AttemptRecord{})
	late.DueNs = at(0)
	late.CreatedNs = at(40)
	late.StartedNs = at(48)
	late.Slots[0].Attempts = []*orrerypb.AttemptRecord{
		{
			N:          1,
			Member:     "h2",
			AssignedNs: at(45),
			EndedNs:    at(50),
			Outcome:    uint32(execution.OutcomeFailed),
			Reason:     "exit",
			Result:     &orrerypb.Result{ExitCode: 3},
		},
		{N: 2, Member: "h1", AssignedNs: at(80)},
	}
	shortly := slot(execution.StateClosed, execution.OutcomeSucceeded, &orrerypb.AttemptRecord{})
	shortly.DueNs = at(0)
	shortly.CreatedNs = at(0) + 9e8
	shortly.StartedNs = at(0) + 18e8
	for name, c := range map[string]struct {
		record     *orrerypb.ExecutionRecord
		text, rule string
	}{
		"unplaced": {
			skipped(execution.ReasonUnplaced),
			"It was skipped because no matching member was available in time. Now " + drains,
			"misfire: once (default)",
		},
		"start deadline": {
			&orrerypb.ExecutionRecord{
				Id:      7,
				State:   uint32(execution.StateClosed),
				Outcome: uint32(execution.OutcomeFailed),
				Reason:  "start_deadline",
			},
			"It never started: it could not start before its start_deadline. Now " + drains,
			"start_deadline: 5s",
		},
		"waits for a member": {&orrerypb.ExecutionRecord{Id: 7, Ready: true},
			"It is waiting for a member: " + drains, ""},
		"a backfill waits": {
			&orrerypb.ExecutionRecord{Id: 7, Cause: uint32(execution.CauseBackfill)},
			"It is waiting for an earlier execution of the job to end.",
			"overlap: skip",
		},
		"backs off": {
			slot(execution.StateBackoff, 0, &orrerypb.AttemptRecord{
				Outcome: uint32(execution.OutcomeFailed),
				Reason:  "exit",
				Result:  &orrerypb.Result{ExitCode: 3},
			}),
			"Attempt 2 of 3 failed on h1 with exit code 3; the next attempt starts at 2026-12-01 03:00:15Z.",
			"retries: 2",
		},
		"a little late": {shortly, "It succeeded on h1 with attempt 2 of 3. It started 1.8s late.", ""},
		"late":          {late, "It succeeded on h1 with attempt 2 of 3. It was retried 30s after attempt 1 failed on h2 with exit code 3. It started 48s late: it waited 40s for a leader, 5s for its turn or a free member and 3s for its process to start.", ""},
	} {
		w := finish(Cluster{Members: members}.describe(c.record, job))
		if w.RuleIsDefault {
			w.Rule += " (default)"
		}
		if w.Text != c.text || w.Rule != c.rule {
			t.Errorf("%s: %s (%s)\nwant %s (%s)", name, w.Text, w.Rule, c.text, c.rule)
		}
	}
	var lacks []string
	for _, m := range (Cluster{Members: members}).describe(&orrerypb.ExecutionRecord{Ready: true}, job).Members {
		lacks = append(lacks, m.Name+" "+m.Against)
	}
	const want = "h1 lacks the tag role=db; it has role=web\nh2 lacks the executor shell\nh3 is draining"
	if got := strings.Join(lacks, "\n"); got != want {
		t.Errorf("of the members it says\n%s\nwant\n%s", got, want)
	}
	got := (Cluster{Members: members[:1]}).describe(&orrerypb.ExecutionRecord{Ready: true}, job).Text
	if got != "It is waiting for a member: no member has role=db." {
		t.Errorf("it repeats what is said of each member: %s", got)
	}
}

// The rule names the field of the job, and whether it has the default.
func TestDecidingRule(t *testing.T) {
	said := job.Job{
		Overlap:       job.OverlapQueue,
		QueueLimit:    5,
		Misfire:       schedule.MisfireAll,
		StartDeadline: time.Minute,
	}
	for reason, want := range map[execution.Reason][2]string{
		execution.ReasonOverlap:       {"overlap: queue", "overlap: allow, by default"},
		execution.ReasonReplaced:      {"overlap: queue", "overlap: allow, by default"},
		execution.ReasonQueueFull:     {"queue_limit: 5", "queue_limit: 1, by default"},
		execution.ReasonDisabled:      {"disabled: true", "disabled: true"},
		execution.ReasonMisfire:       {"misfire: all", "misfire: once, by default"},
		execution.ReasonUnplaced:      {"misfire: all", "misfire: once, by default"},
		execution.ReasonStartDeadline: {"start_deadline: 1m", "start_deadline: 0s"},
		execution.ReasonPaused:        {},
		execution.ReasonDeleted:       {},
	} {
		for i, job := range []job.Job{said, {}} {
			w := FromRecord(&orrerypb.ExecutionRecord{
				State:   uint32(execution.StateClosed),
				Outcome: uint32(execution.OutcomeSkipped),
				Reason:  string(reason),
			}, job)
			if w.RuleIsDefault {
				w.Rule += ", by default"
			}
			if w.Rule != want[i] {
				t.Errorf("%s: %q, want %q", reason, w.Rule, want[i])
			}
		}
	}
	for misfire, want := range map[schedule.Misfire]string{
		schedule.MisfireSkip: "does not catch up",
		schedule.MisfireOnce: "the latest missed due time only.",
		schedule.MisfireAll:  "the latest 10 missed due times only.",
	} {
		if got := describeCatchUp(job.Job{Misfire: misfire, MisfireMax: 10}); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", misfire, got, want)
		}
	}
}

// Of several fields, the rule names the one that decided the attempt.
func TestDecidingRuleOfAnAttempt(t *testing.T) {
	shell := func(timeout string) map[string]string {
		return map[string]string{"command": "date", "timeout": timeout}
	}
	for want, c := range map[string]struct {
		job     job.Job
		outcome execution.Outcome
		reason  execution.Reason
	}{
		"retry.on: lost": {
			job.Job{Retry: job.Retry{Max: 2, On: job.RetryOnLost}}, execution.OutcomeFailed, execution.ReasonExit,
		},
		"retry.on: failure": {
			job.Job{Retry: job.Retry{Max: 2, On: job.RetryOnFailure}}, execution.OutcomeLost, execution.ReasonSilent,
		},
		"timeout: 1m": {
			job.Job{Executor: "shell", Timeout: time.Minute, ExecutorConfig: shell("2m")},
			execution.OutcomeFailed,
			execution.ReasonTimeout,
		},
		"executor_config.timeout: 30s": {
			job.Job{Executor: "shell", Timeout: time.Minute, ExecutorConfig: shell("30s")},
			execution.OutcomeFailed,
			execution.ReasonTimeout,
		},
		"executor_config.timeout: 30s by default": {
			job.Job{Executor: "http"}, execution.OutcomeFailed, execution.ReasonTimeout,
		},
		"timeout: 5s": {
			job.Job{Executor: "gcppubsub", Timeout: 5 * time.Second}, execution.OutcomeFailed, execution.ReasonTimeout,
		},
	} {
		slot := &orrerypb.SlotRecord{
			State:    uint32(execution.StateClosed),
			Outcome:  uint32(c.outcome),
			N:        1,
			Member:   "h1",
			Attempts: []*orrerypb.AttemptRecord{{Outcome: uint32(c.outcome), Reason: string(c.reason), Member: "h1"}},
		}
		w := FromRecord(&orrerypb.ExecutionRecord{
			State:   slot.State,
			Outcome: slot.Outcome,
			Slots:   []*orrerypb.SlotRecord{slot},
		}, c.job)
		if w.RuleIsDefault {
			w.Rule += " by default"
		}
		if w.Rule != want {
			t.Errorf("%s, want %s", w.Rule, want)
		}
	}
}

// A member may never start an attempt that was assigned to it.
func TestExplainUnstartedSlot(t *testing.T) {
	for want, x := range map[string]*orrerypb.ExecutionRecord{
		"It never started: a user cancelled it.": {
			State:      uint32(execution.StateClosed),
			Outcome:    uint32(execution.OutcomeCancelled),
			Cancelling: "user",
			Slots: []*orrerypb.SlotRecord{
				{State: uint32(execution.StateClosed), Outcome: uint32(execution.OutcomeCancelled), Member: "h1"},
			},
		},
		"It is waiting for a member: h1 did not start it.": {
			State: uint32(execution.StateBackoff),
			Slots: []*orrerypb.SlotRecord{{State: uint32(execution.StateBackoff), Member: "h1"}},
		},
	} {
		if got := FromRecord(x, job.Job{}).Text; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// Only a few of many slots get a sentence.
func TestExplainOnManyMembers(t *testing.T) {
	x := &orrerypb.ExecutionRecord{State: uint32(execution.StateClosed), Outcome: uint32(execution.OutcomeFailed)}
	for i := range 100 {
		slot := &orrerypb.SlotRecord{
			State:    uint32(execution.StateClosed),
			Outcome:  uint32(execution.OutcomeSucceeded),
			N:        1,
			Attempts: []*orrerypb.AttemptRecord{{}},
		}
		if i%50 == 7 {
			slot.Outcome = uint32(execution.OutcomeFailed)
			slot.Attempts[0] = &orrerypb.AttemptRecord{
				Reason: "exit",
				Member: fmt.Sprint("h", i),
				Result: &orrerypb.Result{ExitCode: 3},
			}
		}
		x.Slots = append(x.Slots, slot)
	}
	const want = "It succeeded on 98 of 100 members. Attempt 1 of 1 failed on h7 with exit code 3. Attempt 1 of 1 failed on h57 with exit code 3."
	if got := FromRecord(x, job.Job{}).Text; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// JobThen returns the version that ran, of the same job, or else the current one.
func TestJobThen(t *testing.T) {
	version := func(uid, n uint64, owner string) *orrerypb.JobRecord {
		return &orrerypb.JobRecord{Uid: uid, Version: n, Job: &orrerypb.Job{Owner: owner}}
	}
	view := &orrerypb.JobView{
		Record: version(2, 3, "now"),
		Former: []*orrerypb.JobRecord{version(2, 2, "then"), version(1, 1, "another job")},
	}
	for want, x := range map[string]*orrerypb.ExecutionRecord{
		"now":  {Uid: 2, JobVersion: 1},
		"then": {Uid: 2, JobVersion: 2},
	} {
		if got := JobThen(view, x).Owner; got != want {
			t.Errorf("version %d: %s, want %s", x.GetJobVersion(), got, want)
		}
	}
}

// Every reason has a sentence instead of its code.
func TestEveryReasonIsExplained(t *testing.T) {
	for _, reason := range execution.Reasons {
		if api.DescribeReason(reason, "m") == strings.ReplaceAll(string(reason), "_", " ") {
			t.Errorf("reasons has no sentence for the reason %s", reason)
		}
		for _, outcome := range []execution.Outcome{
			execution.OutcomeSkipped, execution.OutcomeCancelled, execution.OutcomeFailed, execution.OutcomeLost,
		} {
			slot := &orrerypb.SlotRecord{
				State:    uint32(execution.StateClosed),
				Outcome:  uint32(outcome),
				N:        1,
				Member:   "h1",
				Attempts: []*orrerypb.AttemptRecord{{Outcome: uint32(outcome), Reason: string(reason), Member: "h1"}},
			}
			for _, slots := range [][]*orrerypb.SlotRecord{nil, {slot}} {
				w := FromRecord(&orrerypb.ExecutionRecord{
					Id:      7,
					State:   uint32(execution.StateClosed),
					Outcome: uint32(outcome),
					Reason:  string(reason),
					Slots:   slots,
				}, job.Job{})
				bare := strings.NewReplacer("its start_deadline", "", "its starts_at", "").Replace(w.Text)
				if strings.ContainsAny(bare, "_()") || len(w.Text) < 30 || w.Execution != "7" {
					t.Errorf("%s, %s: %s", outcome, reason, w.Text)
				}
			}
		}
	}
}

// The lines come from the first slot that failed and wrote more than its exit status.
func TestLastLinesOfAFailure(t *testing.T) {
	part := func(outcome execution.Outcome, reason execution.Reason, output string) *orrerypb.SlotRecord {
		return &orrerypb.SlotRecord{
			Attempts: []*orrerypb.AttemptRecord{
				{},
				{
					Outcome: uint32(outcome),
					Reason:  string(reason),
					Result:  &orrerypb.Result{ExitCode: 3, Output: []byte(output)},
				},
			},
		}
	}
	fine := part(execution.OutcomeSucceeded, "", "fine")
	silent := part(execution.OutcomeFailed, execution.ReasonExit, "exit status 3\n")
	for want, parts := range map[string][]*orrerypb.SlotRecord{
		"": {fine, silent, part(execution.OutcomeFailed, execution.ReasonExit, " \n")},
		"disk full": {
			fine,
			silent,
			part(execution.OutcomeFailed, execution.ReasonExit, "exit status 3; output:\ndisk full\n"),
			part(execution.OutcomeFailed, "", "later"),
		},
		"exit status 3": {part(execution.OutcomeFailed, execution.ReasonTimeout, "exit status 3")},
		"exit status 4": {part(execution.OutcomeFailed, execution.ReasonExit, "exit status 4")},
		strings.Repeat("a\n", maxOutputLines-1) + "z": {
			part(execution.OutcomeLost, execution.ReasonSilent, strings.Repeat("a\n", maxOutputLines)+"z\n"),
		},
	} {
		if got := LastLines(&orrerypb.ExecutionRecord{Slots: parts}, job.Job{}); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
