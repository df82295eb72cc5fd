package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestASkipFollowsItsDueTime(t *testing.T) {
	w := newWorld(t)
	await := func(due string) {
		t.Helper()
		eventually(t, "a skips "+due, func() bool {
			return as[api.NamedView](w.a.ask("GET", "/v1/pauses/skip-a", "")).Text == "a skips the run of "+due
		})
	}
	monthly := func(day int) string {
		return scheduled("a", fmt.Sprintf("0 0 7 %d * * 2100", day), `"days":{"except":["closed"],"instead":"next"}`)
	}
	w.a.ask("PUT", "/v1/calendars/closed", `{"dates":["12-24"]}`).want(200, "")
	w.a.ask("POST", "/v1/jobs", monthly(3)).want(201, "")
	w.a.ask("POST", "/v1/jobs/a/skip", "").want(200, "2100-01-03")
	exported, _ := json.Marshal(as[api.NamedView](w.a.ask("GET", "/v1/pauses/skip-a", "")).Definition)

	if got := fmt.Sprint(w.planOf(monthly(4)).Warnings); !strings.Contains(got, "moves to 2100-01-04 07:00:00 UTC") {
		t.Errorf("the plan warns %s", got)
	}
	for range 2 { // the second time, the file has an outdated skip
		w.a.ask("POST", "/v1/jobs:apply", "["+string(exported)+","+monthly(4)+"]").want(200, "")
		await("2100-01-04 07:00 UTC")
	}
	w.a.ask("POST", "/v1/jobs", monthly(2)).want(201, "")
	await("2100-01-02 07:00 UTC")
	w.a.ask("PUT", "/v1/calendars/closed", `{"dates":["01-02"]}`).want(200, "")
	await("2100-01-03 07:00 UTC")

	w.a.ask("POST", "/v1/jobs/a/toggle", "").want(200, "")
	w.a.ask("PUT", "/v1/calendars/closed", `{"dates":["01-02","01-03"]}`).want(200, "")
	w.a.ask("POST", "/v1/jobs/a/toggle", "").want(200, "")
	await("2100-01-04 07:00 UTC")

	w.a.ask("PUT", "/v1/cluster/config", `{"zone":"Europe/Berlin"}`).want(200, "")
	await("2100-01-04 07:00 CET")

	w.a.ask("POST", "/v1/jobs", scheduled("a", "0 0 7 1 6 * 2100")).want(201, "")
	w.a.ask("POST", "/v1/jobs/a/skip", "").want(200, "")
	await("2100-06-01 07:00 CEST") // the due time in January is gone
}

func TestAFailedReadDoesNotMoveASkipBack(t *testing.T) {
	w := newWorld(t)
	skip := func() api.NamedView { return as[api.NamedView](w.a.ask("GET", "/v1/pauses/skip-a", "")) }
	hasMoved := func() bool { return strings.Contains(skip().Text, "2100-01-04") }
	w.a.ask("POST", "/v1/jobs", scheduled("a", "0 0 7 3 * * 2100")).want(201, "")
	w.a.ask("POST", "/v1/jobs/a/skip", "").want(200, "2100-01-03")
	exported, _ := json.Marshal(skip().Definition)
	w.a.ask("POST", "/v1/jobs", scheduled("a", "0 0 7 4 * * 2100")).want(201, "")
	eventually(t, "the skip has moved", hasMoved)

	for unreadable, fails := range map[string]func(*orrerypb.Request) bool{
		"the job":              func(r *orrerypb.Request) bool { return r.GetGetJob() != nil },
		"the pause's versions": func(r *orrerypb.Request) bool { return r.GetListNamed().GetFormer() },
	} {
		for _, write := range []struct{ method, path, body string }{
			{"PUT", "/v1/pauses/skip-a", string(exported)},
			{"POST", "/v1/jobs:apply", "[" + string(exported) + "]"},
		} {
			response := httptest.NewRecorder()
			request := httptest.NewRequest(write.method, "http://127.0.0.1"+write.path, strings.NewReader(write.body))
			httpapi.New(unreadableJobs{w.a, fails}, httpapi.Options{}).ServeHTTP(response, request)
			if response.Code != 503 || !hasMoved() {
				t.Fatalf("%s without %s: %d %s; %s", write.path, unreadable, response.Code, response.Body, skip().Text)
			}
		}
	}
}

func TestACopiedSkipThatSkipsNothingIsReported(t *testing.T) {
	const warning = "job a is not due at the time that this pause skips"
	source := newWorld(t)
	source.a.ask("POST", "/v1/jobs", scheduled("a", "0 0 7 3 * * 2100")).want(201, "")
	source.a.ask("POST", "/v1/jobs/a/skip", "").want(200, "2100-01-03")
	skip, _ := json.Marshal(as[api.NamedView](source.a.ask("GET", "/v1/pauses/skip-a", "")).Definition)

	target := newWorld(t)
	for cron, warns := range map[string]bool{"0 0 7 3 * * 2100": false, "0 0 7 4 * * 2100": true} {
		plan := target.a.ask("POST", "/v1/jobs:plan", "["+string(skip)+","+scheduled("a", cron)+"]")
		if text := string(as[json.RawMessage](plan)); strings.Contains(text, warning) != warns {
			t.Errorf("%s: %s", cron, text)
		}
	}
}

// unreadableJobs is a member that can write jobs, but fails some reads, as happens around an election.
type unreadableJobs struct {
	*member
	fails func(*orrerypb.Request) bool
}

func (m unreadableJobs) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if m.fails(r) {
		return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.Unavailable), Text: "cut off"}}, nil
	}
	return m.member.Ask(ctx, r)
}
