package question_test

import (
	"encoding/json"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/question"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

func of(t *testing.T, r *orrerypb.Request, job string) question.Question {
	t.Helper()
	q, err := question.Of(r, job)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

var get = &orrerypb.Request{
	Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: "x", Consistent: true}},
}

// Each job of each scenario survives a round trip through the API's JSON.
func TestJobsAreReadAsTheyWerePut(t *testing.T) {
	jobs := 0
	err := fs.WalkDir(os.DirFS("../../../../scenarios"), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".scenario") {
			return err
		}
		text, err := os.ReadFile("../../../../scenarios/" + path)
		if err != nil {
			return err
		}
		s, err := scenario.Parse(path, text)
		if err != nil {
			return err
		}
		defined := script.JobsOf(s)
		for _, name := range defined.Names {
			j := script.Definition(name, defined.Defs[name], s.Starts)
			j.Disabled = jobs%2 == 0
			put := wire.FromJob(j)
			q := of(t, script.Put(j), "")
			var asked api.Job
			if unknown, err := definition.Decode(q.Body, &asked); err != nil || len(unknown) > 0 {
				t.Fatalf("%s: %v, unknown %q in %s", path, err, unknown, q.Body)
			}
			words, err := asked.ToDomain(job.ClusterConfig{})
			if err != nil || !proto.Equal(wire.FromJob(words), put) {
				t.Fatalf("%s: put\n%v\nthe API reads\n%v, %v", path, put, wire.FromJob(words), err)
			}
			shown, err := json.Marshal(api.FromView(&orrerypb.JobView{
				Record: &orrerypb.JobRecord{Job: put},
				State:  &orrerypb.JobState{Name: j.Name, Version: 3, Disabled: j.Disabled},
			}))
			if err != nil {
				return err
			}
			response, err := of(t, get, "").Answer(http.StatusOK, http.Header{}, shown)
			if err != nil ||
				len(response.GetJobs()) != 1 ||
				!proto.Equal(response.GetJobs()[0].GetRecord().GetJob(), put) ||
				response.GetJobs()[0].GetRecord().GetVersion() != 3 {
				t.Fatalf("%s: put\n%v\na client reads\n%v, %v", path, put, response, err)
			}
			jobs++
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if jobs < 50 {
		t.Errorf("only %d jobs were read: this test no longer sees the scenarios", jobs)
	}
}

func TestUnsupportedRequests(t *testing.T) {
	job := &orrerypb.Job{Name: "x"}
	for name, r := range map[string]*orrerypb.Request{
		"nothing":  {},
		"a status": {Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}},
		"a run if new": {
			Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: job, RunOnCreate: true}},
		},
		"a toggle that set": {
			Body: &orrerypb.Request_Toggle{Toggle: &orrerypb.ToggleRequest{Name: "x", Enabled: true}},
		},
		"a nameless cancel": {Body: &orrerypb.Request_Cancel{Cancel: &orrerypb.CancelRequest{Execution: 1}}},
		"a sorted list":     {Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{Sort: "next"}}},
		"ended executions": {
			Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Outcome: 2}},
		},
		"a foreign request id": {
			RequestId: "c1-7",
			Body:      &orrerypb.Request_DeleteJob{DeleteJob: &orrerypb.JobRequest{Name: "x"}},
		},
	} {
		if q, err := question.Of(r, ""); check.CodeOf(err) != check.Invalid {
			t.Errorf("%s: asked as %+v, %v", name, q, err)
		}
	}
}

// A write carries its key and the time it was first sent, and job names are escaped in the path.
func TestHeaders(t *testing.T) {
	q := of(t, &orrerypb.Request{
		RequestId: question.RequestID("c1-7"), IssuedNs: 1_500_000_001,
		Body: &orrerypb.Request_DeleteJob{DeleteJob: &orrerypb.JobRequest{Name: "a/../b?c", CheckVersion: 4}},
	}, "")
	if q.Method != "DELETE" || q.Path != "/v1/jobs/a%2F..%2Fb%3Fc" || q.Body != nil {
		t.Errorf("asked as %s %s, %s", q.Method, q.Path, q.Body)
	}
	for name, want := range map[string]string{
		"Idempotency-Key": "c1-7",
		"X-Orrery-Issued": "1970-01-01T00:00:01.500000001Z",
		"If-Match":        `"4"`,
	} {
		if got := q.Header.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	problem := http.Header{"Content-Type": {"application/problem+json"}}
	for name, test := range map[string]struct {
		status int
		header http.Header
		body   string
		want   check.Code
	}{
		"a status alone":                     {400, nil, "no", check.Invalid},
		"no member":                          {404, nil, "", check.NotFound},
		"another version":                    {412, nil, "", check.Conflict},
		"too many":                           {429, nil, "", check.Unavailable},
		"no leader":                          {503, nil, "", check.Unavailable},
		"no answer in time":                  {504, nil, "", check.Unknown},
		"a bug":                              {500, nil, "", check.Internal},
		"a status that the API does not use": {302, nil, "", check.Internal},
		"what the API does not say":          {302, nil, "", check.Internal},
		"a problem that is not":              {404, problem, `{"code":`, check.NotFound},
		"a problem of another house":         {503, problem, `{"title":"down"}`, check.Unavailable},
	} {
		got, err := of(t, get, "").Answer(test.status, test.header, []byte(test.body))
		if err != nil || got.GetAnswer().GetCode() != string(test.want) {
			t.Errorf("%s: got %v, %v; want %s", name, got, err, test.want)
		}
	}
}

// An invalid response is an error, not an answer.
func TestInvalidResponse(t *testing.T) {
	for _, r := range []*orrerypb.Request{
		get,
		{Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: &orrerypb.Job{Name: "x"}}}},
		{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}},
		{Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{}}},
	} {
		for _, body := range []string{"", "[{", `"text"`, `{"version":-1}`} {
			if response, err := of(t, r, "").Answer(http.StatusOK, nil, []byte(body)); err == nil {
				t.Errorf("%T: %q is taken for %v", r.GetBody(), body, response)
			}
		}
	}
}

