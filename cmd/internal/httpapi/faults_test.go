package httpapi_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse/worker"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// failingBackend is a backend that fails after a number of requests.
type failingBackend struct {
	*member
	answers int
	code    check.Code // of its error
	asked   int
}

func (m *failingBackend) next() error {
	m.asked++
	if m.asked > m.answers {
		return check.Errorf(m.code, "cut off")
	}
	return nil
}

func (m *failingBackend) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if err := m.next(); err != nil {
		return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.CodeOf(err)), Text: err.Error()}}, nil
	}
	return m.member.Ask(ctx, r)
}
func (m *failingBackend) Leave(context.Context, bool) error        { return m.next() }
func (m *failingBackend) Join(context.Context) error               { return m.next() }
func (m *failingBackend) Drain(context.Context, bool) error        { return m.next() }
func (m *failingBackend) Remove(context.Context, string) error     { return m.next() }
func (m *failingBackend) RemovePeer(context.Context, string) error { return m.next() }
func (m *failingBackend) TransferLeadership(context.Context) error { return m.next() }
func (m *failingBackend) ChooseState() error                       { return m.next() }
func (m *failingBackend) Peers() ([]api.Peer, error)               { return []api.Peer{}, m.next() }
func (m *failingBackend) Recording() (api.Recording, error)        { return api.Recording{Limit: 1}, m.next() }

func (m *failingBackend) Restore(context.Context, io.Reader, api.RestoreOptions) error {
	return m.next()
}

func (m *failingBackend) PlanRestore(context.Context, io.Reader, api.RestoreOptions) (restore.Result, error) {
	return restore.Result{}, m.next()
}

func (m *failingBackend) Backup(ctx context.Context, to io.Writer) error {
	if err := m.next(); err != nil {
		return err
	}
	return m.member.Backup(ctx, to)
}

// atWork returns a world with jobs that have run.
func atWork(t *testing.T) *world {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "say hello", `"schedule":"@daily"`)).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("b", "true", `"schedule":"","needs":[{"job":"a"}]`)).want(201, "")
	w.a.ask("PUT", "/v1/calendars/a", "dates: SUN").want(200, "")
	w.a.ask("PUT", "/v1/pauses/a", "jobs: y\nuntil: 2150-01-01 00:00").want(200, "")
	w.a.ask("PUT", "/v1/resources/a", "capacity: 1").want(200, "")
	w.a.ask("POST", "/v1/jobs/a/bookings?key=k&at=2150-01-01", "").want(200, "")
	w.a.ask("POST", "/v1/jobs/a/run", "").want(200, "")
	eventually(t, "both have run", func() bool {
		return strings.Contains(w.a.ask("GET", "/v1/jobs/b", "").body, `"success_count":1`)
	})
	return w
}

// asks has the requests that need a body or parameters.
var asks = map[string]struct{ path, body string }{
	"POST /v1/jobs":             {"", jobJSON("a", "true")},
	"PATCH /v1/jobs":            {"", jobJSON("a", "true")},
	"PUT /v1/jobs/{job}":        {"", jobJSON("a", "true")},
	"DELETE /v1/jobs/{job}":     {"/v1/jobs/b", ""},
	"POST /v1/jobs:apply":       {"", "[" + jobJSON("a", "true") + "]"},
	"POST /v1/jobs:plan":        {"", "[" + jobJSON("a", "true") + "]"},
	"POST /v1/jobs:bulk":        {"", `{"action":"disable","jobs":["a"]}`},
	"DELETE /v1/members/{name}": {"/v1/members/gone", ""},
	"PUT /v1/secrets/{name}":    {"", `{"value":"x"}`},
	"PUT /v1/cluster/config":    {"", `{"lost_after":"40s"}`},
	"GET /v1/schedules:check":   {"/v1/schedules:check?schedule=@daily", ""},

	"POST /v1/cluster/config:plan": {"", `{"zone":"Asia/Tokyo","history_max_age":"1h"}`},
	"GET /v1/schedules:crowd":      {"/v1/schedules:crowd?schedule=@daily", ""},
	"POST /v1/jobs:move":           {"", `{"moves":[{"job":"a","to":"0 0 2 9 3 * 2100"}]}`},

	"PUT /v1/calendars/{name}":     {"", "dates: 12-25"},
	"PUT /v1/pauses/{name}":        {"", "jobs: x"},
	"POST /v1/jobs/{job}/pause":    {"/v1/jobs/a/pause?until=1h", ""},
	"PUT /v1/resources/{name}":     {"", "capacity: 2"},
	"POST /v1/jobs/{job}/bookings": {"/v1/jobs/a/bookings?key=k&at=2150-01-01", ""},
	"GET /v1/bookings":             {"/v1/bookings?search=k", ""},
	"POST /v1/backfills":           {"", `{"jobs":["a"],"from":"2021-03-01","to":"2021-03-01"}`},
}

// call calls an operation while the cluster serves only a number of requests.
func (w *world) call(op httpapi.Operation, answers int) (answer reply, asked int) {
	return w.callAs(op, answers, check.Internal)
}

