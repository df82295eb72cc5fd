package httpapi_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The first page of the web interface needs one request, to any member.
func TestOverview(t *testing.T) {
	w := newWorld(t)
	for n := range 7 {
		coloured := jobJSON(
			fmt.Sprintf("bad%d", n), "fail first line\n10%\r\x1b]0;title\x1b\\\x1b[1;31mthe last\x1b[0m line\r\n\x1b[K",
			`"owner":"Anna"`,
		)
		w.a.ask("POST", "/v1/jobs", strings.ReplaceAll(coloured, `\x1b`, `\u001b`)).want(201, "")
		w.a.ask("POST", fmt.Sprintf("/v1/jobs/bad%d?wait=30s", n), "").want(200, "")
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("good", "true", `"disabled":true`)).want(201, "")
	w.a.ask("POST", "/v1/jobs/good?wait=30s", "").want(200, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("long", "hang", `"overlap":"queue"`)).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("nowhere", "true", `"tags":{"role":"db"}`)).want(201, "")
	for _, name := range []string{"long", "long", "nowhere", "nowhere"} {
		w.a.ask("POST", "/v1/jobs/"+name, "").want(200, "")
	}
	var o api.Overview
	eventually(t, "one runs, three wait", func() bool {
		o = as[api.Overview](w.a.ask("GET", "/v1/overview", "").want(200, ""))
		return o.Running == 1 && o.Waiting == 3
	})
	if o.Jobs != 10 || o.Disabled != 1 || o.Retrying != 0 || o.Leader != "a" || o.Well || time.Since(o.At) > patience {
		t.Errorf("the overview is %+v", o)
	}
	if len(o.Waits) != 2 || o.Waits[0].Count != 2 || !strings.Contains(o.Waits[0].Why, "role=db") ||
		!strings.Contains(o.Waits[1].Why, "an earlier execution") {
		t.Errorf("they wait for %+v", o.Waits)
	}
	if o.LastHour != (api.Ends{Succeeded: 1, Failed: 7}) {
		t.Errorf("in the last hour ended %+v", o.LastHour)
	}
	if len(o.FailedJobs) != 7 ||
		o.AllFailed != 7 ||
		!slices.ContainsFunc(o.Problems, func(p string) bool {
			return strings.HasPrefix(p, "2 more jobs failed: see ")
		}) {
		t.Errorf("of failed jobs it says %+v, %q", o.FailedJobs, o.Problems)
	}
	f := o.FailedJobs[0]
	if f.Job != "bad6" || f.Owner != "Anna" || f.LastLine != "the last line" ||
		len(f.Recent) != 1 || f.Recent[0].State != "failed" {
		t.Errorf("of bad6 it says %+v", f)
	}
	ended := map[string]bool{}
	for _, f := range o.FailedJobs {
		ended[f.Execution] = true
	}
	if len(ended) != len(o.FailedJobs) {
		t.Errorf("they failed as %v", ended)
	}
	if b := as[api.Overview](w.b.ask("GET", "/v1/overview", "").want(200, "")); b.Member != "a" || b.Waiting != 3 {
		t.Errorf("b reports %+v", b)
	}
}

// counting is a backend whose leader returns these counts.
type counting struct {
	*member
	count *orrerypb.Count
}

func (m counting) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if r.GetCount() != nil {
		return &orrerypb.Response{Answer: &orrerypb.Answer{}, Count: m.count}, nil
	}
	return m.member.Ask(ctx, r)
}

