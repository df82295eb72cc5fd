package agent_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	orreryclient "github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// operator returns the client that the command line uses.
func (r *running) operator() *orreryclient.Client {
	r.t.Helper()
	c, err := orreryclient.New(orreryclient.Config{Address: r.api, Token: r.token})
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

// restore restores a snapshot, and waits until the agent leads again.
func (r *running) restore(snapshot []byte, runMissed bool) {
	r.t.Helper()
	var err error
	r.until("restore", func() bool {
		err = r.operator().RestoreSnapshot(r.t.Context(), bytes.NewReader(snapshot), api.RestoreOptions{RunMissed: runMissed})
		return check.CodeOf(err) != check.Unavailable
	})
	if err != nil {
		r.t.Fatal(err)
	}
	r.must("GET", "/v1/jobs?consistent=true", nil)
}

func TestRestoreRepeatsNoRun_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	invoices := filepath.Join(t.TempDir(), "invoices")
	billed := func() []string { text, _ := os.ReadFile(invoices); return strings.Fields(string(text)) }
	r := start(t, devConfig(t))
	bills := func(more int) {
		t.Helper()
		want := len(billed()) + more
		r.until("further runs", func() bool { return len(billed()) >= want })
	}
	job := shell("bill", "@every 1s", "echo $ORRERY_DUE >> "+invoices)
	job["misfire"] = "all"
	r.must("POST", "/v1/jobs", job)
	bills(1)
	snapshot := []byte(r.must("GET", "/v1/snapshot", nil))
	bills(2)

	if err := r.operator().PauseSchedule(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	paused := time.Now()
	r.until("a due time that does not run", func() bool { return time.Since(paused) > time.Second })
	r.restore(snapshot, false)
	if text := r.must("GET", "/v1/status", nil); !strings.Contains(text, `"schedule_paused":true`) {
		t.Errorf("the pause has ended: %s", text)
	}
	text := r.must("GET", "/v1/jobs/bill/executions?skipped=true", nil)
	if !strings.Contains(text, `"reason":"restored"`) {
		t.Errorf("the history does not say what was left out: %s", text)
	}
	if err := r.operator().PauseSchedule(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	bills(1)
	r.restore(snapshot, true) // this cluster knows that they have run
	bills(1)
	r.stopCleanly()
	all := billed()
	slices.Sort(all)
	if len(slices.Compact(slices.Clone(all))) != len(all) {
		t.Errorf("due times ran twice: %v", all)
	}

	r = start(t, devConfig(t)) // a new cluster cannot know
	r.must("GET", "/v1/jobs?consistent=true", nil)
	plan, err := r.operator().PlanRestore(t.Context(), bytes.NewReader(snapshot), api.RestoreOptions{})
	if err != nil || len(plan.Missed) != 1 || plan.Missed[0].Job != "bill" || plan.Runs < 3 {
		t.Fatalf("the plan is %+v, %v", plan, err)
	}
	if text := r.must("GET", "/v1/jobs", nil); strings.Contains(text, "bill") {
		t.Errorf("the plan has changed the state: %s", text)
	}
	r.restore(snapshot, true)
	r.until("run of what was missed", func() bool {
		return slices.ContainsFunc(billed()[len(all):], func(due string) bool { return slices.Contains(all, due) })
	})
}
