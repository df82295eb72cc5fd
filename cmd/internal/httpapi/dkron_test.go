package httpapi_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// The definitions in Dkron's documentation are accepted, and can be written back as they are read.
// testdata/dkron.json has their kinds of fields and values, under our own names.
func TestDkronsExamples(t *testing.T) {
	text, err := os.ReadFile("testdata/dkron.json")
	if err != nil {
		t.Fatal(err)
	}
	var examples []struct {
		Of   string
		Jobs []json.RawMessage
	}
	if err := json.Unmarshal(text, &examples); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	for _, example := range examples {
		t.Run(example.Of, func(t *testing.T) {
			for _, definition := range example.Jobs {
				created := as[api.Job](w.a.ask("POST", "/v1/jobs", string(definition)).want(201, ""))
				read := w.a.ask("GET", "/v1/jobs/"+created.Name, "").want(200, "")
				again := as[api.Job](w.a.ask("PUT", "/v1/jobs/"+created.Name, read.body).want(201, ""))
				if again.Name != created.Name || again.Schedule != created.Schedule ||
					again.Executor != created.Executor || again.ParentJob != created.ParentJob {
					t.Errorf("written back: %+v\nwas %+v", again, created)
				}
			}
		})
	}
}

// Errors start like Dkron's where its clients match on that.
func TestErrorPrefixesMatchDkron(t *testing.T) {
	w := newWorld(t)
	for body, want := range map[string]string{
		jobJSON(
			"a", "true", `"schedule":"@at badtime"`,
		): `Job validation failed: can't parse job schedule: schedule "@at badtime"`,
		jobJSON(
			"a", "true", `"parent_job":"a"`,
		): "Job validation failed: the job can not have itself as parent: ",
		jobJSON("a b", "true"): "Job validation failed: job name",
		jobJSON("a", "true", `"schedule":""`, `"parent_job":"not-there"`): "specified parent job not found",
		"{": "Unable to parse payload: ",
	} {
		if r := w.a.ask("POST", "/v1/jobs", body); r.status < 400 || !strings.HasPrefix(r.body, want) {
			t.Errorf("%s: answered %d %s, want %s", body, r.status, r.body, want)
		}
	}
	r := w.a.ask(
		"POST", "/v1/jobs", jobJSON("a", "true", `"schedule":"@at badtime"`), "Accept: application/problem+json",
	)
	if p := as[api.Problem](r); !strings.HasPrefix(p.Detail, "Job validation failed: schedule") {
		t.Errorf("our own clients get %s", p.Detail)
	}
}

func TestTheNameOfAJobMustBeThatOfItsPath(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("backup", "true")).want(201, "")
	copied := strings.Replace(w.a.ask("GET", "/v1/jobs/backup", "").body, `"name":"backup"`, `"name":"backup-2"`, 1)
	w.a.ask("PUT", "/v1/jobs/backup", copied).want(400, `expected "backup", as in the path`)
	w.a.ask("GET", "/v1/jobs/backup-2", "").want(404, "")
	w.a.ask("GET", "/v1/jobs/backup", "").want(200, `"version":1`)
	w.a.ask("PUT", "/v1/jobs/named-by-the-path", strings.Replace(copied, `"backup-2"`, `""`, 2)).
		want(201, `"name":"named-by-the-path"`)
}

// A new job keeps its counters, as in Dkron. A copy of an existing job starts at zero.
func TestANewJobKeepsItsCounters(t *testing.T) {
	w := newWorld(t)
	const counters = `"success_count":41,"error_count":2,"last_success":"2026-01-01T00:00:00Z"`
	w.a.ask("POST", "/v1/jobs", jobJSON("moved", "true", counters)).
		want(201, `"success_count":41,"error_count":2,"last_success":"2026-01-01T00:00:00Z"`)
	w.a.ask("POST", "/v1/jobs:apply", `{"jobs":[`+jobJSON("listed", "true", counters)+`]}`).want(200, "")
	w.a.ask("GET", "/v1/jobs/listed", "").want(200, `"success_count":41`)
	w.a.ask("POST", "/v1/jobs", strings.ReplaceAll(w.a.ask("GET", "/v1/jobs/moved", "").body, `"moved"`, `"copy"`)).
		want(201, `"success_count":0`)
}

// With runoncreate, a disabled job is written but not run, as in Dkron.
func TestADisabledJobIsWrittenThoughItDoesNotRun(t *testing.T) {
	w := newWorld(t)
	for range 2 {
		r := w.a.ask("POST", "/v1/jobs?runoncreate", jobJSON("off", "true", `"disabled":true,"compat":"dkron"`)).
			want(201, `"name":"off"`)
		if text := r.header.Get("Warning"); !strings.Contains(text, "is disabled; with compat: dkron") {
			t.Errorf("warned %q", text)
		}
	}
}
