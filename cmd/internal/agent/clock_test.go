package agent_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// decoded returns the answer to a request that has to succeed.
func decoded[T any](r *running, method, path string) (answer T) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(r.must(method, path, nil)), &answer); err != nil {
		r.t.Fatal(err)
	}
	return answer
}

// started counts the executions of a job that got an attempt, by their due times in Unix seconds.
func (r *running) started(job string) map[int64]int {
	counts := map[int64]int{}
	for _, x := range decoded[[]api.Execution](r, "GET", "/v1/jobs/"+job+"/executions") {
		if x.Attempt > 0 {
			counts[x.Due.Unix()]++
		}
	}
	return counts
}

// The only server's clock is fast while two jobs run, and is then corrected. Their due times come again, and only the
// job that a person asked for runs again.
func TestEarlyRunsRepeatOnlyOnRequest_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	var fast atomic.Int64
	fast.Store(int64(30 * time.Second))
	r := startWith(t, agent.Options{
		Config: devConfig(t),
		Now:    func() time.Time { return time.Now().Add(time.Duration(fast.Load())) },
	})
	jobs := []string{"asked", "left"}
	for _, name := range jobs {
		job := shell(name, "* * * * * *", "true")
		job["history"] = 1000
		r.must("POST", "/v1/jobs", job)
	}
	r.until("early runs", func() bool { return len(r.started("asked")) > 1 && len(r.started("left")) > 1 })
	fast.Store(0)

	var status api.Status
	r.until("their report", func() bool {
		status = decoded[api.Status](r, "GET", "/v1/status")
		return len(status.Early) == len(jobs)
	})
	slices.SortFunc(status.Early, func(a, b api.EarlyJob) int { return strings.Compare(a.Job, b.Job) })
	asked, left := status.Early[0], status.Early[1]
	if problems := strings.Join(status.Problems, "\n"); strings.Count(problems, "job left ran early for ") != 1 {
		t.Errorf("the problems do not name left once:\n%s", problems)
	}
	if early := r.must("GET", "/v1/jobs?status=early", nil); strings.Count(early, `"name":"left"`) != 1 {
		t.Errorf("the early jobs do not have left once: %s", early)
	}
	for _, query := range []string{"", "?due=" + left.LastDue.UTC().Format(time.RFC3339)} {
		var why api.Why
		if err := json.Unmarshal([]byte(r.must("GET", "/v1/jobs/left/why"+query, nil)), &why); err != nil {
			t.Fatal(err)
		}
		if strings.Count(why.Text, "run orrery job rerun-early left") != 1 {
			t.Errorf("why%s does not give the advice once: %s", query, why.Text)
		}
	}
	next := r.must("GET", "/v1/jobs/left/next?count=60", nil)
	if !strings.Contains(next, "ran early, and is not repeated") {
		t.Errorf("the next due times do not show the early runs: %s", next)
	}

	r.must("POST", "/v1/jobs/asked/rerun-early", nil)
	if code, text := r.ask("POST", "/v1/jobs/asked/rerun-early", nil); code != http.StatusConflict {
		t.Errorf("a second request: %d %s", code, text)
	}
	if early := decoded[api.Status](r, "GET", "/v1/status").Early; len(early) != 1 || early[0].Job != "left" {
		t.Errorf("status reports %v, want only the job that was left alone", early)
	}
	r.until("the repetition", func() bool { return r.started("asked")[asked.LastDue.Unix()] == 2 })
	r.until("a later run", func() bool {
		for due := range r.started("left") {
			if due > left.LastDue.Unix() {
				return true
			}
		}
		return false
	})
	for due, n := range r.started("left") {
		if n > 1 {
			t.Errorf("%v ran %d times", time.Unix(due, 0), n)
		}
	}
}