// An execution on several members counts once, and is open until all of its slots have ended.
func TestSlotsMergeIntoOneExecution(t *testing.T) {
	list := &orrerypb.ListExecutionsRequest{Job: "x", Open: true, Limit: 1}
	q := of(t, &orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: list}}, "")
	body := `[{"id":"9","group":9,"job_name":"x","state":"skipped"},
		{"id":"8.0","group":8,"job_name":"x","state":"succeeded"},{"id":"8.1","group":8,"job_name":"x","state":"backoff"},
		{"id":"7","group":7,"job_name":"x","state":"running"},{"id":"6","group":6,"job_name":"x","state":"lost"}]`
	response, err := q.Answer(http.StatusOK, http.Header{}, []byte(body))
	if err != nil || response.GetTotal() != 2 || len(response.GetExecutions()) != 1 {
		t.Fatalf("got %v, %v", response, err)
	}
	x := response.GetExecutions()[0]
	if x.GetId() != 8 || x.GetJobName() != "x" || execution.State(x.GetState()) != execution.StateBackoff {
		t.Errorf("the newest open execution is %v", x)
	}
}

func TestSteps(t *testing.T) {
	const head = "members 1 server\nlasts 1m\njob a manually\ncalendar off 12-25\npause move from 1s\nresource db capacity 1\nat 1s "
	for step, want := range map[string]string{
		"put calendar off 01-06, SAT":            `PUT /v1/calendars/off {"calendar":"off","dates":["01-06","SAT"]}`,
		"delete calendar off":                    "DELETE /v1/calendars/off ",
		"put pause move jobs a missed once":      `PUT /v1/pauses/move {"pause":"move","jobs":["a"],"missed":"once"}`,
		"resume pause move missed skip":          "POST /v1/pauses/move/end?missed=skip ",
		"run a date 2026-01-04":                  "POST /v1/jobs/a/run?date=2026-01-04 ",
		"dismiss a":                              "POST /v1/jobs/a/dismiss {}",
		"run a key c/1 due 1m with n=1":          `POST /v1/jobs/a/bookings?at=2026-01-05T00%3A01%3A00Z&key=c%2F1 {"n":"1"}`,
		"cancel booking a key c/1":               "DELETE /v1/jobs/a/bookings/c%2F1 ",
		"delete resource db":                     "DELETE /v1/resources/db ",
		"backfill a dates 2026-01-01 parallel 2": `POST /v1/backfills {"jobs":["a"],"from":"2026-01-01","to":"2026-01-01","parallel":2}`,
	} {
		s, err := scenario.Parse("x", []byte(head+step))
		if err != nil {
			t.Fatal(err)
		}
		q := of(t, script.RequestFrom(s.Steps[0], s.Starts), "")
		if got := q.Method + " " + q.Path + " " + string(q.Body); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", step, got, want)
		}
	}
}

func TestCancelTheLatestBackfill(t *testing.T) {
	step := scenario.Step{Verb: scenario.StepCancelBackfill, Job: "a", Running: true}
	latest := of(t, script.Lookup(step), "")
	none, err := latest.Answer(http.StatusOK, nil, []byte(`{"job":"a","total":0}`))
	if err != nil || script.Found(step, none) != nil {
		t.Errorf("a job without a backfill: got %v, %v", none, err)
	}
	one, err := latest.Answer(http.StatusOK, nil, []byte(`{"job":"a","id":"7","total":3,"waiting":2}`))
	cancel := script.Found(step, one)
	if err != nil || cancel.GetCancelBackfill().GetId() != 7 {
		t.Fatalf("got %v, %v; want backfill 7", cancel, err)
	}
	cancel.RequestId = question.RequestID(script.Key("user", 1, cancel))
	q := of(t, cancel, "a")
	if q.Method != "DELETE" || q.Header.Get("Idempotency-Key") != "user-1" ||
		q.Path != "/v1/jobs/a/backfill?running=true" {
		t.Errorf("asked as %s %s", q.Method, q.Path)
	}
}
