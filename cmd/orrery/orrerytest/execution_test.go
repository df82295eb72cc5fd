package orrerytest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/internal/check"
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
		_ = json.NewEncoder(w).Encode(api.Problem{Code: check.NotFound, Status: 404, Detail: "no execution 5"})
	})
	agent := httptest.NewServer(mux)
	defer agent.Close()
	for _, c := range []struct {
		job, said string
		code      int
	}{
		{
			`{"name":"a","history":0,"status":"success"}`,
			"execution 5 has ended; the job keeps no history, and its latest execution ended with status succeeded",
			exit.OK,
		},
		{`{"name":"a","history":0,"status":"failed"}`, "ended with status failed", exit.Failed},
		{`{"name":"a","status":"success"}`, "no execution 5", exit.NotFound},
	} {
		job = c.job
		for _, args := range [][]string{{"job", "run", "a", "--wait"}, {"execution", "wait", "a", "5"}} {
			_, stderr, code := run(t, "", append(args, "--addr", agent.URL)...)
			if code != c.code || !strings.Contains(stderr, c.said) {
				t.Errorf("%s, %s: exit code %d, %s", c.job, args, code, stderr)
			}
		}
	}
}

func TestListingExecutionsForASpreadsheet(t *testing.T) {
	var asked string
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("state") == "skipped" {
			fmt.Fprint(w, "[]")
			return
		}
		asked = r.URL.RawQuery
		w.Header().Set("X-Orrery-Complete-Since", "2027-03-02T07:59:59.5Z")
		fmt.Fprint(w, `[{"id":"9","job_name":"a","state":"failed","cause":"booking","created_at":"2027-03-02T08:00:00Z","exit_code":-1,"booking":"=1+1",
			"values":[{"name":"customer","text":"42"},{"name":"note","text":"@a, \"b\""}]}]`)
	}))
	defer agent.Close()
	stdout, stderr, code := run(
		t, "", "execution", "list", "a", "--since", "2027-03-01", "--until",
		"2027-04-01T00:00+02:00", "-p", "customer=42", "-o", "csv", "--addr", agent.URL,
	)
	const want = "id,job,scope,state,reason,cause,date,due,created_at,started_at,finished_at,seconds,member,attempt,exit_code,skips,key,started_by,repairs,repaired_by,param.customer,param.note\n" +
		`9,a,,failed,,booking,,,2027-03-02T08:00:00.000Z,,,,,0,-1,0,'=1+1,,,,42,"'@a, ""b"""` + "\n"
	if code != exit.OK || stdout != want || !strings.Contains(stderr, "complete only since 2027-03-02 08:00:00Z") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	if want := "consistent=&from=2027-03-01T00%3A00%3A00Z&limit=1000&param%5Bcustomer%5D=42&skipped=false&to=2027-03-31T22%3A00%3A00Z"; asked != want {
		t.Errorf("it asked for %s, want %s", asked, want)
	}
	for args, said := range map[string]string{
		"--since March":         "such as 2027-03-01",
		"--since 9999-01-01":    "from 1970 to 2200",
		"--since 1d --until 2d": "expected a time after --since",
		"-o xls":                "table, csv, csv-excel, json or yaml",
		"-o csv -w":             "not csv",
	} {
		_, stderr, code := run(t, "", append(strings.Fields("execution list "+args), "--addr", agent.URL)...)
		if code != exit.Usage || !strings.Contains(stderr, said) {
			t.Errorf("%s: exit code %d, %s", args, code, stderr)
		}
	}
}
