//go:build !wasip1

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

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
		{`{"name":"a","history":0,"status":"success"}`, "execution 5 has ended; the job keeps no history, and its latest run ended with status succeeded", exitOK},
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
