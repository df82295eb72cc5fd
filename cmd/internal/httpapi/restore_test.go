package httpapi_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func restoreFile(m *member, field, content string, headers ...string) reply {
	m.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile(field, "jobs.json")
	io.WriteString(part, content)
	form.Close()
	return m.ask("POST", "/v1/restore", body.String(), append(headers, "Content-Type: "+form.FormDataContentType())...)
}

// lines returns the lines of a restore's response.
func lines(r reply) (result []string) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(as[string](r.want(200, ""))), &result); err != nil {
		r.t.Fatal(err)
	}
	return result
}

func TestRestore(t *testing.T) {
	w := newWorld(t)
	result := lines(restoreFile(
		w.a,
		"file",
		`[{"name":"child","parent_job":"parent","executor":"shell","executor_config":{"command":"true"}},`+
			jobJSON("parent", "true")+`,`+jobJSON("a b", "true")+`]`,
	))
	if len(result) != 3 || !strings.HasPrefix(result[0], "fail create a b: job name") ||
		result[1] != "success create parent" || result[2] != "success create child" {
		t.Errorf("%q", result)
	}
	w.a.ask("GET", "/v1/jobs/child", "").want(200, `"parent_job":"parent"`)
	if result := lines(restoreFile(w.a, "file", "[]")); len(result) != 0 {
		t.Errorf("%q", result)
	}
	restoreFile(w.a, "other", "[]").want(404, "no file")
	restoreFile(w.a, "file", "{").want(400, "Unable to parse payload: line 1, column 2: ")
	restoreFile(w.a, "file", "["+jobJSON("x", "true")+",\n{]").want(400, "Unable to parse payload: line 2")
	restoreFile(w.a, "file", jobJSON("x", "true")).want(400, "found a JSON object: expected a list")
	w.a.ask("GET", "/v1/jobs/x", "").want(404, "")
	w.a.ask("POST", "/v1/restore", "[]").want(404, "no file")
}

// Unchanged jobs keep their versions.
func TestARestoreOfEqualJobsChangesNothing(t *testing.T) {
	w := newWorld(t)
	version := func(name string) string { return w.a.ask("GET", "/v1/jobs/"+name, "").want(200, "").header.Get("ETag") }
	lines(restoreFile(w.a, "file", "["+jobJSON("same", "true")+","+jobJSON("other", "true")+"]"))
	same, other := version("same"), version("other")
	result := lines(restoreFile(
		w.a, "file", "["+jobJSON("same", "true")+","+jobJSON("other", "false")+","+jobJSON("fresh", "true")+"]",
	))
	if !slices.Equal(result, []string{"success create same", "success create other", "success create fresh"}) {
		t.Errorf("got %q", result)
	}
	if now := version("same"); now != same {
		t.Errorf("an equal job is at version %s, and was at %s", now, same)
	}
	if version("other") == other {
		t.Error("another job is still at its version")
	}
}

// An invalid job is reported by name and does not block the others.
func TestRestoreSkipsInvalidJobs(t *testing.T) {
	w := newWorld(t)
	file := "[" + strings.Join([]string{
		jobJSON("fine", "true", `"processors":{"log":{"forward":"true"}}`),
		`{"name":"typed","retries":"many"}`,
		`{"retries":"none"}`,
		jobJSON("orphan", "true", `"parent_job":"nobody"`),
		`{"name":"own","schedule":"@daily","executor":"our-own","executor_config":{"x":"y"}}`,
		`{"name":"later","schedule":"@daily","executor":"kafka","executor_config":{"brokerAddress":"a:1","topic":"t","message":"m"}}`,
		jobJSON("twice", "first"), jobJSON("twice", "second"),
		jobJSON("said-nothing", "true", `"concurrency":""`),
	}, ",") + "]"
	result := lines(restoreFile(w.a, "file", file))
	for _, want := range []string{
		"success create fine",
		"fail create typed: line 1, column ",
		"fail create number 3: ",
		`fail create orphan: specified parent job not found`,
		"success create own (no member offers executor our-own: the job will wait for one)",
		"success create later (",
		"fail create twice: the file contains this job twice: the later one is used",
		"success create twice",
	} {
		if !slices.ContainsFunc(result, func(line string) bool { return strings.HasPrefix(line, want) }) {
			t.Errorf("no line begins with %s:\n%s", want, strings.Join(result, "\n"))
		}
	}
	if len(result) != 9 {
		t.Errorf("for 8 jobs and a duplicate it returns\n%s", strings.Join(result, "\n"))
	}
	w.a.ask("GET", "/v1/jobs/own", "").want(200, `"executor":"our-own","executor_config":{"x":"y"}`)
	w.a.ask("GET", "/v1/jobs/twice", "").want(200, `"second"`)
	w.a.ask("GET", "/v1/jobs/said-nothing", "").want(200, `"concurrency":""`)
}

