package explain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var podJob = job.Job{Name: "report", Executor: option.ExecutorKubernetes, OnLost: job.OnLostWait}

// runningPods returns an execution that runs on m1, with items if there are several.
func runningPods(n uint32) *orrerypb.ExecutionRecord {
	r := &orrerypb.ExecutionRecord{Id: 7, State: uint32(execution.StateRunning)}
	for i := range n {
		r.Slots = append(r.Slots, &orrerypb.SlotRecord{
			State: r.State, Member: "m1", N: 1, Item: &orrerypb.Item{Index: i, Text: fmt.Sprint("i", i)},
			Attempts: []*orrerypb.AttemptRecord{{N: 1, Member: "m1"}},
		})
	}
	if n > 1 {
		r.Progress = &orrerypb.Progress{Items: true, Slots: n, Running: n}
	}
	return r
}

func endedPods(n uint32, reason execution.Reason, output string) *orrerypb.ExecutionRecord {
	r := runningPods(n)
	r.State, r.Outcome = uint32(execution.StateClosed), uint32(execution.OutcomeFailed)
	if reason == execution.ReasonRestarted {
		r.Outcome = uint32(execution.OutcomeLost)
	}
	for _, s := range r.Slots {
		s.State, s.Outcome = r.State, r.Outcome
		a := s.Attempts[0]
		a.Outcome, a.Reason = r.Outcome, string(reason)
		a.Result = &orrerypb.Result{Reason: a.Reason, ExitCode: 137, Output: []byte(output)}
	}
	if n > 1 {
		r.Progress = &orrerypb.Progress{Items: true, Slots: n, Failed: n}
	}
	return r
}

func TestAnEndedPodIsExplainedInItsMembersWords(t *testing.T) {
	for _, c := range []struct {
		reason              execution.Reason
		output, want, lines string
	}{
		{execution.ReasonStartFailed, "no such image.; output:\nwaiting\n", "its pod on m1. The cause: no such image.", ""},
		{execution.ReasonRestarted, "evicted; output:\nrow 1\n", "m1. The cause: evicted. No retries were left.", "row 1"},
		{execution.ReasonExit, "OOMKilled; output:\nrow 1\n", "with exit code 137. The cause: OOMKilled.", "row 1"},
		{execution.ReasonExit, "exit status 137; output:\nrow 1\n", "with exit code 137.", "row 1"},
		{execution.ReasonResults, "they were cut; output:\nrow 1\n", "failed on m1. The cause: they were cut.", "row 1"},
	} {
		r := endedPods(1, c.reason, c.output)
		text, lines := FromRecord(r, podJob).Text, LastLines(r, podJob)
		if !strings.HasSuffix(text, c.want) || lines != c.lines {
			t.Errorf("%q: %q and %q, want …%q and %q", c.output, text, lines, c.want, c.lines)
		}
	}
}

func TestOnlyARestartIsCalledOneEvenWithoutTheJob(t *testing.T) {
	for output, want := range map[string]string{
		"its pod was evicted\n":                        "its pod was evicted",
		"killed: the supervisor of its member ended\n": "m1 or its supervisor restarted and lost track of it",
	} {
		r := endedPods(1, execution.ReasonRestarted, output)
		text, ending := FromRecord(r, job.Job{}).Text, api.FromExecution(r)[0].Ending()
		if ending != want || !strings.Contains(text, want) {
			t.Errorf("%q and %q, want %q", ending, text, want)
		}
	}
}

func TestItemsThatFailAlikeGiveTheirCauseOnce(t *testing.T) {
	const cause = "the namespace refuses the pod, for a reason that takes many words to say"
	for _, reason := range []execution.Reason{execution.ReasonStartFailed, execution.ReasonExit} {
		if text := FromRecord(endedPods(500, reason, cause+"\n"), podJob).Text; strings.Count(text, cause) != 1 {
			t.Errorf("%s: %s", reason, text)
		}
	}
}

func TestManyWaitingPodsTakeAFewSentences(t *testing.T) {
	r := runningPods(504)
	var c Cluster
	c.pods.silent = []string{"m2"}
	for slot := range r.Slots {
		if slot == 0 || slot >= 500 {
			c.pods.causes = append(c.pods.causes, &podwait.Cause{Text: fmt.Sprint("cause ", slot), Members: []string{"m1"}})
		}
		last := c.pods.causes[len(c.pods.causes)-1]
		last.Slots = append(last.Slots, slot)
	}
	const want = " Reported by m1 for 500 items (i0, i1, i2 and 497 more): cause 0." +
		" Reported by m1 for 1 item (i500): cause 500. Reported by m1 for 1 item (i501): cause 501." +
		" Other pods that wait: 2. Whether a pod is waiting is unknown: m2 did not answer."
	if text := c.describe(r, podJob).Text; !strings.HasSuffix(text, want) {
		t.Errorf("%s\nwant …%s", text, want)
	}
	if text := c.pods.of(r, r.Slots[503]).describe(r); text != " Reported by m1: cause 503." {
		t.Errorf("one item: %q", text)
	}
}

func TestAPodOutlivesItsSilentMember(t *testing.T) {
	c := Cluster{Members: []placement.Candidate{{Member: "m2"}}}
	cancelled := runningPods(1)
	cancelled.Cancelling = string(execution.ReasonUser)
	for _, r := range []*orrerypb.ExecutionRecord{runningPods(1), runningPods(3), cancelled} {
		if text := c.describe(r, podJob).Text; strings.Count(text, "orrery member delete m1") != 1 {
			t.Errorf("a pod: %s", text)
		}
		if text := c.describe(r, job.Job{OnLost: job.OnLostWait}).Text; strings.Contains(text, "Pods") {
			t.Errorf("a process: %s", text)
		}
	}
}

func TestNoMachineIsSwitchedOffForAPod(t *testing.T) {
	const want = "reports the pod's end; if kubectl get pods shows none, then run orrery execution cancel 7"
	if text := describeOrphan(runningPods(1), "m1", podJob); !strings.HasSuffix(text, want) {
		t.Errorf("%s\nwant …%s", text, want)
	}
}

func TestOnlyAPodWhoseEndIsUnknownMayHaveDoneTheWork(t *testing.T) {
	r := endedPods(1, execution.ReasonRestarted, "")
	a := r.Slots[0].Attempts[0]
	a.Reason = string(execution.ReasonShutdown)
	warns := func(j job.Job) bool {
		return strings.Contains(FromRecord(r, j).Text, "pod may have done the work")
	}
	if warns(podJob) {
		t.Error("a warning although the member has reported the end")
	}
	a.Result = nil
	if !warns(podJob) || warns(job.Job{Name: "process"}) {
		t.Error("want a warning for the pod, and none for the process")
	}
}