// Each count is reported exactly once.
func TestOverviewCounts(t *testing.T) {
	m := counting{
		newWorld(t).a,
		&orrerypb.Count{Disabled: 1, Running: 2, Retrying: 3, Held: 4, Ready: 5, Cut: true, Ends: []uint64{
			execution.OutcomeSucceeded: 6,
			execution.OutcomeFailed:    7,
			execution.OutcomeLost:      8,
			execution.OutcomeCancelled: 9,
			execution.OutcomeSkipped:   10,
		}},
	}
	r := httptest.NewRecorder()
	httpapi.New(m, httpapi.Options{}).ServeHTTP(r, httptest.NewRequest("GET", "http://127.0.0.1/v1/overview", nil))
	o := as[api.Overview](reply{t: t, status: r.Code, body: r.Body.String()})
	got := api.Overview{
		Disabled: o.Disabled,
		Running:  o.Running,
		Retrying: o.Retrying,
		Waiting:  o.Waiting,
		LastHour: o.LastHour,
		Waits:    o.Waits,
	}
	want := api.Overview{
		Disabled: 1,
		Running:  2,
		Retrying: 3,
		Waiting:  9,
		LastHour: api.Ends{Succeeded: 6, Failed: 7, Lost: 8, Cancelled: 9, Skipped: 10, Cut: true},
		Waits: []api.Wait{
			{Why: "other reasons", Count: 5},
			{Why: "an earlier execution of the job has not ended", Count: 4},
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The overview is computed once a second, however many clients request it.
func TestOverviewIsCached(t *testing.T) {
	w := newWorld(t)
	var all sync.WaitGroup
	seen := make([]time.Time, 50)
	began := time.Now()
	for i := range seen {
		all.Go(func() { seen[i] = as[api.Overview](w.a.ask("GET", "/v1/overview", "")).At })
	}
	all.Wait()
	slices.SortFunc(seen, time.Time.Compare)
	if different := len(slices.Compact(seen)); different > 1+int(time.Since(began)/time.Second) {
		t.Errorf("it was computed %d times in %s", different, time.Since(began))
	}
}

func TestOverviewWhenTheLeaderDoesNotRespond(t *testing.T) {
	w := newWorld(t)
	server := func(name string) api.Member { return api.Member{Name: name, Status: api.MemberAlive, Server: true} }
	r := elsewhere{w.a, "c", []api.Member{server("a"), server("c")}}.get("/v1/overview")
	if o := as[api.Overview](r.want(200, "")); o.Member != "a" || o.Well || o.JobsUnknown {
		t.Errorf("it says %+v", o)
	}
}

// A job that fails again keeps its position, and reports the start of its streak.
func TestOverviewOrdersByWhenFailuresBegan(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"old", "new"} {
		w.a.ask("POST", "/v1/jobs", jobJSON(name, "fail")).want(201, "")
	}
	for _, name := range []string{"old", "new", "old", "old"} {
		w.a.ask("POST", "/v1/jobs/"+name+"?wait=30s", "").want(200, "")
	}
	o := as[api.Overview](w.a.ask("GET", "/v1/overview", "").want(200, ""))
	if len(o.FailedJobs) != 2 || o.FailedJobs[0].Job != "new" {
		t.Fatalf("the failing jobs are %+v", o.FailedJobs)
	}
	old := o.FailedJobs[1]
	if old.Failing.Failures != 3 || old.Failing.Cut || !old.Failing.Since.Equal(old.Recent[2].At) {
		t.Errorf("after the runs %+v the streak is %+v", old.Recent, old.Failing)
	}
	now := as[api.JobNow](w.a.ask("GET", "/v1/jobs/old?fields=failing", "").want(200, ""))
	if !cmp.Equal(now.Failing, old.Failing) {
		t.Errorf("the job says %+v, the overview %+v", now.Failing, old.Failing)
	}
	if s := as[api.Status](w.a.ask("GET", "/v1/status", "").want(200, "")); s.FailedJobs[0].Job != "old" {
		t.Errorf("the status does not begin with the latest failure: %+v", s.FailedJobs)
	}
}

func TestOverviewCountsFailuresByTenMinutes(t *testing.T) {
	byMinute := make([]uint64, 60)
	byMinute[0] = 1
	byMinute[9] = 2
	byMinute[10] = 4
	byMinute[59] = 8
	r := httptest.NewRecorder()
	httpapi.New(counting{
		newWorld(t).a, &orrerypb.Count{Ends: make([]uint64, execution.OutcomeSkipped+1), Failures: byMinute},
	}, httpapi.Options{}).
		ServeHTTP(r, httptest.NewRequest("GET", "http://127.0.0.1/v1/overview", nil))
	o := as[api.Overview](reply{t: t, status: r.Code, body: r.Body.String()})
	var want []api.Failures
	for i, count := range []int{8, 0, 0, 0, 4, 3} {
		from := o.At.Truncate(time.Minute).Add(time.Duration(10*i-59) * time.Minute)
		want = append(want, api.Failures{From: from, To: from.Add(10 * time.Minute), Count: count})
	}
	if diff := cmp.Diff(want, o.Failures); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
