package httpapi_test

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/question"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// sendQuestion sends a request of package question to a member and reads the response.
func (m *member) sendQuestion(r *orrerypb.Request, job string) *orrerypb.Response {
	m.t.Helper()
	q, err := question.Of(r, job)
	if err != nil {
		m.t.Fatal(err)
	}
	sent, err := http.NewRequest(q.Method, m.outer.URL+q.Path, strings.NewReader(string(q.Body)))
	if err != nil {
		m.t.Fatal(err)
	}
	sent.Header = q.Header
	answered, err := http.DefaultClient.Do(sent)
	if err != nil {
		m.t.Fatal(err)
	}
	defer answered.Body.Close()
	body, err := io.ReadAll(answered.Body)
	if err != nil {
		m.t.Fatal(err)
	}
	response, err := q.Answer(answered.StatusCode, answered.Header, body)
	if err != nil {
		m.t.Fatalf("%s %s: %v in %s", q.Method, q.Path, err, body)
	}
	return response
}

// A request that package question sends over HTTP has the same effect and response as one sent to the Gateway.
func TestQuestionsAreAnsweredAsTheGatewayDoes(t *testing.T) {
	m := newWorld(t).a
	named := func(name string) *orrerypb.JobRequest { return &orrerypb.JobRequest{Name: name} }
	write := func(key string, r *orrerypb.Request) *orrerypb.Request {
		r.RequestId = question.RequestID(key)
		r.IssuedNs = time.Now().UnixNano()
		return r
	}
	put := func(name, command string) *orrerypb.Job {
		return wire.FromJob(job.Job{
			Name:           name,
			Schedule:       "@manually",
			Executor:       "shell",
			ExecutorConfig: map[string]string{"command": command},
			Overlap:        job.OverlapQueue,
			QueueLimit:     5,
			Retry:          job.Retry{Max: 2, Backoff: job.Backoff{Initial: time.Second, Factor: 1500}},
			Notify:         job.Notify{After: job.Webhook{URL: "http://receivers.test/" + name}},
		})
	}
	hang := put("hang", "hang")
	asked := write("1", &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: hang}}})
	first := m.sendQuestion(asked, "")
	same, err := m.Ask(t.Context(), asked) // the same request id gets the same response
	if err != nil || first.GetAnswer().GetVersion() != 1 || !first.GetAnswer().GetChanged() ||
		same.GetAnswer().GetIndex() != first.GetAnswer().GetIndex() || same.GetAnswer().GetVersion() != 1 {
		t.Fatalf("got %v, and by the Gateway %v, %v", first, same, err)
	}
	m.sendQuestion(write("2", &orrerypb.Request{
		Body: &orrerypb.Request_PutJob{
			PutJob: &orrerypb.PutJobRequest{Job: put("brief", "say "+strings.Repeat("x", 2*execution.MaxOutputTail))},
		},
	}), "")

	refused := func(what string, want check.Code, r *orrerypb.Request) {
		t.Helper()
		got := m.sendQuestion(write(what, r), "hang").GetAnswer()
		if got.GetCode() != string(want) || got.GetText() == "" {
			t.Errorf("%s: got %v, want %s", what, got, want)
		}
	}
	bad := put("bad", "x")
	bad.Schedule = "never"
	refused("a schedule that is none", check.Invalid, &orrerypb.Request{
		Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: bad}},
	})
	refused("another version", check.Conflict, &orrerypb.Request{
		Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: hang, CheckVersion: 7}},
	})
	refused("no such job", check.NotFound, &orrerypb.Request{
		Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: "none"}},
	})
	refused("no such execution", check.NotFound, &orrerypb.Request{
		Body: &orrerypb.Request_Cancel{Cancel: &orrerypb.CancelRequest{Execution: 99}},
	})
	child := put("child", "true")
	child.Schedule, child.Needs = "", []*orrerypb.Need{{Job: "hang"}}
	m.sendQuestion(write("3", &orrerypb.Request{
		Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: child}},
	}), "")
	refused("one that another needs", check.Conflict, &orrerypb.Request{
		Body: &orrerypb.Request_DeleteJob{DeleteJob: named("hang")},
	})

	run := m.sendQuestion(write("4", &orrerypb.Request{
		Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: "hang"}},
	}), "").GetAnswer()
	queued := m.sendQuestion(write("5", &orrerypb.Request{
		Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: "hang"}},
	}), "").GetAnswer()
	if run.GetExecution() == 0 || queued.GetExecution() <= run.GetExecution() ||
		!run.GetChanged() || run.GetIndex() == 0 {
		t.Fatalf("the runs return %v and %v", run, queued)
	}
	m.sendQuestion(write("6", &orrerypb.Request{
		Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: "brief"}},
	}), "")
	list := func(list *orrerypb.ListExecutionsRequest) []*orrerypb.ExecutionRecord {
		t.Helper()
		return m.sendQuestion(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: list}}, "").
			GetExecutions()
	}
	open := func(job string, limit uint64) (ids []uint64) {
		t.Helper()
		for _, x := range list(&orrerypb.ListExecutionsRequest{Job: job, Open: true, Limit: limit}) {
			if x.GetJobName() != "hang" {
				t.Errorf("an execution of %s among the open ones of hang", x.GetJobName())
			}
			ids = append(ids, x.GetId())
		}
		return ids
	}
	eventually(t, "brief has ended", func() bool {
		return len(list(&orrerypb.ListExecutionsRequest{Job: "brief", Open: true})) == 0
	})
	ended := list(&orrerypb.ListExecutionsRequest{Job: "brief"})
	if len(ended) != 1 || execution.State(ended[0].GetState()) != execution.StateClosed {
		t.Errorf("the executions of brief are %v", ended)
	}
	eventually(t, "only hang is open", func() bool { return len(open("", 0)) == 2 })
	all, newest := open("hang", 0), open("hang", 1)
	if len(all) != 2 || all[0] != queued.GetExecution() ||
		all[1] != run.GetExecution() || len(newest) != 1 || newest[0] != all[0] {
		t.Errorf("open are %d, the newest %d; want %d and %d", all, newest, queued.GetExecution(), run.GetExecution())
	}
	cancelled := m.sendQuestion(write("7", &orrerypb.Request{
		Body: &orrerypb.Request_Cancel{Cancel: &orrerypb.CancelRequest{Execution: run.GetExecution()}},
	}), "hang")
	if !cancelled.GetAnswer().GetChanged() {
		t.Errorf("a cancel returns %v", cancelled)
	}
	eventually(t, "the first is cancelled", func() bool { return len(open("hang", 0)) == 1 })

	m.sendQuestion(write("8", &orrerypb.Request{
		Body: &orrerypb.Request_Toggle{Toggle: &orrerypb.ToggleRequest{Name: "hang", Flip: true}},
	}), "")
	for _, r := range []*orrerypb.Request{
		{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: "hang", Consistent: true}}},
		{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{Limit: 2, Consistent: true}}},
		{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}},
		{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: "none"}}},
	} {
		result := m.sendQuestion(proto.CloneOf(r), "")
		want, err := m.Ask(t.Context(), r)
		if err != nil ||
			result.GetAnswer().GetCode() != want.GetAnswer().GetCode() ||
			len(result.GetJobs()) != len(want.GetJobs()) ||
			(result.GetTotal() != want.GetTotal() && want.GetTotal() > 1) {
			t.Fatalf("got %v\nthe Gateway says %v, %v", result, want, err)
		}
		for i, view := range result.GetJobs() {
			it := want.GetJobs()[i]
			if !proto.Equal(view.GetRecord().GetJob(), it.GetRecord().GetJob()) ||
				view.GetRecord().GetVersion() != it.GetRecord().GetVersion() ||
				view.GetState().GetDisabled() != it.GetState().GetDisabled() {
				t.Errorf("got %v\nthe Gateway says %v", view, it)
			}
		}
	}

	m.pauseWrites()
	m.ask("POST", "/v1/unpause", "").want(200, "")
	result := m.sendQuestion(write("9", &orrerypb.Request{
		Body: &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{Paused: true, Writes: true}},
	}), "")
	if result.GetAnswer().GetIndex() == 0 {
		t.Errorf("a pause returns %v", result)
	}
	refused("while paused", check.Unavailable, &orrerypb.Request{
		Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: hang}},
	})
	m.sendQuestion(write("10", &orrerypb.Request{
		Body: &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{Writes: true}},
	}), "")
	config := &orrerypb.SetClusterConfig{
		Config: wire.FromConfig(job.ClusterConfig{LostAfter: 13 * time.Second}.WithDefaults()),
	}
	m.sendQuestion(write("11", &orrerypb.Request{Body: &orrerypb.Request_Config{Config: config}}), "")
	status, err := m.Ask(t.Context(), &orrerypb.Request{
		Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{Consistent: true}},
	})
	if err != nil || status.GetPaused() || wire.ToConfig(status.GetConfig()).LostAfter != 13*time.Second {
		t.Errorf("the settings are %v, %v", status, err)
	}
	m.sendQuestion(write("12", &orrerypb.Request{
		Body: &orrerypb.Request_ClearHistory{ClearHistory: &orrerypb.ClearHistoryRequest{Name: "brief"}},
	}), "")
	deleted := m.sendQuestion(write("13", &orrerypb.Request{
		Body: &orrerypb.Request_DeleteJob{DeleteJob: named("child")},
	}), "").GetAnswer()
	if !deleted.GetChanged() || deleted.GetVersion() != 1 || deleted.GetIndex() == 0 {
		t.Errorf("a delete returns %v", deleted)
	}
}

// Each read that accepts a minimum index returns its own index.
func TestReadsReturnTheirIndex(t *testing.T) {
	w := atWork(t)
	fill := strings.NewReplacer(
		"{job}", "a", "{id}", "1", "{name}", "a", "{key}", "k", "/v1/bookings", "/v1/bookings?search=k",
	)
	for path, item := range httpapi.Document().Paths {
		if item.Get == nil ||
			!slices.ContainsFunc(item.Get.Parameters, func(p *huma.Param) bool { return p.Name == "X-Orrery-Index" }) {
			continue
		}
		if r := w.a.ask("GET", fill.Replace(path), ""); r.header.Get("X-Orrery-Index") == "" {
			t.Errorf("%s does not: %d %.100s", path, r.status, r.body)
		}
	}
}
