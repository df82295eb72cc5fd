package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Preconditions follow RFC 9110: if one fails, nothing is written.
func TestPreconditions(t *testing.T) {
	for _, c := range []struct {
		headers string // separated by |
		there   bool   // a job, at version 2
		want    int
	}{
		{"If-None-Match: *", true, 412},
		{"If-None-Match: *", false, 201},
		{"If-Match: *", true, 201},
		{"If-Match: *", false, 412},
		{`If-Match: "2"`, true, 201},
		{`If-Match: "1"`, true, 412},
		{`If-Match: "2"`, false, 412},
		{"If-Match: 2", true, 201},
		{`If-Match: "1", "2"`, true, 201},
		{`If-Match: "1"|If-Match: "2"`, true, 201},
		{`If-Match: "1" , "3"`, true, 412},
		{`If-Match: "1", "3"`, false, 412},
		{`If-Match: W/"2"`, true, 412},
		{`If-Match: W/"2", "2"`, true, 201},
		{`If-Match: W/"2"`, false, 412},
		{`If-Match: "x"`, true, 412},
		{`If-Match: "a,b", "2"`, true, 201},
		{`If-Match: "18446744073709551615"`, false, 412},
		{`If-Match: ""`, true, 412},
		{`If-None-Match: "2"`, true, 412},
		{`If-None-Match: W/"2"`, true, 412},
		{`If-None-Match: "1", "3"`, true, 201},
		{`If-None-Match: "2"`, false, 201},
		{`If-None-Match: "x"`, false, 201},
		{`If-Match: "2"|If-None-Match: *`, true, 412},
		{`If-Match: "2"|If-None-Match: "1"`, true, 201},
		{"If-Match: soon", true, 400},
		{`If-None-Match: "1`, true, 400},
		{`If-Match: *, "2"`, true, 400},
	} {
		t.Run(fmt.Sprint(c.headers, " ", c.there), func(t *testing.T) {
			w := newWorld(t)
			if c.there {
				w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
				w.a.ask("POST", "/v1/jobs", jobJSON("a", "false")).want(201, `"version":2`)
			}
			headers := strings.Split(c.headers, "|")
			w.b.ask("PUT", "/v1/jobs/a", jobJSON("a", "say it"), headers...).want(c.want, "")
			if r := w.a.ask("GET", "/v1/jobs/a", ""); strings.Contains(r.body, "say it") != (c.want == 201) {
				t.Errorf("%d, and then %s", c.want, r.body)
			}
			if !c.there {
				return
			}
			want := map[int]int{201: 200, 400: 400, 412: 412}[c.want]
			for method, path := range map[string]string{"POST": "/v1/jobs/b/toggle", "DELETE": "/v1/jobs/c"} {
				name := strings.Split(path, "/")[3]
				w.a.ask("POST", "/v1/jobs", jobJSON(name, "true")).want(201, "")
				w.a.ask("POST", "/v1/jobs", jobJSON(name, "false")).want(201, `"version":2`)
				w.a.ask(method, path, "", headers...).want(want, "")
			}
		})
	}
}

// Of two creations, one wins, and the winner's retry also succeeds.
func TestConcurrentCreation(t *testing.T) {
	w := newWorld(t)
	const writers = 20
	codes := make(chan int, writers)
	for n := range writers {
		go func() {
			codes <- w.b.ask(
				"PUT",
				"/v1/jobs/a",
				jobJSON("a", fmt.Sprint("say ", n)),
				"If-None-Match: *",
				fmt.Sprint("Idempotency-Key: ", n),
			).status
		}()
	}
	count := map[int]int{}
	for range writers {
		count[<-codes]++
	}
	if count[201] != 1 || count[412] != writers-1 {
		t.Errorf("answers by status: %v", count)
	}
	again := 0
	for n := range writers {
		if w.a.ask(
			"PUT",
			"/v1/jobs/a",
			jobJSON("a", fmt.Sprint("say ", n)),
			"If-None-Match: *",
			fmt.Sprint("Idempotency-Key: ", n),
		).status == 201 {
			again++
		}
	}
	if again != 1 {
		t.Errorf("%d clients got 201 for the same creation", again)
	}
}

