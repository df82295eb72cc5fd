//go:build !wasip1

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Each reason is printed once, and none if the execution starts promptly.
func TestWaitReasonsArePrinted(t *testing.T) {
	var said strings.Builder
	hint := waitHint{out: &said, after: noon.Add(waitHintDelay)}
	for i, why := range []string{
		"no member is alive", // too early to print
		"no member has gpu=yes; a has no gpu",
		"an earlier execution of the job has not ended",
		"no member has gpu=yes; a has no gpu",
		"", // it runs
		"attempt 1 failed; the next one is scheduled",
	} {
		x := api.Execution{WaitsFor: why}
		x.ID = "7"
		hint.print(&x, noon.Add(time.Duration(i)*waitHintDelay))
	}
	const want = "execution 7 is waiting: no member has gpu=yes; a has no gpu\n" +
		"execution 7 is waiting: an earlier execution of the job has not ended\n" +
		"execution 7 is waiting: attempt 1 failed; the next one is scheduled\n"
	if said.String() != want {
		t.Errorf("it prints\n%s\nwant\n%s", said.String(), want)
	}
}

// A job without history keeps its latest failure, so its status shows how a deleted execution ended.
func TestWaitForJobWithoutHistory(t *testing.T) {
	job := `{"name":"a","history":0,"status":"success"}`
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/jobs/a/run", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Orrery-Execution", "5")
		fmt.Fprint(w, job)
	})
	mux.HandleFunc("GET /v1/jobs/a", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, job) })
	mux.HandleFunc("GET /v1/jobs/a/executions/5", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		_ = json.NewEncoder(w).Encode(api.Problem{Code: orrery.NotFound, Status: 404, Detail: "no execution 5"})
	})
	agent := httptest.NewServer(mux)
	defer agent.Close()
	for _, c := range []struct {
		job, said string
		code      int
	}{
		{`{"name":"a","history":0,"status":"success"}`, "execution 5 has ended; the job keeps no history, and its latest run ended with status success", exitOK},
		{`{"name":"a","history":0,"status":"failed"}`, "ended with status failed", exitFailed},
		{`{"name":"a","status":"success"}`, "no execution 5", exitNotFound},
	} {
		job = c.job
		for _, args := range [][]string{{"job", "run", "a", "--wait"}, {"execution", "wait", "a", "5"}} {
			if _, stderr, code := run(t, "", append(args, "--addr", agent.URL)...); code != c.code || !strings.Contains(stderr, c.said) {
				t.Errorf("%s, %s: exit code %d, %s", c.job, args, code, stderr)
			}
		}
	}
}