func (w *world) callAs(op httpapi.Operation, answers int, code check.Code) (answer reply, asked int) {
	m, r := &failingBackend{member: w.a, answers: answers, code: code}, httptest.NewRecorder()
	client := &patient{ResponseRecorder: r, began: time.Now()}
	special := asks[op.Method+" "+op.Path]
	path := cmp.Or(
		special.path, strings.NewReplacer("{job}", "a", "{id}", "1", "{name}", "a", "{key}", "k").Replace(op.Path),
	)
	rehearse := func(context.Context, worker.Order, func(float64)) (*api.Rehearsal, error) {
		return &api.Rehearsal{}, nil
	}
	httpapi.New(m, httpapi.Options{Rehearse: rehearse}).
		ServeHTTP(client, httptest.NewRequest(op.Method, "http://127.0.0.1"+path, strings.NewReader(special.body)))
	if client.waits > 0 {
		r.Header().Set("(may take", client.waits.Round(time.Minute).String()+")")
	}
	return reply{t: w.t, status: r.Code, header: r.Header(), body: r.Body.String()}, m.asked
}

// patient is a response writer that records its deadline.
type patient struct {
	*httptest.ResponseRecorder
	began time.Time
	waits time.Duration // 0: the default
}

func (p *patient) SetReadDeadline(time.Time) error { return nil }
func (p *patient) SetWriteDeadline(end time.Time) error {
	p.waits = max(p.waits, end.Sub(p.began))
	return nil
}

// The status was sent long before, so the error must be an event.
func TestAStreamSaysWhyItEnds(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"tags":{"role":"db"}`)).want(201, "")
	id := w.a.run("a") // it waits
	for code, last := range map[check.Code]string{check.Internal: "id: end\n", check.Unavailable: ""} {
		got, _ := w.callAs(httpapi.Operation{
			Method: "GET",
			Path:   "/v1/jobs/a/executions/" + id + "/output?follow",
		}, 1, code)
		want := "event: error\n" + last + `data: {"type":"urn:orrery:` + string(code) + `","title":"","status":` +
			map[check.Code]string{check.Internal: "500", check.Unavailable: "503"}[code] +
			`,"detail":"cut off","code":"` + string(code) + `"}`
		if got.status != 200 || !strings.HasSuffix(strings.TrimSpace(got.body), want) {
			t.Errorf("%d %s\nwant %s", got.status, got.body, want)
		}
	}
}

// optional matches what may differ between responses: child executions, the time, how far off the next due time is, and
// when a problem was first seen, as each call has a new API.
var optional = regexp.MustCompile(
	`,"children":\[[^]]*\]|,"at":"[^"]*","disabled"|, in [0-9dhms]+\.|,"since":"[^"]*"\}`,
)

// ofAnswer returns the headers that are specific to a response, with their values if these are constant.
func ofAnswer(h http.Header) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(h)) {
		switch name {
		case "Content-Length", "Cross-Origin-Resource-Policy", "Vary", "X-Content-Type-Options", "X-Whom":
			continue
		case "(may take", "Accept-Ranges", "Cache-Control", "Content-Disposition",
			"Content-Security-Policy", "Content-Type", "Location":
			name += ": " + strings.Join(h[name], ", ")
		}
		all = append(all, name)
	}
	return strings.Join(all, " | ")
}

// A response is either complete or an error, whichever request to the cluster fails. testdata/headers.txt has
// the status and headers of each complete response.
func TestResponseIsCompleteOrAnError_golden(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector, which sees every route in TestMatrixOfRights")
	}
	t.Parallel()
	w := atWork(t)
	var headers strings.Builder
	for _, op := range httpapi.Operations() {
		if strings.Contains(op.Path, "pprof") || op.Path == "/v1/events" {
			continue // endless streams
		}
		var all []reply
		for complete := false; !complete; {
			got, asked := w.call(op, len(all))
			complete = asked <= len(all)
			if all = append(all, got); op.Method != "GET" && len(all) > 1 {
				w = atWork(t) // it may have changed something
			}
		}
		whole := all[len(all)-1]
		fmt.Fprintf(&headers, "%s %s: %d | %s\n", op.Method, op.Path, whole.status, ofAnswer(whole.header))
		for answers, got := range all[:len(all)-1] {
			if !strings.Contains(got.body, "cut off") &&
				optional.ReplaceAllString(got.body, "") != optional.ReplaceAllString(whole.body, "") {
				t.Errorf("%s %s after %d answers: %d %s\nwant %s",
					op.Method, op.Path, answers, got.status, got.body, whole.body)
			}
			if kind := got.header.Get("Content-Type"); got.status >= 400 && !strings.HasPrefix(kind, "text/plain") {
				t.Errorf("%s %s after %d answers: %d is sent as %s", op.Method, op.Path, answers, got.status, kind)
			}
		}
	}
	golden(t, "testdata/headers.txt", headers.String())
}