// A retry with the same key gets the first response, whatever others did since.
func TestRetryGetsTheFirstResponse(t *testing.T) {
	deleteJob := func(m *member) { m.ask("DELETE", "/v1/jobs/x", "").want(200, "") }
	clearHistory := func(m *member) {
		eventually(m.t, "the run ends", func() bool { return m.ask("GET", "/v1/busy", "").body == "[]" })
		m.ask("DELETE", "/v1/jobs/x/executions", "").want(200, "")
	}
	withParam := func(name string) func(*member) {
		return func(m *member) {
			m.ask("POST", "/v1/jobs", jobJSON("x", "true", `"params":{"`+name+`":{"type":"number"}}`)).want(201, "")
		}
	}
	for name, test := range map[string]struct {
		before, after func(m *member)
		method, path  string // EXECUTION is the latest of the job
		body          string
		status        int
		part          string
	}{
		"a run, and the job is deleted": {
			after:  deleteJob,
			method: "POST", path: "/v1/jobs/x/run", status: 200, part: `"name":"x"`,
		},
		"a run that waits, and the job is deleted": {
			after:  deleteJob,
			method: "POST", path: "/v1/jobs/x/run?wait=30s", status: 200, part: `"name":"x"`,
		},
		"a cancel, and the history is cleared": {
			before: func(m *member) { m.ask("POST", "/v1/jobs", jobJSON("x", "hang")).want(201, ""); m.run("x") },
			after:  clearHistory,
			method: "POST", path: "/v1/jobs/x/executions/EXECUTION/cancel", status: 200, part: `"job_name":"x"`,
		},
		"a run with a value, and the parameter is renamed": {
			before: withParam("n"), after: withParam("m"),
			method: "POST", path: "/v1/jobs/x/run", body: `{"n":1}`, status: 200, part: `"name":"x"`,
		},
		"a booking with a value, and the parameter is renamed": {
			before: withParam("n"),
			after:  withParam("m"),
			method: "POST",
			path:   "/v1/jobs/x/bookings?at=2150-01-01",
			body:   `{"n":1}`,
			status: 200,
			part:   `"at":"2150-01-01`,
		},
		"a backfill, and the job is deleted": {
			before: func(m *member) { m.ask("POST", "/v1/jobs", scheduled("x", halfADayAway())).want(201, "") },
			after:  deleteJob,
			method: "POST",
			path:   "/v1/backfills",
			body:   `{"jobs":["x"],"from":"2021-03-01","to":"2021-03-02"}`,
			status: 200,
			part:   `"job":"x","id":"1"`,
		},
		"a repair, and the history is cleared": {
			before: func(m *member) {
				m.ask("POST", "/v1/jobs", jobJSON("x", "false")).want(201, "")
				m.ask("POST", "/v1/jobs/x/run?wait=1m", "").want(200, "")
			},
			after:  clearHistory,
			method: "POST", path: "/v1/executions/EXECUTION/retry", status: 200, part: `"id":"2"`,
		},
		"a pause, and its calendar is deleted": {
			before: func(m *member) { m.ask("PUT", "/v1/calendars/closed", `{"dates":["12-25"]}`).want(200, "") },
			after: func(m *member) {
				m.ask("DELETE", "/v1/pauses/p", "").want(200, "")
				m.ask("DELETE", "/v1/calendars/closed", "").want(200, "")
			},
			method: "PUT",
			path:   "/v1/pauses/p",
			body:   `{"jobs":"x","schedule":"0 2 * * *","for":"1h","days":{"except":"closed"}}`,
			status: 200,
			part:   `"name":"p"`,
		},
		"a delete of a parent, and its child is deleted": {
			before: func(m *member) { m.ask("POST", "/v1/jobs", after("y", "x")).want(201, "") },
			after:  func(m *member) { m.ask("DELETE", "/v1/jobs/y", "").want(200, "") },
			method: "DELETE", path: "/v1/jobs/x", status: 404, part: "has dependents",
		},
		"a run of a job that did not exist": {
			before: deleteJob,
			after:  func(m *member) { m.ask("POST", "/v1/jobs", jobJSON("x", "true")).want(201, "") },
			method: "POST", path: "/v1/jobs/x/run", status: 404, part: `no job "x"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newWorld(t).a
			m.ask("POST", "/v1/jobs", jobJSON("x", "true")).want(201, "")
			if test.before != nil {
				test.before(m)
			}
			path, key := m.latestIn(test.path), "Idempotency-Key: "+name
			first := m.ask(test.method, path, test.body, key).want(test.status, test.part)
			test.after(m)
			again := m.ask(test.method, path, test.body, key).want(test.status, test.part)
			if is, was := again.header.Get("X-Orrery-Execution"), first.header.Get("X-Orrery-Execution"); is != was {
				t.Errorf("the second response names execution %q, the first %q", is, was)
			}
		})
	}
}

func TestAKeyOfAnotherKindOfRequestIsAConflict(t *testing.T) {
	m := newWorld(t).a
	m.ask("POST", "/v1/jobs", jobJSON("x", "true"), "Idempotency-Key: k").want(201, "")
	for path, body := range map[string]string{
		"/v1/jobs/x/bookings":    "",
		"/v1/executions/1/retry": "",
		"/v1/backfills":          `{"jobs": ["x"], "from": "2020-01-01", "to": "2020-01-02"}`,
	} {
		m.ask("POST", path, body, "Idempotency-Key: k").want(409, "already used for a different request")
	}
}

// latestIn puts the latest execution into a path.
func (m *member) latestIn(path string) string {
	latest := as[[]api.Execution](m.ask("GET", "/v1/executions?_end=1", "").want(200, ""))
	if len(latest) == 0 {
		return path
	}
	return strings.ReplaceAll(path, "EXECUTION", latest[0].ID)
}
