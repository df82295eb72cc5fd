package podwait

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

type waits []task.Wait

func (w waits) PodWaits() []task.Wait { return slices.Clone(w) }

// answers has the JSON of each member.
type answers map[string]string

func (a answers) PodWaits(_ context.Context, member string, _ uint64) (r Report, err error) {
	err = json.Unmarshal([]byte(a[member]), &r)
	return r, err
}

func TestAReportHasEachCauseOnceAndNoJobPushesOutAnother(t *testing.T) {
	now := time.Now()
	wait := func(id, fence uint64, job, text string, since time.Time) task.Wait {
		return task.Wait{Execution: id, Fence: execution.Fence(fence), Job: job, Text: text, Since: since}
	}
	all := waits{wait(1, 1, "list", "quota", now), wait(1, 2, "list", "pull", now), wait(1, 3, "list", "quota", now)}
	for i := range uint64(2 * maxEntries) {
		all = append(all, wait(10+i, 10+i, "often", "quota", now.Add(-time.Hour)))
	}
	for execution, want := range map[uint64]string{
		0: "10 [10] quota;1 [1 3] quota;",
		1: "1 [1 3] quota;1 [2] pull;",
		2: "",
	} {
		got := ""
		for _, e := range Entries(all, execution) {
			got += fmt.Sprintf("%d %d %s;", e.Execution, e.Fences, e.Text)
		}
		if got != want {
			t.Errorf("execution %d: %q, want %q", execution, got, want)
		}
	}
}

func TestAWorkerIsBelievedOnlyAboutItsOwnRunningAttempts(t *testing.T) {
	assigned := time.Now().Add(-time.Minute)
	slot := func(state execution.State, member string, admission, fence uint64) *orrerypb.SlotRecord {
		a := &orrerypb.AttemptRecord{Member: member, Admission: admission, Fence: fence, AssignedNs: assigned.UnixNano()}
		return &orrerypb.SlotRecord{State: uint32(state), Attempts: []*orrerypb.AttemptRecord{a}}
	}
	record := &orrerypb.ExecutionRecord{Slots: []*orrerypb.SlotRecord{
		slot(execution.StateRunning, "other", 7, 1),
		slot(execution.StateRunning, "w1", 6, 2), // a former holder of the name
		slot(execution.StateClosed, "w1", 7, 3),
		slot(execution.StateRunning, "w1", 7, 4),
	}}
	entry := `{"fences":[1,2,3,4,4,5],"waited_ns":9000000000000000000,"text":"a\u001b[2J\nb\ufdd0c\u202e` +
		strings.Repeat("d", 1000) + `"}`
	peers := answers{"w1": "[" + strings.Repeat(entry+",", maxEntries) + entry + "]", "w2": "<html>"}
	members := []api.Member{{Name: "w1", Remote: &api.RemoteWorker{Admission: 7}}, {Name: "w2"}}
	claims, silent := Ask(t.Context(), peers, members, 1)
	causes := Causes(record, claims)
	if len(claims) != maxEntries || !slices.Equal(silent, []string{"w2"}) || len(causes) != 1 {
		t.Fatalf("%d claims, %d causes, and no answer from %q", len(claims), len(causes), silent)
	}
	c := causes[0]
	if !slices.Equal(c.Slots, []int{3}) || c.Since.UnixNano() != assigned.UnixNano() {
		t.Errorf("slots %d since %v, want slot 3 since %v", c.Slots, c.Since, assigned)
	}
	if !strings.HasPrefix(c.Text, "a [2J b c ddd") || len(c.Text) > 520 {
		t.Errorf("the text is %q", c.Text)
	}
}
