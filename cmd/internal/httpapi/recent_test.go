package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestRecentExecutions(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"good", "bad"} {
		command := map[string]string{"good": "true", "bad": "false"}[name]
		w.a.ask("POST", "/v1/jobs", jobJSON(name, command)).want(201, "")
		for range 3 {
			w.a.ask("POST", "/v1/jobs/"+name+"/run?wait=30s", "").want(200, "")
		}
	}
	list := func(query string) (found []string, more string) {
		r := w.b.ask("GET", "/v1/executions?"+query, "").want(200, "")
		for _, x := range as[[]api.Execution](r) {
			found = append(found, fmt.Sprint(x.ID, x.JobName))
		}
		return found, r.header.Get("X-Orrery-More")
	}
	for query, want := range map[string]string{
		"limit=10":                                "6bad 5bad 4bad 3good 2good 1good",
		"limit=2":                                 "6bad 5bad, more before 5",
		"limit=2&before=5":                        "4bad 3good, more before 3",
		"limit=10&state=failed,cancelled":         "6bad 5bad 4bad",
		"limit=1&state=failed&job=bad":            "6bad, more before 6",
		"limit=10&state=running":                  "",
		"limit=10&state=succeeded&cause=manual":   "3good 2good 1good",
		"limit=10&state=succeeded&cause=chain":    "",
		"limit=10&member=a&from=2001-01-01T00:00": "6bad 5bad 4bad 3good 2good 1good",
		"limit=10&member=elsewhere":               "",
		"limit=10&reason=user,exit":               "6bad 5bad 4bad",
		"limit=10&reason=deadline":                "",
	} {
		found, more := list(query)
		got := strings.Join(found, " ")
		if more != "" {
			got += ", more before " + more
		}
		if got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	for query, part := range map[string]string{
		"limit=many":         "limit",
		"limit=5&state=ill":  "cancelled and skipped",
		"limit=5&cause=luck": "manual",
		"limit=5&reason=foo": "start_deadline, user",
		"limit=5&_start=3":   "expected only one of them",
	} {
		w.a.ask("GET", "/v1/executions?"+query, "").want(400, part)
	}
	all := as[[]api.Execution](w.a.ask("GET", "/v1/executions?_start=0&_end=2", "").want(200, ""))
	if len(all) != 2 || slices.ContainsFunc(all, func(x api.Execution) bool { return x.JobName != "bad" }) {
		t.Errorf("without a limit the pages are %+v", all)
	}
}

// The store can only filter by open, so the one running execution is behind many waiting ones.
func TestRunningExecutionBehindManyWaiting(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "hang", `"overlap":"queue","queue_limit":1000`)).want(201, "")
	for range 202 {
		w.a.ask("POST", "/v1/jobs/a/run", "").want(200, "")
	}
	eventually(t, "the first runs", func() bool {
		r := w.a.ask("GET", "/v1/executions?limit=1&state=running", "").want(200, "")
		found := as[[]api.Execution](r)
		return len(found) == 1 && found[0].ID == "1" && r.header.Get("X-Orrery-More") == ""
	})
	r := w.a.ask("GET", "/v1/executions?limit=2&state=queued", "").want(200, "")
	if found := as[[]api.Execution](r); len(found) != 2 || r.header.Get("X-Orrery-More") != found[1].ID {
		t.Errorf("found %v, more before %s", found, r.header.Get("X-Orrery-More"))
	}
	if found := as[[]api.Execution](w.a.ask("GET", "/v1/executions?limit=", "").want(200, "")); len(found) < 200 {
		t.Errorf("without a number there are %d", len(found))
	}
}

// far is an agent: a server's response must fit in a message between members.
type far struct{ *member }

func (f far) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	response, err := f.member.Ask(ctx, r)
	if len(response.GetExecutions()) > 2 {
		response = &orrerypb.Response{Answer: &orrerypb.Answer{
			Code: string(check.Invalid),
			Text: "the answer is longer than a message between members; ask for a page of it",
		}}
	}
	return response, err
}

func TestRecentExecutionsThatAreLong(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	for range 7 {
		w.a.ask("POST", "/v1/jobs/a/run?wait=30s", "").want(200, "")
	}
	r := httptest.NewRecorder()
	httpapi.New(far{w.b}, httpapi.Options{}).
		ServeHTTP(r, httptest.NewRequest("GET", "http://127.0.0.1/v1/executions?limit=6", nil))
	var found []api.Execution
	err := json.Unmarshal(r.Body.Bytes(), &found)
	if err != nil || len(found) != 6 || r.Header().Get("X-Orrery-More") != "2" {
		t.Errorf("%d %v, more before %s (%v)", r.Code, found, r.Header().Get("X-Orrery-More"), err)
	}
}