// The export of a large cluster, as a spreadsheet saves it.
func TestRestoreOfALargeFile_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	w := newWorld(t)
	var all []string
	for i := range 3000 {
		all = append(
			all, jobJSON(fmt.Sprintf("job-%04d", i), "true", `"metadata":{"why":"`+strings.Repeat("x", 600)+`"}`),
		)
	}
	var file []byte
	for _, unit := range utf16.Encode([]rune("\ufeff[" + strings.Join(all, ",\r\n") + "]")) {
		file = append(file, byte(unit), byte(unit>>8))
	}
	if len(file) < 4<<20 {
		t.Fatalf("only %d bytes", len(file))
	}
	result := lines(restoreFile(w.a, "file", string(file)))
	if len(result) != 3000 || result[0] != "success create job-0000" || result[2999] != "success create job-2999" {
		t.Errorf("%d lines, the last %q", len(result), result[len(result)-1])
	}
	if r := w.a.ask("GET", "/v1/jobs?_end=1", ""); r.header.Get("X-Total-Count") != "3000" {
		t.Errorf("%s jobs", r.header.Get("X-Total-Count"))
	}
	small := newWorld(t, func(o *httpapi.Options) { o.MaxRestore = 1000 })
	restoreFile(small.a, "file", string(file)).want(413, "exceeds the maximum of 1000 bytes")
	form := "--b\r\nContent-Disposition: form-data; name=\"other\"\r\n\r\n" + strings.Repeat("x", 5000)
	// Without a Content-Length.
	r, _ := http.NewRequest("POST", small.a.outer.URL+"/v1/restore", io.MultiReader(strings.NewReader(form)))
	r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
	small.a.send(r).want(413, "exceeds the maximum of 1000 bytes")
}

// New jobs keep their imported counters; existing jobs keep their own.
func TestRestoreKeepsCounters(t *testing.T) {
	w := newWorld(t)
	export := `[{"id":"backup","name":"backup","schedule":"@manually","executor":"shell","executor_config":{"command":"true"},"success_count":41,"error_count":2,` +
		`"last_success":"2026-11-30T02:30:00.5Z","last_error":"2026-10-01T02:30:00Z","status":"success","next":"2026-12-01T02:30:00Z"},` +
		`{"name":"fresh","schedule":"@manually","executor":"shell","executor_config":{"command":"true"},"success_count":0,"error_count":0,"last_success":null,"last_error":"0001-01-01T00:00:00Z"}]`
	restored := func() api.Job {
		result := lines(restoreFile(w.a, "file", export))
		if len(result) != 2 || result[0] != "success create backup" || result[1] != "success create fresh" {
			t.Errorf("%q", result)
		}
		return as[api.Job](w.a.ask("GET", "/v1/jobs/backup", ""))
	}
	j := restored()
	if j.SuccessCount != 41 || j.ErrorCount != 2 || j.Status != "success" ||
		j.LastSuccess.Format(time.RFC3339Nano) != "2026-11-30T02:30:00.5Z" ||
		j.LastError.Format(time.RFC3339Nano) != "2026-10-01T02:30:00Z" {
		t.Errorf("%+v", j)
	}
	w.a.ask("GET", "/v1/jobs/fresh", "").
		want(200, `"success_count":0,"error_count":0,"last_success":null,"last_error":null`)
	w.a.ask("POST", "/v1/jobs/backup?wait=30s", "").want(200, `"success_count":42`)
	if j = restored(); j.SuccessCount != 42 {
		t.Errorf("%+v", j)
	}
}

// rejectingBackend is a backend whose leader accepts no job.
type rejectingBackend struct {
	*member
	asked *atomic.Int32
}

func (s rejectingBackend) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if r.GetPutJob() == nil {
		return s.member.Ask(ctx, r)
	}
	s.asked.Add(1)
	return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.Unavailable), Text: "nobody leads"}}, nil
}

// Without a leader, a restore gives up and reports each job as failed.
func TestARestoreWithoutALeaderGivesUp(t *testing.T) {
	const jobs = 1001
	s := rejectingBackend{newWorld(t).a, new(atomic.Int32)}
	server := httptest.NewServer(httpapi.New(s, httpapi.Options{}))
	defer server.Close()
	s.outer = server
	var all []string
	for i := range jobs {
		all = append(all, jobJSON(fmt.Sprint("job-", i), "true"))
	}
	result := lines(restoreFile(s.member, "file", "["+strings.Join(all, ",")+"]"))
	if len(result) != jobs || !strings.Contains(result[jobs-1], "nobody leads") || s.asked.Load() >= jobs {
		t.Errorf("after %d tries there are %d lines, the last: %s", s.asked.Load(), len(result), result[len(result)-1])
	}
}
